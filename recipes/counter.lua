--- Numbers that many add to at once, without reading them first.
-- @module counter

-- Tree      <path>  the number, in decimal
-- Invariant N1  Every add that is answered is in the number, once.
--           N2  Within the bounds that a call gives, or it is refused and adds nothing.
-- Liveness  A waiting call runs again only when its number is reached, however many wait.

local counter <const> = {}
counter.about = { _declarations = 1, _doc = "An atomic counter." }

local function read(tx, path)
  local text <const> = tx:get(path)
  if text == nil then return 0 end
  return math.tointeger(tonumber(text)) or
         tx:fail(("%s is not a counter: the node has other data"):format(path), { code = "wrong_kind" })
end

local function write(tx, path, value)
  if tx:exists(path) then
    tx:set(path, tostring(value))
  else
    tx:create(path, tostring(value), { parents = true })
  end
end

-- Sums that do not fit an integer are refused, and do not wrap around.
local function add(tx, value, by)
  local sum <const> = value + by
  if (by > 0) ~= (sum > value) and by ~= 0 then
    tx:fail("the sum does not fit in 64 bits", { code = "overflow", value = value })
  end
  return sum
end

counter.about.add = {
  doc = "Adds to the counter and returns its new value.",
  args = {
    path = "path",
    by = { "integer?", doc = "The amount to add, which may be negative (default 1)." },
    min = { "integer?", doc = "The call fails if the new value would be below this minimum." },
    max = { "integer?", doc = "The call fails if the new value would be above this maximum." },
  },
  result = { value = "integer" },
  errors = {
    out_of_bounds = { doc = "The result would be below `min` or above `max`.", fields = { value = "integer" } },
    overflow = { doc = "The result does not fit into 64 bits.", fields = { value = "integer" } },
  },
}
function counter.add(tx, args)
  tx:overdraft("data")
  tx:check_kind(args.path, "counter")
  tx:reserve(args.path)
  local value <const> = read(tx, args.path)
  local sum <const> = add(tx, value, args.by or 1)

  if args.min and sum < args.min then
    tx:fail(sum .. " is below " .. args.min, { code = "out_of_bounds", value = value })
  end
  if args.max and sum > args.max then
    tx:fail(sum .. " is above " .. args.max, { code = "out_of_bounds", value = value })
  end
  write(tx, args.path, sum)
  return { value = sum }
end

counter.about.get = {
  doc = "Returns the counter's value, or 0 if the counter does not exist.",
  args = { path = "path" },
  result = { value = "integer" },
}
function counter.get(tx, args)
  tx:check_kind(args.path, "counter")
  return { value = read(tx, args.path) }
end

counter.about.state = {
  doc = "Returns the counter's value.",
  args = { path = "path" },
  result = { "record?", doc = "Nil if the counter does not exist.", fields = { value = "integer" } },
}
function counter.state(tx, args)
  tx:check_kind(args.path, "counter")
  return tx:get(args.path) and { value = read(tx, args.path) } or nil
end

counter.about.set = {
  doc = "Sets the counter's value.",
  args = {
    path = "path",
    value = "integer",
    if_is = { "integer?", doc = "Set the counter only if it has this value (compare-and-set)." },
  },
  result = { value = "integer", before = "integer" },
  errors = { conflict = { doc = "The counter's value differs from `if_is`.", fields = { value = "integer" } } },
}
function counter.set(tx, args)
  tx:check_kind(args.path, "counter")
  tx:reserve(args.path)
  local before <const> = read(tx, args.path)
  if args.if_is and args.if_is ~= before then
    tx:fail(("the counter's value is %s, but the call expected %s"):format(before, args.if_is),
            { code = "conflict", value = before })
  end
  write(tx, args.path, args.value)
  return { value = args.value, before = before }
end

counter.about.wait = {
  doc = "Waits until the counter is `at_least` or more.",
  waits = true,
  args = { path = "path", at_least = "integer" },
  result = { value = "integer" },
}
function counter.wait(tx, args)
  tx:check_kind(args.path, "counter")
  local value <const> = read(tx, args.path)
  if value >= args.at_least then return { value = value } end
  return tx:wait { number = args.path, at_least = args.at_least }
end

return counter
