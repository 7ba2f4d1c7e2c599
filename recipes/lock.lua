--- One holder at a time, first come first served, with a fencing token.
--
-- Every acquire is a hold of its own: a second one of the same session waits like anybody,
-- so that threads which share a session exclude each other. With reentrant = true the
-- session that holds the lock gets the same token again, and must release it as often.
--
-- The lock delay follows every end of a grant except a release or close by the holder. Another
-- session that releases with the holder's token counts as the holder, unless acquire was given
-- a delay explicitly.
--
-- acquire_all takes several locks in one transaction. Each of them is an ordinary grant.
-- @module lock

-- Tree      <path>/holder            ephemeral; its czxid is the token of the one who holds
--                                    the lock, its data how often (see reentrant), after
--                                    a "+" if the delay was given explicitly. When its
--                                    session expires it lingers for a while as nobody's, so
--                                    that what the dead one had sent may come to rest
--           <path>/queue/0000000042  ephemeral; a waiting call's place, the lowest is next
--           <path>/calls/<call id>   ephemeral; the path of that call's place, so that a
--                                    call which runs again finds it without a search
--           Directories that the recipe creates are transient: they are deleted when unused.
-- Invariant L1  Whoever holds the lock owns <path>/holder, so a guard on that node and
--               token fences.
--           L2  Tokens only rise: a token is the zxid of the transaction that granted it.
--           L3  A place and its entry in calls come and go in one transaction.
--           L4  Nobody is granted the lock while an earlier place is in the queue.
--           L5  Nobody is granted the lock during the delay of the previous grant.
--           L6  A grant with max_hold expires only after every `remaining` that was returned for
--               it has passed, counted from the sending of that call.
--           L7  acquire_all has a place in a queue only while it is first in the queues of all its
--               locks with smaller paths, and those are free. Such calls never wait in a cycle.
-- Liveness  A dead session's nodes go with it. Each waiter waits until the place just before
--           its own is gone, and then the holder: so a release runs one waiter, however many
--           there are.

local lock <const> = {}
lock.about = { _declarations = 1, _doc = "An exclusive lock on one or several resources, with fencing tokens." }

local PATHS_MAX <const> = 64
local NO_DELAY <const> = { no_delay = true }

local TRY <const> = { "boolean?", doc = "If true, the call returns nil instead of waiting for the lock." }
local DELAY <const> = { "natural?", max = 60000, unit = "milliseconds",
                        doc = "The lock delay, in milliseconds (default 5000). If the holder loses the lock, for " ..
                              "example because its session expires, the lock stays unavailable for this long. A " ..
                              "normal release causes no delay." }
local MAX_HOLD <const> = { "natural?", min = 100, max = 30 * 24 * 3600000, unit = "milliseconds",
                           doc = "The maximum hold time: the holder loses the lock after this many milliseconds." }
local LABEL <const> = { "string?", max = 100, doc = "A text that `tidelock locks` shows, such as a request's ID." }
local NOT_ACQUIRED <const> = "Nil if you passed `try = true` and the call could not acquire the lock immediately."
local REMAINING <const> = { "natural?", doc = "The milliseconds until `max_hold` ends, if it was set." }

-- The session that holds the lock; nil: none does, also when the holder's node lingers.
local function held_by(tx, holder)
  local stat <const> = tx:stat(holder)
  return stat and stat.ephemeralOwner ~= 0 and stat.ephemeralOwner or nil
end

local function grant(tx, args, holder)
  if not args.delay and not args.max_hold then return tx:grant(holder, "1") end
  return tx:grant(holder, args.delay and args.delay > 0 and "+1" or "1", args)
end

-- Keeps the "+" of an explicit delay.
local function add_holds(tx, holder, data, more)
  tx:set(holder, data:match("^%+?") .. (tonumber(data) + more))
end

-- One more hold of the session that holds already.
local function hold_again(tx, args, holder)
  local left <const> = tx:remaining(holder)
  if args.max_hold and not left then
    tx:fail("cannot add max_hold in a reentrant call, because this session already holds the lock without a time " ..
            "limit: pass max_hold when you first acquire the lock",
            { code = "conflict" })
  end
  add_holds(tx, holder, tx:get(holder), 1)
  return { path = holder, token = tx:stat(holder).czxid, remaining = left }
