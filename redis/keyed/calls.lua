-- Gets and deletes unreceived messages by their job keys.

local KeyedCalls = ...
local Context, Report = require('lib.context'), require('lib.report')
local Count, Entry = require('queue.count'), require('queue.entry')
local Key, KeyIndex = require('queue.key'), require('keyed.index')
local Message, MessageId = require('queue.message'), require('queue.message_id')
local Records, Scan = require('queue.records'), require('queue.scan')
local Redriven = require('keyed.redriven')
local call = redis.call

local DELETED, NOT_FOUND = '+', '-'


local function in_standard_queue(handler)
    return Records.with_plan(function(_, args, queue)
        return queue.fifo and Report.err('ISFIFO', 'it has no job keys')
               or handler(queue, args)
    end)
end


-- key_get: the UUID of the key's newest redriven message or "", and then its unreceived
-- message, as a peek returns it.
-- Errors: NOQUEUE, ISFIFO.
-- Cost: O(log delayed), and up to 100 lookups.
KeyedCalls.key_get = in_standard_queue(function(queue, args)
    local scan = Scan.open_scan(queue, 'k', '', 1)
    local id = KeyIndex.read(queue, { args.key })[1]
    local entry = KeyIndex.is_unreceived(queue, id) and Scan.scan_entry(scan, id)

    if entry then
        local delivery = call('HGET', queue[Key.deliveries], id)

        Scan.show_entry(scan, id, entry, '0', '0',
                        tonumber(call('ZSCORE', queue[Key.delays], id)))
        Scan.show_retry(scan, string.match(delivery or '', '^[^:]*'),
                        tonumber(call('ZSCORE', queue[Key.deadlines], id)))
    end

    local _, sent_id = Redriven.find(queue, args.key)

    return { sent_id and MessageId.message_uuid(Entry.origin(queue, sent_id)) or '',
             Scan.scan_results(scan) }
end)


-- key_delete: deletes the unreceived messages of distinct keys.
-- remaining counts the visible messages.  An outcome has "+" if a message was deleted,
-- and then the UUID of the key's newest received or redriven message, if one is in the
-- queue.  With neither, it is "-".
-- Errors: NOQUEUE, ISFIFO.
-- Cost: O(keys * log delayed), and up to 200 lookups per key.
KeyedCalls.key_delete = in_standard_queue(function(queue, args)
    local reply, ids, freed_keys = {}, {}, {}

    for index, id in ipairs(KeyIndex.read(queue, args.keys)) do
        local is_unreceived, is_stored = KeyIndex.is_unreceived(queue, id)
        local received = is_stored and not is_unreceived and id
                         or KeyIndex.newest(queue, KeyIndex.read_earlier(queue, args.keys[index]))
                         or select(2, Redriven.find(queue, args.keys[index]))
        local uuid = received and MessageId.message_uuid(Entry.origin(queue, received))

        ids[#ids + 1] = is_unreceived and id or nil
        freed_keys[#freed_keys + 1] = is_unreceived and args.keys[index] or nil
        reply[index] = is_unreceived and DELETED .. (uuid or '') or uuid or NOT_FOUND
    end

    if ids[1] then
        Message.can_drop(queue)
        KeyIndex.drop(queue, ids)
        call('HDEL', KeyIndex.hash(queue), unpack(freed_keys))
    end

    return { (Count.counts(queue, Context.now())), unpack(reply) }
end)
