--- Divides numbered partitions among the workers that are there. A worker that comes gets its
-- part from those that have more, and what a worker had that dies goes to the others.
--
-- See partitions_worker.lua for a worker.
-- @module partitions

-- Tree      <path>                     how many partitions there are
--           <path>/workers/<session>   ephemeral; a worker
--           <path>/owners/<partition>  ephemeral; its czxid is the token of who works on it
-- Invariant P1  A partition has one owner at most: the next one has it when the last one gave it
--               back, or is gone.
--           P2  When all have done what next told them, no worker has two more than another.

local partitions <const> = {}

local MINE <const> = { ephemeral = true, parents = true }

-- How many of `count` are the caller's part. Only the first `count` workers get any.
local function share_of(tx, workers, count)
  local all <const> = tx:children(workers, nil, count)
  local me <const> = tostring(tx.session)
  for rank, name in ipairs(all) do
    if name == me then return count // #all + (rank <= count % #all and 1 or 0) end
  end
  return 0
end

-- What the caller has and shall keep, as a number; what it shall give back, as grants.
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

--- Set how many partitions there are: 1 to 1000. It may change while workers are there.
-- @param tx
-- @param args
-- @param args.path   the directory
-- @param args.count  how many: their numbers are 0 to count - 1
function partitions.set(tx, args)
  tx:check(args, { path = "path", count = "natural" })
  if args.count < 1 or args.count > 1000 then
    tx:fail("bad_count", "the number of partitions must be 1 to 1000")
  end
  if not tx:exists(args.path) then tx:create(args.path, nil, { parents = true }) end
  tx:set(args.path, tostring(args.count))
end

--- What the caller is to do next; waits until there is something. The first call makes it a worker,
-- until its session is over. Give back what `give` names before you ask again.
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

--- Give a partition back.
-- @param tx
-- @param args
-- @param args.path   as next answered it
-- @param args.token  as next answered it
-- @return {released = boolean}  false: it is another's by now
function partitions.release(tx, args)
  tx:check(args, { path = "path", token = "integer", ["..."] = "any" })
  local held <const> = tx:granted(args.path, args.token)
  if held then tx:delete(held) end
  return { released = held ~= nil }
end

return partitions
