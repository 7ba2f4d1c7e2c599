-- tidelock.lua -- the client of Tidelock for Lua: what `require "tidelock"` gives.
--
-- The C half (client.c, nodes.c, multi.c, watch.c, codec.c) has one method for each call of
-- tidelock.h. Here stand the objects made of them: locks, elections, mirrors. All calls
-- block, except in event_loop.lua; signals.c says what a signal does then.
--
-- Every failure is `nil, err`, where err is {code = "no_node", message = "...", maybe_done =
-- false} and reads well as a string, so assert() works on methods. maybe_done: a write was sent,
-- and may have been done all the same. A wrong type of argument raises an error. A failed
-- acquisition is `false, err`, because {guard = nil} would be a write without a guard.
-- Each write is done once, whatever server fails meanwhile; code "pending"
-- says that it goes on in the background, "session_expired" that locks and ephemeral nodes
-- are gone.
--
-- A write carries the guards of the grants that its coroutine holds: see guards.lua.
--
-- Every method that can wait accepts options.scope: see client:scope.
--
-- Null data (a node without any) is tidelock.null, never nil. tidelock.version is the library's,
-- "0.1.0". Of a time limit 0 is as short as can be, and tidelock.forever none.

local tidelock <const>, shared <const> = ...
local client <const>, native <const> = shared.client, shared.native
local check <const>, check_optional <const> = shared.check, shared.check_optional
local check_options <const>, accepts <const>, PLAIN <const> = shared.check_options, shared.accepts, shared.PLAIN
local follow <const>, grants <const>, guards <const> = shared.follow, shared.grant, shared.guards
local grant_class <const>, below_prefix <const> = grants.class_of, grants.below_prefix
local clock_ms <const> = native.clock_ms

local GUARDED <const> = accepts { guard = "table" }
local WAIT <const> = accepts { wait_ms = "integer" }
local ACQUIRE <const> = accepts { wait_ms = "integer", try = "boolean", guard = "table" }

--- Connect.
-- @function tidelock.connect
-- @param options.access      the access file that `tidelock user add` wrote: servers, their CA,
--                            and a key that says who we are; left out: $TIDELOCK_ACCESS
-- @param options.servers     "host:port,unix:/path"; left out: those of options.access, or
--                            $TIDELOCK_SERVERS, or those of $TIDELOCK_ACCESS
-- @param options.session     true, or how long it lives without us in milliseconds; left out:
--                            the first write opens it
-- @param options.session_file  where the session is noted, for the case that the program
--                            dies: its next start ends it there and need not wait for it
-- @param options.reopen_session  false: after an expiry, writes fail until client:reopen_session()
-- @param options.ignore_distance  true: never move to a much nearer server
-- @param options.cluster     the name of the cluster that it must be
-- @param options.tls         a file with the CA of the servers: connections are encrypted
--                            then; left out: $TIDELOCK_TLS
-- @param options.name        what `tidelock top` and `tidelock why` call this client; left out:
--                            program@host:pid
-- @param options.log         function(event), for connection changes, expiries, losses and retries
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
-- @param options.guard    only while this grant, or each grant in this array, is held, as well as
--                         those of this coroutine; tidelock.UNGUARDED: without any check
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

--- Create a node with its parents, or replace its data.
-- @function client:put
-- @param path
-- @param data            a string, or tidelock.null
-- @param options.ttl_ms  as in create; an existing node must have this TTL
-- @param options.guard   as in set
-- @return stat, or nil, err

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
-- @param options.limit  one page of at most so many; left out: all, as of one moment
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
-- @param options.limit  one page of at most so many; left out: all, as of one moment
-- @return array of names, whether there are more; or nil, err

--- Several ops at once, all or none.
-- @function client:multi
-- @param ops  an array of ops, as {"set", "/a", "data", version = 3}: {"create", path, data} with
--         the options of create, {"set", path, data}, {"delete", path} and {"check", path} with
--         `version`, {"absent", path}, {"guard", lock} or {"guard", path, token}, {"alive",
--         session}, {"get", path}, {"stat", path}, {"touch", path}, {"delete_tree", path},
--         {"copy", from, to}
-- @param options.timeout_ms, options.guard
-- @param options.release  a grant that guards the transaction, and is released in the same round trip
--         even if the transaction fails
-- @return an array of what each has to tell: {path, stat}, of a "get" with `data`, of "get" and
--         "stat" with `exists`, of a tree with `count`; and the transaction's zxid. Or nil, err,
--         where err.failed is the number of the op that was refused

--- Bound the nodes at and below a path, and the bytes of their data.
-- @function client:quota
-- @param path
-- @param options.nodes, options.bytes  0: no bound; left out: unchanged. Without both, the quota is removed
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

