-- pool_test.lua -- the rules of pool.lua.
local function add_devices(t, count)
  for i = 1, count do t:create(("/lab/devices/%04d"):format(i), "", { parents = true }) end
end

local function borrow(session, cool_down)
  return session:start("pool.borrow", { path = "/lab", cool_down = cool_down })
end

local function give_back(t, call)
  t:call(call:value().release_with, call:value())
end

test("a device cools down, while the others are lent", function(t)
  add_devices(t, 2)
  local ann <const> = t:session()
  give_back(t, borrow(ann, 3000))
  t:equal(borrow(ann):value().device, "0002")
  local next_up <const> = borrow(ann)
  t:advance(2900)
  t:ok(next_up:waits())
  t:advance(200)
  t:equal(next_up:value().device, "0001")
end)

test("a new device goes to the first waiter, and a deleted holder's only after the lock delay", function(t)
  local ann <const> = t:session()
  local first <const>, second <const> = borrow(ann), borrow(ann)
  add_devices(t, 1)
  t:delete(first:value().path)
  t:advance(4900)
  t:ok(second:waits())
  t:advance(200)
  t:equal(second:value().device, "0001")
end)

test("with 5,000 devices and 500 waiters, a release runs at most three calls", function(t)
  add_devices(t, 5000)
  local held <const>, waiting <const>, session = {}, {}, nil
  for i = 1, 5500 do
    if i % 50 == 1 then session = t:session() end
    table.insert(i <= 5000 and held or waiting, borrow(session))
  end
  for i = 1, 3 do
    local call <const>, runs <const> = held[i * 1500], t:runs()
    t:ok(waiting[i]:waits())
    give_back(t, call)
    t:equal(waiting[i]:value().device, call:value().device)
    t:ok(t:runs() - runs <= 3)
  end
end)

explore("two devices", {
  setup = function(t) add_devices(t, 2) end, args = { path = { "/lab" } }, depth = 3, seeds = 50,
})
