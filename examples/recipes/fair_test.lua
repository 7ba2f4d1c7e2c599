-- fair_test.lua -- the rules of fair.lua.
local function taker(t, kind)
  local session <const> = t:session()
  return session:start("fair." .. kind, { path = "/f" })
end

local function release(t, call)
  t:call(call:value().release_with, call:value())
end

test("readers share, a writer waits for all of them", function(t)
  local one <const>, two <const> = taker(t, "read"), taker(t, "read")
  local writer <const> = taker(t, "write")
  t:ok(not one:waits() and not two:waits() and writer:waits())
  release(t, two)
  t:ok(writer:waits())
  release(t, one)
  t:ok(not writer:waits())
end)

test("a reader does not overtake a waiting writer", function(t)
  local reader <const> = taker(t, "read")
  local writer <const>, late <const> = taker(t, "write"), taker(t, "read")
  t:ok(writer:waits() and late:waits())
  release(t, reader)
  t:ok(not writer:waits() and late:waits())
  release(t, writer)
  t:ok(not late:waits())
end)

test("exclusion holds for a random order of releases", function(t)
  local all <const> = {}
  for i = 1, 60 do all[i] = { kind = t:random(3) == 1 and "write" or "read" } end
  for _, one in ipairs(all) do one.call = taker(t, one.kind) end
  for _ = 1, 60 do
    local readers, writers, pick = 0, 0, nil
    for _, one in ipairs(all) do
      if not one.done and not one.call:waits() then
        if one.kind == "write" then writers = writers + 1 else readers = readers + 1 end
        if not pick or t:random(3) == 1 then pick = one end
      end
    end
    t:ok(writers + math.min(readers, 1) == 1, "writers " .. writers .. ", readers " .. readers)
    release(t, pick.call)
    pick.done = true
  end
end)
