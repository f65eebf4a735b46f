-- Logs: selects them by name, namespace and task.  An empty or missing field of
-- a filter matches every log.

local LogFilter = ...
local Lib, Page = require('lib.lib'), require('lib.page')
local Log, Recover = require('log.log'), require('log.recover')
local call = redis.call


local function is_set(field)
    return field and field ~= ''
end


-- Returns up to count names that follow filter.after, in order.  Only the
-- filter's first field selects them, so read each one with matching_log().
-- The optional offset skips some.
function LogFilter.candidates(root, filter, count, offset)
    if is_set(filter.name) then
        return (offset or 0) == 0 and Lib.before(filter.after, filter.name)
               and { filter.name } or {}
    end

    local index = is_set(filter.namespace) and Log.of_space(root, filter.namespace)
                  or is_set(filter.task) and Log.of_task(root, filter.task)

    return index and Page.after(index, filter.after, count, offset)
           or Recover.names_after(root, filter.after, count, offset)
end


local function has_label(root, name, index_of, label)
    return not is_set(label) or call('ZSCORE', index_of(root, label), name)
end


-- Returns the log of a name, if it has the filter's labels.
function LogFilter.matching_log(context, filter, name)
    return has_label(context.root, name, Log.of_space, filter.namespace)
           and has_label(context.root, name, Log.of_task, filter.task)
           and Log.listed(context, name)
end
