-- grant.lua -- the life cycle that all grants share, those of built-in recipes and of the user's own.

local tidelock <const>, shared <const> = ...
local native <const>, failure <const> = shared.native, shared.failure
local check_options <const>, PLAIN <const>, guards <const> = shared.check_options, shared.PLAIN, shared.guards
local request <const> = shared.client.request_grant
shared.client.request_grant = nil

-- By grant:
--   watch      has no events, and its next() fails once the grant has ended
--   loss       why the grant was lost; `seen`: the application has been given that error
--   lines      its nodes, as in core/client/protocol/guard_lines.h
--   replaces   the lost grants of other clients that its coroutine had when it was acquired
--   release    the name of the function that releases it
--   releasing, released, is_stopping
--   committed  its last transaction was sent, and it guards its coroutine until release()
--   rejected   the servers have rejected the release of a commit, so release() sends it again
--   in_block   use(), a leader loop or a worker loop is running a function under it
--   scope      of the leader loop that runs this term; `in_loop`: there is such a loop
local states <const> = setmetatable({}, { __mode = "k" })

-- Recipes know nothing of prefixes: they are given full paths, and return such.
local function args_of(grant)
  local args <const> = { path = grant.client:path(grant.path), token = grant.token }
  for i, path in ipairs(grant.paths or {}) do
    args.paths = args.paths or {}
    args.paths[i] = grant.client:path(path)
  end
  return args
end

local function lose(grant, code, why)
  local state <const> = states[grant]
  state.loss = state.loss or failure(code, ("%s was lost: %s"):format(grant.path, why))
  return state.loss
end

local function is_closing(c)
  return c.raw and c.closing or guards.lingers(c) or not c:session()
end

-- Why the grant is not held, or nil.
local function end_of(grant)
  local state <const> = states[grant]
  if state.loss then return state.loss end
  if state.releasing or state.released then return failure("closed", grant.path .. " was released") end
  -- The watch comes last, because a new session may open meanwhile.
  local is_held <const>, session <const> = native.is_held(state.watch.raw or state.watch), grant.client:session()
  local _, err = state.watch:next(0)
  if err.code == "no_node" then return lose(grant, err.code, "its node was deleted, or its time limit has passed") end
  state.is_stopping = err.code == "stopping"
  if err.code ~= "timeout" and err.code ~= "closed" and not state.is_stopping then
    return lose(grant, err.code, err.message)
  end
  if is_closing(grant.client) then return lose(grant, "closed", "the client was closed") end
  if err.code == "closed" then
    local is_deleted <const> = session ~= "over" and native.hold_state(grant.client.raw or grant.client, grant.token)
    if is_deleted then return lose(grant, "no_node", "this client has deleted its node") end
    return failure("closed", grant.path .. " was released") -- by client:call
  end
  if session == "over" then return lose(grant, "session_expired", "the session has expired") end
  if state.rejected then return failure("closed", grant.path .. " was released") end
  if not is_held then return lose(grant, "no_node", "its time limit has passed") end
end

local function report(grant, err)
  states[grant].seen = err ~= nil
  return err
end

local base <const> = {}

--- Whether a grant is still held, as far as this client knows. It does not contact a server.
-- @function lock:held
-- @return true; or false, err: code "no_node" when it was deleted or its time is up, "session_expired",
--         or "closed" after this client released it or was closed
function base:held()
  local err <const> = report(self, end_of(self))
  if err then return false, err end
  return true
end

--- Whether the work should stop: the grant has ended, or a recipe has asked its holder to release it.
-- @function lock:stopping
function base:stopping()
  return end_of(self) ~= nil or states[self].is_stopping
end

