-- The ends of grants in Lua 5.4, where the conformance suite does not reach: blocks and coroutines.
local tidelock <const> = require "tidelock"
local other <close> = assert(tidelock.connect { session = 600000 })
local c <close> = assert(tidelock.open { session = 600000 })
local count = 0

local function rule(name, test)
  local ran <const>, why <const> = xpcall(test, debug.traceback)
  count = count + 1
  print(("%s %d - %s"):format(ran and "ok" or "not ok", count, name))
  if not ran then print((tostring(why):gsub("[^\n]+", "# %0"))) end
end

-- Returns the last error of process().
local function run_until(ready)
  local deadline <const>, failure = os.time() + 30, nil
  while not ready() do
    assert(os.time() < deadline, "the condition did not come true")
    local ran <const>, why <const> = pcall(c.process, c)
    failure = not ran and why or failure
    other:sleep(2)
  end
  return failure
end

local function start(work)
  local this <const> = coroutine.create(work)
  assert(coroutine.resume(this))
  return this
end

local function run(work)
  local this <const> = start(work)
  local failure <const> = run_until(function() return coroutine.status(this) == "dead" end)
  assert(not failure, failure)
end

local function is_free(path)
  return function() return not other:query("lock.holder", { path = path }) end
end

rule("a block raises a loss that the application has not seen", function()
  local function block(looks)
    local lock <close> = assert(other:lock("/unseen", { delay_ms = 0 }))
    run(function() assert(c:delete(lock.path)) end)
    if looks then lock:wait_lost() end
  end
  local ran <const>, err <const> = pcall(block, false)
  assert(not ran and err.code == "no_node" and ("text: " .. err):find("/unseen"), err)
  block(true)
end)

rule("a block that requests its own lock gets a deadlock", function()
  local function twice(client)
    assert(client:lock("/twice")):use(function()
      local lock <const>, err <const> = client:lock("/twice")
      assert(not lock and err.code == "deadlock" and err.message:find("/twice"), err)
    end)
  end
  twice(other)
  run(function() twice(c) end)
end)

rule("a coroutine that fails or is closed gives back its lock", function()
  local failing <const> = start(function()
    local _ <close> = assert(c:lock("/failed"))
    error("the job failed")
  end)
  assert(run_until(function() return coroutine.status(failing) == "dead" end):find("the job failed"))
  run_until(is_free("/failed"))
  local is_holding
  local holder <const> = start(function()
    local _ <close> = assert(c:lock("/closed"))
    is_holding = true
    c:sleep(tidelock.forever)
  end)
  run_until(function() return is_holding end)
  assert(coroutine.close(holder))
  run_until(is_free("/closed"))
end)

rule("a coroutine that is closed while it waits leaves the queue", function()
  local lock <close> = assert(other:lock("/awaited"))
  local function has_waiters(n)
    return function() return other:query("lock.state", { path = "/awaited" }).waiting == n end
  end
  local waiter <const> = start(function() c:lock("/awaited") end)
  run_until(has_waiters(1))
  assert(coroutine.close(waiter))
  run_until(has_waiters(0))
  assert(lock:held())
end)

rule("a guard checks every lock of every grant", function()
  local both <const>, one <const> = assert(other:lock_all { "/a", "/b" }), assert(other:lock("/c"))
  assert(other:create("/data", "", { guard = { both, one } }))
  assert(not pcall(other.set, other, "/data", "", { guard = { nil, one } }))
  assert(other:delete(both.paths[2]))
  for _, guard in ipairs { both, { one, both } } do
    assert(select(2, other:set("/data", "", { guard = guard })).code == "guard_failed")
  end
  assert(select(2, other:multi { { "guard", both }, { "set", "/data", "" } }).code == "guard_failed")
  assert(select(2, both:release()).code == "no_node" and both:release() and is_free("/a")())
  assert(one:release())
end)

local function code_of(_, err)
  return err and err.code
end

