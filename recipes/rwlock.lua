--- Many readers or one writer, first come first served, with fencing tokens.
--
-- Every read and write is a hold of its own, as in lock. With reentrant = true the session
-- that has the lock gets the same token again, and must release it as often; the writer may
-- read so, too, and goes on as the writer.
-- @module rwlock

-- Tree      <path>                     "rwlock", so that it is not taken by lock, too
--           <path>/writer              ephemeral; its czxid is the writer's token, its data
--                                      how often it is held (see reentrant)
--           <path>/readers/<call id>   ephemeral; the same of a reader
--           <path>/upgrade             ephemeral; the reader who is to become the writer
--           <path>/queue/0000000042    ephemeral; a waiting call's place, the lowest is
--                                      next; its data is "read" or "write"
--           <path>/calls/<call id>     ephemeral; the path of that call's place
--           Directories that the recipe creates are transient: they are deleted when unused.
--           A writer's or reader's node without an owner is the lock delay of a lost grant.
-- Invariant W1  There is a writer and no reader, or no writer.
--           W2  Nobody is granted while an earlier place is in the queue, or while a reader
--               is to become the writer, but that one.
--           W3  Tokens only rise: a token is the zxid of the transaction that granted it.
--           W4  A place and its entry in calls come and go in one transaction.
--           W5  During its lock delay, a lost grant excludes what it excluded while it was held.
-- Liveness  Each waiter waits for the place before its own, the first one for the writer,
--           and if it is to write for the readers. Of readers that follow each other each
--           lets the next one in. A writer waits for those before it only, so nobody
--           starves.

local rwlock <const> = {}
rwlock.about = { _declarations = 1, _doc = "A fair read-write lock with upgrade and downgrade." }

local COUNTED_MAX <const> = 1000 -- readers that `state` reads one by one

local GRANT <const> = { path = "path", token = "integer" }
local TRY <const> = { "boolean?", doc = "If true, the call returns nil instead of waiting for the lock." }
local DELAY <const> = { "natural?", max = 60000, unit = "milliseconds",
                        doc = "The lock delay, in milliseconds (default 5000). If the holder loses the lock, calls " ..
                              "that it excluded wait this much longer." }
local LABEL <const> = { "string?", max = 100, doc = "A text that `tidelock locks` shows, such as a request's ID." }
local NOT_ACQUIRED <const> = "Nil if you passed `try = true` and the call could not acquire the lock immediately."
local NOT_HELD <const> = "The token holds no read lock to upgrade, or no write lock to downgrade."
local HELD_AGAIN <const> = { doc = "The session has acquired the lock more than once (reentrantly). Release the " ..
                                   "extra acquisitions first.",
                             fields = { holds = "natural" } }

-- Makes <path> a read-write lock, unless it is something else.
local function open(tx, path)
  local kind <const> = tx:get(path)
  if kind == "rwlock" then return end
  if kind then
    tx:fail(("%s is not a read-write lock: the node has other data"):format(path), { code = "wrong_kind" })
  end
  tx:reserve(path, "writer", "upgrade", "readers/")
  if tx:exists(path) then
    tx:set(path, "rwlock", { transient = true })
  else
    tx:create(path, "rwlock", { parents = true, transient = true })
  end
end

-- Exchanges one grant for another with the same lock delay.
local function exchange(tx, old, new)
  return tx:grant(new, "1", { delay = select(2, tx:release(old)) })
end

-- The node by which this session has the lock already, or nil.
local function find_hold(tx, path)
  local writer <const> = tx:stat(path .. "/writer")
  if writer and writer.ephemeralOwner == tx.session then return path .. "/writer" end
  return tx:owned(path .. "/readers")
end

-- One more hold of the session that has it already.
local function hold_again(tx, path, node, writes)
  if writes and node ~= path .. "/writer" then
    tx:fail("this session holds a read lock: use rwlock.upgrade to get the write lock", { code = "deadlock" })
  end
  tx:leave(path)
  tx:set(node, tostring(tonumber(tx:get(node)) + 1))
  return { path = node, token = tx:stat(node).czxid }
end

-- The delay of a grant that another session deleted, and its record.
local function find_delay(tx, path)
  local delay <const>, record <const> = tx:delay(path .. "/writer")
  if delay then return delay, record end
  return tx:delay(path .. "/readers")