--- Wait until a grant ends, or its holder is asked to stop: the err then has the code "stopping".
-- @function lock:wait_lost
-- @param timeout_ms  default: no limit
-- @return the err that held() returns; or nil, err with code "timeout" if it is still held. In a
--         leader task, a scope that has already ended is returned like a loss, or the task would spin
function base:wait_lost(timeout_ms, options)
  local state <const> = states[self]
  local scope <const> = check_options(options, PLAIN).scope or state.scope
  local ended <const> = end_of(self) or state.in_loop and scope and scope:error()
  if ended then return report(self, ended) end
  local _, err = state.watch:next(timeout_ms, { scope = scope })
  if err.code == "timeout" or err.code == "cancelled" then return nil, err end
  if err.code == "stopping" and not end_of(self) then
    return failure("stopping", ("the holder of %s was asked to stop"):format(self.path))
  end
  return report(self, end_of(self) or err)
end

-- The C half calls this for a guard.
function base:__lost()
  return states[self] ~= nil and end_of(self) ~= nil and states[self].loss ~= nil
end

-- It never suspends a coroutine that cannot yield, such as one that is being closed.
local function send_release(grant, name, args, options)
  local c <const>, how <const> = grant.client, options or {}
  how.guard = guards.RELEASE
  if not c.raw or shared.can_yield() then return c:call(name, args, how) end
  native.starts.call(c.raw, name, args, { guard = guards.RELEASE })
  return nil, failure("pending", "the release continues in the background", true)
end

local function finish(grant)
  states[grant].released, grant.released = true, true
  states[grant].watch:close()
end

-- A loop has dealt with the grant, whatever became of its release. Returns its loss, which closing
-- the grant then does not raise.
local function forget(grant)
  finish(grant)
  guards.lift(grant)
  return report(grant, states[grant].loss)
end

-- Lifts the fence of a grant that has ended with its session, and returns the loss.
local function release_expired(grant)
  local state <const> = states[grant]
  if not state.acknowledged then native.release_expired(grant.client.raw or grant.client, grant.token) end
  state.acknowledged = true
  return state.loss
end

-- After these errors of a release function, the C half deletes the grant's nodes.
local FAULTS_OF_RECIPE <const> = { refused = true, script_failed = true, no_recipe = true, no_function = true,
                                   over_budget = true, resting = true }

-- Ends a grant with the recipe function `name`, and returns its result, which may be nil, or nil, err. A grant whose
-- release was certainly rejected is still held. A release that may still take effect is not repeated,
-- because it would end another re-entrant hold.
local function give_back(grant, name, extra, options)
  local state <const>, ended <const> = states[grant], end_of(grant)
  -- A release in a later session would skip the lock delay that follows the expiry.
  if ended and ended.code == "session_expired" then return nil, release_expired(grant) end
  local args <const> = args_of(grant)
  for key, value in pairs(extra or {}) do args[key] = value end
  state.releasing = true
  local result <const>, err <const> = send_release(grant, name, args, options)
  state.releasing = false
  if not err or err.maybe_done or name == state.release and FAULTS_OF_RECIPE[err.code] then finish(grant) end
  if err and err.code == "session_expired" then lose(grant, err.code, "the session has expired") end
  if err and err.code == "closed" then lose(grant, err.code, "the client was closed") end
  return result, err
end

local function is_ending(grant)
  return states[grant].released or states[grant].releasing
end

-- Returns true if the grant was held until now, or had been released before. It lifts no guard.
local function surrender(grant, extra, options)
  if is_ending(grant) then return true end
  local result <const>, err <const> = give_back(grant, states[grant].release, extra, options)
  local was_lost <const> = result == false or type(result) == "table" and result[getmetatable(grant).outcome] == false
  if was_lost then lose(grant, "no_node", "it had ended before its release") end
  if states[grant].loss then return nil, states[grant].loss end
  if err then return nil, err end
  return true
end

local function release(grant, extra, options)
  local done <const>, err <const> = surrender(grant, extra, options)
  guards.lift(grant)
  if done then return true end
  return nil, err
end

