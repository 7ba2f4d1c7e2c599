--- One holder at a time, first come first served, with a fencing token.
--
-- Every acquire is a hold of its own: a second one of the same session waits like anybody,
-- so that threads which share a session exclude each other. With reentrant = true the
-- session that holds the lock gets the same token again, and must release it as often.
--
-- The lock delay follows every end of a grant except a release or close by the holder. Another
-- session that releases with the holder's token counts as the holder, unless acquire was given
-- a delay explicitly.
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
-- Liveness  A dead session's nodes go with it. Each waiter waits until the place just before
--           its own is gone, and then the holder: so a release runs one waiter, however many
--           there are.

local lock <const> = {}

local DELAY_MS <const>, DELAY_MS_MAX <const> = 5000, 60000
local NO_DELAY <const> = { no_delay = true }

-- The session that holds the lock; nil: none does, also when the holder's node lingers.
local function held_by(tx, holder)
  local stat <const> = tx:stat(holder)
  return stat and stat.ephemeralOwner ~= 0 and stat.ephemeralOwner or nil
end

local function grant(tx, args, holder)
  local delay <const> = args.delay or DELAY_MS
  tx:create(holder, args.delay and delay > 0 and "+1" or "1",
            { ephemeral = true, parents = true, transient = true,
              linger = delay > 0 and delay or nil })
  return { path = holder, token = tx.zxid }
end

-- Keeps the "+" of an explicit delay.
local function add_holds(tx, holder, data, more)
  tx:set(holder, data:match("^%+?") .. (tonumber(data) + more))
end

-- One more hold of the session that holds already.
local function hold_again(tx, holder)
  add_holds(tx, holder, tx:get(holder), 1)
  return { path = holder, token = tx:stat(holder).czxid }
end

-- The holder's node of a grant, given by the lock's path or by its own. Below the lock's there may
-- be any number of other locks.
local function find_grant(tx, args)
  for _, path in ipairs { args.path, args.path .. "/holder" } do
    local stat <const> = tx:stat(path)
    if stat and stat.czxid == args.token and stat.ephemeralOwner ~= 0 then return path end
  end
end

--- Take the lock, waiting for it if need be. The same call asking again changes nothing.
-- @param tx
-- @param args
-- @param args.path       the lock's directory, created on first use
-- @param args.try        true: do not wait; the answer is nil when the lock is not free
-- @param args.reentrant  true: the session that holds the lock gets it once more
-- @param args.delay      milliseconds for which nobody gets the lock after this holder's
--                        session has expired: 0 to 60000; 5000 if left out. A release, and
--                        a close by the holder's session free it at once. If anyone else
--                        ends the grant or the session, the delay applies; to a release from
--                        another session it applies only if it is given here
-- @return {path = string, token = integer}  what to put into a guard, and into release
function lock.acquire(tx, args)
  tx:check(args, { path = "path", try = "boolean?", reentrant = "boolean?",
                   delay = "natural?" })
  if args.delay and args.delay > DELAY_MS_MAX then
    tx:fail("delay must be 0 to " .. DELAY_MS_MAX .. " milliseconds",
            { code = "bad_argument", argument = "delay" })
  end
  tx:check_kind(args.path, "lock")
  tx:reserve(args.path, "holder")
  local holder <const> = args.path .. "/holder"

  if args.reentrant and held_by(tx, holder) == tx.session then
    tx:leave(args.path)
    return hold_again(tx, holder)
  end

  local mine <const>, ahead <const> = tx:place(args.path)
  local next_up <const> = not ahead and not tx:exists(holder)
  local delay, delay_record
  if next_up then delay, delay_record = tx:delay(holder) end
  if next_up and not delay then
    if mine then tx:leave(args.path) end
    return grant(tx, args, holder)
  end

  if args.try then return nil end
  if not mine then tx:enter(args.path, tx.id) end
  if delay then return tx:wait(holder, delay_record, { within = delay }) end
  if args.reentrant then -- an earlier call of this session may get it first
    return tx:wait(ahead or holder, tx:owned(args.path .. "/queue") or holder)
  end
  return tx:wait_gone(ahead, holder) -- run me again when nobody is before me
end

-- The call timed out or was withdrawn before it was granted: leave the queue.
function lock.cancel(tx, args)
  tx:leave(args.path)
end

--- Give the lock back. Giving it back twice is no error.
-- @param tx
-- @param args
-- @param args.path   of the lock or of its holder, as acquire answered it
-- @param args.token  as acquire answered it
-- @return {released = boolean}  false: it was not held under this token (any more)
function lock.release(tx, args)
  tx:check(args, { path = "path", token = "integer", ["..."] = "any" })
  tx:check_kind(args.path, "lock", args.token)
  local grant <const> = find_grant(tx, args)
  if not grant then return { released = false } end

  local data <const> = tx:get(grant)
  if not (data or ""):find("^%+?%d+$") then
    tx:fail(grant .. " was not created by lock.acquire: delete it instead", { code = "wrong_kind" })
  end
  -- With an explicit delay, another session takes the whole grant away, not one of its holds.
  if tonumber(data) > 1 and (data:sub(1, 1) ~= "+" or held_by(tx, grant) == tx.session) then
    add_holds(tx, grant, data, -1)
  else
    tx:delete(grant, data == "1" and NO_DELAY or nil)
  end
  return { released = true }
end

--- Who holds the lock.
-- @param tx
-- @param args
-- @param args.path  the lock's directory
-- @return {path = string, session = integer, token = integer, since = milliseconds}, or nil
function lock.holder(tx, args)
  tx:check(args, { path = "path" })
  tx:check_kind(args.path, "lock")
  local path <const> = args.path .. "/holder"
  local stat <const> = tx:stat(path)
  if not stat or stat.ephemeralOwner == 0 then return nil end
  return { path = path, session = stat.ephemeralOwner, token = stat.czxid,
           since = stat.ctime }
end

--- How it stands. A lock is resting during its lock delay: see delay of acquire.
-- @param tx
-- @param args
-- @param args.path  the lock's directory
-- @return {held = boolean, resting = boolean, waiting = integer, path = string, session =
--         integer, token = integer, since = milliseconds}, without the last four while
--         nobody holds it; or nil when nobody has used it recently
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
