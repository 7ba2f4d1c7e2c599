-- grants_test.lua -- a returned grant can be passed back: to tx:check(), tx:granted(), and every
-- built-in function that takes a token.

test("a function that names ... takes others, too, and checks those that it knows", function(t)
  t:equal(t:call("grants.find", { path = "/x", token = 1, colour = "red" }), nil)
  t:refused(t:start("grants.find", { path = "/x", colour = "red" }), "token is missing")
  t:refused(t:start("grants.find", { path = "/x", token = "1" }), "token must be an integer")
end)

test("the error for a missing argument also names an unknown one", function(t)
  t:put("typo", "return { f = function(tx, args) tx:check(args, { ttl_ms = 'natural' }) end }")
  t:refused(t:start("typo.f", { ttl = 1 }), "ttl_ms is missing; unknown argument ttl")
end)

test("a whole number is an integer, however the client writes it", function(t)
  local added = t:call("counter.add", { path = "/n", by = 2.0 })
  t:equal(math.type(added.value), "integer")
  t:equal(added.value, 2)
  t:refused(t:start("counter.add", { path = "/n", by = 2.5 }), "by must be an integer")
end)

test("a wrong argument is named in the details", function(t)
  local function details(args) return t:start("grants.strict", args):error().details end
  t:equal(details {}, { code = "bad_argument", argument = "path" })
  t:equal(details { path = "/x", count = -1 }, { code = "bad_argument", argument = "count" })
  t:equal(details { path = "/x", cuont = 1 }, { code = "bad_argument", argument = "cuont" })
  t:equal(details(5).code, "bad_argument")
end)

test("a token names an ephemeral node, its owner's or anybody's, and nothing else", function(t)
  local one <const>, other <const> = t:session(), t:session()
  t:create("/g/all", nil, { parents = true })
  one:create("/g/all/first", nil, { ephemeral = true })
  other:create("/g/all/second", nil, { ephemeral = true })
  local token <const> = t:stat("/g/all/second").czxid
  for _, client in ipairs { one, other, t } do
    local function find(path, number, name)
      return client:call("grants.find", { path = path, token = number, name = name })
    end
    t:equal(find("/g", token, "all"), "/g/all/second")
    t:equal(find("/g/all", token), "/g/all/second")
    t:equal(find("/g/all/second", token), "/g/all/second")
    t:equal(find("/g", token), nil)
    t:equal(find("/g", t:stat("/g/all").czxid), nil, "no grant")
    t:equal(find("/" .. ("x"):rep(1020), token, "all"), nil)
  end
end)

test("a token that is one of too many says so", function(t)
  local crowd <const> = t:session()
  for i = 1, 1201 do crowd:create("/g/all/" .. i, nil, { ephemeral = true, parents = i == 1 }) end
  local own <const> = t:stat("/g/all/900").czxid
  t:equal(crowd:call("grants.find", { path = "/g", token = own, name = "all" }), "/g/all/900")
  t:refused(t:start("grants.find", { path = "/g", token = 1, name = "all" }),
            "pass the `path` that was returned together with the token")
end)

-- The function that acquires, its arguments, the function that releases, and its result field.
local TAKEN <const> = {
  { "lock.acquire", { path = "/o", delay = 0 }, "lock.release", "released" },
  { "rwlock.read", { path = "/o" }, "rwlock.release", "released" },
  { "rwlock.write", { path = "/o" }, "rwlock.release", "released" },
  { "semaphore.acquire", { path = "/o", limit = 9, weight = 6 }, "semaphore.release",
    "released" },
  { "id.lease", { path = "/o", size = 3 }, "id.release", "released" },
  { "queue.claim", { path = "/o" }, "queue.done", "done" },
  { "queue.claim", { path = "/o" }, "queue.give_back", "returned" },
  { "election.campaign", { path = "/o", value = "me" }, "election.resign", "resigned" },
  { "registry.join", { path = "/o", id = "me" }, "registry.leave", "left" },
}

