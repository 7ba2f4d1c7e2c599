-- partitions_test.lua -- the invariants of partitions.lua.

local function join(t, count)
  local session <const> = t:session(2000)
  local grant <const> = session:call("partitions.join", { path = "/p", count = count })
  return { session = session, grant = grant, member = grant.token }
end

local function start(worker, name, args)
  args.path, args.member = "/p", worker.member
  return worker.session:start("partitions." .. name, args)
end

local function assigned(worker)
  return start(worker, "assigned", {}):value().partitions
end

local function acquire(worker, partition)
  return start(worker, "acquire", { partition = partition })
end

-- Checks P3, and returns the worker of each partition.
local function check_balance(t, workers, count)
  local owners <const>, total = {}, 0
  for _, worker in ipairs(workers) do
    local mine <const> = assigned(worker)
    t:ok(#mine == count // #workers or #mine == count // #workers + 1, "the share is not fair")
    for _, n in ipairs(mine) do
      t:ok(not owners[n] and n < count, "a partition is assigned twice, or does not exist")
      owners[n], total = worker, total + 1
    end
  end
  t:equal(total, count)
  return owners
end

test("the shares stay balanced, and at most one partition moves between workers that stay", function(t)
  local count <const>, workers <const> = 32, { join(t, 32) }
  local before = check_balance(t, workers, count)
  for _ = 1, 60 do
    local leaves <const> = #workers > 1 and t:random(5) <= 2
    local changed <const> = leaves and table.remove(workers, t:random(#workers)) or join(t, count)
    if leaves then changed.session:close() else workers[#workers + 1] = changed end
    local after <const> = check_balance(t, workers, count)
    local moves = 0
    for n = 0, count - 1 do
      if after[n] ~= before[n] and (leaves and before or after)[n] ~= changed then moves = moves + 1 end
    end
    t:ok(moves <= 1, "needless moves")
    before = after
  end
end)

test("assigned waits until the list differs from the known one", function(t)
  local ann <const> = join(t, 2)
  local change <const> = start(ann, "assigned", { known = { 0, 1 } })
  t:ok(change:waits())
  local bob <const> = join(t, 2)
  t:equal(change:value(), { partitions = { 0 } })
  local carol <const> = join(t, 2)
  local idle, busy = bob, carol
  if #assigned(bob) > 0 then idle, busy = carol, bob end
  if #assigned(ann) == 0 then idle = ann end
  local spare <const> = start(idle, "assigned", { known = array {} })
  t:new_leader()
  t:ok(spare:waits())
  busy.session:call(busy.grant.release_with, busy.grant)
  t:equal(#spare:value().partitions, 1)
  t:equal(start(busy, "assigned", {}):error().details.code, "not_member")
end)

test("a partition is handed over only after its owner has released it", function(t)
  local ann <const> = join(t, 2)
  local old <const> = acquire(ann, 1):value()
  local bob <const> = join(t, 2)
  local new <const> = acquire(bob, 1)
  t:advance(20000)
  t:ok(new:waits())
  t:equal(ann.session:call(old.release_with, old), { released = true })
  t:ok(new:value().token > old.token)
  t:equal(t:query("partitions.state", { path = "/p" }).value, { count = 2, workers = 2, owned = 1 })
end)

test("a lost worker's partition is handed over after the lock delay", function(t)
  local ann <const>, bob <const> = join(t, 1), join(t, 1)
  acquire(ann, 0):value()
  local change <const> = start(bob, "assigned", { known = array {} })
  ann.session:vanish()
  while change:waits() do t:advance(100) end
  local new <const> = acquire(bob, 0)
  t:advance(4500)
  t:ok(new:waits())
  t:advance(1000)
  t:equal(new:value().partition, 0)
end)

test("a partition is granted only to its worker, and a waiter that has lost it blocks nobody", function(t)
  local ann <const> = join(t, 2)
  local old <const> = acquire(ann, 1):value()
  local bob <const> = join(t, 2)
  t:equal(acquire(bob, 0):error().details.code, "not_assigned")
  t:equal(acquire(bob, 2):error().details.code, "not_assigned")
  local stale <const> = acquire(bob, 1)
  bob.session:call(bob.grant.release_with, bob.grant)
  local new <const> = acquire(join(t, 2), 1)
  ann.session:call(old.release_with, old)
  t:equal({ stale:error().details.code, new:value().partition }, { "not_member", 1 })
end)

test("workers with another count wait until the others have left, and their lock delays have ended", function(t)
  local ann <const>, bob <const> = join(t, 4), t:session()
  acquire(ann, 3):value()
  local new <const> = bob:start("partitions.join", { path = "/p", count = 2 })
  t:equal(t:session():call("partitions.join", { path = "/p", count = 2, try = true }), nil)
  t:equal(t:query("partitions.state", { path = "/p" }).value.waiting, 1)
  t:refused(t:session():start("lock.acquire", { path = "/p" }), "is used by the recipe partitions")
  ann.session:vanish()
  t:new_leader()
  while #t:children("/p/workers") > 0 and new:waits() do t:advance(100) end
  t:advance(4500)
  t:ok(new:waits())
  t:advance(1000)
  t:equal(assigned { session = bob, member = new:value().token }, { 0, 1 })
  t:equal(t:children("/p/queue"), {})
end)

for _, count in ipairs { 1, 2, 4 } do
  test(("twelve groups of %d are spread evenly over three workers"):format(count), function(t)
    local sessions <const>, shares <const> = { t:session(), t:session(), t:session() }, { 0, 0, 0 }
    for group = 1, 12 do
      local path <const>, members <const> = "/topics/" .. group, {}
      local function share(i)
        return #sessions[i]:call("partitions.assigned", { path = path, member = members[i] }).partitions
      end
      for i = 1, 3 do
        members[i] = sessions[i]:call("partitions.join", { path = path, count = count }).token
        share(i)
      end
      for i = 1, 3 do shares[i] = shares[i] + share(i) end
    end
    t:equal(shares, { 4 * count, 4 * count, 4 * count })
  end)
end

test("nothing is left when the workers have gone", function(t)
  local ann <const> = join(t, 2)
  acquire(ann, 1):value()
  acquire(join(t, 2), 1):cancel()
  t:advance(300000)
  t:equal(assigned(ann), { 0 })
  for _, name in ipairs(t:children("/p/workers")) do t:delete("/p/workers/" .. name) end
  ann.session:close()
  t:advance(300000)
  t:ok(not t:exists("/p"))
end)

test("the largest assignment fits one call", function(t)
  local first <const> = join(t, 4096)
  t:equal(#assigned(first), 4096)
  for _ = 2, 1024 do first.session:call("partitions.join", { path = "/p", count = 4096 }) end
  t:equal(#assigned(first), 4)
  t:refused(first.session:start("partitions.join", { path = "/p", count = 4096 }), "limit of 1024")
  t:equal(t:query("partitions.state", { path = "/p" }).value.workers, 1024)
  acquire(first, assigned(first)[1]):value()
  for _, name in ipairs(t:children("/p/workers")) do t:delete("/p/workers/" .. name) end
  local new <const> = t:session():start("partitions.join", { path = "/p", count = 5 })
  t:advance(500)
  t:ok(new:waits() and #t:get("/p/assignment") < 8 * 4096)
  first.session:close()
  t:ok(new:value())
end)
