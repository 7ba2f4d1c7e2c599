-- tidelock.lua -- the client of Tidelock for Lua: what `require "tidelock"` gives.
--
-- The C half (client.c, nodes.c, multi.c, watch.c, codec.c) has one method for each call of
-- tidelock.h. Here stand the objects made of them: locks, elections, configuration. All calls
-- block; signals.c says what a signal does then.
--
-- Every failure is `nil, err`, where err is {code = "no_node", message = "...", maybe_done =
-- false} and reads well as a string, so assert() works on methods. maybe_done: a write was sent,
-- and may have been done all the same. A wrong type of argument raises an error.
-- With a session, each write is done once, whatever server fails meanwhile; code "pending"
-- says that it goes on in the background, "session_expired" that locks and ephemeral nodes
-- are gone: connect anew, or reopen the session.
--
-- Every method that can wait accepts options.scope: see client:scope.
--
-- Null data (a node without any) is tidelock.null, never nil. tidelock.version is the library's,
-- "0.1.0". Of a time limit 0 is as short as can be, and tidelock.forever none.

local tidelock <const>, failure <const> = ...
local client <const> = tidelock.methods
local loop <const> = tidelock.loop
tidelock.methods, tidelock.loop = nil, nil

local lock_acquire <const>, watch_lock <const> = client.lock_acquire, client.watch_lock
local unpack <const> = table.unpack or rawget(_G, "unpack")
local clock_ms <const> = client.clock_ms
client.lock_acquire, client.watch_lock, client.clock_ms = nil, nil, nil

-- "integer" and "float" for numbers. Before Lua 5.3 a whole one counts as an integer.
local function kind_of(value)
  if type(value) ~= "number" then return type(value) end
  if math.type then return math.type(value) end
  return value % 1 == 0 and "integer" or "float"
end

-- What a caller gave wrong is told with the caller's line.
local function check(value, kind, name)
  if kind_of(value) ~= kind then
    error(("%s must be of type %s, not %s"):format(name, kind, type(value)), 3)
  end
end

local function check_optional(value, kind, name)
  if value ~= nil and kind_of(value) ~= kind then
    error(("%s must be of type %s, not %s"):format(name, kind, type(value)), 3)
  end
end

-- Only those options that are there to be given; a misspelt one must not be overlooked.
local function check_options(options, kinds)
  if options == nil then return {} end
  if type(options) ~= "table" then
    error("options must be of type table, not " .. type(options), 3)
  end
  for name, value in pairs(options) do
    local kind <const> = kinds[name]
    if not kind then error("unknown option " .. tostring(name), 3) end
    if kind_of(value) ~= kind then
      error(("the option %s must be of type %s"):format(name, kind), 3)
    end
  end
  return options
end

-- The options of a method that can wait.
local function accepts(kinds)
  kinds.scope = "userdata"
  return kinds
end

local PLAIN <const> = accepts {}
local GUARDED <const> = accepts { guard = "table" }
local WAIT <const> = accepts { wait_ms = "integer" }
local ACQUIRE <const> = accepts { wait_ms = "integer", try = "boolean" }

--- Connect, and open a session if one is asked for.
-- @function tidelock.connect
-- @param options.access      the access file that `tidelock user add` wrote: servers, their CA,
--                            and a key that says who we are; left out: $TIDELOCK_ACCESS
-- @param options.servers     "host:port,unix:/path"; left out: those of options.access, or
--                            $TIDELOCK_SERVERS, or those of $TIDELOCK_ACCESS
-- @param options.session     true, or how long it lives without us in milliseconds: needed
--                            for locks, elections, ephemeral nodes, recipes that wait,
--                            and writes done once
-- @param options.session_file  where the session is noted, for the case that the program
--                            dies: its next start ends it there and need not wait for it
-- @param options.reopen_session  true: open a new session whenever one has expired
-- @param options.ignore_distance  true: never move to a much nearer server
-- @param options.cluster     the name of the cluster that it must be
-- @param options.tls         a file with the CA of the servers: connections are encrypted
--                            then; left out: $TIDELOCK_TLS
-- @param options.name        what `tidelock top` and `tidelock why` call this client; left out:
--                            program@host:pid
-- @param options.timeout_ms  the limit of one call; left out or 0: 10000
-- @param options.prefix      "/apps/a": stands before every path given, and is taken off
--                            each path told: the program sees only what is below it
-- @param options.reads       what get, stat, children and query tell: "strong", as new as
--                            the service is; or "any", what the server at hand has, at
--                            once: it may be old; "session", by any server that has all that
--                            this client was told of, so it reads its own writes; "bounded", by
--                            any that is no more than max_lag_ms behind, else code "stale"
-- @return a client, which may be <close>d, or nil, err

--- The data and the stat of a node, as of now.
-- @function client:get
-- @param path
-- @param options.reads, options.max_lag_ms, options.timeout_ms  of this call, in place of those
--         of connect. Every method that reads has them
-- @return data (tidelock.null: none), stat, or nil, err. A stat has the fields that recipes
--         see: version, czxid, mzxid, ctime, mtime, ephemeralOwner, dataLength and so on

--- Set a node's data.
-- @function client:set
-- @param path
-- @param data             a string, or tidelock.null
-- @param options.version  only if the node has this version
-- @param options.guard    only while this lock or leadership is held
-- @return stat, or nil, err

--- Create a node.
-- @function client:create
-- @param path
-- @param data                a string; left out: none
-- @param options.ephemeral   it goes with our session
-- @param options.sequential  a number that only rises is added to its name
-- @param options.parents     so are the nodes above it that are missing
-- @param options.container   it goes with its last child
-- @param options.ttl_ms      it goes when not changed or touched for so long, without children
-- @param options.linger_ms   ephemeral: its name stays taken so long after we expired
-- @param options.guard       as in set
-- @return the path, stat, or nil, err

--- Delete a node without children.
-- @function client:delete
-- @param path
-- @param options.version, options.guard  as in set
-- @return true, or nil, err

--- Let a TTL begin anew.
-- @function client:touch
-- @param path
-- @param options.guard  as in set
-- @return stat, or nil, err

--- Delete a node and all below it, in one transaction up to 10,000 nodes; more in steps.
-- @function client:delete_tree
-- @param path
-- @param options.guard  as in set
-- @return how many, or nil, err

