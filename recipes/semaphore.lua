--- So many at a time, each with a weight, first come first served.
-- @module semaphore

-- Tree      <path>                     how much there is in all: "limit 8"
--           <path>/holders/<call id>   ephemeral; its weight; its czxid is the token
--           <path>/more/<n>/<call id>  ephemeral; n more of that holder's weight, n a power
--                                      of two: weight 6 is the holder, more/1 and more/4
--           <path>/queue/0000000042    ephemeral; a waiting call's place, the lowest is next
--           <path>/calls/<call id>     ephemeral; the path of that call's place
--           <path> stays, because later callers may omit the limit. The directories below it
--           are transient: they are deleted when unused.
-- Invariant M1  The weights of the holders add up to the limit at most, at each grant.
--           M2  Nobody is granted while an earlier place is in the queue.
--           M3  A place and its entry in calls come and go in one transaction.
--           M4  What is used is known by the numbers of children, however many hold it.
-- Liveness  The first waiter waits for holders to go, each other one for the place before
--           its own. One that is heavy is not passed by those behind it, so it is served. All
--           wait for <path> too, and are refused when the limit becomes less than their weight.

local semaphore <const> = {}

local PARENTS <const> = { parents = true }
local EPHEMERAL <const> = { ephemeral = true, parents = true, transient = true }

-- Nil: nobody has set it yet.
local function limit_of(tx, path)
  local text <const> = tx:get(path)
  if not text then return nil end
  return math.tointeger(tonumber(text:match("^limit (%d+)$"))) or
         tx:fail(path .. " is not a semaphore: it holds " .. text, { code = "wrong_kind" })
end

local function set_limit(tx, path, limit)
  if tx:exists(path) then
    tx:set(path, "limit " .. limit)
  else
    tx:create(path, "limit " .. limit, PARENTS)
  end
end

-- The sum of the weights, and the directories whose children make it up.
local function used(tx, path)
  local directories <const> = { path .. "/holders" }
  local sum, more = tx:count(directories[1]), tx:first(path .. "/more")
  while more do
    directories[#directories + 1] = more
    sum = sum + tx:count(more) * math.tointeger(tonumber(more:match("%d+$")))
    more = tx:next(more)
  end
  return sum, directories
end

-- The nodes of a holder besides its own.
local function more_of(path, id, weight)
  local nodes <const> = {}
  local n, rest = 1, weight - 1
  while rest > 0 do
    if rest % 2 == 1 then nodes[#nodes + 1] = path .. "/more/" .. n .. "/" .. id end
    n, rest = n * 2, rest // 2
  end
  return nodes
end

-- The limit is the first one's word; the others must say the same, or nothing.
local function open(tx, args)
  local limit <const> = limit_of(tx, args.path)
  if not limit and not args.limit then
    tx:fail("limit is missing: the first call must set it",
            { code = "bad_argument", argument = "limit" })
  end
  if not limit then
    tx:reserve(args.path, "holders/", "more/")
    set_limit(tx, args.path, args.limit)
  end
  if limit and args.limit and args.limit ~= limit then
    tx:fail("the limit is " .. limit .. ", not " .. args.limit ..
            ": use semaphore.resize to change it", { code = "conflict", limit = limit })
  end
end

local function check_positive(tx, args, name)
  if args[name] and args[name] < 1 then
    tx:fail(name .. " must be 1 or more", { code = "bad_argument", argument = name })
  end
end

local function check_acquire(tx, args)
  tx:check(args, { path = "path", limit = "natural?", weight = "natural?",
                   try = "boolean?" })
  tx:check_kind(args.path, "semaphore")
  check_positive(tx, args, "limit")
  check_positive(tx, args, "weight")
end

local function grant(tx, path, weight)
  local holder <const> = path .. "/holders/" .. tx.id
  tx:create(holder, tostring(weight), EPHEMERAL)
  for _, node in ipairs(more_of(path, tx.id, weight)) do tx:create(node, nil, EPHEMERAL) end
  return { path = holder, token = tx.zxid }
end

--- Take a part of what there is, waiting for it if need be. Refused with the code
-- `too_heavy` when it is more than there is in all, also when that is so only later.
-- @param tx
-- @param args
-- @param args.path    the semaphore's directory, created on first use
-- @param args.limit   how much there is in all; only the first one must say it
-- @param args.weight  how much to take; 1 if left out
-- @param args.try     true: do not wait; the answer is nil when there is not enough
-- @return {path = string, token = integer}  what to put into a guard, and into release
function semaphore.acquire(tx, args)
  check_acquire(tx, args)
  local path <const>, weight <const> = args.path, args.weight or 1
  local mine <const>, ahead <const> = tx:place(path)
  if not mine then open(tx, args) end -- later the limit may be another
  local limit <const> = limit_of(tx, path) or
                        tx:fail("there is no semaphore " .. path, { code = "not_found" })
  if weight > limit then
    tx:fail("too_heavy: weight " .. weight .. " is more than the limit " .. limit,
            { code = "too_heavy", limit = limit, details = { limit = limit } })
  end
  local sum <const>, directories <const> = used(tx, path)
  if not ahead and weight <= limit - sum then
    if mine then tx:leave(path) end
    return grant(tx, path, weight)
  end
  if args.try then return nil end
  if not mine then tx:enter(path) end
  if ahead then return tx:wait(ahead, path) end
  return tx:wait(path, table.unpack(directories))
end

-- The call timed out or was withdrawn before it was granted: leave the queue.
function semaphore.cancel(tx, args)
  tx:leave(args.path)
end

--- Give a part back. Giving it back twice is no error.
-- @param tx
-- @param args
-- @param args.path   as acquire answered it, or the semaphore's directory
-- @param args.token  as acquire answered it
-- @return {released = boolean}  false: it was not held under this token (any more)
function semaphore.release(tx, args)
  tx:check(args, { path = "path", token = "integer", ["..."] = "any" })
  tx:check_kind(args.path, "semaphore", args.token)
  local holder <const> = tx:granted(args.path, args.token, "holders")
  local path <const>, id <const> = (holder or ""):match("^(.*)/holders/([^/]+)$")
  if not path then return { released = false } end

  local weight <const> = math.tointeger(tonumber(tx:get(holder)))
  for _, node in ipairs(more_of(path, id, weight)) do
    if tx:exists(node) then tx:delete(node) end -- its session may be ending
  end
  tx:delete(holder)
  return { released = true }
end

--- Change how much there is. Holders keep what they have, also above a lower limit; who
-- waits for more than that is refused.
-- @param tx
-- @param args
-- @param args.path   the semaphore's directory
-- @param args.limit  how much there is from now on
-- @return {limit = integer, used = integer}
function semaphore.resize(tx, args)
  tx:check(args, { path = "path", limit = "natural" })
  tx:check_kind(args.path, "semaphore")
  check_positive(tx, args, "limit")
  if not limit_of(tx, args.path) then
    tx:fail("there is no semaphore " .. args.path, { code = "not_found" })
  end
  set_limit(tx, args.path, args.limit)
  return { limit = args.limit, used = (used(tx, args.path)) }
end

--- How it stands.
-- @param tx
-- @param args
-- @param args.path  the semaphore's directory
-- @return {limit = integer, used = integer, holders = integer, waiting = integer}, or nil
function semaphore.state(tx, args)
  tx:check(args, { path = "path" })
  tx:check_kind(args.path, "semaphore")
  local limit <const> = limit_of(tx, args.path)
  if not limit then return nil end
  return { limit = limit, used = (used(tx, args.path)),
           holders = tx:count(args.path .. "/holders"),
           waiting = tx:waiting(args.path) }
end

return semaphore
