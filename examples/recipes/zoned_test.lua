-- zoned_test.lua -- the rules of zoned.lua.
local function campaign(t, zone)
  return t:session():start("zoned.campaign", { path = "/db", zone = zone, value = zone })
end

test("the preferred zone goes first, and otherwise the earlier candidate", function(t)
  local calls <const> = {}
  for i, zone in ipairs { "us-east", "us-east", "eu-west", "ap-south", "eu-west" } do calls[i] = campaign(t, zone) end
  t:new_leader()
  for _, i in ipairs { 1, 3, 5, 2, 4 } do
    local term <const>, runs <const> = calls[i]:value(), t:runs()
    t:equal(t:get("/db/leader") == "eu-west", i == 3 or i == 5)
    t:call(term.release_with, term)
    t:ok(t:runs() - runs <= 4)
  end
end)

test("a preferred candidate that withdraws blocks nobody", function(t)
  local term <const> = campaign(t, "a"):value()
  local other <const>, preferred <const> = campaign(t, "b"), campaign(t, "eu-west")
  preferred:cancel()
  t:call(term.release_with, term)
  t:ok(other:value())
end)

test("a preferred candidate deposes another zone's leader after the grace period, but not its own zone's", function(t)
  local term <const> = campaign(t, "us-east"):value()
  local first <const>, second <const> = campaign(t, "eu-west"), campaign(t, "eu-west")
  t:advance(29000)
  t:equal(t:call("election.observe", { path = "/db" }).token, term.token)
  t:advance(60000)
  t:equal(t:call("election.observe", { path = "/db" }).token, first:value().token)
  t:ok(second:waits())
end)

explore("zones", { args = { zone = { "eu-west", "us-east" } }, depth = 3, seeds = 50 })