-- An explicit release reports a deletion only if no other method has returned it.
local function release_explicitly(grant, extra, options)
  local state <const> = states[grant]
  local was_seen <const> = state.seen
  local done <const>, err <const> = release(grant, extra, options)
  if done or was_seen and err == state.loss and err.code == "no_node" then return true end
  report(grant, state.loss)
  return nil, err
end

--- Give the grant back. Doing it twice is no error.
-- @function lock:release
-- @return true; or nil, err: the cause if the grant had been lost, and no method has returned that loss
function base:release(options)
  return release_explicitly(self, nil, check_options(options, PLAIN))
end

-- Returns the error with which a block ends: a loss that the application has not noticed, or the
-- failure of the release. A coroutine that has closed the client itself knows of that. Only the
-- response can show a late loss, so it is awaited for as long as the session lives, unless no server
-- is reachable to begin with.
local function end_block(grant, extra)
  local state <const>, c <const> = states[grant], grant.client
  state.in_block = false
  local _, err = release(grant, extra, { timeout_ms = c:reachable() and tidelock.forever or nil })
  if not state.loss then return (not c.raw or shared.can_yield()) and err or nil end
  if state.seen or state.loss.code == "forked" then return nil end
  if state.loss.code == "closed" and (not c.raw or c.closed_by == coroutine.running()) then return nil end
  return report(grant, state.loss)
end

-- `thrown` is the block's own error, or nil.
function base:__end_block(_)
  return end_block(self)
end

function base:__close(thrown)
  local err <const> = self:__end_block(thrown)
  if err and thrown == nil then error(err, 0) end
end

-- Returns what pcall does. Lua 5.1 cannot yield across pcall, unlike LuaJIT, so there an error of
-- `fn` in an event loop releases nothing.
local function run_block(grant, fn)
  local state <const> = states[grant]
  local function leave(...)
    state.in_block = false
    return ...
  end
  state.in_block, guards.blocks[grant] = coroutine.running() or true, true
  native.mark_block(grant.client.raw or grant.client, grant.token)
  if grant.client.raw and _VERSION == "Lua 5.1" and not rawget(_G, "jit") then return leave(true, fn(grant)) end
  return leave(pcall(fn, grant))
end

--- Run a function under a grant that any coroutine has acquired, and then release the grant.
-- @function lock:use
-- @param fn  function(grant). It does not run if the grant has ended. Its error is raised again
-- @return true if the grant was held throughout; or nil, err
function base:use(fn)
  shared.check(fn, "function", "fn")
  local ended = report(self, end_of(self))
  local _ <close> = self -- for a coroutine that is closed
  local ran, thrown = true, nil
  if not ended then
    guards.take_over(self)
    ran, thrown = run_block(self, fn)
  end
  local err <const> = self:__end_block(not ran and thrown or nil)
  if not ran then error(thrown, 0) end
  ended = ended or report(self, states[self].loss) or err
  if ended then return nil, ended end
  return true
end

-- --- acquiring ---

local classes <const> = {} -- of the built-in recipes, by their release function

-- `outcome` is the field of that function's result that is false if there was nothing to release. A class may
-- add late_args(result) for return_unreceived(). Its grants also have the fields of their result.
local function class_of(release_name, outcome)
  local class <const> = { release_name = release_name, outcome = outcome }
  for key, method in pairs(base) do class[key] = method end
  class.__index = class
  if release_name then classes[release_name] = class end
  return class
end

local DECLARED <const> = class_of(nil, "released")