rule("a grant guards every write of its coroutine until the coroutine releases it", function()
  local lock <const> = assert(other:lock("/implicit", { delay_ms = 0 }))
  assert(assert(other:multi { { "set", "/data", "held" }, { "get", "/data" } })[2].data == "held")
  assert(select(2, other:multi { { "get", "/data" }, { "check", "/missing" } }).failed == 2)
  assert(not pcall(other.set, other, "/data", "", { guard = false }))
  assert(not pcall(other.set, other, "/data", "", { guard = {} }))
  run(function() assert(c:delete(lock.path)) end)
  lock:wait_lost()
  for name, args in pairs { set = { "/data", "" }, create = { "/new" }, delete = { "/data" }, touch = { "/data" },
                            copy = { "/data", "/new" }, delete_tree = { "/data" }, quota = { "/data" },
                            multi = { { { "delete", "/data" } } }, call = { "counter.add", { path = "/new" } },
                            lock = { "/new" }, read_lock = { "/new" }, lock_all = { { "/new" } } } do
    assert(code_of(other[name](other, table.unpack(args))) == "guard_failed", name)
  end
  assert(other:set("/data", "cleanup", { guard = tidelock.UNGUARDED }))
  assert(code_of(coroutine.wrap(other.set)(other, "/data", "another coroutine")) == "guard_failed")
  assert(lock:release() and other:set("/data", "after"))
end)

rule("a coroutine that deletes its own lock is fenced until it takes another", function()
  local lock <const> = assert(other:lock("/order/lock", { delay_ms = 0 }))
  assert(other:delete_tree("/order"))
  assert(code_of(other:set("/data", "")) == "guard_failed" and code_of(lock:held()) == "no_node")
  local _ <close> = assert(other:lock("/order/lock"))
  assert(other:set("/data", ""))
end)

rule("a release by another coroutine ends the guard, but not the fence of a loss", function()
  for _, is_lost in ipairs { false, true } do
    local lock <const> = assert(other:lock("/passed", { delay_ms = 0 }))
    if is_lost then run(function() assert(c:delete(lock.path)) end) end
    coroutine.wrap(lock.release)(lock)
    assert(code_of(other:set("/data", "")) == (is_lost and "guard_failed" or nil))
    lock:release()
  end
end)

rule("a guarded view guards the writes of recipes, and adds to an explicit guard", function()
  local lock <const>, second <const> = assert(other:lock("/viewed")), assert(other:lock("/second"))
  local view <const> = lock.guarded
  local counter <const>, jobs <const>, config <const> = view:counter("/n"), view:queue("/q"), view:config("/conf")
  assert(counter:add() == 1 and jobs:add("job") and config:put("one") and view:get("/data"))
  assert(second:release())
  for _, guard in ipairs { second, { second } } do
    assert(code_of(view:set("/data", "", { guard = guard })) == "guard_failed")
  end
  assert(lock:release())
  assert(code_of(counter:add()) == "guard_failed" and code_of(jobs:add("job")) == "guard_failed")
  assert(code_of(config:put("two")) == "guard_failed" and code_of(view:quota("/data")) == "guard_failed")
  assert(counter:get() == 1)
end)

rule("reopen_session acknowledges a lost ephemeral node, but no grant", function()
  local own <close>, admin <const> = assert(tidelock.connect()), os.getenv("TIDELOCK_BUILD") .. "/bin/tidelock"
  assert(own:multi { { "create", "/ephemeral", ephemeral = true } })
  for _, has_lock in ipairs { false, true } do
    local lock <const> = has_lock and assert(coroutine.wrap(own.lock)(own, "/expiring"))
    local _, _, id <const> = own:session()
    assert(os.execute(("%s session end %d >/dev/null"):format(admin, id)))
    run_until(function() return own:session() == "ok" and select(3, own:session()) ~= id end)
    assert(code_of(own:set("/data", "")) == "session_expired" and own:reopen_session())
    assert(code_of(own:set("/data", "")) == (lock and "session_expired" or nil))
  end
end)

