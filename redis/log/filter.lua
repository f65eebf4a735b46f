-- Logs: selects them by name, namespace and task.  An empty field of a filter
-- matches every log.

local LogFilter = ...
local Lib, Page = require('lib.lib'), require('lib.page')
local Log, Recover = require('log.log'), require('log.recover')

local NAMES = 1000          -- that log_names inspects


local function members_of(index, names)
    local members = {}

    for position, score in ipairs(Lib.call_with('ZMSCORE', index, names) or {}) do
        members[#members + 1] = score and names[position] or nil
    end

    return members
end


-- Inspects up to count names that follow filter.after.  Returns the matching
-- ones in order, and the name after which to continue if there can be more.
function LogFilter.names(root, filter, count)
    local indexes, names = {}

    if filter.namespace ~= '' then
        indexes[1] = Log.of_space(root, filter.namespace)
    end

    if filter.task ~= '' then
        indexes[#indexes + 1] = Log.of_task(root, filter.task)
    end

    if filter.name ~= '' then
        names = Lib.before(filter.after, filter.name) and { filter.name } or {}
    elseif indexes[1] then
        names = Page.after(table.remove(indexes, 1), filter.after, count)
    else
        names = Recover.names_after(root, filter.after, count)
    end

    local last = names[count]

    for _, index in ipairs(indexes) do
        names = members_of(index, names)
    end

    return names, last
end


-- log_names: the names that match a filter, for log_queues.
-- next continues the list, also after an empty page, and is empty at the end.
-- Cost: O(1000).
function LogFilter.log_names(root, args)
    local names, last = LogFilter.names(root, args, NAMES)

    return { last or '', unpack(names) }
end
