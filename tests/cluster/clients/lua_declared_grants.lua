-- The grants of a user's recipe (arg[1]) in Lua, and with that in the C library below it.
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
  return function() return not other:stat(path .. "/holder") end
end

local function fails(code, grant, err)
  assert(grant == false and err.code == code, tostring(err))
  return err.message
end

local function store(name, source)
  assert(other:create("/tidelock/recipes/" .. name, source, { parents = true }))
end

store("declared", assert(io.open(arg[1])):read("a"))
store("plain", [[return {
  take = function(tx) return { path = tx:create("/plain", nil, { ephemeral = true }), token = tx.zxid } end,
  give = function(tx, args)
    if tx:exists("/refuse") then tx:fail("closed_today", "not now") end
    if not tx:exists(args.path) then return false end
    tx:delete(args.path)
  end,
}]])

rule("a declared grant has its whole result, and is released by its block", function()
  local grant <const> = assert(other:acquire("declared.noted", { path = "/whole" }))
  assert(grant.result.note:find("^/notes/") and grant.path == "/whole/holder")
  assert(grant:use(function() assert(not is_free("/whole")()) end))
  assert(is_free("/whole")())
end)

rule("a failed acquisition is false, which is no guard", function()
  local _ <close> = assert(other:acquire("declared.acquire", { path = "/taken" }))
  run(function()
    local args <const> = { path = "/taken" }
    local grant <const>, err <const> = c:acquire("declared.acquire", args, { try = true })
    fails("refused", grant, err)
    assert(args.try == nil)
    fails("timeout", c:acquire("declared.acquire", args, { wait_ms = 10 }))
    assert(not pcall(c.create, c, "/intruder", "", { guard = grant }))
  end)
  fails("refused", other:queue("/empty"):claim { try = true })
  fails("bad_path", other:lock("relative"))
  assert(not other:stat("/intruder"))
end)

rule("the loss of any node ends the grant, fences its writes, and its release frees the rest", function()
  local grant <const> = assert(other:acquire("declared.both"))
  run(function() assert(c:delete("/second")) end)
  assert(grant:wait_lost(30000).code == "no_node")
  assert(select(2, other:create("/fenced")).code == "guard_failed")
  grant:release()
  assert(not other:stat("/first"))
end)

rule("a grant that has waited for longer than its time limit still gets all of it", function()
  local first <const>, grant, err = assert(other:acquire("declared.acquire", { path = "/limited" })), nil, nil
  start(function() grant, err = c:acquire("declared.acquire", { path = "/limited", max_hold = 2000, delay = 0 }) end)
  run_until(function() return #assert(other:children("/limited")) > 1 end)
  other:sleep(2000)
  assert(first:release())
  run_until(function() return grant ~= nil end)
  assert(grant and grant:held(), err)
  other:sleep(2000) -- without process(), so only the client's own clock can show the loss
  assert(not grant:held())
  run(function() grant:release() end)
end)

rule("a grant that arrives after its call was cancelled is given back", function()
  for _, method in ipairs { "call", "acquire" } do
    local scope <const>, path <const> = c:scope(), "/late-" .. method
    local this <const> = start(function() c[method](c, "declared.acquire", { path = path }, { scope = scope }) end)
    c:process()
    while is_free(path)() do other:sleep(2) end
    scope:cancel()
    run_until(function() return coroutine.status(this) == "dead" and is_free(path)() end)
  end
end)

rule("a function that declares no grant needs the option release", function()
  assert(fails("bad_params", other:acquire("plain.take")):find("grant = {}", 1, true))
  assert(not other:stat("/plain"))
  local grant <const> = assert(other:acquire("plain.take", nil, { release = "plain.give" }))
  assert(other:create("/refuse"))
  assert(select(2, grant:release()).code == "refused")
  run_until(function() return not other:stat("/plain") end)
  assert(not grant:held() and grant:release())
end)

rule("a grant outside the prefix is given back", function()
  local inside <close> = assert(tidelock.connect { prefix = "/app" })
  local grant_outside, err
  run_until(function() -- an earlier rule has left a lock delay
    grant_outside, err = inside:acquire("declared.both")
    return grant_outside or err.code ~= "node_exists"
  end)
  fails("bad_path", grant_outside, err)
  run_until(function() return not other:stat("/first") end)
  local grant <close> = assert(inside:acquire("declared.acquire", { path = inside:path("/x") }))
  assert(grant.path == "/x/holder" and inside:create("/guarded"))
end)

rule("more acquisitions wait than a server allows, in order, and leave room for others", function()
  local first <const>, scope <const>, ended, order = assert(other:lock("/crowd")), c:scope(), {}, {}
  for i = 1, 4200 do
    start(function()
      local lock <close>, err <const> = c:lock("/crowd", { scope = i < 4199 and scope or nil })
      order[#order + 1] = lock and i or nil
      ended[#ended + 1] = err and err.code or "granted"
    end)
  end
  run(function() assert(assert(c:lock("/beside")):release()) end)
  assert(#ended == 0, ended[1])
  assert(other:query("lock.state", { path = "/crowd" }).waiting < 4096, "no other call of the session could wait")
  scope:cancel()
  assert(first:release())
  run_until(function() return #ended == 4200 end)
  assert(table.concat(order, " ") == "4199 4200")
end)

print("1.." .. count)
