-- batch_test.lua -- the rules of batch.lua.

local function next_of(client)
  return client:start("batch.next", { path = "/b" })
end

local function finish(client, part)
  return client:call("batch.finish", { path = "/b", item = part.item, token = part.token,
                                       result = part.value:upper() }).done
end

test("each part is done once, and the end is told to all", function(t)
  local ann <const>, bob <const>, boss <const> = t:session(), t:session(), t:session()
  t:call("batch.begin", { path = "/b", parts = { "one", "two" } })
  local all <const> = boss:start("latch.wait", { path = "/b/left" })
  local one <const>, two <const> = next_of(ann):value(), next_of(bob):value()
  t:equal({ one.value, two.value }, { "one", "two" })
  t:equal(finish(ann, one), true)
  t:equal(finish(ann, one), false)
  local idle <const>, late <const> = next_of(ann), next_of(boss)
  t:ok(all:waits() and idle:waits() and late:waits())
  t:equal(finish(bob, two), true)
  t:equal({ idle:value(), late:value(), all:value().open }, { nil, nil, true })
  t:equal(t:get("/b/results/" .. two.item), "TWO")
  t:equal(t:children("/b/parts/queue"), {})
end)

test("the part of a worker that died is the next one's, and counts once", function(t)
  local dead <const>, heir <const> = t:session(2000), t:session()
  t:call("batch.begin", { path = "/b", parts = { "one" } })
  local part <const> = next_of(dead):value()
  local next <const> = next_of(heir)
  t:ok(next:waits())
  dead:vanish()
  t:advance(5000)
  t:equal(finish(t, part), false)
  t:equal(finish(heir, next:value()), true)
  t:equal(t:call("latch.get", { path = "/b/left" }).open, true)
end)

test("a batch begins once, and has parts", function(t)
  t:refused(t:start("batch.begin", { path = "/b", parts = {} }), "a batch needs 1 to 100 parts")
  t:call("batch.begin", { path = "/b", parts = { "one" } })
  t:refused(t:start("batch.begin", { path = "/b", parts = { "one" } }), "already exists")
  local many <const> = {}
  for i = 1, 100 do many[i] = "part " .. i end
  t:call("batch.begin", { path = "/many", parts = many })
end)
