-- worker.lua -- the worker loop of a queue.

local _, shared <const> = ...
local native <const>, failure <const> = shared.native, shared.failure
local grants <const>, guards <const>, queue <const> = shared.grant, shared.guards, shared.queue

local WORK <const> = shared.accepts { concurrency = "integer", lease_ms = "integer", retry_delay_ms = "integer",
                                      timeout_ms = "integer", max_attempts = "integer" }
local RETRY_DELAY_MS <const>, TIMEOUT_MS <const> = 1000, 300000
local REPLACED <const> = {} -- ends a slot that another coroutine has taken over

local function resume(task)
  local resumed <const>, why <const> = coroutine.resume(task)
  if not resumed then error(why, 0) end
end

local function retry(w, claim, why)
  local text <const> = shared.failure_text(why)
  local result <const> = not grants.end_of(claim) and shared.fail_claim(claim, { backoff = w.backoff_ms, error = text })
  w.loop:report("queue.work", text, result and result.delay or 0, true)
end

local function overdue_args(w, claim)
  local args <const> = grants.args_of(claim)
  args.backoff, args.error = w.backoff_ms, w.overdue
  return args
end

local function count_busy(w, change)
  w.busy = w.busy + change
  if w.busy > 0 then w.loop:activate() else w.loop.state = "waiting" end
end

-- Takes the claim from a suspended handler. Only the handler's own writes stay fenced.
local function abandon(w, claim)
  w.loop:report("queue.work", w.overdue, 0, true)
  count_busy(w, -1)
  if not grants.end_of(claim) then
    grants.lose(claim, "no_node", w.overdue)
    native.starts.call(w.client.raw, "queue.retry", overdue_args(w, claim), { guard = guards.RELEASE })
  end
  grants.states[claim].in_block = false
  grants.release(claim, { unused = grants.is_closing(w.client) or nil })
  grants.forget(claim)
  w.start_slot()
end

-- Returns an object whose close() returns whether the limit was exceeded. An event loop cannot interrupt the
-- handler, so another coroutine takes over its slot.
local function limit_time(w, claim, keeper)
  local c <const>, bell <const>, is_overdue = w.client, {}, false
  if not c.raw then return native.limit_time(c, overdue_args(w, claim), w.timeout_ms) end
  resume(guards.create_coroutine(c, function()
    is_overdue = shared.await_bell(c, bell, nil, w.timeout_ms)
    if is_overdue and keeper then keeper:close() end
    if is_overdue then abandon(w, claim) end
  end))
  local function close()
    shared.ring(c, bell)
    return is_overdue
  end
  return setmetatable({ close = close }, { __close = close })
end

-- Returns whether the handler has exceeded its time limit, whether it has succeeded, and its error.
local function run_handler(w, claim)
  local c <const>, lease_ms <const>, limit = w.client, w.options.lease_ms, nil
  local keeper <close> = lease_ms and native.keep_lease(c.raw or c, grants.args_of(claim), lease_ms)
  -- A blocking client's limit raises an error, so it must begin and end inside the block.
  local ran <const>, result <const>, err <const> = grants.run_block(claim, function()
    limit = limit_time(w, claim, keeper)
    local _ <close> = limit
    return w.handler(claim)
  end)
  if keeper then keeper:close() end
  if limit and limit:close() then return true, false, w.overdue end
  if not ran then return false, false, result end
  return false, result or err == nil, err
end

local function serve(w, claim)
  local _ <close> = claim -- for a coroutine that is closed
  count_busy(w, 1)
  local is_overdue <const>, succeeded <const>, why <const> = run_handler(w, claim)
  if is_overdue and w.client.raw then
    grants.forget(claim)
    return REPLACED
  end
  local is_stopped <const> = shared.is_signal(not succeeded and why) -- a handler may catch the error
  count_busy(w, -1)
  local ended <const> = grants.end_of(claim)
  if not is_stopped and succeeded and not ended then claim:done() end
  if not is_stopped and not succeeded and (is_overdue or not grants.states[claim].loss) then retry(w, claim, why) end
  grants.release(claim, { unused = is_stopped or grants.is_closing(w.client) or nil })
  grants.forget(claim)
  if is_stopped then error(succeeded and "interrupted" or why, 0) end
