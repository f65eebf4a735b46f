-- Guards an update against a client that writes its unset fields as null.  Null removes
-- some settings, and has no effect on the others.  So a null for one of the others shows
-- that the client does not mean its nulls.

local Nulls = ...
local Report = require('lib.report')


-- Returns an error if such an update would remove a stored setting.  names has the
-- request's null fields, separated by spaces.  is_stored has true or false for each
-- field that null removes.
function Nulls.check(names, is_stored)
    local removed, ignored

    for name in string.gmatch(names, '%S+') do
        if is_stored[name] == nil then
            ignored = ignored or name
        elseif is_stored[name] then
            removed = removed or name
        end
    end

    -- nginx takes the field's name from between the first quotes.
    return removed and ignored and Report.err('NULLS', string.format(
        '"%s": null would remove that setting, but "%s" is null too. Omit the fields '
        .. 'that you do not change.', removed, ignored))
end
