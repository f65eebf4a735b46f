-- Recovery of a queue's records.  The settings hash and the state hash can be
-- rebuilt from each other, and the name index has a copy, so the loss of one
-- key does not lose the queue.  Repairs write with try(): a read-only function
-- gets the right result and leaves the repair to a later call.

do
    local PURGES_PROBED = 1000
    local MAX_DELAY = 900000            -- ms


    function L.names_copy(root) return root .. ':n2' end


    -- Aborts the call if the queue with this settings hash has an unknown
    -- format.
    function L.check_queue(key)
        local version = call('HGET', key, 'v')

        if version and version ~= L.SCHEMA then
            L.check_version(version, 'queue', call('HGET', key, 'name'))
        end
    end


    -- Returns the id of the queue with this name, or nothing.
    function L.queue_id(root, name)
        local queue_id = call('HGET', L.names(root), name)

        if queue_id then
            return queue_id
        end

        -- An older node deletes queues without updating the copy.
        queue_id = call('HGET', L.names_copy(root), name)

        if queue_id and call('EXISTS', L.queue(root, queue_id)) == 1 then
            L.damage('queue "' .. name .. '" was missing from the name index')
            try('HSET', L.names(root), name, queue_id)

            return queue_id
        end
    end


    -- If the sorted list of names is incomplete, restores it and returns all
    -- names.
    function L.restore_listing(root)
        if call('ZCARD', L.listing(root)) >= call('HLEN', L.names(root)) then
            return
        end

        local fields, names = call('HGETALL', L.names(root)), {}

        L.damage('the queue list was incomplete')

        for index = 1, #fields, 2 do
            names[#names + 1] = fields[index]
            try('ZADD', L.listing(root), '0', fields[index])
        end

        return names
    end


    -- Adds a queue to the project's indexes if it is missing from them.
    function L.reindex_queue(plan, now)
        local root = plan.root

        try('HSETNX', L.names(root), plan.name, plan.q)
        try('ZADD', L.listing(root), 'NX', '0', plan.name)

        -- The copy may still name a queue that an older node has deleted.
        if try('HGET', L.names_copy(root), plan.name) ~= plan.q
            and try('HGET', L.names(root), plan.name) == plan.q
        then
            try('HSET', L.names_copy(root), plan.name, plan.q)
        end

        if plan.due
            and try('ZADD', L.agenda(root), 'NX', L.text(now), plan.q) == 1
        then
            L.damage('queue "' .. plan.name .. '" was missing from the '
                     .. 'maintenance schedule')
        end
    end


    -- Returns a queue's settings as L.read_settings() does, or nothing.
    function L.load_settings(root, queue_id)
        local settings = L.read_settings(L.queue(root, queue_id))

        if settings[1] == L.SCHEMA then
            return settings
        end

        L.check_version(settings[1], 'queue', settings[3])

        local plan = L.own_plan(root, L.read_plan(L.hot(root, queue_id)))

        if not plan then
            return
        end

        -- A UUIDv7 starts with its creation time in ms.
        local created = L.text(floor((tonumber(sub(plan.id, 1, 8), 16) * 65536
                                      + tonumber(sub(plan.id, 10, 13), 16))
                                     / 1000))

        settings = { L.SCHEMA, plan.id, plan.name,
                     plan.fifo and 'fifo' or 'standard', L.text(plan.vt),
                     L.text(plan.wait), L.text(plan.ret / 1000), plan.delay,
                     L.text(plan.limit), plan.cbd and '1' or '0', plan.dlq,
                     L.text(plan.mrc), created, created }

        L.damage('the settings hash of queue "' .. plan.name .. '" was lost')
        L.write_settings(try, L.queue(root, queue_id), settings)

        return settings
    end


    -- Finds the generation that holds messages.  An older node purges without
    -- recording the generation in the settings, so later ones are probed.
    local function find_generation(root, queue_id)
        local first = tonumber(call('HGET', L.queue(root, queue_id), 'gen')
                               or 1)

        for generation = first, first + PURGES_PROBED do
            local suffix = queue_id .. ':' .. L.text(generation)

            if call('EXISTS', root .. ':m:' .. suffix, root .. ':z:' .. suffix,
                    root .. ':u:' .. suffix) > 0
            then
                return generation
            end
        end

        return first
    end


    -- Rebuilds a lost state hash; messages in flight are delivered again.
    -- Returns its field s, or nothing if there is no such queue.
    function L.restore_state(root, queue_id)
        local settings = L.load_settings(root, queue_id)

        if not settings then
            return
        end

        local now = L.now()
        local packed = L.pack('1', queue_id,
                              L.text(find_generation(root, queue_id)), '0-0',
                              settings)
        local plan = L.plan(root, packed)

        L.damage('the state hash of queue "' .. plan.name .. '" was lost')

        if not pcall(L.reset, plan.hot, packed) then
            return packed
        end

        call('UNLINK', plan.b, plan.e)

        if plan.fifo then
            -- The clock is far above any group number in use.
            call('HSET', plan.hot, 'gid', L.text(now), 'repair', '0',
                 'n', call('HLEN', plan.u), 'last', L.text(now) .. '-0',
                 'cur', L.text(now + MAX_DELAY),
                 'dw', L.text(floor(now / L.WINDOW)),
                 'cw', L.text(floor(now / L.DAY)))
            L.apply_deduplication_scope(root, queue_id)
        else
            call('UNLINK', plan.f, plan.d)
        end

        L.due(plan, now)

        return packed
    end


    -- Returns what read(key) returns for a queue's state hash, which is rebuilt
    -- if it was lost.  Checks the queue's format version.
    function L.read_state(root, queue_id, read)
        local key = L.hot(root, queue_id)
        local packed, fields = read(key)

        if packed then
            L.check_queue(L.queue(root, queue_id))

            return packed, fields
        end

        packed = L.restore_state(root, queue_id)

        if packed then
            return packed, (select(2, read(key)))
        end
    end
end
