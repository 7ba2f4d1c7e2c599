-- rwlock_test.lua -- the rules of rwlock.lua.

local LOCK <const> = { path = "/l" }

local function read(client) return client:start("rwlock.read", LOCK) end
local function write(client) return client:start("rwlock.write", LOCK) end

local function release(t, call)
  return t:call("rwlock.release", call:value())
end

-- W1.
local function check(t)
  local state <const> = t:call("rwlock.state", LOCK)
  t:ok(state.readers == 0 or state.writer == nil, "a writer among readers")
end

test("readers read together, a writer writes alone", function(t)
  local s <const> = t:session()
  local first <const>, second <const> = read(s), read(s)
  local writer <const> = write(s)
  t:ok(first:value().token < second:value().token)
  t:ok(writer:waits())
  release(t, first)
  t:ok(writer:waits())
  release(t, second)
  t:equal(writer:value().path, "/l/writer")
  t:ok(writer:value().token > second:value().token)
  t:ok(read(s):waits())
end)

test("all are served in the order in which they came, neighbouring readers together",
     function(t)
  local s <const> = t:session()
  local w1 <const>, r1 <const>, r2 <const>, w2 <const>, r3 <const> =
    write(s), read(s), read(s), write(s), read(s)
  release(t, w1)
  t:ok(not r1:waits() and not r2:waits() and w2:waits() and r3:waits())
  release(t, r1)
  release(t, r2)
  t:ok(not w2:waits() and r3:waits())
  release(t, w2)
  t:ok(not r3:waits())
end)

test("a reader becomes the writer, before all who wait", function(t)
  local s <const> = t:session()
  local r1 <const>, r2 <const> = read(s), read(s)
  local w <const> = write(s)
  local up <const> = s:start("rwlock.upgrade", r1:value())
  t:ok(up:waits())
  t:refused(s:start("rwlock.upgrade", r2:value()), "another reader is already upgrading")
  release(t, r2)
  t:equal(up:value().path, "/l/writer")
  t:ok(up:value().token > r1:value().token)
  t:ok(w:waits())
  t:equal(release(t, r1), { released = false })
  release(t, up)
  t:ok(not w:waits())
end)

test("an upgrade that is withdrawn leaves a reader", function(t)
  local s <const> = t:session()
  local r1 <const>, r2 <const> = read(s), read(s)
  local up <const> = s:start("rwlock.upgrade", r1:value())
  t:ok(read(s):waits())
  up:cancel()
  t:equal(t:call("rwlock.state", LOCK).readers, 3)
  release(t, r2)
  t:equal(release(t, r1), { released = true })
end)

test("another recipe can cancel an upgrade, which deletes only the caller's mark", function(t)
  t:create("/tidelock/recipes/outer", [[return {
    upgrade = function(tx, args) return tx:call("rwlock.upgrade", args) end,
    plant = function(tx, args) tx:create(args.path .. "/upgrade", tx.id) return tx:wait("/never") end,
    cancel = function(tx, args) tx:call("rwlock.cancel", args) end }]], { parents = true })
  local s <const>, mark <const> = t:session(), LOCK.path .. "/upgrade"
  read(s)
  local up <const> = s:start("outer.upgrade", read(s):value())
  t:ok(t:exists(mark))
  up:cancel()
  t:ok(not t:exists(mark))
  s:start("outer.plant", LOCK):cancel()
  t:ok(t:exists(mark))
end)

test("a writer becomes a reader, and readers come in", function(t)
  local s <const> = t:session()
  local w <const>, r <const>, later <const> = write(s), read(s), write(s)
  local down <const> = s:call("rwlock.downgrade", w:value())
  t:ok(down.token > w:value().token)
  t:ok(not r:waits() and later:waits())
  t:refused(s:start("rwlock.downgrade", down), "not a write lock")
  t:refused(s:start("rwlock.downgrade", w:value()), "is not held with the token")
end)

test("the dead hold nothing and hold nobody up", function(t)
  local a <const>, b <const>, c <const> = t:session(), t:session(), t:session()
  local r <const> = read(a)
  write(b)
  local last <const> = read(c)
  t:ok(last:waits())
  b:close()
  t:ok(not last:waits())
  local up <const> = c:start("rwlock.upgrade", last:value())
  t:ok(up:waits())
  a:close()
  t:equal(up:value().path, "/l/writer")
  t:equal(release(t, r), { released = false })
end)

test("try does not wait", function(t)
  local s <const> = t:session()
  local w <const> = write(s)
  t:equal(s:call("rwlock.read", { path = "/l", try = true }), nil)
  release(t, w)
  local r <const> = s:call("rwlock.read", { path = "/l", try = true })
  t:equal(s:call("rwlock.write", { path = "/l", try = true }), nil)
  read(s)
  t:equal(s:call("rwlock.upgrade", { path = r.path, token = r.token, try = true }), nil)
end)

