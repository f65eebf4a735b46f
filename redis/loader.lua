-- Registers the functions of redis/functions.lua, and runs the modules at the
-- first call: during FUNCTION LOAD, neither redis.call nor Lua's library exists.
--
-- sources lists the modules as { name, run }: see src/tools/bundle_lua.sh.

local prefix, functions, sources = ...

local handlers, Context, DefaultLimit, Quota, Report    -- set once all modules have run


-- Runs every module, so that all hooks are in place.  Returns them by name.
local function run_modules()
    local modules, pending = {}, {}

    -- Modules of one layer may import each other, so an import can still be
    -- incomplete while the importing module runs.
    local incomplete = { __index = function(_, field)
        error('import cycle: "' .. field .. '" is not defined yet', 2)
    end }

    local function require(name)
        if not modules[name] then
            modules[name] = setmetatable({}, incomplete)
            assert(pending[name], 'no module ' .. name)(require, modules[name])
            setmetatable(modules[name], nil)
        end

        return modules[name]
    end

    for _, source in ipairs(sources) do
        pending[source.name] = source.run
    end

    for _, source in ipairs(sources) do
        require(source.name)
    end

    return modules
end


-- The module declares "ngxq:{KEY}", which is in the slot of KEY and never
-- exists, so that Redis rejects the call while the slot migrates.
local function with_global_key(handler)
    return function(declared, args)
        return handler(string.match(declared, '{(.+)}') or declared, args)
    end
end


-- Publishes its results last: after a failure, the next call starts afresh.
local function start()
    local modules, found = run_modules(), {}
    local Arguments, Coalesce = modules['lib.arguments'], modules['lib.coalesce']

    local function add_coalesced(entry, name, handler)
        found[name] = Coalesce.one_request(handler)
        found[name .. '_many'] = Coalesce.many_requests(
            name, handler, entry.coalesced == 'by resource')
    end

    for _, entry in ipairs(functions) do
        local name = entry.name
        local handler = assert(modules[entry.module][entry.handler or name],
                               'no handler for ' .. name)

        if entry.coalesced then
            add_coalesced(entry, name, handler)

            if entry.once then
                add_coalesced(entry, name .. '_once', modules['lib.ticket'].once(handler))
            end
        else
            if entry.args and not entry.own_checks then
                handler = Arguments.checked(entry, functions.records, handler)
            end

            found[name] = entry.global and with_global_key(handler) or handler

            if entry.fallback then
                found[name .. '_read'] = modules['lib.context'].read_only(handler)
            end
        end
    end

    Context, Report = modules['lib.context'], modules['lib.report']
    DefaultLimit, Quota = modules['lib.default_limit'], modules['lib.quota']
    handlers = found
end


-- The keys after the first are options, and never exist.
local function apply_options(keys)
    -- The root again marks a durable call in a cluster.  WAIT covers only what
    -- precedes the connection's last write, and a duplicate writes nothing by
    -- itself.
    if keys[2] == keys[1] then
        redis.call('SET', keys[1] .. ':mark', '1', 'PX', '1000')
    end

    if keys[#keys] ~= keys[1] then
        Context.limit = Quota.declared(keys[#keys])
    end
end


local function register(name, flags, entry)
    local is_keyless, stores_arguments = entry.keyless, not (flags[1] or entry.own_size)
    local is_of_project = not (is_keyless or entry.global)

    redis.register_function{
        function_name = prefix .. name,
        flags = flags,
        callback = function(keys, args)
            if not handlers then
                start()
            end

            Context.reset(keys[1])

            if not keys[1] and not is_keyless then
                return Report.err('ARGUMENT',
                                  name .. ' needs the key of a project')
            end

            if keys[2] then
                apply_options(keys)
            end

            if DefaultLimit.applies and is_of_project then
                DefaultLimit.apply()
            elseif stores_arguments then
                DefaultLimit.expect_arguments(args)
            end

            local reply = handlers[name](keys[1], args)

            return Context.damaged and Report.with_damage(reply) or reply
        end
    }
end


for index = 1, #functions do
    local entry = functions[index]

    register(entry.name, entry.flags, entry)

    if entry.coalesced then
        register(entry.name .. '_many', entry.flags, entry)
    end

    if entry.once then
        register(entry.name .. '_once', entry.flags, entry)
        register(entry.name .. '_once_many', entry.flags, entry)
    end

    if entry.fallback then
        register(entry.name .. '_read', { 'no-writes' }, entry)
    end
end
