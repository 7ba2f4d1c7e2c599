--- Shares out numbered partitions among live workers, with one grant for each partition.
--
-- A worker joins, follows `assigned`, and acquires each partition that it should own. When a partition
-- is no longer assigned to it, the worker finishes its work and releases the partition.
-- @module partitions

-- Tree      <path>                  claimed with tx:claim
--           <path>/workers/<token>  ephemeral; a worker, in 20 digits. Its data is the number of partitions
--           <path>/assignment       the pzxid of <path>/workers for which it was computed, and then the
--                                   token of each partition's worker, in eight bytes each
--           <path>/<n>/holder       ephemeral; the owner of partition n
--           <path>/<n>/queue, <path>/<n>/calls  as in lock.lua
--           All of it is deleted when no worker has used it for a while.
-- Invariant P1  A partition has at most one owner, and none during the lock delay of a lost owner.
--           P2  A partition is granted only to the worker to which it is assigned.
--           P3  Each partition is assigned to one live worker, and the workers' shares differ by at most one.
--           P4  A change of the workers moves no more partitions than P3 requires.
--           P5  All workers have passed the same count.
-- Liveness  Each `assigned` call waits for <path>/workers. The first one that runs after a change stores
--           the new assignment.

local partitions <const> = {}
partitions.about = { _declarations = 1, _doc = "Shares out partitions among live workers, with one grant for each " ..
                                               "partition." }

local COUNT_MAX <const>, WORKERS_MAX <const> = 4096, 1024 -- so that one call can compute an assignment
local NUMBER <const>, NUMBER_BYTES <const> = "<i8", 8

local MEMBER <const> = { "integer", doc = "The token that `partitions.join` returned." }
local NOT_MEMBER <const> = "The worker has left, or its session has ended."

local function worker_of(path, token)
  return ("%s/workers/%020d"):format(path, token)
end

-- The number of partitions; nil if there are no workers.
local function count_of(tx, path)
  local first <const> = tx:first(path .. "/workers")
  return first and (math.tointeger(tonumber(tx:get(first) or "")) or
                    tx:fail(("%s is not a worker: delete that node"):format(first), { code = "wrong_kind" }))
end

-- The token of the worker to which the partition is assigned; nil if there is no such partition.
local function assignee(assignment, partition)
  local at <const> = (partition + 1) * NUMBER_BYTES
  return at + NUMBER_BYTES <= #assignment and NUMBER:unpack(assignment, at + 1) or nil
end