test("a reentrant reader reads again while a writer waits", function(t)
  local s <const>, other <const> = t:session(), t:session()
  local function again() return s:start("rwlock.read", { path = "/l", reentrant = true }) end
  local first <const> = again()
  local writer <const> = write(other)
  t:equal(again():value(), first:value())
  t:refused(s:start("rwlock.write", { path = "/l", reentrant = true }),
            "this session holds a read lock: use rwlock.upgrade to get the write lock")
  t:refused(s:start("rwlock.upgrade", first:value()), "is held 2 times")
  t:ok(read(s):waits(), "who does not say so waits like anybody")
  t:equal(release(t, first), { released = true })
  t:ok(writer:waits())
  t:equal(release(t, first), { released = true })
  t:ok(not writer:waits())
  t:equal(release(t, first), { released = false })
end)

test("a reentrant writer writes and reads again, and nobody else does", function(t)
  local s <const>, other <const> = t:session(), t:session()
  local args <const> = { path = "/l", reentrant = true }
  local first <const> = s:start("rwlock.write", args)
  t:equal(s:call("rwlock.write", args), first:value())
  t:equal(s:call("rwlock.read", args), first:value())
  local reader <const> = other:start("rwlock.read", args)
  t:refused(s:start("rwlock.downgrade", first:value()), "/l/writer is held 3 times")
  for _ = 1, 3 do
    t:ok(reader:waits())
    release(t, first)
  end
  t:ok(not reader:waits())
end)

test("a path is a read-write lock or a plain one, never both", function(t)
  local s <const> = t:session()
  s:call("lock.acquire", { path = "/p" })
  t:refused(s:start("rwlock.read", { path = "/p" }), "/p is a lock")
  release(t, read(s))
  t:refused(s:start("lock.acquire", LOCK), LOCK.path .. " is a read-write lock")
  t:create("/data", "mine")
  t:refused(t:start("rwlock.write", { path = "/data" }), "the node has other data")
end)

test("never a writer among readers, and nobody waits for nobody", function(t)
  local clients <const>, held <const> = {}, {}
  for i = 1, 4 do clients[i] = t:session() end
  for _ = 1, 250 do
    local i <const>, what <const> = t:random(4), t:random(9)
    if what <= 3 then
      held[#held + 1] = read(clients[i])
    elseif what <= 5 then
      held[#held + 1] = write(clients[i])
    elseif what == 6 then
      clients[i]:close()
      clients[i] = t:session()
    elseif what == 7 then
      t:new_leader()
    elseif #held > 0 then
      local call <const> = table.remove(held, t:random(#held))
      if call:waits() then call:cancel() elseif not call:error() then release(t, call) end
    end
    check(t)
    local state <const> = t:call("rwlock.state", LOCK)
    t:ok(state.waiting == 0 or state.readers > 0 or state.writer ~= nil)
  end
end)

-- --- explorations ---

-- c.last is the client's latest request, and c.grant the call whose grant it holds.
local function change_grant(c, name)
  c.last, c.wants = c:start("rwlock." .. name, c.grant:value()), name
end

explore("one writer or many readers", {
  depth = 5, seeds = 200,
  steps = {
    acquire = function(c, pick)
      if c:has(c.grant) then return false end
      c.wants = pick { "read", "write" }
      c.last = c:start("rwlock." .. c.wants, { path = "/rw" })
    end,
    upgrade = function(c)
      if not c:has(c.grant) or c.writes then return false end
      change_grant(c, "upgrade")
    end,
    downgrade = function(c)
      if not c:has(c.grant) or not c.writes then return false end
      change_grant(c, "downgrade")
    end,
    release = function(c, _, t)
      if not c.grant then return false end
      t:equal(c:call("rwlock.release", c.grant:value()).released, c:has(c.grant))
      c.grant, c.writes = nil, nil
    end,
  },
  always = function(t, clients)
    local readers, writers = 0, 0
    for _, c in ipairs(clients) do
      if c:has(c.last) then c.grant, c.writes = c.last, c.wants == "write" or c.wants == "upgrade" end
      if c.last and not c:waits() then c.last, c.wants = nil, nil end
      if c:has(c.grant) then
        t:equal(t:stat(c.grant:value().path).czxid, c.grant:value().token)
        if c.writes then writers = writers + 1 else readers = readers + 1 end
      end
    end
    t:ok(writers + math.min(readers, 1) <= 1, writers .. " writers and " .. readers .. " readers")
  end,
  completes = { "rwlock.read", "rwlock.write", "rwlock.upgrade" },
  keeps = {},
})
