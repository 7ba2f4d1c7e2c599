-- queue_test.lua -- the rules of queue.lua.

local function add(t, value, priority)
  return t:call("queue.add", { path = "/q", value = value, priority = priority })
end

local function take(client)
  return client:call("queue.take", { path = "/q", try = true })
end

local function value_of(answer)
  return answer and answer.value
end

test("items are taken in the order in which they were added", function(t)
  for i = 1, 3 do add(t, "item " .. i) end
  for i = 1, 3 do t:equal(value_of(take(t)), "item " .. i) end
  t:equal(take(t), nil)
end)

test("an edited search position cannot make a worker take a node outside the queue", function(t)
  t:create("/a-secret-node", "secret")
  t:create("/q/claimed/500-0000000001", "item", { parents = true })
  t:create("/q/look", "/a-secret-node")
  t:equal(value_of(take(t)), "item")
end)

test("a forged entry in calls cannot make a worker delete its other nodes", function(t)
  local worker <const>, other <const> = t:session(), t:session()
  worker:create("/mine", "held", { ephemeral = true })
  add(t, "item")
  other:create(("/q/calls/s%d-2"):format(worker.id), "/mine", { parents = true, ephemeral = true })
  t:equal(value_of(take(worker)), "item")
  t:equal(t:get("/mine"), "held")
end)

test("an edited record cannot make a worker move a sibling of the queue", function(t)
  local worker <const> = t:session()
  t:create("/q2", "secret")
  t:call("queue.add", { path = "/q", value = "item", id = "a" })
  local claim <const> = worker:call("queue.claim", { path = "/q" })
  t:create("/q2/x", "secret")
  t:set("/q/.meta/ids/a", "\x83\xa4node\xa32/x\xa8attempts\x01\xa8priority\x01")
  worker:call("queue.give_back", claim)
  t:equal(t:get("/q2/x"), "secret")
end)

test("a lower priority is taken first", function(t)
  add(t, "late", 900)
  add(t, "usual")
  add(t, "early", 3)
  for _, value in ipairs { "early", "usual", "late" } do
    t:equal(value_of(take(t)), value)
  end
end)

test("takers are served in the order in which they came, one an item", function(t)
  local calls <const> = {}
  for i = 1, 5 do calls[i] = t:session():start("queue.take", { path = "/q" }) end
  local before <const> = t:runs()
  add(t, "first")
  t:equal(calls[1]:value().value, "first")
  for i = 2, 5 do t:ok(calls[i]:waits()) end
  t:equal(t:runs() - before, 3, "add, the first taker, and the one who moves up")
  add(t, "second")
  t:equal(calls[2]:value().value, "second")
end)

test("nobody takes past those who wait", function(t)
  local waiting <const> = t:session():start("queue.take", { path = "/q" })
  add(t, "one")
  t:equal(waiting:value().value, "one")
  local second <const> = t:session():start("queue.take", { path = "/q" })
  t:equal(take(t:session()), nil)
  add(t, "two")
  t:equal(second:value().value, "two")
end)

test("a taker that dies or withdraws holds nobody up", function(t)
  local dead <const>, gone <const> = t:session(), t:session()
  dead:start("queue.take", { path = "/q" })
  local withdrawn <const> = gone:start("queue.take", { path = "/q" })
  local last <const> = t:session():start("queue.take", { path = "/q" })
  withdrawn:cancel()
  dead:close()
  add(t, "one")
  t:equal(last:value().value, "one")
  t:equal(t:children("/q/queue"), {})
  t:equal(t:children("/q/calls"), {})
end)