--- Open a new session if the current one has expired. Later writes wait for it. This also
-- acknowledges the loss of the old session's ephemeral nodes.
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

-- Acquires the grant of a built-in recipe at `path`.
local function acquire(c, class, name, path, args, given)
  local full <const>, err <const> = c:path(path)
  if not full then return false, err end
  args.path = full
  return grants.acquire(c, class, name, args, given)
end

-- For configuration.lua, queues.lua and registries.lua.
shared.GUARDED = GUARDED
shared.WAIT = WAIT
shared.acquire = acquire

-- --- locks ---

local lock <const> = grant_class("lock.release", "released")
local LOCKS <const> = accepts { wait_ms = "integer", try = "boolean", delay_ms = "integer", max_hold_ms = "integer",
                                min_hold_ms = "integer", label = "string", guard = "table" }
local LOCK <const> = accepts { wait_ms = "integer", try = "boolean", delay_ms = "integer", max_hold_ms = "integer",
                               min_hold_ms = "integer", reentrant = "boolean", timeout_ms = "integer",
                               label = "string", guard = "table" }
local DELAY_MS_MAX <const> = 60000

local function lock_args(given)
  if (given.delay_ms or 0) > DELAY_MS_MAX then error("delay_ms must be 0 to " .. DELAY_MS_MAX, 3) end
  return { delay = given.delay_ms, max_hold = given.max_hold_ms, reentrant = given.reentrant or nil,
           min_hold = given.min_hold_ms, label = given.label }
end

--- Take several locks in one transaction, without deadlock.
-- @param paths  an array of 1 to 64 lock directories
-- @param options.wait_ms, options.try, options.delay_ms, options.max_hold_ms  as in lock
-- @return a lock that is lost when any of them is. Its `paths` are the holder nodes, sorted, and as a
--         guard it checks all of them. Or false, err
function client:lock_all(paths, options)
  check(paths, "table", "paths")
  local given <const> = check_options(options, LOCKS)
  local args <const> = lock_args(given)
  args.paths = {}
  for i, path in ipairs(paths) do
    local full <const>, err <const> = self:path(path)
    if not full then return false, err end
    args.paths[i] = full
  end
  return grants.acquire(self, lock, "lock.acquire_all", args, given)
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
-- @param options.min_hold_ms  the lock stays taken for this long from its grant, even if it is released
-- @param options.label    a text that `tidelock locks` shows
-- @param options.timeout_ms until a server has heard of it
-- @param options.guard    tidelock.UNGUARDED: the wait has nothing to do with this coroutine's grants
-- @return a lock {path, token}, which guards this coroutine's writes until it is released. <close>
--         releases it, and the collector does not. Its `guarded` is the client with this guard. Or false, err
function client:lock(path, options)
  check(path, "string", "path")
  local given <const> = check_options(options, LOCK)
  return acquire(self, lock, "lock.acquire", path, lock_args(given), given)
end

local rwlock <const> = grant_class("rwlock.release", "released")
local permit <const> = grant_class("semaphore.release", "released")
local RWLOCK <const> = accepts { wait_ms = "integer", try = "boolean", reentrant = "boolean", guard = "table" }
local SEMAPHORE <const> = accepts { wait_ms = "integer", try = "boolean", limit = "integer", weight = "integer",
                                    guard = "table" }

--- Take a read-write lock for shared access.
-- @param options.wait_ms, options.try, options.reentrant  as in lock
-- @return a grant with the methods of a lock, or false, err
function client:read_lock(path, options)
  check(path, "string", "path")
  local given <const> = check_options(options, RWLOCK)
  return acquire(self, rwlock, "rwlock.read", path, { reentrant = given.reentrant }, given)
end

--- The same for exclusive access.
function client:write_lock(path, options)
  check(path, "string", "path")
  local given <const> = check_options(options, RWLOCK)
  return acquire(self, rwlock, "rwlock.write", path, { reentrant = given.reentrant }, given)
end

--- Take permits of a semaphore.
-- @param options.limit   the total number of permits; the first caller must give it
-- @param options.weight  how many to take; left out: 1
-- @param options.wait_ms, options.try  as in lock
-- @return a grant with the methods of a lock, or false, err
function client:semaphore(path, options)
  check(path, "string", "path")
  local given <const> = check_options(options, SEMAPHORE)
  return acquire(self, permit, "semaphore.acquire", path, { limit = given.limit, weight = given.weight }, given)
end

-- --- elections ---