end

local function is_grant(tx, path, token)
  local stat <const> = tx:stat(path)
  return stat and stat.czxid == token and stat.ephemeralOwner ~= 0
end

-- The holder's node of a grant, given by the lock's path or by its own. Below the lock's there may
-- be any number of other locks.
local function find_grant(tx, given, token)
  if is_grant(tx, given, token) then return given end
  local holder <const> = given .. "/holder"
  if is_grant(tx, holder, token) then return holder end
end

lock.about.acquire = {
  doc = "Waits for the lock and acquires it.",
  grant = { release = "release", exclusive = true, own_try = true },
  waits = true,
  args = {
    path = "path",
    try = TRY,
    reentrant = { "boolean?",
                  doc = "If true, the holder's session acquires the lock again, with the same token. Each " ..
                        "acquisition needs its own release." },
    delay = DELAY,
    max_hold = MAX_HOLD,
    label = LABEL,
  },
  result = { "record?", doc = NOT_ACQUIRED, fields = {
    path = "path", token = "integer", remaining = REMAINING,
  } },
  errors = { conflict = "A reentrant call passed `max_hold`, but the session first acquired the lock without " ..
                        "a time limit." },
}
function lock.acquire(tx, args)
  local holder <const> = args.path .. "/holder"
  local _ <const>, is_free <const> = tx:check_kind(args.path, "lock") -- no holder and no waiter
  if is_free and not tx:delay(holder) then
    tx:reserve(args.path)
    return grant(tx, args, holder)
  end
  tx:reserve(args.path, "holder")

  if args.reentrant and held_by(tx, holder) == tx.session then
    tx:leave(args.path)
    return hold_again(tx, args, holder)
  end

  local is_mine <const>, wait <const> = tx:take_turn(args.path, holder, { data = tx.id, try = args.try })
  if is_mine then return grant(tx, args, holder) end
  if not (wait and args.reentrant) then return wait end
  -- An earlier call of this session may get the lock first.
  local blocker <const> = select(2, tx:place(args.path)) or tx:exists(holder) and holder
  return blocker and tx:wait(blocker, tx:owned(args.path .. "/queue") or holder) or wait
end

