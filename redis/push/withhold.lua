-- Claimed messages whose packed content the owner could not read.

local PushWithhold = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Policy, Subscription = require('push.policy'), require('push.subscription')
local Keys, Withhold = require('queue.keys'), require('backlog.withhold')
local call, floor = redis.call, math.floor


-- push_withhold: withhold for the subscription whose id is the receiver.  A
-- problem means that no message is left to deliver.  The delivery is then closed,
-- and the status shows the problem.  No request was made, so neither the totals
-- nor the rate limit count one.
-- Cost: that of withhold.
function PushWithhold.push_withhold(root, args)
    local released = Withhold.withhold(root, args)
    local subscription = args.problem ~= ''
                         and Subscription.read_subscription(root, args.receiver)

    if subscription
        and call('ZREM', Subscription.deliveries(root, subscription.k),
                 args.token) == 1
    then
        Policy.refund_request(root, subscription)
        call('HSET', Keys.subscription(root, subscription.k), 'fl', '1', 'le',
             Lib.text(floor(Context.now() / 1000)) .. ' backlog 0 '
             .. args.problem)
    end

    return released
end