--- Copy a node and all below it, up to 10,000 nodes, to where there is none.
-- @function client:copy
-- @param from
-- @param to
-- @param options.guard  as in set
-- @return how many, or nil, err

--- A node and all below it, parents first, in order.
-- @function client:tree
-- @param path
-- @param options.after  only what comes after this path
-- @param options.limit  at most so many, at first 1000, the most
-- @param options.data   with the data
-- @param options.depth  so many levels below the node; left out: all
-- @return array of {path, stat, data}, whether there are more; or nil, err

--- The stat of a node.
-- @function client:stat
-- @param path
-- @return stat, or nil, err

--- The names of a node's children, in order.
-- @function client:children
-- @param path
-- @param options.after  only those after this name
-- @param options.limit  at most so many, at first 1000
-- @return array of names, whether there are more; or nil, err

--- Several ops at once, all or none.
-- @function client:multi
-- @param ops  an array of ops, as {"set", "/a", "data", version = 3}: {"create", path, data} with
--         the options of create, {"set", path, data}, {"delete", path} and {"check", path} with
--         `version`, {"absent", path}, {"guard", lock} or {"guard", path, token}, {"alive",
--         session}, {"get", path}, {"stat", path}, {"touch", path}, {"delete_tree", path},
--         {"copy", from, to}
-- @param options.timeout_ms
-- @return an array of what each has to tell: {path, stat}, of a "get" with `data`, of "get" and
--         "stat" with `exists`, of a tree with `count`; and the transaction's zxid. Or nil, err,
--         where err.failed is the number of the op that was refused

--- Bound the nodes at and below a path, and the bytes of their data.
-- @function client:quota
-- @param path
-- @param options.nodes, options.bytes  left out or 0: no bound
-- @return true, or nil, err

--- What the service tells of itself: the server at hand, the members, the quotas.
-- @function client:status
-- @function client:members
-- @function client:quotas
-- @return a map, with the members that `tidelockd --print-protocol` lists; or nil, err

--- Run a recipe's function on the server.
-- @function client:call
-- @param name             "recipe.function"
-- @param args             nil, a boolean, number, string or table of these. As in recipes,
--                         tidelock.null keeps a place in an array, and tidelock.array {} is
--                         an empty array where {} is an empty map
-- @param options.wait_ms  how long it may wait on the server; left out: without limit
-- @param options.guard    as in set
-- @param options.without_session  true: resend it like a read. It may run more than once and
--                         cannot wait, but it works after the session has expired
-- @param options.null     true: an answer of nil becomes tidelock.null, for assert()
-- @param options.timeout_ms
-- @return what it answered (which may be nil, without an err), or nil, err

--- Store the changed recipes of a directory in one transaction, and wait for their migrations.
-- A client in an event loop does not support it.
-- @function client:put_recipes
-- @param directory
-- @return the number of changed recipes, or nil, err

--- Run a recipe's function that only reads: on the server at hand, at the price of a read
-- and as new as one, without a session.
-- @function client:query
-- @param name  "recipe.function"
-- @param args  as in call
-- @param options.null     as in call
-- @param options.reads, options.max_lag_ms, options.timeout_ms  as in get
-- @return as call; err.code is "read_only" when the function tried to write or to wait

--- The full path of one below the prefix, for what a recipe of your own is called with.
-- @function client:path
-- @param path
-- @return the path, or nil, err

--- Be told of every change of a node, also over failures of servers.
-- @function client:watch
-- @param path
-- @param options.data      the node created, changed, deleted; the default
-- @param options.children  children created or deleted
-- @param options.value     events of data bear the data
-- @param options.recursive data of the node and of all below it; goes without children
-- @param options.snapshot  what stands there is told first, in place of reading it; goes
--         without children and since
-- @param options.since     go on from an earlier life that had seen all up to this zxid
-- @param options.once      it ends with its first event; next() then fails with code "closed"
-- @return a watch, which may be <close>d, or nil, err. watch:next(timeout_ms) waits for the
--         next event {kind = "created" | "changed" | "deleted" | "children" | "armed" |
--         "lagged" | "node" | "ready", path, zxid, data}. "armed" comes first: read then, and
--         nothing is missed. "lagged": some may be missing, read again. nil, err with code "timeout"
--         when none came, or why there will be no more. watch:close() ends it. watch:zxid():
--         all up to it was given by next(); it rises while nothing happens. With
--         options.snapshot, "armed" is followed by a "node" for each that stands there and by
--         "ready": what was told so far adds up to the tree at that zxid. "lagged" then
--         says that all of it is told again

--- Whether a server serves this client now, at once: for health checks.
-- @function client:reachable
-- @return true; or nil, err: "pending" while one is looked for, "unreachable" when all were
--         tried in vain, "no_quorum" when they have no majority. The client goes on trying

--- How the session does.
-- @function client:session
-- @return "none", "opening", "ok", "jeopardy" (not renewed for half its time) or "over"; milliseconds
--         for which it certainly lives; its number

--- Open a new session if the current one has expired. Later writes wait for it.
-- @function client:reopen_session
-- @return true, or nil, err

--- A deadline and a cancellation for the calls that get it as options.scope. Such a call fails with
-- "timeout" or "cancelled" even if no server responds, and leaves no grant or waiter behind.
-- @function client:scope
-- @param timeout_ms  from now; left out: no deadline
-- @return a scope with the methods cancel(), error() and left_ms()

--- Pause. In an event loop, only the calling coroutine is suspended.
-- @function client:sleep
-- @param ms
-- @return true, or nil, err

--- Close: the session ends, and what was bound to it goes at once. Every method then fails
-- with code "closed".
-- @function client:close
-- @return true

-- Recipes know nothing of prefixes: they are given full paths, and tell such.
local function grant_of(object)
  local grant <const> = { path = object.client:path(object.path), token = object.token }
  for i, path in ipairs(object.paths or {}) do
    grant.paths = grant.paths or {}
    grant.paths[i] = object.client:path(path)
  end
  return grant
end

