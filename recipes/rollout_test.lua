-- rollout_test.lua -- the rules of rollout.lua.

local function start(t, percent)
  t:call("config.put", { path = "/c", data = "old" })
  t:call("rollout.start", { path = "/c", data = "new", percent = percent })
end

local function get(t, member)
  return t:query("rollout.get", { path = "/c", member = member }).value
end

-- How many of a thousand members get the new value.
local function chosen(t)
  local found <const> = {}
  for i = 1, 1000 do
    local value <const> = get(t, "host-" .. i)
    t:equal(value.data, value.new and "new" or "old")
    if value.new then found[#found + 1] = i end
  end
  return found
end

test("about so many get the new value, and more only adds members", function(t)
  start(t, 20)
  local some <const> = chosen(t)
  t:ok(#some > 150 and #some < 250, #some .. " of 1000")
  t:equal(t:call("rollout.widen", { path = "/c", percent = 50 }),
          { percent = 50, before = 20 })
  local more <const>, is_in <const> = chosen(t), {}
  t:ok(#more > 440 and #more < 560, #more .. " of 1000")
  for _, i in ipairs(more) do is_in[i] = true end
  for _, i in ipairs(some) do t:ok(is_in[i], "host-" .. i .. " was chosen before") end
end)

test("0 percent is nobody, 100 is everybody", function(t)
  start(t, 0)
  t:equal(#chosen(t), 0)
  t:call("rollout.widen", { path = "/c", percent = 100 })
  t:equal(#chosen(t), 1000)
end)

test("finished, it is a version; stopped, nothing has changed", function(t)
  start(t, 10)
  t:equal(t:call("rollout.stop", { path = "/c" }), { stopped = true })
  t:equal(t:call("rollout.stop", { path = "/c" }), { stopped = false })
  t:equal(get(t, "host-1").data, "old")
  t:call("rollout.start", { path = "/c", data = "new", percent = 10 })
  t:equal(t:call("rollout.finish", { path = "/c" }).version, 2)
  local value <const> = get(t, "host-1")
  t:equal({ value.data, value.new, value.version }, { "new", false, 2 })
  t:equal(t:call("config.get", { path = "/c" }).data, "new")
end)

-- Follows as host-1: a function that makes a change, and returns what is told then; nil when
-- it waits on.
local function follower(t)
  local s <const>, after, call = t:session(), 0, nil
  return function(change)
    change()
    call = call or s:start("rollout.get", { path = "/c", member = "host-1", after = after })
    if call:waits() then return nil end
    local value <const> = call:value()
    after, call = value.after, nil
    return value.data
  end
end

test("a member that follows hears of each value that it is to use, and of no other", function(t)
  local tells <const> = follower(t)
  local function put(data)
    return function() t:call("config.put", { path = "/c", data = data }) end
  end
  local function rollout(name, more)
    local args <const> = { path = "/c" }
    for key, value in pairs(more or {}) do args[key] = value end
    return function() t:call("rollout." .. name, args) end
  end
  t:equal(tells(function() end), nil)
  t:equal(tells(put("old")), "old")
  t:equal(tells(rollout("start", { data = "new", percent = 0 })), nil)
  t:equal(tells(rollout("widen", { percent = 99 })), "new")
  t:equal(tells(rollout("widen", { percent = 100 })), nil)
  t:equal(tells(put("for others")), nil)
  t:equal(tells(rollout("stop")), "for others")
  t:equal(tells(rollout("start", { data = "newer", percent = 100 })), "newer")
  t:equal(tells(rollout("finish")), "newer") -- it is a version now
  t:equal(tells(function() t:set("/c", "by hand") end), "by hand")
end)

test("a new percentage runs only the calls of the members that it adds or removes", function(t)
  start(t, 50)
  local calls <const>, had <const>, s <const>, percent = {}, {}, t:session(), 50
  for _, step in ipairs { 1, 1, -1, -1, -1, 10, -59, 100 } do
    for i = 1, 200 do
      if not calls[i] then
        had[i] = get(t, "host-" .. i)
        calls[i] = s:start("rollout.get", { path = "/c", member = "host-" .. i, after = had[i].after })
      end
    end
    local before <const>, moved = t:runs(), 0
    percent = t:call("rollout.widen", { path = "/c", percent = percent + step }).percent
    local runs <const> = t:runs() - before
    for i = 1, 200 do
      t:equal(calls[i]:waits(), get(t, "host-" .. i).new == had[i].new)
      if not calls[i]:waits() then calls[i], moved = nil, moved + 1 end
    end
    t:equal(runs, 1 + moved)
  end
end)

local NUMBERS_ONLY <const> = [[
  local r <const> = { on = { { path = "/**", validate = "_check" } } }
  function r._check(tx, event)
    if not tonumber(event.data) then tx:fail("no_number", event.path .. " must be a number") end
  end
  return r
]]

test("a value that no version may have is not rolled out", function(t)
  t:create("/tidelock/recipes/numbers", NUMBERS_ONLY, { parents = true })
  t:call("config.put", { path = "/c", data = "1" })
  local args <const> = { path = "/c", data = "garbage", percent = 100 }
  t:refused(t:start("rollout.start", args), "no_number: /c must be a number")
  t:equal(get(t, "host-1").data, "1")
  args.data = "2"
  t:call("rollout.start", args)
  t:equal(get(t, "host-1").data, "2")
  t:refused(t:start("rollout.start", { path = "/c", percent = 1, data = ("x"):rep(1000001) }),
            "data is longer than 1000000 bytes")
end)

test("what cannot be rolled out is refused", function(t)
  t:refused(t:start("rollout.start", { path = "/c", data = "x", percent = 1 }),
            "there is no configuration at /c")
  start(t, 1)
  local again <const> = t:start("rollout.start", { path = "/c", data = "x", percent = 1 })
  t:refused(again, "a rollout is already in progress")
  t:refused(t:start("rollout.widen", { path = "/c", percent = 101 }),
            "percent must be 0 to 100")
  t:call("rollout.stop", { path = "/c" })
  t:refused(t:start("rollout.finish", { path = "/c" }), "no rollout is in progress")
end)

-- --- explorations ---

explore("a member that follows has the value that is meant for it", {
  clients = 2, depth = 5, seeds = 100,
  faults = { "cancel", "new_leader" },
  setup = function(t)
    t:call("config.put", { path = "/c", data = "v0" })
    t.model = { value = "v0", count = 0 }
  end,
  steps = {
    start = function(_, pick, t)
      local model <const> = t.model
      if model.staged then return false end
      model.count, model.percent, model.is_outdated = model.count + 1, pick { 0, 100 }, nil
      model.staged = "v" .. model.count
      t:call("rollout.start", { path = "/c", data = model.staged, percent = model.percent })
    end,
    change = function(_, pick, t)
      local model <const> = t.model
      if not model.staged then return false end
      local action <const> = pick { "widen", "stop", "finish", "put" }
      if action == "widen" then
        model.percent = t:call("rollout.widen", { path = "/c", percent = 100 - model.percent }).percent
      elseif action == "put" then
        model.value, model.is_outdated = "direct", true
        t:call("config.put", { path = "/c", data = model.value })
      elseif action == "finish" and model.is_outdated then
        t:refused(t:start("rollout.finish", { path = "/c" }), "after the rollout began. To keep that change")
      else
        t:call("rollout." .. action, { path = "/c" })
        model.value, model.staged = action == "finish" and model.staged or model.value, nil
      end
    end,
    follow = function(c) c.last = c:start("rollout.get", { path = "/c", member = "m", after = c.after or 0 }) end,
  },
  always = function(t, clients)
    local meant <const> = t.model.percent == 100 and t.model.staged or t.model.value
    for _, c in ipairs(clients) do
      local is_current <const> = c:waits() or c:has(c.last)
      if c:has(c.last) then c.value, c.after = c.last:value().data, c.last:value().after end
      if is_current then t:equal(c.value, meant) end
      if not c:waits() then c.last = nil end
    end
  end,
  keeps = { "/c/.rollout", "/c/.versions/*", "/c/.authors/*" },
})
