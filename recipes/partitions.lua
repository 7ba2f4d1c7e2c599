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
--           <path>/queue, <path>/calls  the workers that wait to join with another count
--           All of it is deleted when no worker has used it for a while.
-- Invariant P1  A partition has at most one owner, and none during the lock delay of a lost owner.
--           P2  A partition is granted only to the worker to which it is assigned.
--           P3  Each partition is assigned to one live worker, and the workers' shares differ by at most one.
--           P4  A change of the workers moves at most one partition more than P3 requires.
--           P5  All workers have passed the same count, and no partition of another count has an
--               owner or a lock delay.
-- Liveness  Each `assigned` call waits for <path>/workers. The first one that runs after a change stores
--           the new assignment.

local partitions <const> = {}
partitions.about = { _declarations = 1, _doc = "Shares out partitions among live workers, with one grant for each " ..
                                               "partition." }

local COUNT_MAX <const>, WORKERS_MAX <const> = 4096, 1024 -- so that one call can compute an assignment
local FUEL_KEPT <const> = 800000 -- a join that has less left continues in its next run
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

-- Paths that differ by one in a number, such as /topics/9 and /topics/10, get consecutive results.
local function hash(path)
  local sum = 0
  for text, digits in path:gmatch("(%D*)(%d?%d?%d?%d?%d?%d?)") do
    for i = 1, #text do sum = (sum * 31 + text:byte(i)) % 1000003 end
    sum = sum + (tonumber(digits) or 0)
  end
  return sum
end

-- P3, P4. The larger shares go to the workers that have the most already. But they are meant for the
-- first workers of the list, so one of those that would get none replaces the last one that would.
local function compute_shares(workers, had, count)
  local by_size <const>, shares <const>, larger <const> = {}, {}, count % #workers
  for i, worker in ipairs(workers) do by_size[i] = (COUNT_MAX - had[worker]) * 2 * WORKERS_MAX + i end
  table.sort(by_size)
  local last = 0
  for rank, key in ipairs(by_size) do
    local i <const> = key % (2 * WORKERS_MAX)
    shares[workers[i]] = count // #workers + (rank <= larger and 1 or 0)
    if rank <= larger then last = math.max(last, i) end
  end
  for i = 1, larger do
    if shares[workers[i]] == count // #workers then
      shares[workers[i]], shares[workers[last]] = shares[workers[last]], shares[workers[i]]
      break
    end
  end
  return shares
end

-- The workers in the order of their sessions, which is the same in all groups. Each group starts
-- elsewhere, so that the larger shares of many groups do not all go to one worker.
local function list_workers(tx, path)
  local tokens <const>, keys <const>, workers <const> = tx:children(path .. "/workers"), {}, {}
  for i, name in ipairs(tokens) do
    keys[i] = (">i8"):pack(tx:stat(path .. "/workers/" .. name).ephemeralOwner) .. name
  end
  table.sort(keys)
  local start <const> = hash(path)
  for i = 1, #keys do workers[i] = tonumber(keys[(start + i) % #keys + 1]:sub(NUMBER_BYTES + 1)) end
  return workers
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
  return stamp .. rebalance(list_workers(tx, path), stored, count_of(tx, path)), true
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

-- P5, when no worker is left. Returns a wait if a partition of another count may still be worked on.
local function wait_for_former_owners(tx, args)
  local assignment <const> = args.path .. "/assignment"
  local stored <const> = tx:get(assignment) or ""
  if #stored == (args.count + 1) * NUMBER_BYTES then return nil end
  for n = #stored // NUMBER_BYTES - 2, 0, -1 do
    if tx:fuel() < FUEL_KEPT then -- drop the checked partitions; the extra byte keeps any count from matching
      tx:set(assignment, stored:sub(1, (n + 2) * NUMBER_BYTES) .. "-", { transient = true })
      return tx:wait(args.path .. "/workers", { within = 10 })
    end
    local holder <const> = ("%s/%d/holder"):format(args.path, n)
    if tx:exists(holder) then return tx:wait(holder) end
    local delay_ms <const>, record <const> = tx:delay(holder)
    if delay_ms then return tx:wait(record, { within = math.max(delay_ms, 10) }) end
  end
end

partitions.about.join = {
  doc = "Adds a worker until the grant is released. Pass its token as `member` to the other functions.",
  grant = {},
  waits = true,
  args = {
    path = "path",
    count = { "natural", min = 1, max = COUNT_MAX,
              doc = "The number of partitions. The call waits until all workers with another `count` have left." },
  },
  result = { "record?", fields = { path = "path", token = "integer" } },
  errors = { too_many = "There are already 1,024 workers." },
}
function partitions.join(tx, args)
  tx:claim(args.path, "partitions")
  local count <const>, assignment <const> = count_of(tx, args.path), args.path .. "/assignment"
  local wait <const> = count and count ~= args.count and tx:wait(args.path .. "/workers") or
                       not count and wait_for_former_owners(tx, args)
  if wait then
    tx:enter(args.path)
    return wait
  end
  tx:leave(args.path)
  if tx:count(args.path .. "/workers") >= WORKERS_MAX then
    tx:fail(("%s has reached the limit of %d workers"):format(args.path, WORKERS_MAX), { code = "too_many" })
  end
  if not count then tx:reserve(args.path, "workers/") end
  if not tx:exists(assignment) then tx:create(assignment, nil, { attached = true }) end
  return tx:grant(worker_of(args.path, tx.zxid), tostring(args.count), { delay = 0, min_hold = 0 })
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
  tx:leave(args.partition and args.path .. "/" .. args.partition or args.path)
end

partitions.about.state = {
  doc = "Returns a summary of the partitions.",
  args = { path = "path" },
  result = { "record?", doc = "Nil if there are no workers.", fields = {
    count = "natural",
    workers = "natural",
    owned = { "natural", doc = "The number of partitions that have an owner." },
    waiting = { "natural?", doc = "The number of workers that wait to join with another `count`, if any." },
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
  local waiting <const> = tx:waiting(args.path)
  return { count = count, workers = tx:count(args.path .. "/workers"), owned = owned,
           waiting = waiting > 0 and waiting or nil }
end

return partitions