local function below_prefix(c, path)
  local prefix <const> = c:path("/")
  if prefix == "/" or not prefix then return path end
  return path:sub(#prefix + 1)
end

-- --- following ---

-- An iterator that tells whatever `look` finds, at once and after each change at `path`. `look`
-- gets the options for its reads, which outlast any outage. It returns nil when there is nothing new; or nil, err.
local function follow(client, path, options, scope, look)
  local watch
  local closer <const> = setmetatable({}, { __close = function()
    if watch then watch:close() end
  end })
  local function fail(err)
    if watch then watch:close() end
    watch = nil
    error(err, 0)
  end
  local function wait_for_change()
    local event, err
    if not watch then watch, err = client:watch(path, options) end
    if watch then event, err = watch:next(nil, { scope = scope }) end -- the first one: the watch is armed
    if not event then fail(err) end
    while watch:next(0) do end -- one look finds what all of them tell
  end
  return function()
    while true do
      local found <const>, err <const> = look({ scope = scope, timeout_ms = tidelock.forever })
      if err then fail(err) end
      if found then return found end
      wait_for_change()
    end
  end, nil, nil, closer
end

-- --- the loss of a lock or a leadership ---

local evented_watch <const> = {}

-- A watch of a client that lives in an event loop.
local function wrap_watch(c, raw)
  return setmetatable({ raw = raw, client = c }, evented_watch)
end

-- By object: a watch without events, whose next() fails once the grant has ended.
local loss_watch <const> = setmetatable({}, { __mode = "k" })

local releasing <const> = setmetatable({}, { __mode = "k" })

-- By lock: when its maximum hold time ends, by clock_ms().
local deadlines <const> = setmetatable({}, { __mode = "k" })

-- By claim: the error that ended its block, which a dead letter keeps.
local failures <const> = setmetatable({}, { __mode = "k" })

-- Releases or resigns. A grant whose release was certainly rejected is still held.
-- A release that may still take effect is not repeated, because it would end another re-entrant hold.
local function give_back(grant, name, flag, options)
  if grant[flag] or releasing[grant] then return true end
  -- A release in a later session would skip the lock delay that follows the expiry.
  local _, lost = loss_watch[grant]:next(0)
  if lost.code == "session_expired" then return nil, lost end
  releasing[grant] = true
  local args <const> = grant_of(grant)
  args.error = failures[grant]
  local done <const>, err <const> = grant.client:call(name, args, options)
  releasing[grant] = nil
  if done or err.maybe_done then
    loss_watch[grant]:close()
    grant[flag] = true
  end
  if not done then return nil, err end
  return true, done
end

--- Whether a lock or a leadership is still held, as far as this client knows. It does not contact
-- a server. A loss takes time to be reported, so writes should still carry the guard.
-- @function lock:held
-- @return true; or false, err: code "no_node" when it was deleted or its time is up, "session_expired",
--         or "closed" after this client released it
local function held(self)
  if releasing[self] then return false, failure("closed", "this client is already releasing the lock, permit or " ..
                                                          "other resource") end
  local state <const> = self.client:session() -- first, because a new session may open meanwhile
  local _, err = loss_watch[self]:next(0)
  if err.code ~= "timeout" then return false, err end
  if state == "over" then
    return false, failure("session_expired", "the session has expired")
  end
  if deadlines[self] and clock_ms() >= deadlines[self] then
    return false, failure("no_node", "the lock was lost because its maximum hold time has passed")
  end
  return true
end

-- The C half calls this for a guard.
local function is_lost(grant)
  if not loss_watch[grant] then return false end
  local _, err = held(grant)
  return err ~= nil and err.code ~= "closed"
end

--- Wait until a lock or a leadership ends.
-- @function lock:wait_lost
-- @param timeout_ms  default: no limit
-- @return the err that held() returns; or nil, err with code "timeout" if it is still held
local function wait_lost(self, timeout_ms, options)
  local watch = loss_watch[self]
  if self.client.raw then watch = wrap_watch(self.client, watch) end
  local _, err = watch:next(timeout_ms, options)
  if err.code == "timeout" or err.code == "cancelled" then return nil, err end
  return err
end

-- The process may have been paused past the session's deadline since the grant arrived.
local function granted(class, grant)
  local c <const> = grant.client
  loss_watch[grant] = watch_lock(c.raw or c, grant.token, deadlines[grant] or 0,
                                 unpack(grant.paths or { grant.path }))
  local _, err = held(grant)
  if err and err.code == "session_expired" then return nil, err end
  return setmetatable(grant, class)
end

-- Calls a function that returns a grant. `taken` describes a failed `try`.
local function acquire(c, class, name, path, args, given, taken)
  local full <const>, why <const> = c:path(path)
  if not full then return nil, why end
  if c:session() == "none" then
    return nil, failure("config", ("%s needs a session, but this client has none"):format(name))
  end
  args.path, args.try = full, given.try
  local grant <const>, err <const> = c:call(name, args, { wait_ms = given.wait_ms, scope = given.scope })
  if err then return nil, err end
  if not grant then return nil, failure("refused", taken .. " at " .. path) end
  grant.client, grant.path = c, below_prefix(c, grant.path)
  return granted(class, grant)
end

--- Give the lock back. Doing it twice is no error.
-- @function lock:release
-- @return true, or nil, err
local function grant_class(release_function)
  local class <const> = { held = held, wait_lost = wait_lost, __lost = is_lost }
  class.__index = class
  function class:release(options)
    local done <const>, err <const> = give_back(self, release_function, "released", check_options(options, PLAIN))
    if not done then return nil, err end
    return true
  end
  -- What cannot be released now, is when the session ends.
  function class:__close()
    self:release()
  end
  return class
end

-- --- locks ---

local lock <const> = grant_class("lock.release")
local LOCKS <const> = accepts { wait_ms = "integer", try = "boolean", delay_ms = "integer", max_hold_ms = "integer" }
local LIMITED <const> = accepts { wait_ms = "integer", try = "boolean", delay_ms = "integer", max_hold_ms = "integer",
                                  reentrant = "boolean", timeout_ms = "integer" }
local HOLD_REFRESH_SHARE <const> = 20

-- `remaining` counts from `sent`. If the call has waited, a second call gets a current value.
local function set_deadline(grant, remaining, sent, scope)
  if clock_ms() - sent > remaining / HOLD_REFRESH_SHARE then
    sent = clock_ms()
    local now <const>, err <const> = grant.client:call("lock.remaining", grant_of(grant),
                                                       { scope = scope, wait_ms = remaining })
    if not now then return nil, err end
    remaining = now.remaining
  end
  deadlines[grant] = sent + remaining
  if clock_ms() < deadlines[grant] then return true end
  return nil, failure("no_node", "the lock was lost immediately after it was acquired; check whether " ..
                                 "`max_hold_ms` is too short")
end

local function acquire_limited(c, name, args, given)
  if c:session() == "none" then
    return nil, failure("config", ("%s needs a session, but this client has none"):format(name))
  end
  args.try, args.delay, args.max_hold = given.try, given.delay_ms, given.max_hold_ms
  local sent <const> = clock_ms()
  local value <const>, err <const> = c:call(name, args, { wait_ms = given.wait_ms, scope = given.scope,
                                                          timeout_ms = given.timeout_ms })
  if not value then return nil, err or failure("refused", "another client holds the lock or is waiting for it") end
  local grant <const> = { client = c, path = below_prefix(c, value.path), token = value.token, paths = value.paths }
  for i, path in ipairs(grant.paths or {}) do grant.paths[i] = below_prefix(c, path) end
  if value.remaining then
    local set <const>, why <const> = set_deadline(grant, value.remaining, sent, given.scope)
    if not set then
      c:call("lock.release", grant_of(grant), { scope = c:scope(1) }) -- it continues in the background
      return nil, why
    end
  end
  return granted(lock, grant)
end

--- Take several locks in one transaction, without deadlock.
-- @param paths  an array of 1 to 64 lock directories
-- @param options.wait_ms, options.try, options.delay_ms, options.max_hold_ms  as in lock
-- @return a lock that is lost when any of them is. Its `paths` are the holder nodes, sorted, and as a
--         guard it stands for the first of them. Or nil, err
function client:lock_all(paths, options)
  check(paths, "table", "paths")
  local given <const>, full <const> = check_options(options, LOCKS), {}
  for i, path in ipairs(paths) do
    local one <const>, err <const> = self:path(path)
    if not one then return nil, err end
    full[i] = one
  end
  return acquire_limited(self, "lock.acquire_all", { paths = full }, given)
end

--- Take a lock, waiting for it if need be.
-- @param path             the lock's directory
-- @param options.wait_ms  how long to wait: err.code is "timeout" then
-- @param options.try      true: do not wait; err.code is "refused" when it is not free
-- @param options.delay_ms how long nobody gets it after our session has expired: 0 to 60000;
--         left out: 5000. A release, and a client that is closed, free it at once
-- @param options.reentrant  true: if our session holds it already, it is held once more, and to
--         be released as often
-- @param options.max_hold_ms  the lock is lost this long after it was granted. held() turns false
--         before another client can get it, even if no server is reachable
-- @param options.timeout_ms until a server has heard of it
-- @return a lock {path, token}, to be used as guard; <close> releases it, the collector does
--         not: else it is held until the session ends. Or nil, err
function client:lock(path, options)
  if type(options) == "table" and options.max_hold_ms ~= nil then
    local given <const>, full <const>, err <const> = check_options(options, LIMITED), self:path(path)
    if not full then return nil, err end
    return acquire_limited(self, "lock.acquire", { path = full, reentrant = given.reentrant }, given)
  end
  local take <const> = self.raw and self.lock_acquire or lock_acquire
  local node <const>, token <const> = take(self, path, options)
  if not node then return nil, token end
  return granted(lock, { client = self, path = node, token = token })
end

local rwlock <const>, permit <const> = grant_class("rwlock.release"), grant_class("semaphore.release")
local RWLOCK <const> = accepts { wait_ms = "integer", try = "boolean", reentrant = "boolean" }
local SEMAPHORE <const> = accepts { wait_ms = "integer", try = "boolean", limit = "integer", weight = "integer" }

--- Take a read-write lock for shared access.
-- @param options.wait_ms, options.try, options.reentrant  as in lock
-- @return a grant with the methods of a lock, or nil, err
function client:read_lock(path, options)
  check(path, "string", "path")
  local given <const> = check_options(options, RWLOCK)
  return acquire(self, rwlock, "rwlock.read", path, { reentrant = given.reentrant }, given,
                 "a writer holds or awaits the lock")
end

--- The same for exclusive access.
function client:write_lock(path, options)
  check(path, "string", "path")
  local given <const> = check_options(options, RWLOCK)
  return acquire(self, rwlock, "rwlock.write", path, { reentrant = given.reentrant }, given,
                 "another client holds or awaits the lock")
end

--- Take permits of a semaphore.
-- @param options.limit   the total number of permits; the first caller must give it
-- @param options.weight  how many to take; left out: 1
-- @param options.wait_ms, options.try  as in lock
-- @return a grant with the methods of a lock, or nil, err
function client:semaphore(path, options)
  check(path, "string", "path")
  local given <const> = check_options(options, SEMAPHORE)
  return acquire(self, permit, "semaphore.acquire", path, { limit = given.limit, weight = given.weight },
                 given, "the semaphore has too few free permits")
end

-- --- elections ---

local leadership <const>, election <const> = { held = held, wait_lost = wait_lost, __lost = is_lost }, {}
leadership.__index, election.__index = leadership, election

--- An election, by its directory.
-- @param path  created on first use
function client:election(path)
  check(path, "string", "path")
  return setmetatable({ client = self, path = path }, election)
end

--- Stand for election and wait to be elected.
-- @param value            what others shall see of us, such as an address
-- @param options.wait_ms  how long to wait: err.code is "timeout" then
-- @param options.try      true: do not wait; err.code is "refused" while another one leads
-- @return a leadership {path, token, value}, to be used as guard; <close> resigns. Or nil,
--         err
function election:campaign(value, options)
  check_optional(value, "string", "value")
  return acquire(self.client, leadership, "election.campaign", self.path, { value = value },
                 check_options(options, ACQUIRE), "another candidate is the leader")
end

local CAMPAIGN_PAUSE_MS <const> = 500
local MAY_SUCCEED_LATER <const> = { unreachable = true, no_quorum = true, busy = true, disk_full = true,
                                    resting = true }

-- Lua 5.1 cannot yield across pcall, unlike LuaJIT. There, an error of the task does not resign.
local function run_task(c, task, term)
  if c.raw and _VERSION == "Lua 5.1" and not rawget(_G, "jit") then return true, task(term) end
  return pcall(task, term)
end

--- The leader loop: campaign, run the task, resign, and campaign again. It outlasts any outage, and
-- reopens an expired session.
-- @param value  as in campaign
-- @param task   function(term). It should return soon after term:held() turns false or the scope
--               ends. It returns false to stop the loop. An error is raised again after resigning
-- @return true when the task has stopped the loop; or nil, err when the scope has ended or the
--         error is permanent
function election:while_leading(value, task, options)
  check_optional(value, "string", "value")
  check(task, "function", "task")
  local c <const>, given <const> = self.client, check_options(options, PLAIN)
  while true do
    local term, err = c:reopen_session()
    if term then term, err = self:campaign(value, given) end
    if term then
      local ran <const>, result <const> = run_task(c, task, term)
      if term:held() then term:resign(given) else loss_watch[term]:close() end
      if not ran then error(result, 0) end
      if result == false then return true end
    elseif MAY_SUCCEED_LATER[err.code] then
      local slept <const>, why <const> = c:sleep(CAMPAIGN_PAUSE_MS, given)
      if not slept then return nil, why end
    elseif err.code ~= "session_expired" then
      return nil, err
    end
  end
end

--- Who leads: at once, or when there is something new.
-- @function election:observe
-- @param after            nil: do not wait. Else the `after` of the last answer; 0: until
--                         one leads
-- @param options.wait_ms  how long to wait
-- @return {value, token, path, session, since, after}; {after = 0} when nobody leads; or
--         nil, err
local function observe(self, after, options)
  local args <const> = { path = self.client:path(self.path), after = after }
  local leader, err
  if after then
    leader, err = self.client:call("election.observe", args, options)
  else
    leader, err = self.client:query("election.observe", args, options)
  end
  if err then return nil, err end
  if not leader then return { after = 0 } end
  leader.path = leader.path and below_prefix(self.client, leader.path)
  return leader
end

function election:observe(after, options)
  check_optional(after, "integer", "after")
  local given <const> = check_options(options, WAIT)
  return observe(self, after, after and given or { scope = given.scope })
end

--- Each leader in turn, the one of now first: `for leader in e:leaders() do`. It waits for
-- as long as it takes, and needs no session; an error is raised.
-- @return an iterator of what observe() returns, without the moments when nobody leads
function election:leaders(options)
  local after = 0
  return follow(self.client, self.path .. "/leader", {}, check_options(options, PLAIN).scope, function(how)
    local leader <const>, err <const> = observe(self, nil, how)
    if not leader then return nil, err end
    if not leader.token or leader.after == after then return nil end
    after = leader.after
    return leader
  end)
end

--- Show another value.
-- @return true, or nil, err: code "refused" when we do not lead any more
function leadership:proclaim(value, options)
  check(value, "string", "value")
  local done <const>, err <const> = self.client:call("election.proclaim",
    { path = self.client:path(self.path), token = self.token, value = value }, check_options(options, PLAIN))
  if not done then return nil, err end
  self.value = value
  return true
end

--- Step down: the next candidate is elected. Doing it twice is no error.
-- @return true, or nil, err
function leadership:resign(options)
  local done <const>, err <const> = give_back(self, "election.resign", "resigned", check_options(options, PLAIN))
  if not done then return nil, err end
  return true
end

-- What cannot be resigned now, is when the session ends.
function leadership:__close()
  self:resign()
end

-- --- configuration ---

local config <const> = {}
config.__index = config

-- A value that was written past the recipe first has to become a version: by a call. That call
-- can be repeated, and must work after the session has expired.
local function read(client, name, args, how)
  local found <const>, err <const> = client:query(name, args, how)
  if not err or err.code ~= "read_only" then return found, err end
  return client:call(name, args, { scope = how.scope, timeout_ms = how.timeout_ms, without_session = true })
end

local function read_version(self, version, how)
  local found <const>, err <const> = read(self.client, "config.get", { path = self.full, version = version }, how)
  if found or err then return found, err end
  return nil, failure("no_node", "no value has been stored at " .. self.path)
end

--- A value with numbered versions, by the path of its node.
function client:config(path)
  check(path, "string", "path")
  return setmetatable({ client = self, path = path, full = self:path(path) }, config)
end

--- Store a value as a new version.
-- @param data             a string
-- @param options.version  refused unless this is the newest version (0: there is none)
-- @param options.keep     how many versions to keep from now on
-- @param options.guard    as in set
-- @return {version, zxid}, or nil, err
function config:put(data, options)
  check(data, "string", "data")
  local given <const> = check_options(options, accepts { version = "integer", keep = "integer", guard = "table" })
  return self.client:call("config.put", { path = self.full, data = data,
                                          version = given.version, keep = given.keep },
                          { scope = given.scope, guard = given.guard })
end

--- A version and its value.
-- @param version  left out: the newest
-- @return {version, data, zxid, time, size, session}, or nil, err: code "no_node" when
--         nothing was ever stored, "refused" when that version is not kept
function config:get(version, options)
  check_optional(version, "integer", "version")
  return read_version(self, version, check_options(options, PLAIN))
end

--- The kept versions without their values, the oldest first.
-- @return array of {version, zxid, time, size, session}, or nil, err
function config:versions(options)
  return read(self.client, "config.versions", { path = self.full }, check_options(options, PLAIN))
end

--- Store the value of a kept version once more, as a new version.
-- @return {version, zxid}, or nil, err
function config:rollback(version, options)
  check(version, "integer", "version")
  return self.client:call("config.rollback", { path = self.full, version = version },
                          check_options(options, GUARDED))
end

--- The version after the one that you have, waiting for it if need be.
-- @param after            what get() or watch() answered, or a version's number; 0: none
-- @param options.wait_ms  how long to wait: err.code is "timeout" then
-- @return as get, with skipped = true when versions between are not kept any more, and
--         anew = true when the configuration was deleted and made again: its versions begin
--         with 1 once more; or nil, err
function config:watch(after, options)
  local have <const> = type(after) == "table" and after or { version = after }
  check(have.version, "integer", "after")
  check_options(options, WAIT)
  return self.client:call("config.watch", { path = self.full, after = have.version,
                                            zxid = have.zxid }, options)
end

-- What is to be told after `have`: an array of versions; or nil, err. Who is too far behind is
-- told the newest one next.
local function read_newer(self, have, how)
  local found <const>, err <const> = read(self.client, "config.history",
    { path = self.full, after = have.version, zxid = have.zxid }, how)
  if not found then return nil, err end
  local versions <const> = found.versions
  if not versions[1] then return versions end
  if found.skipped then
    local newest <const>, why <const> = read_version(self, nil, how)
    if not newest then return nil, why end
    newest.skipped, newest.anew = true, found.anew
    return { newest }
  end
  versions[1].anew = found.anew
  return versions
end

--- Each version in turn, the newest of now first: `for v in c:config(path):follow() do`.
-- It waits for as long as it takes, and needs no session: when one has expired, it goes on. An
-- error is raised.
-- @param after  left out: begin with the newest. Else the version that you have, as for watch
-- @return an iterator of what watch() returns
function config:follow(after, options)
  local have = type(after) == "number" and { version = after } or after
  local read_ahead = {}
  return follow(self.client, self.path, {}, check_options(options, PLAIN).scope, function(how)
    local found, err
    if not have then
      found, err = read_version(self, nil, how)
      if err and err.code ~= "no_node" then return nil, err end
      have = found or { version = 0 }
      return found
    end
    if not read_ahead[1] then
      found, err = read_newer(self, have, how)
      if err then return nil, err end
      read_ahead = found
    end
    found = table.remove(read_ahead, 1)
    have = found or have
    return found
  end)
end

--- The same for one member, to whom another value may be rolled out (recipe rollout): what it
-- is to use, and again whenever that is another value.
-- @param member  its name, a string
-- @return an iterator of {data, new, version, ...}; while new is true the value is rolled out,
--         and has no version yet
function config:follow_as(member, options)
  check(member, "string", "member")
  local after = 0
  return follow(self.client, self.path, { recursive = true }, check_options(options, PLAIN).scope, function(how)
    local value <const>, err <const> =
      read(self.client, "rollout.get", { path = self.full, member = member }, how)
    if not value then return nil, err end
    if value.after == after then return nil end
    after = value.after
    return value
  end)
end

-- --- queues ---

local queue <const>, claim <const> = {}, grant_class("queue.give_back")
queue.__index, claim.give_back = queue, claim.release
local ADD <const> = accepts { priority = "integer", max = "integer", guard = "table", id = "string",
                              delay_ms = "integer", max_attempts = "integer" }
local CLAIM <const> = accepts { wait_ms = "integer", try = "boolean", lease_ms = "integer" }
local FAILURE_BYTES_MAX <const> = 1024 -- the queue keeps no more
local RETRY <const> = accepts { delay_ms = "integer", error = "string" }

--- A work queue, by its directory.
function client:queue(path)
  check(path, "string", "path")
  return setmetatable({ client = self, path = path, full = self:path(path) }, queue)
end

--- Add an item.
-- @param value             a string
-- @param options.priority  0 (first) to 999; left out: 500
-- @param options.max       refused if the queue already has so many items
-- @param options.delay_ms  it is not delivered before
-- @param options.max_attempts  after so many failed deliveries it becomes a dead letter
-- @param options.id        while an item with this ID is in the queue, nothing is added
-- @param options.guard     as in set
-- @return the ID of an item with options.id, delay_ms or max_attempts, or the name of another item;
--         and with options.id whether it was added. Or nil, err
function queue:add(value, options)
  check(value, "string", "value")
  local given <const> = check_options(options, ADD)
  local added <const>, err <const> = self.client:call("queue.add",
    { path = self.full, value = value, priority = given.priority, max = given.max, id = given.id,
      delay = given.delay_ms, max_attempts = given.max_attempts },
    { scope = given.scope, guard = given.guard })
  if not added then return nil, err end
  if given.id then return added.id, added.added end
  return added.id or added.item
end

--- Wait for an item, which is delivered again unless claim:done() is called.
-- @param options.wait_ms, options.try  as in lock
-- @param options.lease_ms  the claim ends this long after it was granted or extended
-- @return a claim {value, item, path, token} with the methods of a lock; release(), give_back() and
--         <close> return the item to the queue. A tracked item has `id` and `attempts`. Or nil, err
function queue:claim(options)
  local given <const> = check_options(options, CLAIM)
  return acquire(self.client, claim, "queue.claim", self.path, { lease = given.lease_ms }, given,
                 "the queue is empty")
end

function claim:__close(err)
  if err ~= nil then failures[self] = tostring(err):sub(1, FAILURE_BYTES_MAX) end
  self:release()
end

local function claim_ended()
  return nil, failure("no_node", "this client no longer holds the queue item, so the item may be delivered again")
end

--- Remove the claimed item for good.
-- @return true, or nil, err: code "no_node" when the claim was lost
function claim:done(options)
  local done <const>, result <const> = give_back(self, "queue.done", "released", check_options(options, PLAIN))
  if not done then return nil, result end
  if result then self.stale = not result.done end
  if self.stale then return claim_ended() end
  return true
end

--- Restart the claim's lease.
-- @return true, or nil, err: code "no_node" when the claim has ended
function claim:extend(options)
  local result <const>, err <const> = self.client:call("queue.extend", grant_of(self), check_options(options, PLAIN))
  if not result then return nil, err end
  if not result.extended then return claim_ended() end
  return true
end

--- End the claim as a failed attempt. The item goes behind the others, or becomes a dead letter.
-- @param options.delay_ms  it is not delivered again before
-- @param options.error     a text to keep with a dead letter
-- @return true, and whether it is a dead letter; or nil, err: code "no_node" when the claim has ended
function claim:retry(options)
  local given <const>, args <const> = check_options(options, RETRY), grant_of(self)
  args.delay, args.error = given.delay_ms, given.error
  local result <const>, err <const> = self.client:call("queue.retry", args, { scope = given.scope })
  if not result then return nil, err end
  if not result.returned then return claim_ended() end
  loss_watch[self]:close()
  self.released, self.stale = true, true
  return true, result.dead
end

--- All dead letters, sorted by ID.
-- @return an array of {id, value, attempts, error}, or nil, err
function queue:dead_letters(options)
  local letters <const>, after = {}, nil
  repeat
    local page <const>, err <const> =
      self.client:query("queue.dead", { path = self.full, after = after }, check_options(options, PLAIN))
    if not page then return nil, err end
    for _, letter in ipairs(page.items) do letters[#letters + 1] = letter end
    after = page.after
  until not page.more
  return letters
end

local function by_id(name, outcome)
  return function(self, id, options)
    check(id, "string", "id")
    local result <const>, err <const> =
      self.client:call(name, { path = self.full, id = id }, check_options(options, GUARDED))
    if not result then return nil, err end
    return result[outcome]
  end
end

--- Queue a dead letter again, with all its attempts.
-- @function queue:requeue
-- @param id
-- @return whether a dead letter had this ID; or nil, err
queue.requeue = by_id("queue.requeue", "requeued")

--- Delete a queued, delayed or dead item.
-- @function queue:remove
-- @param id
-- @return whether an item had this ID; or nil, err
queue.remove = by_id("queue.remove", "removed")

--- Wait for an item and remove it. If this fails, the item stays in the queue.
-- @param options  as in claim
-- @return the item's value, or nil, err
function queue:take(options)
  local claimed <const>, err <const> = self:claim(options)
  if not claimed then return nil, err end
  local done <const>, why <const> = claimed:done { scope = options and options.scope or self.client:scope() }
  if done or why.maybe_done then return claimed.value end
  return nil, why
end

-- --- mirrors ---

local open_mirror <const>, mirror <const> = tidelock.open_mirror, {}
mirror.__index, tidelock.open_mirror = mirror, nil
local MIRROR_READ <const> = accepts { timeout_ms = "integer" }

-- Whatever the client's default is: a weaker read could be older than the bound.
local function strongly(given)
  return { reads = "strong", scope = given.scope, timeout_ms = given.timeout_ms }
end

--- Read a subtree from memory, or from a server if memory could be too stale.
-- @param path                      the subtree, which need not exist
-- @param options.max_staleness_ms  a read includes every write that was acknowledged at least this
--         long before the read started
-- @param options.linearizable      true, instead of max_staleness_ms: a read includes every
--         acknowledged write. Reads go to a server unless an administrator has run
--         `tidelock mirror enable` for the subtree
-- @param options.max_bytes         a larger subtree is read from a server; default: 64 MiB
-- @return a mirror, which may be <close>d, or nil, err
function client:mirror(path, options)
  local memory <const>, err <const> = open_mirror(self.raw or self, path, options)
  if not memory then return nil, err end
  return setmetatable({ client = self, memory = memory }, mirror)
end

--- A node's data, and the transaction that last set it.
-- @param options.timeout_ms  of a read from a server
-- @return data (tidelock.null: none), mzxid; or nil, err
function mirror:get(path, options)
  local given <const> = check_options(options, MIRROR_READ)
  local data, more = self.memory:get(path)
  if data or more.code ~= "stale" then return data, more end
  data, more = self.client:get(path, strongly(given))
  return data, data and more.mzxid or more
end

--- Whether a node exists.
-- @return a boolean, or nil, err
function mirror:exists(path, options)
  local given <const> = check_options(options, MIRROR_READ)
  local found, err = self.memory:exists(path)
  if not err or err.code ~= "stale" then return found, err end
  found, err = self.client:stat(path, strongly(given))
  if found or err.code == "no_node" then return found ~= nil end
  return nil, err
end

--- The names of all children, in byte order.
-- @return an array, or nil, err
function mirror:children(path, options)
  local given <const> = check_options(options, MIRROR_READ)
  local names, err = self.memory:children(path)
  if names or err.code ~= "stale" then return names, err end
  local how <const> = strongly(given)
  names = {}
  repeat
    local page <const>, more <const> = self.client:children(path, how)
    if not page then return nil, more end
    for _, name in ipairs(page) do names[#names + 1] = name end
    how.after = names[#names]
  until not more
  return names
end

--- How the reads were served, and why the mirror has no copy.
-- @return {local_reads, server_reads, bytes, problem}
function mirror:stats()
  return self.memory:stats()
end

--- Free the mirror's memory. Later reads fail with code "closed".
-- @return true
function mirror:close()
  return self.memory:close()
end

mirror.__close = mirror.close

-- --- counters ---

local counter <const> = {}
counter.__index = counter

--- An atomic counter, by the path of its node. A missing counter is 0.
function client:counter(path)
  check(path, "string", "path")
  return setmetatable({ client = self, path = path, full = self:path(path) }, counter)
end

local function value_of(result, err)
  if not result then return nil, err end
  return result.value
end

--- Add to the counter.
-- @param by             left out: 1
-- @param options.guard  as in set
-- @return the new value, or nil, err
function counter:add(by, options)
  check_optional(by, "integer", "by")
  return value_of(self.client:call("counter.add", { path = self.full, by = by }, check_options(options, GUARDED)))
end

--- Set the counter.
-- @return the new value, or nil, err
function counter:set(value, options)
  check(value, "integer", "value")
  return value_of(self.client:call("counter.set", { path = self.full, value = value },
                                   check_options(options, GUARDED)))
end

--- The counter's value, or nil, err.
function counter:get(options)
  return value_of(self.client:query("counter.get", { path = self.full }, check_options(options, PLAIN)))
end

-- --- service registries ---

local registry <const>, membership <const> = {}, grant_class("registry.leave")
registry.__index, membership.leave = registry, membership.release

--- A service registry, by its directory.
function client:registry(path)
  check(path, "string", "path")
  return setmetatable({ client = self, path = path, full = self:path(path) }, registry)
end

--- Become a member for as long as the session lives.
-- @param id             unique in the registry
-- @param data           what others see, such as an address
-- @param options.state  "up" (the default), "draining" or "down"
-- @param options.health_timeout_ms  the member is marked down whenever this long passes without a
--         heartbeat()
-- @return a membership with the methods of a lock, and update() and leave(); or nil, err
function registry:join(id, data, options)
  check(id, "string", "id")
  check_optional(data, "string", "data")
  local given <const> = check_options(options, accepts { state = "string", health_timeout_ms = "integer" })
  local joined <const>, err <const> = acquire(self.client, membership, "registry.join", self.path,
    { id = id, data = data, state = given.state, health_timeout = given.health_timeout_ms }, given)
  if joined then joined.id, joined.registry = id, self end
  return joined, err
end

--- Change this member's state or data.
-- @param changes  {state, data}; what is left out stays
-- @return true, or nil, err: code "guard_failed" when the membership is lost
function membership:update(changes, options)
  local new <const> = check_options(changes, { state = "string", data = "string" })
  local done <const>, err <const> = self.client:call("registry.update",
    { path = self.registry.full, id = self.id, state = new.state, data = new.data },
    { scope = check_options(options, PLAIN).scope, guard = self })
  if not done then return nil, err end
  return true
end

--- Report that this member is healthy.
-- @return true, or nil, err: code "guard_failed" when the membership is lost
function membership:heartbeat(options)
  local done <const>, err <const> = self.client:call("registry.heartbeat", grant_of(self),
    { scope = check_options(options, PLAIN).scope, guard = self })
  if not done then return nil, err end
  return true
end

-- Returns the members and the version of the first page; or nil, err.
local function list_members(self, how)
  local members <const>, version, after = {}, nil, nil
  repeat
    local page <const>, err <const> = self.client:query("registry.list", { path = self.full, after = after }, how)
    if not page then return nil, err end
    for _, member in ipairs(page.members) do members[#members + 1] = member end
    version, after = version or page.version, page.after
  until not page.more
  return members, version
end

--- All members, sorted by ID.
-- @return an array of {id, state, data, session, token, since}, or nil, err
function registry:members(options)
  local members <const>, err <const> = list_members(self, check_options(options, PLAIN))
  if not members then return nil, err end
  return members
end

--- The members now and after each change: `for members in r:follow() do`. It needs no session; an
-- error is raised.
function registry:follow(options)
  local told
  return follow(self.client, self.path .. "/members", { recursive = true }, check_options(options, PLAIN).scope,
    function(how)
      local members <const>, version <const> = list_members(self, how)
      if not members then return nil, version end
      if version == told then return nil end
      told = version
      return members
    end)
end

-- --- event loops ---

-- A client without a thread: `raw` is the C half's. What would wait suspends the coroutine that
-- calls it, until process() has its answer.
local evented <const> = {}
evented.__index, evented_watch.__index = evented, evented_watch

--- Open a client that lives in your event loop, and never waits.
-- Its methods are those of a client, but for tree, multi, copy, touch, delete_tree, quota, status,
-- members and quotas; they are called in coroutines, and suspend them. Whenever c:fd() is readable, call
-- c:process(): it resumes those that have an answer. With lua-luv:
--
--     local poll = uv.new_poll(c:fd())
--     poll:start("r", function() c:process() end)
-- @param options  as for connect
-- @return a client, or nil, err. Whether a server can be reached shows later
function tidelock.open(options)
  local raw <const>, err <const> = loop.open(options)
  if not raw then return nil, err end
  return setmetatable({ raw = raw, waiting = {}, watching = {} }, evented)
end

for name, method in pairs(client) do
  evented[name] = not loop.starts[name] and method or nil
end

local function this_coroutine()
  local this <const>, is_main <const> = coroutine.running()
  if this and not is_main then return this end
  error("this client runs in an event loop: call its methods from a coroutine", 3)
end

for name, start in pairs(loop.starts) do
  evented[name] = function(self, ...)
    local this <const> = this_coroutine()
    local ticket <const>, err <const> = start(self.raw, ...)
    if not ticket then return nil, err end
    self.waiting[ticket] = this
    return coroutine.yield()
  end
end

for _, name in ipairs { "tree", "multi", "copy", "touch", "delete_tree", "quota", "status", "members",
                        "quotas" } do
  evented[name] = function()
    error(("%s() is not available on an event-loop client, because it blocks. Call it on a client from " ..
           "tidelock.connect()"):format(name), 2)
  end
end

for _, name in ipairs { "session", "path", "reachable", "scope", "reopen_session" } do
  local method <const> = client[name]
  evented[name] = function(self, ...) return method(self.raw, ...) end
end

-- Resumes who has an answer. An error of theirs is raised when all were.
local function deliver(self)
  local failure_of
  local function wake(this, ...)
    local done <const>, why <const> = coroutine.resume(this, ...)
    if not done then failure_of = failure_of or debug.traceback(this, tostring(why)) end
  end
  local function take(ticket, ...)
    local this <const> = self.waiting[ticket]
    if not ticket then return false end
    self.waiting[ticket] = nil
    wake(this, ...)
    return true
  end
  while take(loop.answer(self.raw)) do end
  local watching <const> = self.watching
  self.watching = {}
  for _, this in ipairs(watching) do wake(this) end
  if failure_of then error(failure_of, 0) end
  return true
end

--- The descriptor to wait for: readable when process() has something to do. Do nothing else with it.
function evented:fd()
  return loop.fd(self.raw)
end

--- Call fn("expired") or fn("opened") from process() when a session has expired, or another one
-- has been opened in its place.
function evented:on_session(fn)
  check_optional(fn, "function", "fn")
  self.session_fn = fn
end

local function report_session(self)
  local state <const>, _, id = self:session()
  local live <const> = (state == "ok" or state == "jeopardy") and id or nil
  local before <const>, fn <const> = self.live_session, self.session_fn
  if not state or live == before then return end
  local is_first <const> = not self.had_session
  self.live_session, self.had_session = live, true
  if fn and before then fn("expired") end
  if fn and live and not is_first then fn("opened") end
end

--- Do what there is to do, and resume the coroutines that have an answer.
-- @return true; or nil, err when the client is over, and to be closed
function evented:process()
  local done <const>, err <const> = loop.process(self.raw)
  deliver(self)
  report_session(self)
  return done, err
end

--- Close: who still waits gets code "closed".
function evented:close()
  client.close(self.raw)
  return deliver(self)
end
evented.__close = evented.close

function evented:__tostring()
  return tostring(self.raw)
end

--- As the watch of a client.
function evented:watch(path, options)
  local raw <const>, err <const> = client.watch(self.raw, path, options)
  if not raw then return nil, err end
  return wrap_watch(self, raw)
end

-- process() resumes every coroutine that watches, so a timer only has to make it run in time.
local function start_timer(c, ms)
  local timer <const> = { scope = c:scope() }
  local ticket <const> = loop.starts.sleep(c.raw, ms, { scope = timer.scope })
  if ticket then c.waiting[ticket] = coroutine.create(function() timer.fired = true end) end
  return timer
end

function evented_watch:next(timeout_ms, options)
  check_optional(timeout_ms, "integer", "timeout_ms")
  local scope <const>, timer = check_options(options, PLAIN).scope, nil
  while true do
    local event <const>, err <const> = self.raw:next(0, options)
    local limit_ms <const> = math.min(timeout_ms or tidelock.forever, scope and scope:left_ms() or tidelock.forever)
    if event or err.code ~= "timeout" or limit_ms == 0 or timer and timer.fired then
      if timer then timer.scope:cancel() end
      return event, err
    end
    table.insert(self.client.watching, this_coroutine())
    if not timer and limit_ms < tidelock.forever then timer = start_timer(self.client, limit_ms) end
    coroutine.yield()
  end
end

function evented_watch:zxid()
  return self.raw:zxid()
end

function evented_watch:close()
  return self.raw:close()
end
evented_watch.__close = evented_watch.close

return tidelock