-- P3, P4. The larger shares go to the workers that have the most already.
local function compute_shares(workers, had, count)
  local by_size <const>, shares <const> = table.move(workers, 1, #workers, 1, {}), {}
  table.sort(by_size, function(a, b) return had[a] > had[b] or had[a] == had[b] and a < b end)
  for i, worker in ipairs(by_size) do shares[worker] = count // #workers + (i <= count % #workers and 1 or 0) end
  return shares
end

-- Returns the packed token of each partition's worker.
local function rebalance(workers, old, count)
  local had <const>, before <const>, owners <const> = {}, {}, {}
  for _, worker in ipairs(workers) do had[worker] = 0 end
  for n = 1, count do
    local worker <const> = assignee(old, n - 1)
    if had[worker] then before[n], had[worker] = worker, had[worker] + 1 end
  end
  local room <const> = compute_shares(workers, had, count)
  local function assign(n, worker) owners[n], room[worker] = NUMBER:pack(worker), room[worker] - 1 end
  for n = 1, count do
    if before[n] and room[before[n]] > 0 then assign(n, before[n]) else owners[n] = false end
  end
  local i = 1
  for n = 1, count do
    while not owners[n] and room[workers[i]] == 0 do i = i + 1 end
    if not owners[n] then assign(n, workers[i]) end
  end
  return table.concat(owners)
end

-- The assignment for the current workers, of which there must be one, and whether it is not stored yet.
local function read_assignment(tx, path)
  local stored <const>, stamp <const> = tx:get(path .. "/assignment") or "",
                                        NUMBER:pack(tx:stat(path .. "/workers").pzxid)
  if stored:sub(1, NUMBER_BYTES) == stamp then return stored, false end
  local workers <const> = {}
  for _, name in ipairs(tx:children(path .. "/workers")) do workers[#workers + 1] = tonumber(name) end
  return stamp .. rebalance(workers, stored, count_of(tx, path)), true
end

-- The same for a worker's call, which stores it.
local function update_assignment(tx, args)
  tx:check_kind(args.path, "partitions")
  if not tx:exists(worker_of(args.path, args.member)) then
    tx:fail(("%s has no worker with the token %d: join again"):format(args.path, args.member), { code = "not_member" })
  end
  local assignment <const>, is_new <const> = read_assignment(tx, args.path)
  tx:overdraft() -- the others must be able to take over a lost worker's partitions
  if is_new then tx:set(args.path .. "/assignment", assignment, { transient = true }) end
  return assignment
end

partitions.about.join = {
  doc = "Adds a worker until the grant is released. Pass its token as `member` to the other functions.",
  grant = {},
  args = {
    path = "path",
    count = { "natural", min = 1, max = COUNT_MAX, doc = "The number of partitions. To change it, stop all workers." },
  },
  result = { path = "path", token = "integer" },
  errors = {
    conflict = { doc = "The other workers have passed a different `count`.", fields = { count = "natural" } },
    too_many = "There are already 1,024 workers.",
  },
}
function partitions.join(tx, args)
  tx:claim(args.path, "partitions")
  local count <const>, assignment <const> = count_of(tx, args.path), args.path .. "/assignment"
  if count and count ~= args.count then
    tx:fail(("the workers share %d partitions, but the call passed %d: stop all workers to change the count")
            :format(count, args.count),
            { code = "conflict", count = count })
  end
  if tx:count(args.path .. "/workers") >= WORKERS_MAX then
    tx:fail(("%s has reached the limit of %d workers"):format(args.path, WORKERS_MAX), { code = "too_many" })
  end
  if not count then tx:reserve(args.path, "workers/") end
  if not tx:exists(assignment) then tx:create(assignment, nil, { attached = true }) end
  return tx:grant(worker_of(args.path, tx.zxid), tostring(args.count), { delay = 0 })
end

partitions.about.assigned = {
  doc = "Returns the partitions that a worker should own, in ascending order.",
  waits = true,
  args = {
    path = "path",
    member = MEMBER,
    known = { "list?", of = "natural", max = COUNT_MAX,
              doc = "Makes the call wait until the result differs from this list." },
  },
  result = { partitions = { "list", of = "natural" } },
  errors = { not_member = NOT_MEMBER },
}
function partitions.assigned(tx, args)
  local assignment <const>, mine <const> = update_assignment(tx, args), array {}
  local token <const> = NUMBER:pack(args.member)
  local at = assignment:find(token, NUMBER_BYTES + 1, true)
  while at do
    if at % NUMBER_BYTES == 1 then mine[#mine + 1] = at // NUMBER_BYTES - 1 end
    at = assignment:find(token, at + 1, true)
  end
  if args.known and table.concat(args.known, " ") == table.concat(mine, " ") then
    return tx:wait(args.path .. "/workers")
  end
  return { partitions = mine }
end

local function check_assigned(tx, args)
  if assignee(update_assignment(tx, args), args.partition) ~= args.member then
    tx:fail(("partition %d is not assigned to this worker"):format(args.partition), { code = "not_assigned" })
  end
end

partitions.about.acquire = {
  doc = "Waits until an assigned partition is free and past its lock delay, and acquires it.",
  grant = { exclusive = { "path", "partition" } },
  waits = true,
  args = {
    path = "path",
    member = MEMBER,
    partition = { "natural", max = COUNT_MAX - 1 },
    delay = { "natural?", max = 60000, unit = "milliseconds", doc = "The lock delay, in milliseconds (default 5000)." },
  },
  result = { "record?", fields = { path = "path", token = "integer", partition = "natural" } },
  errors = { not_member = NOT_MEMBER, not_assigned = "The partition is not assigned to this worker." },
}
function partitions.acquire(tx, args)
  local path <const> = args.path .. "/" .. args.partition
  local has_waited <const> = tx:place(path) ~= nil
  if not has_waited then check_assigned(tx, args) end
  local is_mine <const>, wait <const> = tx:take_turn(path, path .. "/holder")
  if not is_mine then return wait end
  if has_waited then check_assigned(tx, args) end -- P2
  local grant <const> = tx:grant(path .. "/holder", nil, args)
  grant.partition = args.partition
  return grant
end

-- The call timed out or was withdrawn before it was granted: leave the queue.
function partitions.cancel(tx, args)
  if args.partition then tx:leave(args.path .. "/" .. args.partition) end
end

partitions.about.state = {
  doc = "Returns a summary of the partitions.",
  args = { path = "path" },
  result = { "record?", doc = "Nil if there are no workers.", fields = {
    count = "natural",
    workers = "natural",
    owned = { "natural", doc = "The number of partitions that have an owner." },
  } },
}
function partitions.state(tx, args)
  tx:check_kind(args.path, "partitions")
  local count <const>, owned = count_of(tx, args.path), 0
  if not count then return nil end
  for n = 0, count - 1 do
    local holder <const> = tx:stat(args.path .. "/" .. n .. "/holder")
    if holder and holder.ephemeralOwner ~= 0 then owned = owned + 1 end
  end
  return { count = count, workers = tx:count(args.path .. "/workers"), owned = owned }
end

return partitions