test("takers that wait keep their places over a change of leader", function(t)
  local first <const> = t:session():start("queue.take", { path = "/q" })
  local second <const> = t:session():start("queue.take", { path = "/q" })
  t:new_leader()
  add(t, "one")
  t:equal(first:value().value, "one")
  t:ok(second:waits())
  t:equal(#t:children("/q/queue"), 1)
end)

test("a bounded queue refuses what is too much", function(t)
  add(t, "one")
  local call <const> = t:start("queue.add", { path = "/q", value = "two", max = 1 })
  t:refused(call, "the queue is full: it has 1 items")
  t:equal(call:error().details, { size = 1 })
end)

test("a claimed item is gone when it is done", function(t)
  local worker <const> = t:session()
  add(t, "work")
  local claim <const> = worker:call("queue.claim", { path = "/q" })
  t:equal(claim.value, "work")
  t:equal(t:stat(claim.path).czxid, claim.token)
  t:equal(take(t), nil)
  local done <const> = { path = "/q", item = claim.item, token = claim.token }
  t:equal(worker:call("queue.done", done), { done = true })
  t:equal(worker:call("queue.done", done), { done = false })
  t:equal(t:call("queue.peek", { path = "/q" }), { size = 0, claimed = 0, waiting = 0 })
end)

test("the item of a worker that died is the next one for who waits", function(t)
  local worker <const>, heir <const> = t:session(2000), t:session()
  add(t, "work")
  local claim <const> = worker:call("queue.claim", { path = "/q" })
  local waiting <const> = heir:start("queue.claim", { path = "/q" })
  worker:vanish()
  t:advance(1900)
  t:ok(waiting:waits())
  t:advance(2000)
  t:equal(waiting:value().value, "work")
  t:ok(waiting:value().token > claim.token)
  local late <const> = { path = "/q", item = claim.item, token = claim.token }
  t:equal(t:call("queue.done", late), { done = false })
  t:equal(t:call("queue.peek", { path = "/q" }).claimed, 1)
end)

for name, case in pairs {
  ["is unused keeps its position"] = { "one", function(s, c) c.unused = true s:call("queue.give_back", c) end },
  ["is given back steps aside"] = { "two", function(s, c) s:call("queue.give_back", c) end },
  ["has lost its worker steps aside"] = { "two", function(s) s:close() end },
} do
  test("an item that " .. name, function(t)
    local worker <const> = t:session()
    add(t, "one")
    add(t, "two")
    case[2](worker, worker:call("queue.claim", { path = "/q" }))
    t:equal(t:call("queue.peek", { path = "/q" }).next, case[1])
    t:equal({ value_of(take(t)), take(t) ~= nil, take(t) }, { case[1], true })
    t:equal(t:exists("/q/.meta"), case[1] == "two")
  end)
end

test("thousands may be claimed: the items of who dies are found all the same", function(t)
  local crowd <const>, dead <const>, heir <const> = t:session(), t:session(), t:session()
  local function claim(client)
    return client:call("queue.claim", { path = "/q" })
  end
  for i = 1, 4000 do
    add(t, "item " .. i)
    claim(i % 2000 == 1999 and dead or crowd)
  end
  add(t, "new")
  dead:close()
  t:equal(claim(heir).value, "new", "nobody waits for the search")
  local first <const> = heir:start("queue.claim", { path = "/q" })
  local second <const> = heir:start("queue.claim", { path = "/q" })
  t:advance(100)
  t:equal(first:value().value, "item 1999")
  local back <const> = second:value()
  t:equal(back.value, "item 3999")
  heir:call("queue.give_back", { path = "/q", item = back.item, token = back.token, unused = true })
  add(t, "newer")
  t:equal(claim(heir).value, "item 3999", "what is given back is found at once")
end)

test("no item is lost or taken twice, whoever dies", function(t)
  local sessions <const>, calls <const>, taken <const> = {}, {}, {}
  local added = 0
  for i = 1, 5 do sessions[i] = t:session() end
  for _ = 1, 300 do
    local i <const> = t:random(5)
    local what <const> = t:random(10)
    if what <= 4 then
      added = added + 1
      add(t, "item " .. added)
    elseif what <= 8 then
      calls[#calls + 1] = sessions[i]:start("queue.take", { path = "/q" })
    elseif what == 9 then
      t:new_leader()
    else
      sessions[i]:close()
      sessions[i] = t:session()
    end
  end
  local count = 0
  for _, call in ipairs(calls) do
    if not call:waits() and not call:error() then
      local value <const> = call:value().value
      t:ok(not taken[value], value .. " was taken twice")
      taken[value] = true
      count = count + 1
    end
  end
  t:equal(count + t:call("queue.peek", { path = "/q" }).size, added)
end)

-- `count` items, claimed by the one whom `client` names.
local function claim_all(t, count, client)
  for i = 1, count do
    add(t, "item " .. i)
    client(i):call("queue.claim", { path = "/q" })
  end
end

test("with try, too, the items of who died are all found, in their order", function(t)
  local dead <const>, heir <const> = t:session(), t:session()
  claim_all(t, 2500, function() return dead end)
  dead:close()
  for i = 1, 2500 do
    local claim <const> = heir:call("queue.claim", { path = "/q", try = true })
    t:equal(value_of(claim), "item " .. i)
    if i % 3 == 0 then heir:call("queue.done", claim) end
  end
  t:equal(heir:call("queue.claim", { path = "/q", try = true }), nil)
  t:equal(t:call("queue.state", { path = "/q" }),
          { size = 0, claimed = 2500 - 833, abandoned = 0, waiting = 0, delayed = 0, dead = 0 })
end)

test("with try nobody is told that there is nothing before all was looked through", function(t)
  local crowd <const>, dead <const>, heir <const> = t:session(), t:session(), t:session()
  claim_all(t, 4000, function(i) return i == 3500 and dead or crowd end)
  dead:close()
  local claim <const> = heir:start("queue.claim", { path = "/q", try = true })
  t:ok(claim:waits())
  t:advance(1000)
  t:equal(claim:value().value, "item 3500")
  t:equal(heir:call("queue.claim", { path = "/q", try = true }), nil)
end)

-- --- explorations ---

-- t.model.open has the values that were added, and were neither taken nor reported as done.
local function end_claim(c, name, field, t)
  if not c.claim then return false end
  local is_valid <const> = c:has(c.claim)
  t:equal(c:call(name, c.claim:value())[field], is_valid, name .. " succeeded")
  if is_valid and field == "done" then t.model.open[c.claim:value().value] = nil end
  c.claim = nil
end

explore("an item is delivered to one worker at a time, and is never lost", {
  depth = 5, seeds = 200,
  setup = function(t) t.model = { open = {}, added = 0 } end,
  times = {},
  steps = {
    add = function(_, _, t)
      if t.model.added == 3 then return false end
      t.model.added = t.model.added + 1
      t.model.open["v" .. t.model.added] = true
      t:call("queue.add", { path = "/q", value = "v" .. t.model.added })
    end,
    fetch = function(c, pick)
      if c:has(c.claim) then return false end
      c.how = pick { "take", "claim" }
      c.last = c:start("queue." .. c.how, { path = "/q" })
    end,
    done = function(c, _, t) return end_claim(c, "queue.done", "done", t) end,
    give_back = function(c, _, t) return end_claim(c, "queue.give_back", "returned", t) end,
  },
  always = function(t, clients)
    local open <const>, is_claimed <const>, count = t.model.open, {}, 0
    for _, c in ipairs(clients) do
      if c:has(c.last) then
        local value <const> = c.last:value().value
        t:ok(open[value], value .. " was delivered again after it was finished")
        if c.how == "take" then open[value] = nil else c.claim = c.last end
      end
      if not c:waits() then c.last, c.how = nil, nil end
    end
    for _, c in ipairs(clients) do
      local value <const> = c:has(c.claim) and c.claim:value().value
      t:ok(not value or open[value] and not is_claimed[value], "two workers have the same item")
      if value then is_claimed[value] = true end
    end
    for _ in pairs(open) do count = count + 1 end
    t:equal(#t:children("/q/items") + #t:children("/q/claimed") + #t:children("/q/.meta/delayed"), count,
            "the number of items")
  end,
  keeps = { "/q/items/*", "/q/claimed/*", "/q/claims", "/q/look", "/q/.meta/**" },
})
