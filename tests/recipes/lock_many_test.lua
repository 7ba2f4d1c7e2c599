-- lock.acquire_all: several locks in one transaction.

local function all(session, ...)
  return session:start("lock.acquire_all", { paths = { ... }, delay = 0 })
end

local function one(session, path)
  return session:start("lock.acquire", { path = path, delay = 0 })
end

local function waiting(t, path)
  return (t:call("lock.state", { path = path }) or { waiting = 0 }).waiting
end

test("all locks get one token, exclude ordinary holders, and are released together", function(t)
  local ann <const>, bob <const> = t:session(), t:session()
  local earlier <const> = one(bob, "/b"):value()
  bob:call("lock.release", earlier)
  local grant <const> = all(ann, "/b", "/a", "/b"):value()
  t:equal(grant, { path = "/a/holder", paths = { "/a/holder", "/b/holder" }, token = grant.token,
                   release_with = "lock.release" })
  t:ok(grant.token > earlier.token)
  t:equal(t:call("lock.holder", { path = "/b" }).token, grant.token)
  local on_a <const>, on_b <const> = one(bob, "/a"), one(bob, "/b")
  t:ok(on_a:waits() and on_b:waits())
  t:equal(ann:call("lock.release", grant), { released = true })
  t:ok(on_a:value().token > grant.token and on_b:value().token > grant.token)
  t:equal(ann:call("lock.release", grant), { released = false })
end)

test("try takes nothing unless all locks are free", function(t)
  one(t:session(), "/b"):value()
  t:equal(t:session():call("lock.acquire_all", { paths = { "/a", "/b" }, try = true }), nil)
  t:equal(t:exists("/a"), false)
end)

test("callers that name the locks in opposite orders do not deadlock", function(t)
  local holder <const>, ann <const>, bob <const> = t:session(), t:session(), t:session()
  all(holder, "/a", "/b"):value()
  local first <const>, second <const> = all(ann, "/b", "/a"), all(bob, "/a", "/b")
  t:new_leader()
  holder:close()
  t:ok(second:waits())
  ann:call("lock.release", first:value())
  t:ok(second:value().token > first:value().token)
end)

test("a holder can take a lock with a greater path while acquire_all waits for both", function(t)
  local ann <const> = t:session()
  one(ann, "/a"):value()
  local both <const> = all(t:session(), "/a", "/b")
  one(ann, "/b"):value()
  ann:close()
  both:value()
end)

test("ordinary callers that keep one of the locks busy do not starve acquire_all", function(t)
  local ann <const>, bob <const> = t:session(), t:session()
  local a <const>, b <const> = one(ann, "/a"):value(), one(bob, "/b"):value()
  local both <const> = all(t:session(), "/a", "/b")
  ann:call("lock.release", a)
  local a_again <const>, b_again <const> = one(ann, "/a"), one(bob, "/b")
  t:ok(a_again:waits())
  bob:call("lock.release", b)
  both:value()
  t:ok(a_again:waits() and b_again:waits())
end)

test("acquire_all does not overtake an earlier caller or a lock delay", function(t)
  local dead <const>, ann <const> = t:session(1000), t:session()
  dead:call("lock.acquire", { path = "/b", delay = 3000 })
  local earlier <const> = ann:start("lock.acquire", { path = "/b", delay = 3000 })
  local both <const> = all(t:session(), "/a", "/b")
  dead:vanish()
  t:advance(6000)
  t:delete(earlier:value().path)
  t:advance(2900)
  t:ok(both:waits())
  t:advance(200)
  both:value()
end)

for name, stop in pairs {
  ["is cancelled"] = function(_, _, call) call:cancel() end,
  ["times out"] = function(t) t:advance(600) end,
  ["loses its session"] = function(_, session) session:close() end,
} do
  test("a call that " .. name .. " frees the locks that it had reserved", function(t)
    one(t:session(), "/c"):value()
    local ann <const> = t:session()
    local call <const> = ann:start("lock.acquire_all", { paths = { "/a", "/b", "/c" } }, 500)
    local behind <const> = one(t:session(), "/b")
    t:ok(behind:waits())
    stop(t, ann, call)
    behind:value()
    t:equal({ waiting(t, "/a"), waiting(t, "/c") }, { 0, 0 })
  end)
end

test("a release frees the remaining locks after one was taken away", function(t)
  local ann <const> = t:session()
  local grant <const> = all(ann, "/a", "/b"):value()
  t:delete("/a/holder")
  local successor <const> = one(t:session(), "/a"):value()
  t:equal(ann:call("lock.release", grant), { released = false })
  t:equal({ t:stat("/a/holder").czxid, t:exists("/b/holder") }, { successor.token, false })
end)

test("1 to 64 valid lock paths are accepted", function(t)
  local ann <const>, paths <const> = t:session(), {}
  for i = 1, 64 do paths[i] = "/" .. ("x"):rep(900) .. i end
  local grant <const> = all(ann, table.unpack(paths)):value()
  local next_one <const> = all(t:session(), table.unpack(paths))
  ann:call("lock.release", grant)
  t:equal(#next_one:value().paths, 64)
  t:refused(all(ann, "/65", table.unpack(paths)), "paths")
  t:refused(all(ann), "paths")
  t:refused(all(ann, "/a", 7), "paths")
  t:refused(all(ann, "/a", "b"), "bad_path")
  t:equal(all(ann, "/a", "/a/holder"):error().details.code, "wrong_kind")
  t:call("queue.add", { path = "/q", value = "" })
  t:equal(all(ann, "/a", "/q"):error().details.code, "wrong_kind")
  t:equal(t:exists("/a"), false)
end)

test("the caller needs the permission for every lock", function(t)
  local ann <const> = t:session { user = "ann", rules = { "allow lock /a", "allow lock /b" } }
  t:refused(all(ann, "/a", "/c"), "not_permitted")
  t:equal(ann:call("lock.release", all(ann, "/a", "/b"):value()), { released = true })
end)

explore("calls for overlapping sets of locks exclude each other, and all of them complete", {
  depth = 3, seeds = 200,
  steps = {
    acquire = function(c, pick)
      if c:has(c.last) or c:waits() then return false end
      c.wanted = pick { { "/b", "/a" }, { "/a", "/c", "/b" }, { "/c", "/b" }, { "/b" } }
      c.last = #c.wanted == 1 and one(c, c.wanted[1]) or all(c, table.unpack(c.wanted))
    end,
    release = function(c, _, t)
      if not c:has(c.last) then return false end
      t:equal(c:call("lock.release", c.last:value()), { released = true })
      c.last, c.wanted = nil, nil
    end,
  },
  always = function(t, clients)
    for _, c in ipairs(clients) do
      for _, path in ipairs(c:has(c.last) and c.wanted or {}) do
        t:equal(t:query("lock.holder", { path = path }).value.token, c.last:value().token, path)
      end
    end
  end,
  completes = { "lock.acquire", "lock.acquire_all" },
})
