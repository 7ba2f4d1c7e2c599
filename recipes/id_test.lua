-- id_test.lua -- the rules of id.lua.

test("numbers for good are given once, in a row", function(t)
  t:equal(t:call("id.next", { path = "/n" }), { first = 1, last = 1 })
  t:equal(t:call("id.next", { path = "/n", count = 100 }), { first = 2, last = 101 })
  t:equal(t:call("id.next", { path = "/n" }), { first = 102, last = 102 })
end)

test("numbers do not begin anew when there is none left", function(t)
  t:create("/n", "last " .. math.maxinteger - 1)
  t:refused(t:start("id.next", { path = "/n", count = 2 }), "the ID sequence has run out of numbers")
  t:equal(t:call("id.next", { path = "/n" }).last, math.maxinteger)
  t:refused(t:start("id.next", { path = "/n" }), "the ID sequence has run out of numbers")
  t:refused(t:start("id.next", { path = "/n", count = 0 }), "count must be 1 to")
end)

test("after lost writes, a new sequence begins above the number that the operator has chosen", function(t)
  t:call("id.next", { path = "/old" })
  t:create("/tidelock/skipped-ids", "unknown", { parents = true })
  t:refused(t:start("id.next", { path = "/new" }), "/new may have issued numbers")
  t:equal(t:call("id.next", { path = "/old" }).first, 2)
  t:set("/tidelock/skipped-ids", "500")
  t:equal(t:call("id.next", { path = "/new" }).first, 501)
end)

test("a sequence takes over no counter", function(t)
  t:call("counter.add", { path = "/visits", by = 2 })
  t:refused(t:start("id.next", { path = "/visits" }), "/visits is not an ID sequence")
  t:call("id.next", { path = "/n" })
  t:refused(t:start("counter.add", { path = "/n" }), "/n is an ID allocator")
end)

local POOL <const> = { path = "/p", size = 2 }

local function lease(client)
  return client:start("id.lease", POOL)
end

test("a leased number is the lowest free one, and one session's", function(t)
  local a <const>, b <const> = t:session(), t:session()
  local first <const> = lease(a):value()
  t:equal(first.number, 0)
  t:equal(lease(b):value().number, 1)
  t:equal(t:stat(first.path).czxid, first.token)
  t:equal(a:call("id.release", { path = first.path, token = first.token }),
          { released = true })
  t:equal(lease(b):value().number, 0)
  t:equal(a:call("id.release", { path = first.path, token = first.token }),
          { released = false })
end)

test("who waits gets the number of who goes, first come first served", function(t)
  local a <const>, b <const>, c <const> = t:session(), t:session(), t:session()
  lease(a)
  lease(a)
  local first <const>, second <const> = lease(b), lease(c)
  t:ok(first:waits() and second:waits())
  a:close()
  t:equal(first:value().number, 0)
  t:equal(second:value().number, 1)
  t:equal(b:call("id.lease", { path = "/p", size = 2, try = true }), nil)
end)

test("a call that is withdrawn leaves the queue", function(t)
  local a <const>, b <const> = t:session(), t:session()
  lease(a)
  local held <const> = lease(a):value()
  lease(b):cancel()
  t:equal(t:children("/p/queue"), {})
  local last <const> = lease(b)
  a:call("id.release", { path = held.path, token = held.token })
  t:equal(last:value().number, held.number)
end)

test("a pool of 1024 can be leased as a whole, and given back by its own path", function(t)
  local client <const>, grants <const> = t:session(), {}
  for i = 1, 1024 do
    grants[i] = client:call("id.lease", { path = "/all", size = 1024 })
    t:equal(grants[i].number, i - 1)
  end
  t:equal(client:call("id.lease", { path = "/all", size = 1024, try = true }), nil)
  for _, i in ipairs { 1, 1000, 1024 } do
    t:equal(t:call("id.release", { path = "/all", token = grants[i].token }), { released = true })
  end
  for _, number in ipairs { 0, 999, 1023 } do
    t:equal(client:call("id.lease", { path = "/all", size = 1024 }).number, number)
  end
end)

test("a node that is no lease hides no free number", function(t)
  local client <const> = t:session()
  for _ = 1, 3 do client:call("id.lease", { path = "/p", size = 9 }) end
  t:delete("/p/leases/0000000001")
  t:create("/p/leases/other")
  t:equal(client:call("id.lease", { path = "/p", size = 9 }).number, 1)
  t:equal(client:call("id.lease", { path = "/p", size = 9 }).number, 3)
end)

-- --- explorations ---

explore("a leased number belongs to one session at a time", {
  depth = 5, seeds = 200,
  steps = {
    lease = function(c)
      if c:has(c.last) then return false end
      c.last = c:start("id.lease", { path = "/pool", size = 2 })
    end,
    release = function(c, _, t)
      if not c.last or c.last:error() then return false end
      t:equal(c:call("id.release", c.last:value()).released, c:has(c.last))
      c.last = nil
    end,
  },
  always = function(t, clients)
    local is_taken <const> = {}
    for _, c in ipairs(clients) do
      local lease <const> = c:has(c.last) and c.last:value()
      if lease then
        t:ok(lease.number < 2 and not is_taken[lease.number], lease.number .. " is out of range or leased twice")
        t:equal(t:stat(lease.path).ephemeralOwner, c.id)
        is_taken[lease.number] = true
      end
    end
  end,
  completes = { "id.lease" },
  keeps = {},
})

explore("the numbers of a sequence are given once", {
  clients = 2, depth = 4, seeds = 20,
  steps = {
    next = function(c, pick, t)
      local count <const>, last <const> = pick { 1, 3 }, t.model.last or 0
      t:equal(c:call("id.next", { path = "/ids", count = count }), { first = last + 1, last = last + count })
      t.model.last = last + count
    end,
  },
  keeps = { "/ids" },
})
