-- event_loop.lua -- a client without a thread. `raw` is the C half's client. A call that would wait
-- suspends its coroutine until process() has the response.

local tidelock <const>, shared <const> = ...
local client <const>, native <const> = shared.client, shared.native
local check_optional <const>, check_options <const> = shared.check_optional, shared.check_options
local guards <const> = shared.guards
local close_coroutine <const>, isyieldable <const> = rawget(coroutine, "close"), rawget(coroutine, "isyieldable")

local TASKS_WAIT_MS <const>, POLL_MS <const>, TIMEOUT_MS <const> = 3000, 10, 10000
local evented <const>, evented_watch <const> = {}, {}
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
  local raw <const>, err <const> = native.open(options)
  if not raw then return nil, err end
  local timeout_ms <const> = options and options.timeout_ms ~= 0 and options.timeout_ms or TIMEOUT_MS
  return setmetatable({ raw = raw, waiting = {}, bells = {}, timeout_ms = timeout_ms }, evented)
end

for name, method in pairs(client) do
  evented[name] = not native.starts[name] and method or nil
end

function shared.can_yield()
  local this <const>, is_main <const> = coroutine.running()
  return this ~= nil and not is_main and (not isyieldable or isyieldable())
end

local function this_coroutine()
  local this <const>, is_main <const> = coroutine.running()
  if this and not is_main then return this end
  error("this client runs in an event loop: call its methods from a coroutine", 3)
end

-- --- waiting ---

-- It is closed when its coroutine is. The C half then withdraws the request, and returns a late grant.
local waiter <const> = {}

function waiter:__close()
  local waiting <const> = self.client.waiting
  if waiting[self.ticket] == self and native.cancel(self.client.raw, self.ticket) then waiting[self.ticket] = nil end
  if self.bell then self.bell[self.ticket] = nil end
end

local function await(c, one)
  local closing <close> = setmetatable(one, waiter)
  closing.client, c.waiting[one.ticket] = c, one
  return coroutine.yield()
end

for name, start in pairs(native.starts) do
  evented[name] = function(self, ...)
    local this <const> = this_coroutine()
    local may_grant <const> = name == "call" or name == "request_grant"
    local options <const> = may_grant and select(3, ...)
    local is_release <const> = type(options) == "table" and options.guard == guards.RELEASE
    if guards.lingers(self) and not is_release then return nil, guards.closed_error() end
    local ticket <const>, err <const> = start(self.raw, ...)
    if not ticket then return nil, err end
    return await(self, { coroutine = this, ticket = ticket, is_release = is_release, may_grant = may_grant,
                         release = name == "request_grant" and options.release or nil })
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

-- Returns the traceback if the coroutine has failed. Closing it then releases its grants.
local function resume(c, ticket, ...)
  local one <const> = c.waiting[ticket]
  c.waiting[ticket] = nil
  if not one then return nil end
  if coroutine.status(one.coroutine) == "dead" then
    if one.may_grant then shared.grant.return_unreceived(c, one.release, ...) end
    return nil
  end
  local done <const>, why <const> = coroutine.resume(one.coroutine, ...)
  if done then return nil end
  local traceback <const> = debug.traceback(one.coroutine, tostring(why))
  if close_coroutine and coroutine.status(one.coroutine) == "dead" then close_coroutine(one.coroutine) end
  return traceback
end