local function below_prefix(c, path)
  local prefix <const> = c:path("/")
  if prefix == "/" or not prefix then return path end
  return path == prefix and "/" or path:sub(#prefix + 1)
end

local function grant_of_result(c, class, result)
  local grant <const> = { client = c, path = below_prefix(c, result.path), token = result.token, result = result }
  for i, path in ipairs(type(result.paths) == "table" and result.paths or {}) do
    grant.paths = grant.paths or {}
    grant.paths[i] = below_prefix(c, path)
  end
  grant.guarded = shared.view_of(grant, c, "client")
  for name, value in pairs(class.release_name and result or {}) do
    if grant[name] == nil and class[name] == nil then grant[name] = value end
  end
  return grant
end

local function lines_of(c, result)
  local lines <const>, cluster <const> = {}, native.cluster_id(c.raw or c)
  local token <const> = (math.tointeger and "%d" or "%.0f"):format(result.token)
  for i, path in ipairs(type(result.paths) == "table" and result.paths[1] and result.paths or { result.path }) do
    lines[i] = cluster .. " " .. token .. " " .. path
  end
  return table.concat(lines, "\n")
end

-- The one path of all acquisitions. It returns a grant, or false, err: unlike nil, false is no valid guard.
-- The process may have been paused past the session's deadline since the grant arrived.
local function request_grant(c, class, name, args, given)
  local release_name <const> = given.release or class.release_name
  local result <const>, err <const> = (c.raw and c.request_grant or request)(c, name, args, {
    wait_ms = given.wait_ms, try = given.try, timeout_ms = given.timeout_ms, scope = given.scope,
    release = release_name, nested = guards.is_guarded(c), guard = given.guard or guards.context(c) })
  if not result then return false, err end
  local grant <const> = grant_of_result(c, class, result)
  local watch <const> = native.watch_lock(c.raw or c, grant.path, grant.token)
  states[grant] = { watch = c.raw and shared.wrap_watch(c, watch) or watch, lines = lines_of(c, result),
                    release = release_name or result.release_with }
  local ended <const> = end_of(grant)
  if ended and ended.code == "session_expired" then return false, release_expired(grant) end
  if ended and ended.code == "closed" then return false, ended end
  guards.add(grant)
  return setmetatable(grant, class)
end

-- An acquisition names its coroutine's grants, for deadlock detection. Code that has lost one gets no other.
local function acquire(c, class, name, args, given)
  if given.guard == tidelock.UNGUARDED then return request_grant(c, class, name, args, given) end
  if given.guard then return false, failure("bad_params", "an acquisition's only guard is tidelock.UNGUARDED") end
  local held <const>, err <const> = guards.check(c, true)
  if not held then return false, err end
  return request_grant(c, class, name, args, given)
end

-- For a result that arrived when its coroutine had been closed.
local function return_unreceived(c, release_name, result)
  if type(result) ~= "table" or type(result.path) ~= "string" or not result.token then return end
  local name <const>, args = release_name or result.release_with, {}
  if classes[name] and classes[name].late_args then args = classes[name].late_args(result) end
  if type(name) ~= "string" or not args then return end
  args.path, args.token, args.paths = result.path, result.token, result.paths
  native.starts.call(c.raw, name, args, { guard = guards.RELEASE })
end

local ACQUIRE <const> = shared.accepts { wait_ms = "integer", try = "boolean", timeout_ms = "integer",
                                         release = "string", guard = "table" }

--- Call a recipe function that declares a grant.
-- @param name, args       as in call
-- @param options.wait_ms, options.try, options.timeout_ms  as in lock
-- @param options.release  "recipe.function", instead of the release function that the recipe declares
-- @return a grant with the methods of a lock, and the function's whole result as `result`; or false, err
function shared.client:acquire(name, args, options)
  shared.check(name, "string", "name")
  return acquire(self, DECLARED, name, args, check_options(options, ACQUIRE))
end

shared.grant = { states = states, args_of = args_of, end_of = end_of, lose = lose, report = report, finish = finish,
                 give_back = give_back, forget = forget, is_closing = is_closing, is_ending = is_ending,
                 release = release, release_explicitly = release_explicitly, end_block = end_block,
                 run_block = run_block, class_of = class_of, below_prefix = below_prefix, acquire = acquire,
                 request_grant = request_grant, return_unreceived = return_unreceived, surrender = surrender }
