-- The keys of a project that all engines share.

local Project = ...
local try = redis.pcall

function Project.channel(root)   return root .. ':w' end
function Project.agenda(root)    return root .. ':t' end
function Project.lease(root)     return root .. ':a' end


-- Tells all who wait on a queue to try again.  Where Redis refuses it, what it
-- would tell of is done all the same, and no error may say otherwise.
function Project.hint(root, q)
    try('SPUBLISH', Project.channel(root), q)
end