-- A bell rings when its watch has news, and ends the pauses of the coroutines that wait for it.
local function ring(c, bell)
  local tickets <const>, first_failure = {}, nil
  for ticket in pairs(bell) do tickets[#tickets + 1] = ticket end
  table.sort(tickets)
  for _, ticket in ipairs(tickets) do
    native.cancel(c.raw, ticket)
    local failed <const> = resume(c, ticket)
    first_failure = first_failure or failed
  end
  return first_failure
end

function shared.ring(c, bell)
  local failed <const> = ring(c, bell)
  if failed then error(failed, 0) end
end

-- Returns nil if the bell has rung, true if the time has passed, or nil, err.
local function await_bell(c, bell, scope, limit_ms)
  if guards.lingers(c) then return nil, guards.closed_error() end
  local ticket <const>, err <const> = native.starts.sleep(c.raw, limit_ms or tidelock.forever, { scope = scope })
  if not ticket then return nil, err end
  bell[ticket] = true
  local passed <const>, why <const> = await(c, { coroutine = coroutine.running(), ticket = ticket, bell = bell })
  bell[ticket] = nil
  return passed, why
end
shared.await_bell = await_bell

-- Resumes every coroutine that has a response, and returns the traceback of the first that failed.
local function deliver(c)
  local first_failure
  local function take(ticket, ...)
    if not ticket then return false end
    local bell <const> = c.bells[ticket]
    local failed
    c.bells[ticket] = nil
    if bell then failed = ring(c, bell) else failed = resume(c, ticket, ...) end
    first_failure = first_failure or failed
    return true
  end
  while take(native.answer(c.raw)) do end
  return first_failure
end

-- --- the loop ---

--- The descriptor to wait for: readable when process() has something to do. Do nothing else with it.
function evented:fd()
  return native.fd(self.raw)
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
  local done <const>, err <const> = native.process(self.raw)
  local failed <const> = deliver(self)
  guards.finish_close(self) -- a coroutine may have ended without releasing its grant
  if failed then error(failed, 0) end
  report_session(self)
  return done, err
end

local function waits_for_client(c, task)
  for _, one in pairs(c.waiting) do
    if one.coroutine == task then return true end
  end
  return false
end

-- The application may have stopped polling, so this drives the client itself for as long as a task
-- needs nothing else. It suspends the caller only for a task that waits in the application's loop.
local function await_tasks(c, yields)
  local until_ms <const> = native.clock_ms() + TASKS_WAIT_MS
  native.process(c.raw)
  local first_failure = deliver(c)
  while guards.find_task(c, "suspended") and c:session() and not guards.lingers(c) do
    local grant <const>, task <const> = guards.find_task(c, "suspended")
    local left_ms <const>, drives <const> = until_ms - native.clock_ms(), not yields and waits_for_client(c, task)
    if left_ms <= 0 or not drives and not shared.can_yield() then
      shared.log(c, { event = "close_timeout", path = grant.path })
      break
    end
    if drives then
      native.process(c.raw, left_ms)
      local failed <const> = deliver(c)
      first_failure = first_failure or failed
    else
      c:sleep(POLL_MS)
    end
  end
  return first_failure
end

-- Unlike sleep(), it also works while the client lingers.
local function pause(c)
  local ticket <const> = native.starts.sleep(c.raw, POLL_MS)
  if ticket then await(c, { coroutine = coroutine.running(), ticket = ticket, is_release = true }) end
end

-- Returns whether the session has ended in time.
local function await_session_end(c)
  local until_ms <const> = native.clock_ms() + c.timeout_ms
  native.end_session(c.raw)
  while true do
    local state <const> = c:session()
    if not state or state == "over" or state == "none" then return true end
    if native.clock_ms() >= until_ms then return false end
    pause(c)
  end
end

-- This and linger() return the traceback of the first coroutine that failed.
local function close_session(c, yields)
  if yields and not await_session_end(c) then native.abandon(c.raw) end
  guards.close_now(c)
  return deliver(c)
end

-- Only the session is left, until the last task has returned. The request that closes it is
-- written at once, because the application may have stopped polling.
local function linger(c, yields)
  local tickets <const>, first_failure = {}, nil
  guards.linger(c, coroutine.wrap(function()
    native.end_session(c.raw)
    native.process(c.raw)
    if yields then pause(c) end
    local failed <const> = close_session(c, yields)
    if failed then error(failed, 0) end
  end))
  for ticket, one in pairs(c.waiting) do tickets[#tickets + 1] = not one.is_release and ticket or nil end
  for _, ticket in ipairs(tickets) do
    local failed <const> = native.cancel(c.raw, ticket) and resume(c, ticket, nil, guards.closed_error())
    first_failure = first_failure or failed
  end
  return first_failure
end

--- Close. Grants report the loss "closed", and the coroutines that hold them get 3 seconds to release
-- them. Then every call that still waits fails with "closed". The session ends when no task is left.
-- @param options.yield  true: suspend this coroutine instead of blocking. The client must still be polled
function evented:close(options)
  local yields <const> = check_options(options, { yield = "boolean" }).yield and this_coroutine()
  if self.closing and guards.find_task(self, "running") then return true end -- the first close waits for it
  self.closing, self.closed_by = true, self.closed_by or coroutine.running()
  native.drain(self.raw)
  local failed, failed_later = await_tasks(self, yields), nil
  if not guards.find_task(self) then
    failed_later = close_session(self, yields)
  elseif not guards.lingers(self) then
    failed_later = linger(self, yields)
  end
  if failed or failed_later then error(failed or failed_later, 0) end
  return true
end

function evented:__close()
  self:close()
end

function evented:__tostring()
  return tostring(self.raw)
end

-- --- watches ---

function shared.wrap_watch(c, raw)
  return setmetatable({ raw = raw, client = c }, evented_watch)
end

--- As the watch of a client.
function evented:watch(path, options)
  local raw <const>, err <const> = client.watch(self.raw, path, options)
  if not raw then return nil, err end
  return shared.wrap_watch(self, raw)
end

-- Returns nil if the watch has news, true if the time has passed, or nil, err.
local function await_news(self, limit_ms, scope)
  local c <const> = self.client
  self.bell = native.bell(self.raw)
  c.bells[self.bell] = c.bells[self.bell] or {}
  local bell <const> = c.bells[self.bell]
  local passed <const>, why <const> = await_bell(c, bell, scope, limit_ms)
  if next(bell) == nil and c.bells[self.bell] == bell then c.bells[self.bell] = nil end
  return passed, why
end

function evented_watch:next(timeout_ms, options)
  timeout_ms = shared.whole_ms("timeout_ms", timeout_ms)
  check_optional(timeout_ms, "integer", "timeout_ms")
  local scope <const> = check_options(options, shared.PLAIN).scope
  local until_ms <const> = timeout_ms and timeout_ms < tidelock.forever and native.clock_ms() + timeout_ms
  local passed, why
  while true do
    local event <const>, err <const> = self.raw:next(0, options)
    local left_ms <const> = until_ms and until_ms - native.clock_ms() or tidelock.forever
    if event or err.code ~= "timeout" or passed or left_ms <= 0 then return event, err end
    if why then return nil, why end
    this_coroutine()
    passed, why = await_news(self, left_ms, scope)
  end
end

function evented_watch:zxid()
  return self.raw:zxid()
end

function evented_watch:close()
  local c <const> = self.client
  local bell <const> = self.bell and c.bells[self.bell]
  local ticket <const> = bell and native.starts.sleep(c.raw, 0) -- it rings in the next process()
  if ticket then c.bells[ticket], c.bells[self.bell] = bell, nil end
  return self.raw:close()
end
evented_watch.__close = evented_watch.close