end

local function take_turn(tx, path, options)
  if options.data == "read" then return tx:take_turn(path, path .. "/writer", path .. "/upgrade", options) end
  return tx:take_turn(path, path .. "/writer", path .. "/upgrade", path .. "/readers/", options)
end

-- An earlier call of this session may get the lock first, so this one also waits for that call's place.
local function wait_reentrantly(tx, path, writes)
  local blocker = select(2, tx:place(path))
  for _, node in ipairs { path .. "/writer", path .. "/upgrade" } do blocker = blocker or tx:exists(node) and node end
  blocker = blocker or writes and tx:first(path .. "/readers")
  return blocker and tx:wait(blocker, tx:owned(path .. "/queue") or blocker)
end

local function acquire(tx, args, what)
  local path <const>, writes <const> = args.path, what == "write"
  tx:check_kind(path, "rwlock")
  open(tx, path)
  local held <const> = args.reentrant and find_hold(tx, path)
  if held then return hold_again(tx, path, held, writes) end

  local is_mine <const>, wait <const> = take_turn(tx, path, { data = what, try = args.try })
  if is_mine then return tx:grant(path .. (writes and "/writer" or "/readers/" .. tx.id), "1", args) end
  return wait and args.reentrant and wait_reentrantly(tx, path, writes) or wait
end

rwlock.about.read = {
  doc = "Waits for the read lock (shared access) and acquires it.",
  grant = { release = "release", own_try = true },
  waits = true,
  args = {
    path = "path",
    try = TRY,
    reentrant = { "boolean?",
                  doc = "If true, a session that holds the read or write lock acquires it again, in the same mode." },
    label = LABEL,
    delay = DELAY,
  },
  result = { "record?", fields = GRANT, doc = NOT_ACQUIRED },
}
function rwlock.read(tx, args)
  return acquire(tx, args, "read")
end

rwlock.about.write = {
  doc = "Waits for the write lock (exclusive access) and acquires it.",
  grant = { release = "release", exclusive = true, own_try = true },
  waits = true,
  args = {
    path = "path",
    try = TRY,
    reentrant = { "boolean?",
                  doc = "If true, a session that already holds the write lock acquires it again." },
    label = LABEL,
    delay = DELAY,
  },
  result = { "record?", fields = GRANT, doc = NOT_ACQUIRED },
  errors = { deadlock = "The session of a reentrant call holds a read lock. Use `rwlock.upgrade`." },
}
function rwlock.write(tx, args)
  return acquire(tx, args, "write")
end

-- The node of a hold, given by its own path or by the lock's; nil: it is not held any more.
local function find_grant(tx, args)
  local node <const> = tx:granted(args.path, args.token, "readers")
  if node then return node end
  local writer <const> = tx:stat(args.path .. "/writer")
  return writer and writer.czxid == args.token and writer.ephemeralOwner ~= 0 and args.path .. "/writer" or nil
end

-- The same to change it. What is held several times cannot: the other holds go by its token.
local function check_hold(tx, args)
  local node <const> = find_grant(tx, args)
  if not node then
    tx:fail(("the lock %s is not held with the token %s"):format(args.path, args.token), { code = "not_held" })
  end
  local times <const> = tx:get(node)
  if times ~= "1" then
    tx:fail(("the lock %s is held %s times (reentrantly), so it cannot be upgraded or downgraded: release the extra " ..
             "acquisitions first")
            :format(node, times),
            { code = "held_again", holds = tonumber(times) })
  end
  return node
end

-- The lock's directory, of a reader's node; refuses the call for any other.
local function directory_of_reader(tx, node)
  return node:match("^(.+)/readers/[^/]+$") or
         tx:fail(("%s is not a read lock, so it cannot be upgraded"):format(node), { code = "not_held" })
end