-- Fields that a later version adds to the result must not matter.
local function as_it_is(_, answer)
  answer.more = { "news" }
  return answer
end
local function by_grant(_, answer) return { path = answer.path, token = answer.token } end
local function by_object(asked, answer) return { path = asked.path, token = answer.token } end

local WIPE <const> = "return { all = function(tx, path) return tx:delete_tree(path) end }"

test("whatever is taken can be given back, by its own path, the whole's, or as it is", function(t)
  t:create("/tidelock/recipes/wipe", WIPE, { parents = true })
  for _, one in ipairs(TAKEN) do
    local take <const>, asked <const>, give_back <const>, member <const> = table.unpack(one)
    for _, form in ipairs { as_it_is, by_grant, by_object } do
      for _, stranger in ipairs { false, true } do
        local client <const> = t:session()
        if take == "queue.claim" then t:call("queue.add", { path = "/o", value = "work" }) end
        local answer <const> = client:call(take, asked)
        local giver <const> = stranger and t:session() or client
        local back <const> = form(asked, answer)
        local first <const>, second <const> = giver:call(give_back, back), giver:call(give_back, back)
        t:equal({ first[member], second[member] }, { true, false }, give_back)
        if give_back == answer.release_with then t:equal({ first.released, second.released }, { true, false }) end
        t:ok(give_back == answer.release_with or give_back == "queue.done", take)
        client:close()
        t:call("wipe.all", "/o")
      end
    end
  end
end)

test("who leads or holds changes that by what was answered", function(t)
  local client <const> = t:session()
  local term <const> = client:call("election.campaign", { path = "/e", value = "me" })
  t:equal(client:call("election.proclaim", { path = "/e", token = term.token, value = "I" }).value,
          "I")
  term.value, term.more = "we", true
  t:equal(client:call("election.proclaim", term).value, "we")
  for _, path in ipairs { "/l", false } do
    local read <const> = client:call("rwlock.read", { path = "/l" })
    local write <const> = client:call("rwlock.upgrade",
                                      { path = path or read.path, token = read.token, more = 1 })
    t:equal(write.path, "/l/writer")
    local again <const> = client:call("rwlock.downgrade",
                                      { path = path or write.path, token = write.token, more = 1 })
    t:equal(client:call("rwlock.release", again), { released = true })
  end
end)

test("every other function refuses what it does not know", function(t)
  for name, args in pairs {
    ["lock.acquire"] = { path = "/s", reentrent = true },
    ["queue.add"] = { path = "/s", value = "x", prioriti = 1 },
    ["registry.leave"] = { path = "/s", id = "x", tokn = 5 },
    ["config.put"] = { path = "/s", data = "x", vresion = 1 },
  } do
    t:refused(t:session():start(name, args), "unknown argument")
  end
end)

test("each recipe tells how it stands, and nil of what is not there", function(t)
  local client <const> = t:session()
  for name, begin in pairs {
    barrier = { "enter", { count = 1 } }, config = { "put", { data = "x" } },
    counter = { "add" }, election = { "campaign" }, id = { "next" },
    latch = { "create", { count = 1 } }, limiter = { "take", { rate = 1 } },
    lock = { "acquire" }, queue = { "add", { value = "x" } }, registry = { "join", { id = "x" } },
    semaphore = { "acquire", { limit = 1 } },
  } do
    local path <const>, args <const> = "/states/" .. name, begin[2] or {}
    t:equal(t:query(name .. ".state", { path = path }), { value = nil }, name)
    args.path = path
    client:call(name .. "." .. begin[1], args)
    t:equal(type(t:query(name .. ".state", { path = path }).value), "table", name)
  end
  t:equal(t:query("rwlock.state", { path = "/none" }).value, { readers = 0, waiting = 0 })
  t:equal(t:query("rollout.state", { path = "/states/config" }), { value = nil })
  client:call("rollout.start", { path = "/states/config", data = "xyz", percent = 5 })
  t:equal(t:query("rollout.state", { path = "/states/config" }).value.size, 3)
end)
