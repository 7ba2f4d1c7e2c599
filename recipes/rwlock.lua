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
-- Invariant W1  There is a writer and no reader, or no writer.
--           W2  Nobody is granted while an earlier place is in the queue, or while a reader
--               is to become the writer, but that one.
--           W3  Tokens only rise: a token is the zxid of the transaction that granted it.
--           W4  A place and its entry in calls come and go in one transaction.
-- Liveness  Each waiter waits for the place before its own, the first one for the writer,
--           and if it is to write for the readers. Of readers that follow each other each
--           lets the next one in. A writer waits for those before it only, so nobody
--           starves.

local rwlock <const> = {}

local EPHEMERAL <const> = { ephemeral = true, parents = true, transient = true }

-- Makes <path> a read-write lock, unless it is something else.
local function open(tx, path)
  local kind <const> = tx:get(path)
  if kind == "rwlock" then return end
  if kind then
    tx:fail(path .. " is not a read-write lock: it holds " .. kind, { code = "wrong_kind" })
  end
  tx:reserve(path, "writer", "upgrade", "readers/")
  if tx:exists(path) then
    tx:set(path, "rwlock", { transient = true })
  else
    tx:create(path, "rwlock", { parents = true, transient = true })
  end
end

local function grant(tx, node)
  return { path = tx:create(node, "1", EPHEMERAL), token = tx.zxid }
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

-- What the first in the queue waits for: what stands in its way, or nil.
local function obstacle(tx, path, writes)
  for _, node in ipairs { path .. "/writer", path .. "/upgrade" } do
    if tx:exists(node) then return node end
  end
  return writes and tx:first(path .. "/readers") or nil
end

local function acquire(tx, args, what)
  tx:check(args, { path = "path", try = "boolean?", reentrant = "boolean?" })
  tx:check_kind(args.path, "rwlock")
  open(tx, args.path)
  local held <const> = args.reentrant and find_hold(tx, args.path)
  if held then return hold_again(tx, args.path, held, what == "write") end

  local mine <const>, before <const> = tx:place(args.path)
  local ahead <const> = before or obstacle(tx, args.path, what == "write")

  if not ahead then
    if mine then tx:leave(args.path) end
    return grant(tx, args.path .. (what == "write" and "/writer" or "/readers/" .. tx.id))
  end
  if args.try then return nil end
  if not mine then tx:enter(args.path, what) end
  if args.reentrant then -- an earlier call of this session may get it first
    return tx:wait(ahead, tx:owned(args.path .. "/queue") or ahead)
  end
  return tx:wait(ahead)
end

--- Take it to read, together with other readers, waiting if need be.
-- @param tx
-- @param args
-- @param args.path       the lock's directory, created on first use
-- @param args.try        true: do not wait; the answer is nil when it cannot be had now
-- @param args.reentrant  true: the session that reads or writes already gets its hold once
--                        more
-- @return {path = string, token = integer}  what to put into a guard, and into release
function rwlock.read(tx, args)
  return acquire(tx, args, "read")
end

--- Take it to write, alone, waiting if need be.
-- @param tx
-- @param args
-- @param args.path       as in read
-- @param args.try        as in read
-- @param args.reentrant  true: the session that writes already gets its hold once more; one
--                        that reads is refused, since it would wait for itself
-- @return {path = string, token = integer}  what to put into a guard, and into release
function rwlock.write(tx, args)
  return acquire(tx, args, "write")
end

-- The node of a hold, given by its own path or by the lock's; nil: it is not held any more.
local function find_grant(tx, args)
  local node <const> = tx:granted(args.path, args.token, "readers")
  if node then return node end
  local writer <const> = tx:stat(args.path .. "/writer")
  return writer and writer.czxid == args.token and args.path .. "/writer" or nil
end

-- The same to change it. What is held several times cannot: the other holds go by its token.
local function check_hold(tx, args)
  local node <const> = find_grant(tx, args)
  if not node then
    tx:fail("token " .. args.token .. " does not hold " .. args.path .. " (any more)",
            { code = "not_held" })
  end
  local times <const> = tx:get(node)
  if times ~= "1" then
    tx:fail(node .. " is held " .. times .. " times: release all but one hold first",
            { code = "held_again", holds = tonumber(times) })
  end
  return node
