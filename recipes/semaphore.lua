--- So many at a time, each with a weight, first come first served.
-- @module semaphore

-- Tree      <path>                     how much there is in all: "limit 8"
--           <path>/holders/<call id>   ephemeral; its weight; its czxid is the token
--           <path>/more/<n>/<call id>  ephemeral; n more of that holder's weight, n a power
--                                      of two: weight 6 is the holder, more/1 and more/4
--           <path>/queue/0000000042    ephemeral; a waiting call's place, the lowest is next
--           <path>/calls/<call id>     ephemeral; the path of that call's place
--           <path> stays, because later callers may omit the limit. The directories below it
--           are transient: they are deleted when unused. The nodes of an expired holder stay
--           without an owner and without data until its lock delay ends.
-- Invariant M1  The weights of the holders add up to the limit at most, at each grant.
--           M2  Nobody is granted while an earlier place is in the queue.
--           M3  A place and its entry in calls come and go in one transaction.
--           M4  What is used is known by the numbers of children, however many hold it.
--           M5  The weight of a lost holder counts toward M1 until its lock delay ends.
-- Liveness  The first waiter waits for holders to go, each other one for the place before
--           its own. One that is heavy is not passed by those behind it, so it is served. All
--           wait for <path> too, and are refused when the limit becomes less than their weight.

local semaphore <const> = {}
semaphore.about = { _declarations = 1, _doc = "A counting semaphore from which a caller can take several permits " ..
                                              "at once." }

local NO_DELAY <const> = { no_delay = true }
local COUNTED_MAX <const> = 1000 -- holders that `state` reads one by one

local GRANT <const> = { path = "path", token = "integer" }
local DELAY <const> = { "natural?", max = 60000, unit = "milliseconds",
                        doc = "The lock delay, in milliseconds (default 5000). If the holder loses its permits, " ..
                              "they stay unavailable for this long." }

-- Nil: nobody has set it yet.
local function limit_of(tx, path)
  local text <const> = tx:get(path)
  if not text then return nil end
  return math.tointeger(tonumber(text:match("^limit (%d+)$"))) or
         tx:fail(("%s is not a semaphore: the node has other data"):format(path), { code = "wrong_kind" })
end

local function set_limit(tx, path, limit)
  if tx:exists(path) then
    tx:set(path, "limit " .. limit)
  else
    tx:create(path, "limit " .. limit, { parents = true })
  end
end

