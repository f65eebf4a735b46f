-- Deliveries of a subscription all messages of which were handled: several of
-- them end in one call, and as many batches are claimed.  What a call costs by
-- itself, and most of what a command does, is paid once then.


-- Acknowledges deliveries.  Returns how many messages they had, or an error.
local function acknowledge(root, args, tokens, texts, now)
    local groups = {}

    for i = 1, #tokens do
        local k = #groups
        groups[k + 1], groups[k + 2] = args[7], args[8]
        groups[k + 3], groups[k + 4] = tokens[i], texts[i]
    end

    return L.acked(root, groups, now)
end


-- Claims new messages for several tokens with shared writes, and appends the
-- replies to out.  Returns how many tokens need no further claim.
local function claim_new(root, subscription, queue, fields, tokens, now, out)
    local key, size = L.deliveries(root, subscription.k), subscription.bs + 0
    local count = min(#tokens, floor(L.PACK / size),
                      subscription.mc - L.count_deliveries(key, subscription))

    -- Claims for one message would share a token.
    if count < 2 or size < 2 or queue.fifo then
        return 0
    end

    local claims = { total = count * size,
                     visibility = L.hidden(queue, subscription) }

    for index = 1, count do
        claims[index] = { max = size, token = tokens[index], wait = 1 }
    end

    local replies = Standard.receive_new(queue, Standard.state(fields), claims,
                                         now)

    if not replies then
        return 0
    end

    local given_up, opened = L.given_up(subscription, now), {}

    for index, reply in ipairs(replies) do
        local at = #out + 4

        out[at - 3], out[at - 2] = #reply + 3, 0
        out[at - 1], out[at] = now, queue.vt

        for position = 1, #reply do
            out[at + position] = reply[position]
        end

        append_pair(opened, given_up, tokens[index])
    end

    call('ZADD', key, unpack(opened))

    -- A partial batch has emptied the queue.
    return #replies[#replies] < Reply.WORDS + size and #tokens or #replies
end


-- Claims a batch for each token till one gets less than it may have.  Appends
-- for each that was tried how many elements its answer has, and these.
local function claims(root, s, args, tokens, now, out)
    local done = 0

    if tokens[2] and s and s.o == args[2] and s.fn == args[3] and s.st ~= 'p'
        and s.ver == args[4]
    then
        local text, h = L.read_receive(L.hot(root, s.q))

        done = text and claim_new(root, s, L.plan(root, text), h, tokens, now,
                                  out) or 0
    end

    for i = done + 1, #tokens do
        local reply = L.pushed.claim(root, s, args, tokens[i], now, {})

        if reply.err then
            return
        end

        local at = #out + 1

        out[at] = #reply

        for k = 1, #reply do
            out[at + k] = reply[k]
        end

        -- "code now vt Q G wait next words", then at least one for each message
        if reply[1] ~= 0 or #reply < 8 + s.bs then
            return
        end
    end
end


-- push_done: ends deliveries all messages of which were handled, and may claim
-- further batches.
-- Keys: root.  Arguments: K worker fence ver newtokens (separated by blanks;
-- empty: no claim) window Q G, then of each delivery token and ids.  window, Q,
-- G and ids as of push_settle; to do it again does no harm either.
-- Reply: how many of the deliveries were open.  Then for each claim that was
-- tried how many elements its answer has, and the answer: as of push_claim; or
-- one answer, 4 and now, where none could be.  A claim is tried where the one
-- before got as much as it may.
-- Cost: as of ack and receive together.
L.register('push_done', { 'allow-oom' }, function(root, args)
    local new = L.ids_of(args[5] or '')
    local tokens, texts, seen = {}, {}, {}

    for i = 9, #args, 2 do
        local token, n = args[i], #tokens + 1

        -- ids are looked at where they are not those of a batch
        tokens[n], texts[n] = token, args[i + 1]

        if seen[token] or not texts[n] then
            return L.wrong('push_done')
        end

        seen[token] = true
    end

    if not tokens[1] or not match(args[6], '^%d*$')
        or not match(args[5], '^[%d ]*$')
    then
        return L.wrong('push_done')
    end

    L.subs = true

    local now, s = L.now(), L.pushed.read(root, args[1])
    local done = acknowledge(root, args, tokens, texts, now)

    if type(done) == 'table' then
        return done
    end

    -- where that is no sorted set, what the call is about is done all the same
    local open = s and try('ZREM', L.deliveries(root, args[1]), unpack(tokens))

    open = type(open) == 'number' and open or 0

    if open > 0 then
        L.pushed.note(root, s, '+', args[6], done, open, now)
    end

    local out = { open }

    if new[1] then
        pcall(claims, root, s, args, new, now, out)

        if #out == 1 then
            out[2], out[3], out[4] = 2, L.pushed.NONE, now
        end
    end

    return out
end)
