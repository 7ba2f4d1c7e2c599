-- reboot_test.lua -- the rules of reboot.lua.
local function acquire(t, rack)
  return t:session():start("reboot.acquire", { path = "/fleet", rack = rack, fleet = 29 })
end

local function release(t, call)
  t:call(call:value().release_with, call:value())
end

test("one host per rack goes down, and at most a tenth of the fleet", function(t)
  local a1 <const>, a2 <const> = acquire(t, "a"), acquire(t, "a")
  local b <const>, c <const> = acquire(t, "b"), acquire(t, "c")
  t:ok(a2:waits() and not b:waits() and c:waits())
  release(t, b)
  t:ok(a2:waits() and c:value())
  release(t, a1)
  t:ok(a2:value())
end)

explore("racks", { args = { rack = { "a", "b", "c" }, fleet = { 20 } }, depth = 3, seeds = 50 })
