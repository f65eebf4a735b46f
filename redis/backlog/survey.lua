-- Redis's side of a comparison with the backlog directory: see
-- src/store/backlog/ngx_queues_store_survey.h.  Nothing here writes.

local Survey = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Folders = require('backlog.folders')
local call, try = redis.call, redis.pcall

local MIN_AGE = 60000           -- ms; a replica may not have a new folder's record yet
local FIELDS_PER_CALL = 200


-- A folder's name begins with the time of its creation, in seconds.
local function is_old(name)
    local created = tonumber(string.sub(name, 1, 8), 16)

    return created and math.abs(Context.now() - created * 1000) > MIN_AGE
end


-- A key of the wrong type may have listed the folder, so its error counts as a match.
local function is_known(root, name, may_have_record)
    return may_have_record and try('HEXISTS', Folders.records(root), name) ~= 0
           or try('ZSCORE', Folders.checks(root), name)
           or try('HEXISTS', Folders.unrecorded(root), name) ~= 0
end


-- folders_unknown: returns those folders of a directory that are over a minute old, and
-- that Redis does not know.  The project need not exist.
-- Cost: O(1) for each of at most 500 folders.
function Survey.folders_unknown(root, args)
    local id, reply = try('HGET', Folders.records(root), 'id'), {}
    local may_have_record = type(id) ~= 'string' or id == args.directory

    for _, name in ipairs(args.folders) do
        if is_old(name) and not is_known(root, name, may_have_record) then
            reply[#reply + 1] = name
        end
    end

    return reply
end


local function add_if_held(reply, folder)
    if folder and folder.holders[1] and folder.bytes > 0 then
        Lib.append_pair(reply, folder.name, folder.bytes)
    end
end


-- folders_held: returns the id of the project's directory, and the folders with files
-- that queues hold: those among the given ones, or else a page of all.  The cursor is
-- that of HSCAN, and is 0 at the start and at the end.
-- Cost: O(1) for each given folder, or for each of about 200 fields.
function Survey.folders_held(root, args)
    local key = Folders.records(root)
    local reply = { args.cursor, call('HGET', key, 'id') or '' }

    for _, name in ipairs(args.folders) do
        add_if_held(reply, Folders.read(root, name))
    end

    if not args.folders[1] then
        local page = call('HSCAN', key, args.cursor, 'COUNT', FIELDS_PER_CALL)

        reply[1] = page[1]

        for name, text in pairs(Lib.by_name(page[2])) do
            add_if_held(reply, string.find(name, '^%x+$') and Folders.parse(name, text))
        end
    end

    return reply
end
