-- loops.lua -- the state and the backoff of leader loops, workers and followers, and client:health().

local tidelock <const>, shared <const> = ...
local client <const>, native <const> = shared.client, shared.native

local PAUSE_MS_FIRST <const>, PAUSE_MS_MAX <const>, RECOVERED_MS <const> = 100, 5000, 5000
local CAN_RETRY <const> = { session_expired = true, unreachable = true, no_quorum = true, busy = true,
                            disk_full = true, resting = true, timeout = true, pending = true, stopping = true }

-- The running loops of all clients. A loop whose coroutine was dropped is collected.
local running <const> = setmetatable({}, { __mode = "k" })
local loop <const> = {}
loop.__index = loop

function shared.log(c, event)
  local line <const> = { event.event }
  event.server = native.health(c.raw or c).server
  for _, name in ipairs { "server", "operation", "path", "delay_ms", "cause" } do
    if event[name] and event[name] ~= "" then line[#line + 1] = name .. "=" .. event[name] end
  end
  event.level, event.message = "warning", table.concat(line, " ")
  return native.log(c.raw or c, event)
end

-- The jitter comes from the clocks, so that the application's random numbers do not change.
function shared.backoff_ms(failures, ms_max)
  local half <const> = math.floor(math.min(PAUSE_MS_FIRST * 2 ^ (failures - 1), ms_max) / 2)
  return half + (math.floor(os.clock() * 1e6) + native.clock_ms()) % (half + 1)
end

function shared.begin_loop(c, kind, path)
  local self <const> = setmetatable({ client = c, kind = kind, path = path, state = "waiting", error = "",
                                      failures = 0 }, loop)
  running[self] = true
  return self
end

function loop:activate()
  self.state, self.active_ms = "active", self.active_ms or native.clock_ms()
end

-- Without a log, a failure of the application's task goes to standard error. Its text may contain an
-- item's data, which must not control a terminal.
function loop:report(operation, cause, delay_ms, is_of_task)
  local event <const> = { event = "retrying", operation = operation, path = self.path, cause = cause,
                          delay_ms = delay_ms }
  if shared.log(self.client, event) or not is_of_task then return end
  local text <const> = ("tidelock: %s %s failed:\n"):format(operation, self.path) .. cause
  local function escape(c) return c == "\n" and "\n    " or "?" end
  io.stderr:write(text:gsub("\194[\128-\159]", "?"):gsub("%c", escape) .. "\n")
end

-- The interpreter turns SIGINT into the error "interrupted!".
function shared.is_signal(why)
  return native.is_ending() or type(why) == "table" and why.code == "interrupted" or
         type(why) == "string" and why:find("interrupted!$") ~= nil
end

-- Pauses after a failure that may pass. Returns true, or nil and the error that ends the loop.
function loop:retry(operation, err, scope, is_of_task)
  if not (is_of_task or CAN_RETRY[err.code]) or scope and scope:error() or self.client:health().state == "closed" then
    return nil, err
  end
  if self.active_ms and native.clock_ms() - self.active_ms >= RECOVERED_MS then self.failures = 0 end
  self.state, self.error, self.failures, self.active_ms = "retrying", tostring(err), self.failures + 1, nil
  local pause_ms <const> = shared.backoff_ms(self.failures, PAUSE_MS_MAX)
  self:report(operation, self.error, pause_ms, is_of_task)
  return self.client:sleep(pause_ms, { scope = scope })
end

function loop:finish()
  running[self] = nil
  if self.watch then self.watch:close() end
  self.watch = nil
end
loop.__close = loop.finish

--- The client's own state, without a request.
-- @return {state, server, session, session_remaining_ms, grants, last_error, loops}
function client:health()
  local report <const> = native.health(self.raw or self)
  for one in pairs(running) do
    if one.client == self and report.state ~= "closed" then
      table.insert(report.loops, { kind = one.kind, path = one.path, state = one.state, error = one.error })
    end
  end
  return report
end

local function wait_for_change(self, what)
  local event, err
  if not self.watch then self.watch, err = self.client:watch(what.node, what.options or {}) end
  if self.watch then event, err = self.watch:next(nil, { scope = what.scope }) end -- first: it is armed
  while event and self.watch:next(0) do end -- one look finds what all of them report
  if event then return true end
  if self.watch then self.watch:close() end
  self.watch = nil
  return nil, err
end

-- An iterator over whatever `look` finds, at once and after each change of `what.node`. `look` gets
-- the options for its reads, which outlast any outage. It returns nil when there is nothing new; or nil, err.
function shared.follow(c, what, look)
  local self <const> = shared.begin_loop(c, "follower", what.path)
  return function()
    while true do
      local found, err = look({ scope = what.scope, timeout_ms = tidelock.forever })
      if not err then self:activate() end
      if found then return found end
      if not err then found, err = wait_for_change(self, what) end
      if err then found, err = self:retry(what.operation, err, what.scope) end
      if not found then
        self:finish()
        error(err, 0)
      end
    end
  end, nil, nil, self
end