rule("a blocking worker retries, and extends the lease of a busy handler", function()
  local jobs <const>, scope <const>, attempts <const> = other:queue("/work"), other:scope(), {}
  assert(jobs:add("job", { max_attempts = 3 }))
  assert(code_of(jobs:work(print, { concurrency = 2 })) == "bad_params")
  assert(code_of(jobs:work(function(claim)
    attempts[#attempts + 1] = claim.attempts
    if claim.attempts == 1 then return nil, "not yet" end
    scope:cancel()
    assert(os.execute("sleep 3.5") and claim:held())
  end, { scope = scope, lease_ms = 3000, retry_delay_ms = 1 })) == "cancelled")
  assert(table.concat(attempts, " ") == "1 2" and jobs:size() == 0 and #jobs:dead_letters() == 0)
end)

rule("a blocking handler is interrupted at its time limit, in a loop and in a wait", function()
  local jobs <const>, scope <const> = other:queue("/overdue"), other:scope()
  for _, job in ipairs { "loop", "wait" } do assert(jobs:add(job)) end
  assert(code_of(jobs:work(function(claim)
    while claim.value == "loop" do end
    scope:cancel()
    while true do other:sleep(86400000) end
  end, { scope = scope, timeout_ms = 200, max_attempts = 1 })) == "cancelled")
  local letters <const> = jobs:dead_letters()
  assert(#letters == 2 and letters[1].error:find("time limit") and letters[2].error:find("time limit"))
end)

rule("a worker continues after a loss that its handler has not noticed", function()
  local jobs <const>, scope <const>, attempts <const> = other:queue("/unnoticed"), other:scope(), {}
  assert(jobs:add("job", { max_attempts = 3 }))
  assert(code_of(jobs:work(function(claim)
    attempts[#attempts + 1] = claim.attempts
    if claim.attempts == 3 then return scope:cancel() end
    run(function() assert(c:delete(claim.path)) end)
    if claim.attempts == 2 then error("declined") end
  end, { scope = scope })) == "cancelled")
  assert(table.concat(attempts, " ") == "1 2 3" and jobs:size() == 0 and #jobs:dead_letters() == 0)
end)

rule("a blocking client that its task closes keeps the term until the task returns", function()
  local own <const>, election <const> = assert(tidelock.connect()), other:election("/own")
  assert(code_of(own:election("/own"):while_leading("me", function()
    own:close()
    assert(code_of(own:set("/data", "", { guard = tidelock.UNGUARDED })) == "closed")
    assert(election:observe().value == "me")
  end)) == "closed")
  assert(not election:observe().value and not own:session())
end)

rule("a claim that was given back is not done", function()
  local jobs <const> = other:queue("/jobs")
  assert(jobs:add("job", { max_attempts = 1, delay_ms = -0.5 }))
  local claim <const> = assert(jobs:claim { wait_ms = 30000.5 })
  assert(claim:give_back { unused = true })
  assert(select(2, claim:done()).code == "no_node")
  assert(assert(jobs:claim { wait_ms = 30000 }):done())
end)

rule("an idle watch is not resumed, and its close wakes it", function()
  local watch <const>, events, ended = assert(c:watch("/idle")), 0, false
  local watcher <const> = start(function()
    while watch:next() do events = events + 1 end
    ended = true
  end)
  run_until(function() return events == 1 end)
  local lines = 0
  debug.sethook(watcher, function() lines = lines + 1 end, "l")
  run(function() assert(c:create("/busy")) end)
  assert(lines == 0, "the idle coroutine ran")
  watch:close()
  run_until(function() return ended end)
end)

rule("a leader task that ignores the result of wait_lost stops with its scope", function()
  local scope <const> = other:scope()
  local done <const>, err <const> = other:election("/leader"):while_leading("me", function(term)
    scope:cancel()
    for _ = 1, 100 do
      if term:wait_lost(100) then return end
    end
    error("the task spins")
  end, { scope = scope })
  assert(not done and err.code == "cancelled", err)
end)

rule("a close waits for the leader's task without the application's loop", function()
  local is_leading, rival
  start(function()
    c:election("/closing"):while_leading("me", function(term)
      is_leading = true
      assert(term:wait_lost().code == "closed")
      c:sleep(50)
      rival = other:election("/closing"):campaign("rival", { try = true }) or false
    end)
  end)
  run_until(function() return is_leading end)
  c:close()
  assert(rival == false, "the task had not ended, or its term was handed over")
  assert(other:election("/closing"):campaign("rival", { wait_ms = 30000 }))
end)

print("1.." .. count)