rwlock.about.upgrade = {
  doc = "Waits for the other readers, ahead of all waiting calls, and upgrades a read lock to the write lock. The " ..
        "result replaces the old grant.",
  grant = { release = "release", own_try = true },
  waits = true,
  args = { path = "path", token = "integer", try = TRY, ["..."] = "any" },
  result = { "record?", fields = GRANT, doc = NOT_ACQUIRED },
  errors = {
    deadlock = "Another reader is already waiting to upgrade, so each would wait for the other.",
    not_held = NOT_HELD,
    held_again = HELD_AGAIN,
  },
}
function rwlock.upgrade(tx, args)
  tx:overdraft()
  tx:check_kind(args.path, "rwlock", args.token)
  local mine <const> = check_hold(tx, args)
  local lock <const> = directory_of_reader(tx, mine)
  local mark <const> = lock .. "/upgrade"

  if tx:exists(mark) and tx:get(mark) ~= tx.id then
    tx:fail("another reader is already upgrading to the write lock: release your read lock to avoid a deadlock",
            { code = "deadlock" })
  end
  local first <const> = tx:first(lock .. "/readers")
  local other <const> = first ~= mine and first or tx:next(mine)
  local delay <const>, delay_record <const> = find_delay(tx, lock)
  if not other and not delay then
    if tx:exists(mark) then tx:delete(mark) end
    return exchange(tx, mine, lock .. "/writer")
  end
  if args.try then return nil end
  if not tx:exists(mark) then tx:create(mark, tx.id, { ephemeral = true, parents = true, transient = true }) end
  return tx:wait(other or delay_record, mine, { within = delay })
end

rwlock.about.downgrade = {
  doc = "Downgrades the write lock to a read lock. The result replaces the old grant.",
  grant = { release = "release" },
  args = { path = "path", token = "integer", ["..."] = "any" },
  result = GRANT,
  errors = { not_held = NOT_HELD, held_again = HELD_AGAIN },
}
function rwlock.downgrade(tx, args)
  tx:overdraft()
  tx:check_kind(args.path, "rwlock", args.token)
  local mine <const> = check_hold(tx, args)
  local lock <const> = mine:match("^(.+)/writer$")
  if not lock then
    tx:fail(("%s is not a write lock, so it cannot be downgraded"):format(mine), { code = "not_held" })
  end
  return exchange(tx, mine, lock .. "/readers/" .. tx.id)
end

rwlock.about.release = {
  doc = "Releases a read lock or the write lock.",
  args = { path = "path", token = "integer", ["..."] = "any" },
  result = { released = { "boolean", doc = "False if the lock was not held with this token." } },
}
function rwlock.release(tx, args)
  tx:check_kind(args.path, "rwlock", args.token)
  local mine <const> = find_grant(tx, args)
  if not mine then return { released = false } end

  local times <const> = tonumber(tx:get(mine))
  if times > 1 then tx:set(mine, tostring(times - 1)) else tx:release(mine) end
  return { released = true }
end

-- The call timed out or was withdrawn before it was granted.
function rwlock.cancel(tx, args, name)
  if name ~= "upgrade" then tx:leave(args.path) end
  if name == "read" or name == "write" then return end -- through tx:call, the function is unknown
  local lock <const> = args.path:match("^(.+)/readers/[^/]+$")
  for _, path in ipairs { args.path, lock } do
    local mark <const> = path .. "/upgrade"
    if tx:get(mark) == tx.id and tx:stat(mark).ephemeralOwner == tx.session then tx:delete(mark) end
  end
end

local function count_lost(tx, readers)
  if tx:count(readers) > COUNTED_MAX then return 0 end
  return (select(2, tx:count_holders(readers)))
end

rwlock.about.state = {
  doc = "Returns a summary of the lock.",
  args = { path = "path" },
  result = {
    readers = { "natural", doc = "The number of readers. Above 1,000, it includes readers in their lock delay." },
    writer = { "integer?", doc = "The ID of the session that holds the write lock." },
    resting = { "boolean?", doc = "True during the lock delay of a lost reader or writer, and otherwise absent." },
    waiting = "natural",
  },
}
function rwlock.state(tx, args)
  tx:check_kind(args.path, "rwlock")
  local writer <const> = tx:stat(args.path .. "/writer")
  local session <const> = writer and writer.ephemeralOwner
  local lost <const> = count_lost(tx, args.path .. "/readers")
  return { readers = tx:count(args.path .. "/readers") - lost,
           writer = session ~= 0 and session or nil,
           resting = (session == 0 or lost > 0 or find_delay(tx, args.path) ~= nil) or nil,
           waiting = tx:waiting(args.path) }
end

return rwlock
