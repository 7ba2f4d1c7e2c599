--- Divides numbered partitions evenly among the live workers. A new worker takes partitions
-- from the workers that have the most. When a worker dies, the others take over its partitions.
--
-- See partitions_worker.lua for a worker.
-- @module partitions

-- Tree      <path>                     the number of partitions
--           <path>/workers/<session>   ephemeral; a worker
--           <path>/owners/<partition>  ephemeral; its czxid is the owner's fencing token
-- Invariant P1  A partition has at most one owner. It gets a new owner only after the previous
--               owner has released it or died.
--           P2  Once all workers have followed `next`, their counts differ by at most one.

local partitions <const> = {}

local MINE <const> = { ephemeral = true, parents = true }

-- Returns the caller's share of `count` partitions. Only the first `count` workers get any.
local function share_of(tx, workers, count)
  local all <const> = tx:children(workers, nil, count)
  local me <const> = tostring(tx.session)
  for rank, name in ipairs(all) do
    if name == me then return count // #all + (rank <= count % #all and 1 or 0) end
  end
  return 0
end

-- Returns how many partitions the caller keeps, and the grants that it must release.
local function sort_mine(tx, owners, share, count)
  local kept, give = 0, {}
  local path = tx:owned(owners)
  while path do
    local partition <const> = math.tointeger(tonumber(path:match("%d+$")))
    if kept < share and partition < count then
      kept = kept + 1
    else
      give[#give + 1] = { partition = partition, path = path, token = tx:stat(path).czxid }
    end
    path = tx:owned(owners, path)
  end
  return kept, give
end

local function take_free(tx, owners, wanted, count)
  local take <const> = {}
  for partition = 0, count - 1 do
    if #take == wanted then break end
    local path <const> = ("%s/%05d"):format(owners, partition)
    if not tx:exists(path) then
      take[#take + 1] = { partition = partition, path = tx:create(path, nil, MINE), token = tx.zxid }
    end
  end
  return take
end

--- Sets the number of partitions, from 1 to 1000. The number may change while workers run.
-- @param tx
-- @param args
-- @param args.path   the directory
-- @param args.count  the number of partitions, which are numbered from 0 to count - 1
function partitions.set(tx, args)
  tx:check(args, { path = "path", count = "natural" })
  if args.count < 1 or args.count > 1000 then
    tx:fail("bad_count", "the number of partitions must be 1 to 1000")
  end
  if not tx:exists(args.path) then tx:create(args.path, nil, { parents = true }) end
  tx:set(args.path, tostring(args.count))
end

--- Waits until the caller must take or release partitions, and returns them. The first call
-- registers the caller as a worker until its session ends. Release the partitions in `give`
-- before the next call.
-- @param tx
-- @param args
-- @param args.path  the directory
-- @return {take = [grant], give = [grant]}  each {partition = integer, path = string, token = integer}
function partitions.next(tx, args)
  tx:check(args, { path = "path" })
  local workers <const>, owners <const> = args.path .. "/workers", args.path .. "/owners"
  local count <const> = tonumber(tx:get(args.path))
  if not count then
    tx:fail("no_partitions", ("%s has no partitions: call partitions.set first"):format(args.path))
  end
  local me <const> = workers .. "/" .. tx.session
  if not tx:exists(me) then tx:create(me, nil, MINE) end

  local share <const> = share_of(tx, workers, count)
  local kept <const>, give <const> = sort_mine(tx, owners, share, count)
  local take <const> = take_free(tx, owners, share - kept, count)
  if #take + #give > 0 then return { take = take, give = give } end
  if kept == share then return tx:wait(args.path, workers) end
  return tx:wait(args.path, workers, owners)
end

--- Releases a partition.
-- @param tx
-- @param args
-- @param args.path   the path that `next` returned
-- @param args.token  the token that `next` returned
-- @return {released = boolean}  false if the caller no longer owns the partition
function partitions.release(tx, args)
  tx:check(args, { path = "path", token = "integer", ["..."] = "any" })
  local held <const> = tx:granted(args.path, args.token)
  if held then tx:delete(held) end
  return { released = held ~= nil }
end

return partitions
