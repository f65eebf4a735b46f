-- Logs: the options of Queen's configure.  They are stored as a flat JSON
-- object of numbers and booleans, each as the client wrote it.
--
-- Responses show a default retryDelay that has no effect.  The delay that is in
-- effect is therefore a member of its own, effectiveRetryDelay.

local LogOptions = ...
local Lib = require('lib.lib')
local find, gmatch = string.find, string.gmatch
local ceil, concat = math.ceil, table.concat

local MEMBER = '"(%w+)":([^,}]+)'
local LEASE_OF_ZERO = '60'      -- seconds


-- Returns a table of name → JSON text.
local function members(json)
    local values = {}

    for name, value in gmatch(json, MEMBER) do
        values[name] = value
    end

    return values
end


-- A client that reads all options and writes them back has set no delay.
local function repeats_unused_delay(given, stored, defaults)
    for name in pairs(defaults) do
        if not given[name] or given[name] == 'null' then
            return false
        end
    end

    return not stored.effectiveRetryDelay
           and tonumber(given.retryDelay)
               == tonumber(stored.retryDelay or defaults.retryDelay)
end


-- Returns the options that result from the arguments of log_configure.
-- stored_json is nil for a new log, and empty for one that has the defaults.
function LogOptions.merge(args, stored_json)
    local given, stored = members(args.options), members(stored_json or '')
    local kept, merged = args.keeps_options and stored or {}, {}
    local delay = not given.retryDelay and kept.effectiveRetryDelay
    local given_delay = ceil(tonumber(given.retryDelay or '') or 0)

    for name, default in gmatch(args.defaults, MEMBER) do
        local value = given[name] or kept[name] or 'null'

        merged[#merged + 1] = '"' .. name .. '":'
                              .. (value == 'null' and default or value)
    end

    if given_delay > 0
        and not (stored_json
                 and repeats_unused_delay(given, stored, members(args.defaults)))
    then
        delay = Lib.text(given_delay)
    end

    if delay then
        merged[#merged + 1] = '"effectiveRetryDelay":' .. delay
    end

    return '{' .. concat(merged, ',') .. '}'
end


-- Returns the settings for Log.pack(), or nothing if an option is invalid.
function LogOptions.settings(json)
    local options, is_valid = members(json), true

    local function integer(name)
        local text = Lib.text(tonumber(options[name] or '') or -1)

        is_valid = is_valid and find(text, '^%d+$')

        return text
    end

    local function is_on(name)
        return options[name] == 'true'
    end

    local lease, retains = integer('leaseTime'), is_on('retentionEnabled')
    local settings = {
        lease = lease == '0' and LEASE_OF_ZERO or lease,
        retry = integer('retryLimit'), delay = integer('delayedProcessing'),
        window = integer('windowBuffer'),
        maxwait = integer('maxWaitTimeSeconds'),
        ret = retains and integer('retentionSeconds') or 0,
        cret = retains and integer('completedRetentionSeconds') or 0,
        dlq = (is_on('deadLetterQueue') or is_on('dlqAfterMaxRetries'))
              and 1 or 0,
        enc = is_on('encryptionEnabled') and 1 or 0,
        dedup = integer('dedupWindowSeconds'),
        minpop = integer('minPopWaitTime'), opt = json
    }

    return is_valid and settings or nil
end