local leadership <const>, election <const> = grant_class("election.resign", "resigned"), {}
local own_leadership <const> = grant_class(nil, "released")
local ELECTION <const> = accepts { call = "string", args = "table" }
election.__index = election

--- An election, by its directory.
-- @param path  created on first use
-- @param options.call  your own "recipe.function" in place of election.campaign
-- @param options.args  its arguments besides `path` and `value`
function client:election(path, options)
  check(path, "string", "path")
  local given <const> = check_options(options, ELECTION)
  return setmetatable({ client = self, path = path, call = given.call or "election.campaign", args = given.args or {},
                        class = given.call and own_leadership or leadership }, election)
end

local function campaign_args(self, value)
  local args <const> = {}
  for name, argument in pairs(self.args) do args[name] = argument end
  args.path, args.value = self.client:path(self.path), value or args.value
  return args
end

--- Stand for election and wait to be elected.
-- @param value            what others shall see of us, such as an address
-- @param options.wait_ms  how long to wait: err.code is "timeout" then
-- @param options.try      true: do not wait; err.code is "refused" while another one leads
-- @return a leadership {path, token, value} with the methods of a lock, or false, err
function election:campaign(value, options)
  check_optional(value, "string", "value")
  return acquire(self.client, self.class, self.call, self.path, campaign_args(self, value),
                 check_options(options, ACQUIRE))
end

local SHORT_TERM_MS <const> = 500 -- the loop pauses for up to this long after a shorter term

-- Returns true to campaign again, false to stop, or nil and the task's error.
local function serve_term(loop, term, task, scope)
  local state <const>, began_ms <const> = grants.states[term], clock_ms()
  local _ <close> = term -- for a coroutine that is closed
  state.in_loop, state.scope = true, scope
  loop:activate()
  local ran <const>, result <const> = grants.run_block(term, task)
  loop.state = "waiting"
  grants.release(term, nil, { scope = scope })
  local lost <const> = grants.forget(term)
  if not ran and (not lost or tostring(result):find("interrupted")) then return nil, result end
  loop.short_terms = not lost and clock_ms() - began_ms < SHORT_TERM_MS and (loop.short_terms or 0) + 1 or nil
  return not ran or result ~= false
end

--- The leader loop: campaign, run the task, resign, and campaign again. It outlasts any outage, and
-- reopens an expired session.
-- @param value  as in campaign
-- @param task   function(term). It should return soon after term:stopping() turns true or the scope
--               ends. It returns false to stop the loop. After an error, the loop reports it,
--               resigns, pauses and campaigns again
-- @return true when the task has stopped the loop; or nil, err when the scope has ended or the
--         error is permanent
function election:while_leading(value, task, options)
  check_optional(value, "string", "value")
  check(task, "function", "task")
  local c <const>, given <const> = self.client, check_options(options, PLAIN)
  local loop <close> = shared.begin_loop(c, "leader", self.path)
  local again, err = true, nil
  while again do
    local term
    term, err = native.reopen_session(c.raw or c)
    if term then
      term, err = grants.request_grant(c, self.class, self.call, campaign_args(self, value),
                                       { scope = given.scope, guard = tidelock.UNGUARDED })
    end
    if not term then
      again, err = loop:retry("election.campaign", err, given.scope)
    else
      again, err = serve_term(loop, term, task, given.scope)
      if again == nil then
        -- After the loss of an enclosing grant, every task would fail.
        if shared.is_signal(err) or not guards.check(c, true) or given.scope and given.scope:error() then
          loop:finish()
          error(err, 0)
        end
        again, err = loop:retry("election.run", err, given.scope, true)
      elseif again and loop.short_terms then
        again, err = c:sleep(shared.backoff_ms(loop.short_terms, SHORT_TERM_MS), given)
      end
    end
  end
  loop:finish()
  if again == false then return true end
  return nil, err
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
    leader, err = self.client:call("election.observe", args, guards.without(options))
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
  local what <const> = { path = self.path, node = self.path .. "/leader", operation = "election.observe",
                         scope = check_options(options, PLAIN).scope }
  return follow(self.client, what, function(how)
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
    { path = self.client:path(self.path), token = self.token, value = value },
    guards.without(check_options(options, PLAIN)))
  if not done then return nil, err end
  self.value = value
  return true
end

--- Step down: the next candidate is elected. Doing it twice is no error.
-- @return true, or nil, err
-- @function leadership:resign
leadership.resign = leadership.release
own_leadership.proclaim, own_leadership.resign = leadership.proclaim, leadership.resign

-- --- mirrors ---

local mirror <const> = {}
mirror.__index = mirror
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
  local memory <const>, err <const> = native.open_mirror(self.raw or self, path, options)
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
