-- The module's behavior in every Lua from 5.1 on. lua_versions.py runs this in each version.
local tidelock = require "tidelock"
local BASE = "/versions/" .. os.getenv("NAME")

local function same(got, want, what)
  if got ~= want then
    error((what or "it") .. " is " .. tostring(got) .. ", but should be " .. tostring(want), 2)
  end
end

local function refused(code, got, err)
  same(got, nil, "the result")
  same(err.code, code, "the code")
  same(tostring(err):sub(1, #code), code, "the error as text")
end

local c = assert(tidelock.connect { session = true })
same(tostring(c), "tidelock client (open)")
same(c:session(), "ok")

-- Nodes: versions, options, null, and misspelled options.
same(assert(c:create(BASE .. "/a", "one", { parents = true })), BASE .. "/a")
same(assert(c:set(BASE .. "/a", "two", { version = 0 })).version, 1)
refused("bad_version", c:set(BASE .. "/a", "three", { version = 0 }))
same(c:get(BASE .. "/a"), "two")
assert(c:set(BASE .. "/a", tidelock.null))
same(c:get(BASE .. "/a"), tidelock.null)
refused("no_node", c:get(BASE .. "/none"))
local ok, why = pcall(function() return c:set(BASE .. "/a", "x", { vresion = 0 }) end)
same(ok, false)
assert(why:find("vresion", 1, true), why)
ok, why = pcall(function() return c:set(BASE .. "/a", "x", { version = -1 }) end)
same(ok, false)
assert(why:find("version must be 0 to 2147483647", 1, true), why)
same(#assert(c:children(BASE)), 1)

-- Values go to recipes and back as they are.
local value = { text = "ü\0", list = { 1, 2.5, tidelock.null, "x" }, large = 2 ^ 53, less = -7,
                none = tidelock.array {}, deep = { { a = true } } }
local recipe = "echo_" .. os.getenv("NAME"):gsub("%.", "_")
assert(c:create("/tidelock/recipes/" .. recipe, [[
  local echo = {}
  function echo.back(tx, args) return args end
  function echo.kind(tx, args) return math.type(args) end
  return echo
]], { parents = true }))
same(c:call(recipe .. ".kind", 2 ^ 31), math.type and "float" or "integer")
same(c:call(recipe .. ".kind", 1.5), "float")
local back = assert(c:call(recipe .. ".back", value))
same(back.text, value.text)
same(#back.list, 4)
same(back.list[2], 2.5)
same(back.list[3], tidelock.null)
same(back.large, 2 ^ 53)
same(back.less, -7)
same(#back.none, 0)
same(back.deep[1].a, true)

-- Locks, and their use as guards.
local lock = assert(c:lock(BASE .. "/lock"))
local other = assert(tidelock.connect { session = 5000 })
local denied, refusal = other:lock(BASE .. "/lock", { try = true })
same(denied, false, "the grant")
refused("refused", nil, refusal)
assert(c:create(BASE .. "/guarded", "x", { guard = lock }))
assert(lock:release())
refused("guard_failed", c:create(BASE .. "/late", "x", { guard = lock }))
assert(assert(other:lock(BASE .. "/lock", { wait_ms = 1000 })):release())

-- Elections and configuration.
local election = c:election(BASE .. "/election")
local term = assert(election:campaign("me"))
same(assert(election:observe()).value, "me")
assert(term:resign())
local config = c:config(BASE .. "/config")
same(assert(config:put("blue")).version, 1)
refused("refused", config:put("red", { version = 5 }))
same(config:follow()().data, "blue")
ok, why = pcall(function() return config:get(1.5) end)
same(ok, false)
assert(why:find("version must be of type integer, not ", 1, true), why)

-- Watches, and transactions.
local watch = assert(c:watch(BASE .. "/watched", { value = true, data = true }))
same(assert(watch:next()).kind, "armed")
assert(other:create(BASE .. "/watched", "new"))
local event = assert(watch:next(5000))
same(event.kind .. event.data, "creatednew")
refused("timeout", watch:next(1))
watch:close()
refused("closed", watch:next(1))

-- The garbage collector closes an unreferenced client and its session.
assert(other:create(BASE .. "/gone", "", { ephemeral = true }))
other = nil -- luacheck: ignore
collectgarbage()
collectgarbage()
refused("no_node", c:get(BASE .. "/gone"))

-- A scope ends a blocking call, and an integer that this Lua would round is rejected.
refused("timeout", c:queue(BASE .. "/jobs"):take { scope = c:scope(20) })
local stopped = c:scope()
stopped:cancel()
refused("cancelled", c:create(BASE .. "/never", "", { scope = stopped }))
refused("no_node", c:get(BASE .. "/never"))
local counter = c:counter(BASE .. "/count")
same(counter:set(9007199254740992), 9007199254740992)
if _VERSION < "Lua 5.3" then refused("too_large", counter:add()) end

-- Typed recipes, and a leader loop whose task stops it or fails.
local jobs, group = c:queue(BASE .. "/jobs"), c:registry(BASE .. "/group")
assert(jobs:add("\255"))
assert(assert(jobs:claim()):give_back())
same(jobs:take { try = true }, "\255")
local member, changes = assert(group:join("a", "here")), group:follow()
same(changes()[1].state, "up")
assert(member:update { state = "down" })
same(changes()[1].state, "down")
assert(member:leave())
same(#changes(), 0)
local office, terms = c:election(BASE .. "/loop"), 0
same(office:while_leading("me", function()
  terms = terms + 1
  return terms < 2
end), true)
same(terms, 2)
same(office:while_leading("me", function()
  terms = terms + 1
  assert(terms == 4, "a bug of the task")
  return false
end), true)
same(office:observe().token, nil, "the leader after the task has returned")

assert(c:close())
refused("closed", c:get("/"))
print("all is well")
