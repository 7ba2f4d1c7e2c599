--- Wait until a number of things are done; once.
-- @module latch

-- Tree      <path>       how many are still to be done, and how many were: "2 of 9"
--           <path>/open  exists once it is none
-- Invariant A1  An open latch stays open, and nobody waits at it.
--           A2  Nobody is answered before it is open.
-- Liveness  Waiters wait for <path>/open, or for the deletion of <path>. So each runs twice,
--           however often it counts.

local latch <const> = {}

local PARENTS <const> = { parents = true }

-- Two numbers; nothing where there is no latch.
local function find(tx, path)
  local text <const> = tx:get(path)
  if not text then return nil end
  local left <const>, count <const> = text:match("^(%d+) of (%d+)$")
  if not left then
    tx:fail(path .. " is not a latch: it holds " .. text, { code = "wrong_kind" })
  end
  return math.tointeger(tonumber(left)), math.tointeger(tonumber(count))
end

local function read(tx, path)
  local left <const>, count <const> = find(tx, path)
  if not left then tx:fail("there is no latch " .. path, { code = "not_found" }) end
  return left, count
end

local function open(tx, path, count)
  local text <const> = count .. " of " .. count
  if tx:exists(path) then tx:set(path, text) else tx:create(path, text, PARENTS) end
  return count
end

--- Make a latch. The same again is no error, also when it has counted since; another count
-- is refused.
-- @param tx
-- @param args
-- @param args.path   its node; parents are created
-- @param args.count  how many things are to be done: 1 or more
-- @return {left = integer, open = boolean}
function latch.create(tx, args)
  tx:check(args, { path = "path", count = "natural" })
  tx:check_kind(args.path, "latch")
  tx:reserve(args.path)
  if args.count < 1 then
    tx:fail("count must be 1 or more", { code = "bad_argument", argument = "count" })
  end
  local found <const>, count <const> = find(tx, args.path)
  if found and count ~= args.count then
    tx:fail("the latch's count is " .. count .. ", not " .. args.count,
            { code = "conflict", count = count })
  end
  local left <const> = found or open(tx, args.path, args.count)
  return { left = left, open = left == 0 }
end

--- Something is done.
-- @param tx
-- @param args
-- @param args.path  the latch
-- @param args.by    how many things; 1 if left out. More than are left is as many as are
--         left
-- @return {left = integer, open = boolean}
function latch.count_down(tx, args)
  tx:check(args, { path = "path", by = "natural?" })
  tx:check_kind(args.path, "latch")
  local before <const>, count <const> = read(tx, args.path)
  local left <const> = math.max(0, before - (args.by or 1))
  if left ~= before then tx:set(args.path, left .. " of " .. count) end
  if left ~= before and left == 0 then
    if tx:exists(args.path .. "/open") then -- it belongs to a nested path
      tx:fail(args.path .. "/open is used for something else: delete it", { code = "wrong_kind" })
    end
    tx:create(args.path .. "/open")
  end
  return { left = left, open = left == 0 }
end

--- Wait until all is done.
-- @param tx
-- @param args
-- @param args.path  the latch
-- @return {left = 0, open = true}
function latch.wait(tx, args)
  tx:check(args, { path = "path" })
  tx:check_kind(args.path, "latch")
  if read(tx, args.path) > 0 then
    return tx:wait(args.path .. "/open", { deleted = args.path })
  end
  return { left = 0, open = true }
end

--- How it stands.
-- @param tx
-- @param args
-- @param args.path  the latch
-- @return {left = integer, open = boolean}
function latch.get(tx, args)
  tx:check(args, { path = "path" })
  tx:check_kind(args.path, "latch")
  local left <const> = read(tx, args.path)
  return { left = left, open = left == 0 }
end

--- The same, and how many things there were; nil when there is no latch.
-- @param tx
-- @param args
-- @param args.path  the latch
-- @return {left = integer, count = integer, open = boolean}, or nil
function latch.state(tx, args)
  tx:check(args, { path = "path" })
  tx:check_kind(args.path, "latch")
  local left <const>, count <const> = find(tx, args.path)
  return left and { left = left, count = count, open = left == 0 } or nil
end

return latch
