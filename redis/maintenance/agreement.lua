-- Compares the settings that all nodes must share.
--
-- The nodes' reports are in Lua's memory, so an idle node writes nothing, and a backup
-- has no nodes.  Each version of the library therefore knows only its own nodes.

local Agreement = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local abs, find = math.abs, string.find

-- in ms; a node reports every 5 s, so a stopped one can count for 20 s
local OVERDUE = 6000
local STOPPED = 15000

-- By node.  "first" and "last" number its reports with the present settings.
local reports = {}
local report_count = 0


local function record(args, now)
    local previous, text, by_name = reports[args.node], table.concat(args, ' '), {}

    for _, setting in ipairs(args.settings) do
        by_name[setting.name] = setting
    end

    report_count = report_count + 1

    reports[args.node] = {
        database = args.database, host = args.host, settings = by_name, text = text,
        first = previous and previous.text == text and previous.first or report_count,
        last = report_count, at = now }

    return reports[args.node]
end


local function conflicts(own, other)
    return other and not (find(other.accepted, own.used, 1, true)
                          and find(own.accepted, other.used, 1, true))
end


-- settings_compare: records the caller's settings, and returns those in which another
-- node disagrees, each with one such node.  Two nodes that have a setting agree if each
-- accepts the id that the other uses, which can be empty.  So they agree throughout a
-- correct rotation of the secret.
--
-- A node counts once it has reported after the caller got its settings.  Otherwise it may
-- have stopped or changed first, as in a quick rotation.  While such a report is
-- expected, is_undecided is set.
-- Cost: O(nodes * settings).
function Agreement.settings_compare(_, args)
    local now, reply = Context.now(), { 0 }

    for node, report in pairs(reports) do
        if abs(now - report.at) > STOPPED then
            reports[node] = nil
        end
    end

    local own = record(args, now)

    for _, setting in ipairs(args.settings) do
        for _, other in pairs(reports) do
            local differs = other.database == own.database
                            and conflicts(setting, other.settings[setting.name])

            if differs and other.last > own.first then
                Lib.append(reply, setting.name, other.host)
                break
            elseif differs and now - other.at < OVERDUE then
                reply[1] = 1
            end
        end
    end

    return reply
end
