-- worker.lua -- the worker loop of a queue.

local _, shared <const> = ...
local native <const>, failure <const> = shared.native, shared.failure
local grants <const>, guards <const>, queue <const> = shared.grant, shared.guards, shared.queue

local WORK <const> = shared.accepts { concurrency = "integer", lease_ms = "integer", retry_delay_ms = "integer" }
local RETRY_DELAY_MS <const>, RETRY_DELAY_MS_MAX <const> = 1000, 300000

local function retry(w, claim, why)
  local first_ms <const>, attempts <const> = w.options.retry_delay_ms or RETRY_DELAY_MS, claim.attempts or 1
  local doubled_ms <const> = first_ms * 2 ^ math.min(math.max(attempts, 1) - 1, 32)
  local delay_ms <const> = math.floor(math.min(doubled_ms, math.max(RETRY_DELAY_MS_MAX, first_ms)))
  local text <const> = shared.failure_text(why)
  shared.log(w.client, { event = "retrying", operation = "queue.work", path = w.queue.path, cause = text,
                         delay_ms = delay_ms })
  claim:retry { delay_ms = delay_ms, error = text }
end

-- The interpreter turns SIGINT into the error "interrupted!".
local function is_signal(why)
  return type(why) == "table" and why.code == "interrupted" or
         type(why) == "string" and why:find("interrupted!$") ~= nil
end

local function run_handler(w, claim)
  local c <const>, lease_ms <const> = w.client, w.options.lease_ms
  local keeper <close> = lease_ms and native.keep_lease(c.raw or c, grants.args_of(claim), lease_ms)
  local ran <const>, result <const>, err <const> = grants.run_block(claim, w.handler)
  if keeper then keeper:close() end
  if not ran then return false, result end
  return result or err == nil, err
end

local function serve(w, claim)
  local _ <close> = claim -- for a coroutine that is closed
  w.busy = w.busy + 1
  w.loop:activate()
  local succeeded <const>, why <const> = run_handler(w, claim)
  local is_stopped <const> = native.is_ending() or not succeeded and is_signal(why) -- a handler may catch the error
  w.busy = w.busy - 1
  if w.busy == 0 then w.loop.state = "waiting" end
  if not is_stopped and not grants.end_of(claim) then
    if succeeded then claim:done() else retry(w, claim, why) end
  end
  grants.release(claim, { unused = is_stopped or grants.is_closing(w.client) or nil })
  grants.forget(claim)
  if is_stopped then error(succeeded and "interrupted" or why, 0) end
end

-- Returns the error that ends this slot, or nil.
local function claim_and_serve(w)
  local c <const>, scope <const> = w.client, w.scope
  local claim, err = guards.check(c, true)
  if claim then claim, err = native.reopen_session(c.raw or c) end
  if claim then claim, err = w.queue:claim(guards.without { lease_ms = w.options.lease_ms, scope = scope }) end
  if not claim then return select(2, w.loop:retry("queue.claim", err, scope)) end
  err = shared.check_arrival(claim, scope)
  if err then return err end
  serve(w, claim)
end

local function run_slot(w)
  local err
  repeat err = claim_and_serve(w) until err
  w.error = w.error or err
end

local function resume(task)
  local resumed <const>, why <const> = coroutine.resume(task)
  if not resumed then error(why, 0) end
end

-- The caller is one of the slots. They share a scope of their own, so that one slot's error can
-- stop the others.
local function run_slots(w, count)
  local c <const>, bell <const>, others, caller = w.client, {}, count - 1, nil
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
  for _ = 2, count do
    resume(guards.create_coroutine(c, function()
      run_slot(w)
      stop()
      others = others - 1
      if others == 0 and caller then resume(caller) end
    end))
  end
  run_slot(w)
  stop()
  caller = others > 0 and coroutine.running()
  if caller then coroutine.yield() end
end

--- The worker loop: claim an item, run the handler under the claim's guard, and finish the item. It
-- outlasts any outage, and reopens an expired session.
-- @param handler  function(claim). If it raises an error or returns nil, err, the item is retried
-- @param options.concurrency     how many handlers run at once; above 1 only in an event loop
-- @param options.lease_ms        as in claim; the loop extends the lease while the handler runs
-- @param options.retry_delay_ms  before the second attempt, and doubled for each further one; left out: 1000
-- @return true when the client was closed; or nil, err when the scope has ended or the error is permanent
function queue:work(handler, options)
  shared.check(handler, "function", "handler")
  local c <const>, given <const> = self.client, shared.check_options(options, WORK)
  local count <const> = given.concurrency or 1
  if count < 1 or count > 1 and not c.raw then
    return nil, failure("bad_params", "the option `concurrency` must be 1, or more on a client from tidelock.open()")
  end
  local loop <close> = shared.begin_loop(c, "worker", self.path)
  local w <const> = { client = c, queue = self, handler = handler, options = given, scope = given.scope,
                      loop = loop, busy = 0 }
  if count == 1 then run_slot(w) else run_slots(w, count) end
  loop:finish()
  if grants.is_closing(c) then return true end
  return nil, w.error.code == "cancelled" and given.scope and given.scope:error() or w.error
end
