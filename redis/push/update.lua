-- Changes the settings of a push subscription.

local SubscriptionUpdate = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Nulls, Rate, Report = require('lib.nulls'), require('lib.rate'), require('lib.report')
local Policy, Subscription = require('push.policy'), require('push.subscription')
local Expiry, Keys, Records = require('queue.expiry'), require('queue.keys'), require('queue.records')


local function check_nulls(names, s)
    return Nulls.check(names, {
        retryPolicy = s.rp ~= '', rateLimit = s.rl ~= '', reportQueueId = s.rq ~= '',
        ['target.attributeHeaders'] = s.ah ~= '', ['target.signature'] = s.sg ~= '' })
end


-- subscription_update: changes settings, even if memory is full, because deliveries
-- free it.  If no value differs, the subscription keeps its version.
-- target is pairs of a field (url, to, bs, mc or an optional one) and its value.  The
-- field nulls is no setting: see lib/nulls.lua.
-- Errors: NOSUB, NULLS.
-- Cost: O(fields).
SubscriptionUpdate.subscription_update = Subscription.with_subscription(function(root, args, s)
    if #args % 2 == 0 then
        return Report.wrong('subscription_update')
    end

    local changes, new_rate, loses_retry_policy = {}, nil, false

    for i = 2, #args, 2 do
        local field, value, failed = args[i], args[i + 1], nil

        if field == 'nulls' then
            failed = check_nulls(value, s)

        elseif not Subscription.is_valid_setting(field, value) then
            failed = Report.wrong('subscription_update')

        elseif value ~= (field == 'rp' and Policy.join_retry(s) or s[field]) then
            Lib.append(changes, Policy.split_retry(field, value))

            if field == 'url' then
                Lib.append(changes, 'fs', '')

            elseif field == 'rq' then
                Lib.append(changes, 'rd', '')

            elseif field == 'rl' then
                new_rate = value

            elseif field == 'rp' then
                loses_retry_policy = value == ''
            end
        end

        if failed then
            return failed
        end
    end

    redis.call('SCARD', Subscription.active(root))  -- a key of a wrong type fails here

    if #changes == 0 then
        return Subscription.change_reply(root, 0, s)
    end

    if loses_retry_policy then
        Expiry.outlast_retry_policy(root, s.q, Records.load_settings(root, s.q))
    end

    if new_rate then
        Rate.convert(Keys.subscription(root, s.k), s.rl, new_rate, Context.now())
    end

    return Subscription.change_subscription(root, s, unpack(changes))
end)