end

-- The lock's directory, of a reader's node; refuses the call for any other.
local function directory_of_reader(tx, node)
  return node:match("^(.+)/readers/[^/]+$") or
         tx:fail(node .. " is not a read lock", { code = "not_held" })
end

--- A reader becomes the writer, before all who wait; it reads on until the other readers
-- have gone. Of two readers who want it the second is refused: each would wait for the
-- other.
-- @param tx
-- @param args
-- @param args.path   as read answered it
-- @param args.token  as read answered it
-- @param args.try    true: do not wait; the answer is nil while there are other readers
-- @return {path = string, token = integer}  of the writer; the reader's are no more
function rwlock.upgrade(tx, args)
  tx:check(args, { path = "path", token = "integer", try = "boolean?", ["..."] = "any" })
  tx:check_kind(args.path, "rwlock", args.token)
  local mine <const> = check_hold(tx, args)
  local lock <const> = directory_of_reader(tx, mine)
  local mark <const> = lock .. "/upgrade"

  if tx:exists(mark) and tx:get(mark) ~= tx.id then
    tx:fail("another reader is already upgrading: release this read lock first",
            { code = "deadlock" })
  end
  local first <const> = tx:first(lock .. "/readers")
  local other <const> = first ~= mine and first or tx:next(mine)
  if not other then
    if tx:exists(mark) then tx:delete(mark) end
    tx:delete(mine)
    return grant(tx, lock .. "/writer")
  end
  if args.try then return nil end
  if not tx:exists(mark) then tx:create(mark, tx.id, EPHEMERAL) end
  return tx:wait(other, mine)
end

--- The writer becomes a reader; readers who are next come in, too.
-- @param tx
-- @param args
-- @param args.path   as write answered it
-- @param args.token  as write answered it
-- @return {path = string, token = integer}  of the reader; the writer's are no more
function rwlock.downgrade(tx, args)
  tx:check(args, { path = "path", token = "integer", ["..."] = "any" })
  tx:check_kind(args.path, "rwlock", args.token)
  local mine <const> = check_hold(tx, args)
  local lock <const> = mine:match("^(.+)/writer$")
  if not lock then tx:fail(mine .. " is not a write lock", { code = "not_held" }) end
  tx:delete(mine)
  return grant(tx, lock .. "/readers/" .. tx.id)
end

--- Give it back. Giving it back twice is no error.
-- @param tx
-- @param args
-- @param args.path   as it was answered, or the lock's directory
-- @param args.token  as it was answered
-- @return {released = boolean}  false: it was not held under this token (any more)
function rwlock.release(tx, args)
  tx:check(args, { path = "path", token = "integer", ["..."] = "any" })
  tx:check_kind(args.path, "rwlock", args.token)
  local mine <const> = find_grant(tx, args)
  if not mine then return { released = false } end

  local times <const> = tonumber(tx:get(mine))
  if times > 1 then tx:set(mine, tostring(times - 1)) else tx:delete(mine) end
  return { released = true }
end

-- The call timed out or was withdrawn before it was granted.
function rwlock.cancel(tx, args, name)
  if name ~= "upgrade" then return tx:leave(args.path) end
  local lock <const> = args.path:match("^(.+)/readers/[^/]+$")
  for _, path in ipairs { args.path, lock } do
    local mark <const> = path .. "/upgrade"
    if tx:get(mark) == tx.id then tx:delete(mark) end
  end
end

--- Who has it, and how many wait.
-- @param tx
-- @param args
-- @param args.path  the lock's directory
-- @return {readers = integer, writer = session or nil, waiting = integer}
function rwlock.state(tx, args)
  tx:check(args, { path = "path" })
  tx:check_kind(args.path, "rwlock")
  local writer <const> = tx:stat(args.path .. "/writer")
  return { readers = tx:count(args.path .. "/readers"),
           writer = writer and writer.ephemeralOwner,
           waiting = tx:waiting(args.path) }
end

return rwlock
