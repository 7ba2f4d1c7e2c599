--- Wait until a number of things are done; once.
-- @module latch

-- Tree      <path>       how many are still to be done, and how many were: "2 of 9"
--           <path>/open  exists once it is none
-- Invariant A1  An open latch stays open, and nobody waits at it.
--           A2  Nobody is answered before it is open.
-- Liveness  Waiters wait for <path>/open, or for the deletion of <path>. So each runs twice,
--           however often it counts.

local latch <const> = {}
latch.about = { _declarations = 1, _doc = "A countdown latch." }

local PARENTS <const> = { parents = true }

local PROGRESS <const> = { left = "natural", open = "boolean" }
local NOT_FOUND <const> = "The latch does not exist."

-- Two numbers; nothing where there is no latch.
local function find(tx, path)
  local text <const> = tx:get(path)
  if not text then return nil end
  local left <const>, count <const> = text:match("^(%d+) of (%d+)$")
  if not left then
    tx:fail(("%s is not a latch: the node has other data"):format(path), { code = "wrong_kind" })
  end
  return math.tointeger(tonumber(left)), math.tointeger(tonumber(count))
end

local function read(tx, path)
  local left <const>, count <const> = find(tx, path)
  if not left then
    tx:fail(("there is no latch at %s"):format(path), { code = "not_found" })
  end
  return left, count
end

local function open(tx, path, count)
  local text <const> = count .. " of " .. count
  if tx:exists(path) then tx:set(path, text) else tx:create(path, text, PARENTS) end
  return count
end

latch.about.create = {
  doc = "Creates the latch. If it already exists with the same `count`, the call succeeds.",
  args = { path = "path", count = { "natural", min = 1 } },
  result = PROGRESS,
  errors = { conflict = { doc = "The latch exists with a different count.", fields = { count = "natural" } } },
}
function latch.create(tx, args)
  tx:check_kind(args.path, "latch")
  tx:reserve(args.path)
  local found <const>, count <const> = find(tx, args.path)
  if found and count ~= args.count then
    tx:fail(("the latch's count is %s, but the call passed %s"):format(count, args.count),
            { code = "conflict", count = count })
  end
  local left <const> = found or open(tx, args.path, args.count)
  return { left = left, open = left == 0 }
end

latch.about.count_down = {
  doc = "Decrements the latch's count, but not below zero.",
  args = { path = "path", by = { "natural?", doc = "The amount to subtract (default 1)." } },
  result = PROGRESS,
  errors = { not_found = NOT_FOUND },
}
function latch.count_down(tx, args)
  tx:overdraft()
  tx:check_kind(args.path, "latch")
  local before <const>, count <const> = read(tx, args.path)
  local left <const> = math.max(0, before - (args.by or 1))
  if left ~= before then tx:set(args.path, left .. " of " .. count) end
  if left ~= before and left == 0 then
    if tx:exists(args.path .. "/open") then -- it belongs to a nested path
      tx:fail(("the latch cannot open, because an unrelated node occupies the path %s/open, which the latch needs: " ..
               "delete that node")
              :format(args.path),
              { code = "wrong_kind" })
    end
    tx:create(args.path .. "/open")
  end
  return { left = left, open = left == 0 }
end

latch.about.wait = {
  doc = "Waits until the count reaches zero. The latch then stays open.",
  waits = true,
  args = { path = "path" },
  result = PROGRESS,
  errors = { not_found = NOT_FOUND },
}
function latch.wait(tx, args)
  tx:check_kind(args.path, "latch")
  if read(tx, args.path) > 0 then
    return tx:wait(args.path .. "/open", { deleted = args.path })
  end
  return { left = 0, open = true }
end

latch.about.get = {
  doc = "Returns the latch's remaining count.",
  args = { path = "path" },
  result = PROGRESS,
  errors = { not_found = NOT_FOUND },
}
function latch.get(tx, args)
  tx:check_kind(args.path, "latch")
  local left <const> = read(tx, args.path)
  return { left = left, open = left == 0 }
end

latch.about.state = {
  doc = "Returns a summary of the latch.",
  args = { path = "path" },
  result = { "record?", doc = "Nil if the latch does not exist.", fields = {
    left = "natural", count = "natural", open = "boolean",
  } },
}
function latch.state(tx, args)
  tx:check_kind(args.path, "latch")
  local left <const>, count <const> = find(tx, args.path)
  return left and { left = left, count = count, open = left == 0 } or nil
end

return latch