end

-- Returns the error that ends this slot, or nil.
local function claim_and_serve(w)
  local c <const>, scope <const>, given <const> = w.client, w.scope, w.options
  local claim, err = guards.check(c, true)
  if claim then claim, err = native.reopen_session(c.raw or c) end
  if claim then
    claim, err = w.queue:claim(guards.without { lease_ms = given.lease_ms, max_attempts = given.max_attempts,
                                                scope = scope })
  end
  if not claim then return select(2, w.loop:retry("queue.claim", err, scope)) end
  return shared.check_arrival(claim, scope) or serve(w, claim)
end

-- Returns false if another coroutine has taken over the slot.
local function run_slot(w)
  local err
  repeat err = claim_and_serve(w) until err
  w.error = w.error or err ~= REPLACED and err
  return err ~= REPLACED
end

-- The slots share a scope of their own, so that one slot's error can stop the others.
local function run_slots(w, count)
  local c <const>, bell <const>, caller = w.client, {}, nil
  local function stop()
    w.scope:cancel()
    shared.ring(c, bell)
  end
  local _ <close> = setmetatable({}, { __close = stop })
  w.scope = c:scope()
  if w.options.scope then
    resume(coroutine.create(function()
      if not w.options.scope:error() then shared.await_bell(c, bell, w.options.scope) end
      w.scope:cancel()
    end))
  end
  function w.start_slot()
    resume(guards.create_coroutine(c, function()
      if not run_slot(w) then return end
      stop()
      count = count - 1
      if count == 0 and caller and coroutine.status(caller) == "suspended" then resume(caller) end
    end))
  end
  for _ = 1, count do w.start_slot() end
  caller = count > 0 and coroutine.running()
  if caller then coroutine.yield() end
end

--- The worker loop: claim an item, run the handler under the claim's guard, and finish the item. It
-- outlasts any outage, and reopens an expired session.
-- @param handler  function(claim). If it raises an error or returns nil, err, the item is retried
-- @param options.concurrency     how many handlers run at once; above 1 only in an event loop
-- @param options.lease_ms        as in claim; the loop extends the lease while the handler runs
-- @param options.retry_delay_ms  before the second attempt, and doubled for each further one; left out: 1000
-- @param options.timeout_ms      a handler that runs longer has failed; left out: 5 minutes. Or tidelock.forever
-- @param options.max_attempts    as in claim
-- @return true when the client was closed; or nil, err when the scope has ended or the error is permanent
function queue:work(handler, options)
  shared.check(handler, "function", "handler")
  local c <const>, given <const> = self.client, shared.check_options(options, WORK)
  local count <const> = given.concurrency or 1
  if count < 1 or count > 1 and not c.raw then
    return nil, failure("bad_params", "the option `concurrency` must be 1, or more on a client from tidelock.open()")
  end
  local timeout_ms <const> = given.timeout_ms or TIMEOUT_MS
  if timeout_ms < 1 then return nil, failure("bad_params", "the option `timeout_ms` must be more than 0") end
  local loop <close> = shared.begin_loop(c, "worker", self.path)
  local w <const> = { client = c, queue = self, handler = handler, options = given, scope = given.scope,
                      loop = loop, busy = 0, timeout_ms = timeout_ms,
                      backoff_ms = given.retry_delay_ms or RETRY_DELAY_MS }
  w.overdue = ("the handler exceeded its time limit of %d ms: pass a larger `timeout_ms` to work if it needs longer")
              :format(timeout_ms)
  if c.raw then run_slots(w, count) else run_slot(w) end
  loop:finish()
  if grants.is_closing(c) then return true end
  return nil, w.error.code == "cancelled" and given.scope and given.scope:error() or w.error
end
