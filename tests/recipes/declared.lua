-- declared.lua -- a user's own locks, for declared_test.lua.

local declared <const> = { about = {} }
local ARGS <const> = { path = "path", delay = "natural?", max_hold = "natural?" }

declared.about.acquire = { grant = { exclusive = true }, waits = true, args = ARGS }
function declared.acquire(tx, args)
  tx:claim(args.path)
  local is_mine <const>, wait <const> = tx:take_turn(args.path, args.path .. "/holder")
  if not is_mine then return wait end
  return tx:grant(args.path .. "/holder", nil, args)
end

-- It writes before it waits, and it waits inside another recipe.
declared.about.noted = { grant = { release = "give" }, waits = true, args = { path = "path" },
                         result = { note = "string" } }
function declared.noted(tx, args)
  local note <const> = tx:create("/notes/", nil, { parents = true, sequential = true })
  local grant <const> = tx:call("lock.acquire", args)
  grant.note = note
  return grant
end

function declared.give(tx, args)
  return tx:call("lock.release", args)
end

declared.about.both = { grant = {} }
function declared.both(tx)
  local grant <const> = tx:grant("/first")
  grant.paths = { grant.path, tx:grant("/second").path }
  return grant
end

-- Returns a real grant with some fields replaced, or the argument `instead`.
declared.about.forged = { grant = {} }
function declared.forged(tx, args)
  local grant <const> = tx:grant("/forged")
  for name, value in pairs(args) do grant[name] = value end
  return args.instead or grant
end

declared.about.forgotten = { grant = {} }
function declared.forgotten(tx)
  tx:grant("/forged")
end

function declared.revoke(tx, args)
  return tx:revoke(args.path)
end

return declared
