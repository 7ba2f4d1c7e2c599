--- A number of clients begin together, and end together, again and again.
-- @module barrier

-- Tree      <path>                    how many it takes, and the round: "3 7"
--           <path>/members/<call id>  ephemeral; who is in this round and has not left it
--           <path>/leavers/<call id>  ephemeral; who has left and waits for the others
--           <path>/full               the newest round that was complete
--           <path>/queue, <path>/calls  as in lock.lua: who waits for the next round
--           An unused barrier is deleted and then starts at round 1 again, unless a user
--           created <path>.
-- Invariant B1  Nobody is answered that a round has begun before its members are complete.
--           B2  Nobody is answered that a round is over while a member of it is in it.
--           B3  Nobody enters a round that is complete: he waits for the next one.
-- Liveness  Who dies before his round is complete makes room for another. Who dies in it
--           has left it; when all did, who comes next ends it. Of the leavers, and of those
--           who wait for the next round, only the first waits for a member, so a round ends
--           after as many runs as it has members.

local barrier <const> = {}
barrier.about = { _declarations = 1, _doc = "A reusable barrier that a group enters and leaves together." }

local EPHEMERAL <const> = { ephemeral = true, parents = true, transient = true }
local TRANSIENT <const> = { transient = true }

local function read(tx, path)
  local text <const> = tx:get(path)
  if not text then return nil end
  local count <const>, round <const> = text:match("^(%d+) (%d+)$")
  if not count or not tx:exists(path .. "/full") then
    tx:fail(("%s is not a barrier: the node has other data"):format(path), { code = "wrong_kind" })
  end
  return math.tointeger(tonumber(count)), math.tointeger(tonumber(round))
end

local function write(tx, path, count, round)
  tx:set(path, count .. " " .. round, TRANSIENT)
end

-- How many it takes is the first one's word; the others must say the same.
local function open(tx, args)
  local count <const>, round <const> = read(tx, args.path)
  if count == args.count then return round end
  if count then
    tx:fail(("the barrier's count is %s, but the call passed %s"):format(count, args.count),
            { code = "conflict", count = count })
  end
  tx:reserve(args.path, "members/", "leavers/", "full")
  for _, node in ipairs { args.path, args.path .. "/members", args.path .. "/leavers" } do
    if not tx:exists(node) then tx:create(node, nil, { parents = true, transient = true }) end
  end
  write(tx, args.path, args.count, 1)
  tx:create(args.path .. "/full", "0", { attached = true })
  return 1
end

local function round_full(tx, path)
  return tonumber(tx:get(path .. "/full"))
end

-- The last one out begins the next round.
local function end_round(tx, path, round)
  local count <const> = read(tx, path)
  write(tx, path, count, round + 1)
end

-- What to wait for while the round is complete, in a queue; nil when nobody is in it.
local function find_obstacle(tx, path)
  local member <const> = tx:first(path .. "/members")
  if not member then return nil end
  local _, ahead <const> = tx:place(path)
  tx:enter(path)
  return ahead or member
end

barrier.about.enter = {
  doc = "Enters the barrier, and waits until `count` callers have entered it.",
  waits = true,
  args = {
    path = "path",
    count = { "natural", min = 1, max = 1000,
              doc = "The size of the group. All callers must pass the same number." },
  },
  result = { path = "path", member = "string", round = "natural" },
  errors = { conflict = { doc = "The barrier already exists with a different " ..
                                "`count`.", fields = { count = "natural" } } },
}
function barrier.enter(tx, args)
  tx:check_kind(args.path, "barrier")
  local round, path <const> = open(tx, args), args.path
  local member <const> = path .. "/members/" .. tx.id
  local mine <const> = math.tointeger(tonumber(tx:get(member) or "")) -- an earlier run's

  if not mine then
    local is_complete <const> = round_full(tx, path) >= round
    local obstacle <const> = is_complete and find_obstacle(tx, path)
    if obstacle then return tx:wait(path, obstacle) end
    tx:leave(path) -- first, because it lets a waiting call exceed a quota
    if is_complete then
      end_round(tx, path, round)
      round = round + 1
    end
    tx:create(member, tostring(round), EPHEMERAL)
    if tx:count(path .. "/members") == args.count then
      tx:set(path .. "/full", tostring(round), TRANSIENT)
    end
  end
  if round_full(tx, path) >= (mine or round) then
    return { path = path, member = tx.id, round = mine or round }
  end
  return tx:wait(path .. "/full")
end

barrier.about.leave = {
  doc = "Leaves the barrier, and waits until all members have left it. Pass the result of `barrier.enter` as the " ..
        "arguments.",
  waits = true,
  args = { path = "path", member = "string", round = "natural", ["..."] = "any" },
  result = { round = { "natural", doc = "The number of the barrier round that has just ended." } },
  errors = { not_found = "The barrier does not exist." },
}
function barrier.leave(tx, args)
  tx:overdraft()
  tx:check_kind(args.path, "barrier")
  local path <const> = args.path
  local members <const>, leaver <const> = path .. "/members", path .. "/leavers/" .. tx.id
  local _, round <const> = read(tx, path)
  if not round then
    tx:fail(("there is no barrier at %s"):format(path), { code = "not_found" })
  end

  local member <const> = members .. "/" .. args.member
  if tx:exists(member) then tx:delete(member) end
  if round == args.round and tx:count(members) == 0 then end_round(tx, path, round) end
  if round > args.round or tx:count(members) == 0 then
    if tx:exists(leaver) then tx:delete(leaver) end
    return { round = args.round }
  end
  if not tx:exists(leaver) then tx:create(leaver, nil, EPHEMERAL) end
  return tx:wait(path, tx:previous(leaver) or tx:first(members))
end

-- The call timed out or was withdrawn: who waited to enter is out again; who waited for
-- the others to leave has left all the same.
function barrier.cancel(tx, args)
  for _, directory in ipairs { "/members/", "/leavers/" } do
    local mine <const> = args.path .. directory .. tx.id
    local stat <const> = tx:stat(mine)
    if stat and stat.ephemeralOwner == tx.session then tx:delete(mine) end
  end
  tx:leave(args.path)
end

barrier.about.state = {
  doc = "Returns a summary of the barrier.",
  args = { path = "path" },
  result = { "record?", doc = "Nil if there is no barrier at the path.", fields = {
    count = "natural", round = "natural", members = "natural", leavers = "natural", full = "boolean",
  } },
}
function barrier.state(tx, args)
  tx:check_kind(args.path, "barrier")
  local count <const>, round <const> = read(tx, args.path)
  if not count then return nil end
  return { count = count, round = round, members = tx:count(args.path .. "/members"),
           leavers = tx:count(args.path .. "/leavers"),
           full = round_full(tx, args.path) >= round }
end

return barrier