local function sorted_set(paths)
  local set <const>, seen <const> = {}, {}
  for _, path in ipairs(paths) do
    if not seen[path] then seen[path], set[#set + 1] = true, path end
  end
  table.sort(set)
  return set
end

-- The position of the first lock that this call cannot have yet, and the place ahead of it there.
local function first_unavailable(tx, paths)
  for i, path in ipairs(paths) do
    local holder <const>, ahead <const> = path .. "/holder", select(2, tx:place(path))
    if ahead or tx:exists(holder) or tx:delay(holder) then return i, ahead end
  end
end

-- L7. The first place in a queue reserves that lock, so later callers cannot starve this one.
local function wait_in_order(tx, paths, blocked, ahead)
  for i, path in ipairs(paths) do
    if i <= blocked then tx:enter(path, tx.id) else tx:leave(path) end
  end
  local holder <const> = paths[blocked] .. "/holder"
  if ahead or tx:exists(holder) then return tx:wait_gone(ahead, holder) end
  local delay <const>, delay_record <const> = tx:delay(holder)
  return tx:wait(holder, delay_record, { within = delay })
end

local function grant_all(tx, args, paths)
  local holders <const>, first = array {}, nil
  for i, path in ipairs(paths) do
    tx:leave(path)
    tx:reserve(path, "holder") -- the path may run through a node that this call has just created
    local granted <const> = grant(tx, args, path .. "/holder")
    holders[i], first = granted.path, first or granted
  end
  first.paths = holders
  return first
end

lock.about.acquire_all = {
  doc = "Waits for several locks, and acquires all of them in one transaction.",
  grant = { release = "release", own_try = true },
  waits = true,
  args = {
    paths = { "list", of = "path", min = 1, max = PATHS_MAX },
    try = TRY,
    delay = DELAY,
    max_hold = MAX_HOLD,
    label = LABEL,
  },
  result = { "record?", doc = NOT_ACQUIRED, fields = {
    path = "path", paths = { "list", of = "path" }, token = "integer", remaining = REMAINING,
  } },
}
function lock.acquire_all(tx, args)
  local paths <const> = sorted_set(args.paths)
  for _, path in ipairs(paths) do
    tx:check_kind(path, "lock")
    tx:reserve(path, "holder")
  end
  local blocked <const>, ahead <const> = first_unavailable(tx, paths)
  if not blocked then return grant_all(tx, args, paths) end
  if args.try then return nil end
  return wait_in_order(tx, paths, blocked, ahead)
end

-- The call timed out or was withdrawn before it was granted: leave the queue.
function lock.cancel(tx, args)
  if args.path then return tx:leave(args.path) end
  for _, path in ipairs(args.paths) do tx:leave(path) end
end

local function release(tx, path, token)
  local holder, data = path, tx:check_kind(path, "lock", token)
  if not data then
    holder = find_grant(tx, path, token)
    if not holder then return false end
    data = tx:get(holder)
  end
  if data == "1" then
    tx:delete(holder, NO_DELAY)
    return true
  end
  if not (data or ""):find("^%+?%d+$") then
    tx:fail(("cannot release the node %s, because lock.acquire did not create it: delete the node instead")
            :format(holder),
            { code = "wrong_kind" })
  end
  -- With an explicit delay, another session takes the whole grant away, not one of its holds.
  if tonumber(data) > 1 and (data:sub(1, 1) ~= "+" or held_by(tx, holder) == tx.session) then
    add_holds(tx, holder, data, -1)
  else
    tx:delete(holder)
  end
  return true
end

lock.about.release = {
  doc = "Releases the lock. To release the locks from `lock.acquire_all`, list them in `paths`.",
  args = {
    path = "path",
    token = "integer",
    paths = { "list?", of = "path", min = 1, max = PATHS_MAX },
    ["..."] = "any",
  },
  result = { released = { "boolean", doc = "True only if all of the locks were held with this token." } },
}
function lock.release(tx, args)
  if not args.paths then return { released = release(tx, args.path, args.token) } end
  local all = true
  for _, path in ipairs(sorted_set(args.paths)) do all = release(tx, path, args.token) and all end
  return { released = all }
end

lock.about.remaining = {
  doc = "Returns how much of the time limit (`max_hold`) is left.",
  args = { path = "path", token = "integer", ["..."] = "any" },
  result = {
    remaining = { "natural?",
                  doc = "The milliseconds left, or 0 if the token no longer holds the lock. Absent without a time " ..
                        "limit." },
  },
}
function lock.remaining(tx, args)
  tx:check_kind(args.path, "lock", args.token)
  local holder <const> = find_grant(tx, args.path, args.token)
  if not holder then return { remaining = 0 } end
  return { remaining = tx:remaining(holder) }
end

lock.about.holder = {
  doc = "Returns the lock's current holder.",
  args = { path = "path" },
  result = { "record?", doc = "Nil if the lock is not held.", fields = {
    path = "path", session = "integer", token = "integer", since = "integer",
  } },
}
function lock.holder(tx, args)
  tx:check_kind(args.path, "lock")
  local path <const> = args.path .. "/holder"
  local stat <const> = tx:stat(path)
  if not stat or stat.ephemeralOwner == 0 then return nil end
  return { path = path, session = stat.ephemeralOwner, token = stat.czxid,
           since = stat.ctime }
end

lock.about.state = {
  doc = "Returns a summary of the lock and its holder.",
  args = { path = "path" },
  result = { "record?", doc = "Nil if there is no lock at the path.", fields = {
    held = "boolean",
    resting = { "boolean", doc = "True if the lock is in its lock delay. After a holder loses the lock, for example " ..
                                 "because its session expires, no client can acquire the lock until this " ..
                                 "delay has passed." },
    waiting = "natural",
    path = "path?",
    session = "integer?",
    token = "integer?",
    since = "integer?",
  } },
}
function lock.state(tx, args)
  local found <const> = lock.holder(tx, args) or {}
  local holder <const> = args.path .. "/holder"
  local delayed <const> = tx:delay(holder) ~= nil
  if not delayed and not tx:exists(args.path) then return nil end
  local stat <const> = tx:stat(holder)
  found.held, found.waiting = found.token ~= nil, tx:waiting(args.path)
  found.resting = not found.held and (delayed or stat ~= nil and stat.ttl > 0)
  return found
end

return lock