-- The sum of the weights, and the directories whose children make it up.
local function used(tx, path)
  local directories <const> = { path .. "/holders" }
  local sum, more = tx:count(directories[1]), tx:first(path .. "/more")
  while more do
    directories[#directories + 1] = more
    sum = sum + tx:count(more) * math.tointeger(tonumber(more:match("%d+$", -20)))
    more = tx:next(more)
  end
  return sum, directories
end

-- The number of holders and their weight, and the weight of lost holders in their lock delay.
local function count_holders(tx, path)
  local holders <const>, sum <const> = path .. "/holders", used(tx, path)
  local all <const>, deleted <const> = tx:count(holders), select(3, tx:delay(holders)) or 0
  if all > COUNTED_MAX then return all, sum, deleted end
  local count <const>, _ <const>, held <const> = tx:count_holders(holders)
  if count == all then return all, sum, deleted end
  return count, held, math.max(deleted, sum - held + deleted) -- the sum can overflow
end

-- The nodes of a holder besides its own.
local function more_of(path, id, weight)
  local nodes <const> = {}
  local n, rest = 1, weight - 1
  while rest > 0 do
    if rest % 2 == 1 then nodes[#nodes + 1] = path .. "/more/" .. n .. "/" .. id end
    n, rest = n * 2, rest // 2
  end
  return nodes
end

-- The limit is the first one's word; the others must say the same, or nothing.
local function open(tx, args)
  local limit <const> = limit_of(tx, args.path)
  if not limit and not args.limit then
    tx:fail("the argument `limit` is missing: the first call on a semaphore must set its number of permits",
            { code = "bad_argument", argument = "limit" })
  end
  if not limit then
    tx:reserve(args.path, "holders/", "more/")
    set_limit(tx, args.path, args.limit)
  end
  if limit and args.limit and args.limit ~= limit then
    tx:fail(("the semaphore's limit is %s, but the call passed %s: use semaphore.resize to change the limit")
            :format(limit, args.limit),
            { code = "conflict", limit = limit })
  end
end

local function grant(tx, args, weight)
  local granted <const> = tx:grant(args.path .. "/holders/" .. tx.id, tostring(weight), args)
  for _, node in ipairs(more_of(args.path, tx.id, weight)) do tx:grant(node, nil, args) end
  return granted
end

semaphore.about.acquire = {
  doc = "Waits for `weight` permits and acquires them.",
  grant = { release = "release", own_try = true },
  waits = true,
  args = {
    path = "path",
    limit = { "natural?", min = 1, doc = "The total number of permits. The first caller must set it." },
    weight = { "natural?", min = 1, doc = "The number of permits to acquire (default 1)." },
    try = { "boolean?", doc = "If true, the call returns nil instead of waiting for permits." },
    label = { "string?", max = 100, doc = "A text that `tidelock locks` shows, such as a request's ID." },
    delay = DELAY,
  },
  result = { "record?", fields = GRANT, doc = "Nil if you passed `try = true` and the call could not acquire the " ..
                                              "permits immediately." },
  errors = {
    conflict = { doc = "The semaphore already exists with a different `limit`.", fields = { limit = "natural" } },
    too_heavy = { doc = "`weight` exceeds the total number of permits.", fields = { limit = "natural" } },
    not_found = "The semaphore does not exist.",
  },
}
function semaphore.acquire(tx, args)
  tx:check_kind(args.path, "semaphore")
  local path <const>, weight <const> = args.path, args.weight or 1
  local mine <const>, ahead <const> = tx:place(path)
  if not mine then open(tx, args) end -- later the limit may be another
  local limit <const> = limit_of(tx, path) or
                        tx:fail(("there is no semaphore at %s"):format(path), { code = "not_found" })
  if weight > limit then
    tx:fail(("too_heavy: the call requests %s permits, but the semaphore's limit is %s"):format(weight, limit),
            { code = "too_heavy", limit = limit, details = { limit = limit } })
  end
  local sum, directories, delay, delay_record, deleted
  if not ahead then
    sum, directories = used(tx, path) -- large weights make that 62 searches
    delay, delay_record, deleted = tx:delay(directories[1])
  end
  if not ahead and (deleted or 0) <= limit - weight - sum then
    if mine then tx:leave(path) end
    return grant(tx, args, weight)
  end
  if args.try then return nil end
  if not mine then tx:enter(path) end
  if ahead then return tx:wait(ahead, path) end
  directories[#directories + 1] = delay_record
  directories[#directories + 1] = { within = delay }
  return tx:wait(path, table.unpack(directories))
end

-- The call timed out or was withdrawn before it was granted: leave the queue.
function semaphore.cancel(tx, args)
  tx:leave(args.path)
end

semaphore.about.release = {
  doc = "Releases the permits that were acquired with this token.",
  args = { path = "path", token = "integer", ["..."] = "any" },
  result = { released = { "boolean", doc = "False if no permits were held with this token." } },
}
function semaphore.release(tx, args)
  tx:check_kind(args.path, "semaphore", args.token)
  local holder <const> = tx:granted(args.path, args.token, "holders")
  local path <const>, id <const> = (holder or ""):match("^(.*)/holders/([^/]+)$")
  if not path then return { released = false } end

  local weight <const> = math.tointeger(tonumber(tx:get(holder)))
  for _, node in ipairs(more_of(path, id, weight)) do
    if tx:exists(node) then tx:delete(node, NO_DELAY) end -- its session may be ending
  end
  tx:release(holder)
  return { released = true }
end

semaphore.about.resize = {
  doc = "Changes the total number of permits. Holders keep theirs, but a waiting call fails if it needs more than " ..
        "the new limit.",
  args = { path = "path", limit = { "natural", min = 1 } },
  result = { limit = "natural", used = "natural" },
  errors = { not_found = "The semaphore does not exist." },
}
function semaphore.resize(tx, args)
  tx:check_kind(args.path, "semaphore")
  if not limit_of(tx, args.path) then
    tx:fail(("there is no semaphore at %s"):format(args.path), { code = "not_found" })
  end
  set_limit(tx, args.path, args.limit)
  return { limit = args.limit, used = (select(2, count_holders(tx, args.path))) }
end

semaphore.about.state = {
  doc = "Returns a summary of the semaphore.",
  args = { path = "path" },
  result = { "record?", doc = "Nil if there is no semaphore at the path.", fields = {
    limit = "natural",
    used = "natural",
    holders = { "natural", doc = "The number of holders. Above 1,000, it and `used` include holders in their " ..
                                 "lock delay." },
    resting = { "natural?", doc = "The number of permits in their lock delay. Absent if there are none." },
    waiting = "natural",
  } },
}
function semaphore.state(tx, args)
  tx:check_kind(args.path, "semaphore")
  local limit <const> = limit_of(tx, args.path)
  if not limit then return nil end
  local holders <const>, held <const>, lost <const> = count_holders(tx, args.path)
  return { limit = limit, used = held, holders = holders, resting = lost > 0 and math.min(lost, limit) or nil,
           waiting = tx:waiting(args.path) }
end

return semaphore
