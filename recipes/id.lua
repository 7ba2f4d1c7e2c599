--- Numbers that nobody else has: for good, or while a session lives.
-- @module id

-- Tree      <path>              the highest number given for good: "last 42"
--           <path>/leases/<n>   ephemeral; n, in ten digits, belongs to this session; its
--                               czxid is the token
--           <path>/queue, <path>/calls  as in lock.lua: calls that wait for a number
-- Invariant I1  A number of next is given once, and higher than all before.
--           I2  A number of lease belongs to one session at a time, and is the lowest free.
--           I3  Nobody is given a number while an earlier call waits for one.
-- Liveness  The first waiting call waits for leases that end, each other one for the place
--           before its own.

local id <const> = {}
id.about = { _declarations = 1, _doc = "Unique IDs, either permanent or leased to a session." }

local COUNT_MAX <const> = 1000000000
local SIZE_MAX <const> = 1024 -- of a pool: a gap among its leases is looked for one by one
local NO_DELAY <const> = { delay = 0 }

local function highest(tx, path)
  local text <const> = tx:get(path)
  if not text then return nil end
  return math.tointeger(tonumber(text:match("^last (%d+)$"))) or
         tx:fail(("%s is not an ID sequence: the node has other data"):format(path), { code = "wrong_kind" })
end

-- A restore or a recovery may have lost the whole sequence.
local function skipped(tx, path)
  return tx.skipped_ids or
         tx:fail(path .. " may have issued numbers in writes that a restore or recovery has lost: an " ..
                 "administrator must run `tidelock set /tidelock/skipped-ids N`, where N is at least " ..
                 "the highest such number, or 0", { code = "suspended" })
end

id.about.next = {
  doc = "Allocates consecutive numbers that are never reused. The first number is 1.",
  args = {
    path = "path",
    count = { "natural?", min = 1, max = COUNT_MAX, doc = "How many numbers to allocate (default 1)." },
  },
  result = { first = "natural", last = "natural" },
  errors = {
    overflow = { doc = "The sequence has run out of numbers.", fields = { last = "natural" } },
    suspended = "After a restore, a new sequence needs `/tidelock/skipped-ids`.",
  },
}
function id.next(tx, args)
  tx:overdraft("data")
  tx:check_kind(args.path, "id")
  tx:reserve(args.path)
  local count <const>, before <const> = args.count or 1, highest(tx, args.path) or skipped(tx, args.path)
  if before > math.maxinteger - count then
    tx:fail("the ID sequence has run out of numbers", { code = "overflow", last = before })
  end
  if not tx:exists(args.path) then tx:create(args.path, nil, { parents = true }) end
  tx:set(args.path, "last " .. before + count)
  return { first = before + 1, last = before + count }
end

-- --- leases ---

local function lease_of(path, number)
  return string.format("%s/leases/%010d", path, number)
end

id.about.lease = {
  doc = "Reserves the lowest free number from 0 to `size - 1` for the caller's session, for example as a shard number.",
  grant = { release = "release", own_try = true },
  waits = true,
  args = {
    path = "path",
    size = { "natural", min = 1, max = SIZE_MAX },
    try = { "boolean?", doc = "If true, the call returns nil instead of waiting for a free number." },
  },
  result = { "record?", doc = "Nil if you passed `try = true` and no number was immediately available.", fields = {
    number = "natural", path = "path", token = "integer",
  } },
}
function id.lease(tx, args)
  tx:check_kind(args.path, "id")
  tx:reserve(args.path)
  local mine <const>, ahead <const> = tx:place(args.path)
  local number <const> = not ahead and tx:free_number(args.path .. "/leases")
  if number and number < args.size then
    if mine then tx:leave(args.path) end
    local lease <const> = tx:grant(lease_of(args.path, number), nil, NO_DELAY)
    lease.number = number
    return lease
  end
  if args.try then return nil end
  if not mine then tx:enter(args.path) end
  return tx:wait(ahead or args.path .. "/leases")
end

-- The call timed out or was withdrawn before it had a number: leave the queue.
function id.cancel(tx, args)
  tx:leave(args.path)
end

id.about.release = {
  doc = "Releases a leased number.",
  args = { path = "path", token = "integer", ["..."] = "any" },
  result = { released = { "boolean", doc = "False if no number was leased with this token." } },
}
function id.release(tx, args)
  tx:check_kind(args.path, "id", args.token)
  local lease <const> = tx:granted(args.path, args.token, "leases")
  if lease then tx:delete(lease) end
  return { released = lease ~= nil }
end

id.about.state = {
  doc = "Returns a summary of the allocated and leased numbers.",
  args = { path = "path" },
  result = { "record?", doc = "Nil if there is no ID sequence or pool of leased numbers at the path.", fields = {
    last = "natural", leased = "natural", waiting = "natural",
  } },
}
function id.state(tx, args)
  tx:check_kind(args.path, "id")
  if not tx:exists(args.path) then return nil end
  return { last = highest(tx, args.path) or 0, leased = tx:count(args.path .. "/leases"),
           waiting = tx:waiting(args.path) }
end

return id
