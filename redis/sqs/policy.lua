-- AddPermission and RemovePermission.  They edit the text of the attribute
-- Policy, because cjson would round numbers and turn [] into {}.

local Policy = ...
local Report, Queue = require('lib.report'), require('queue.queue')
local SqsQueue = require('sqs.queue')
local call, find, gmatch = redis.call, string.find, string.gmatch
local match, rep, sub = string.match, string.rep, string.sub
local concat, table_remove = table.concat, table.remove

local MAX_BYTES = 8192


-- Returns JSON of the same length whose strings contain no quotes or
-- brackets, so that %b patterns see only its structure.
local function mask_strings(json)
    return (json:gsub('\\.', '__'):gsub('"[^"]*"', function(text)
        return (text:gsub('[][{}]', '_'))
    end))
end


-- Returns the position of a top-level member's value in a JSON object.
local function find_member(json, name)
    local head, members = match(mask_strings(json), '^(%s*{)(.*)$')

    return head and match(head .. members:gsub('%b{}', function(nested)
        return rep('_', #nested)
    end), '"' .. name .. '"%s*:%s*()')
end


-- Returns a policy's statements, and its text before and after them.
local function split_policy(policy)
    local masked, statements = mask_strings(policy), {}
    local start = find_member(policy, 'Statement')

    if not start then
        local members = match(policy, '^%s*{%s*(.*)$') or '}'

        return statements, '{"Statement":',
               (sub(members, 1, 1) == '}' and '' or ',') .. members
    end

    local value = match(masked, '^%b[]', start)
                  or match(masked, '^%b{}', start)

    if not value or find(value:gsub('%b{}', ''), '[^][,%s]') then
        Report.fail('LIMIT', 'Statement in the Policy attribute must be an '
                             .. 'object or a list of objects. Correct it with '
                             .. 'SetQueueAttributes.')
    end

    for first, after in gmatch(value, '()%b{}()') do
        statements[#statements + 1] = sub(policy, start + first - 1,
                                          start + after - 2)
    end

    return statements, sub(policy, 1, start - 1),
           sub(policy, start + #value)
end


local function find_label(statements, label)
    for index, statement in ipairs(statements) do
        local start = find_member(statement, 'Sid')

        if start and match(statement, '^"([^"]*)"', start) == label then
            return index
        end
    end
end


-- sqs_permission: adds a statement to the policy, or removes one.
-- An empty statement removes the label.  policy_id is the Id of a new policy.
-- Errors: NOQUEUE, LIMIT.
-- Cost: O(policy size).
Policy.sqs_permission = Queue.with_settings(function(root, args, plan)
    local ref, label, statement, policy_id = unpack(args)
    local statements, before, after = split_policy(
        call('HGET', plan.settings, 'a:Policy')
        or '{"Version":"2008-10-17","Id":"' .. policy_id
           .. '","Statement":[]}')
    local index = find_label(statements, label)

    if statement == '' and index then
        table_remove(statements, index)

    elseif statement == '' then
        Report.fail('LIMIT', 'Label ' .. label .. ' is not in the policy.')

    elseif index then
        Report.fail('LIMIT', 'Label ' .. label .. ' already exists. Remove it '
                             .. 'first, or use another label.')
    else
        statements[#statements + 1] = statement
    end

    local policy = before .. '[' .. concat(statements, ',') .. ']' .. after

    if #policy > MAX_BYTES then
        Report.fail('LIMIT', 'The policy would exceed ' .. MAX_BYTES
                             .. ' bytes. Remove a permission first.')
    end

    return SqsQueue.sqs_update(root, {
        '1', 'Policy', statements[1] and policy or '', '0', ref })
end)
