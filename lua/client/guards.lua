-- guards.lua -- implicit guards. A grant guards the writes of the coroutine that acquired it, until it
-- is released. The C library fences the writes of all other coroutines. The same record tells
-- close() whose work is still running.

local tidelock <const>, shared <const> = ...
local client <const>, native <const>, failure <const> = shared.client, shared.native, shared.failure

local MAIN <const>, WEAK_KEYS <const> = {}, { __mode = "k" } -- Lua 5.1 has no value for the main coroutine
local NONE <const>, guards <const> = {}, {}
shared.guards = guards
guards.blocks = setmetatable({}, WEAK_KEYS) -- by the grants whose blocks may be running: true

-- All by the C half's client.
local holders <const> = setmetatable({}, WEAK_KEYS) -- an array of grants for each coroutine
local lingering <const> = setmetatable({}, WEAK_KEYS) -- closed, but for its session: {finish}

local function raw_of(c)
  return c.raw or c
end

local function this_coroutine()
  return coroutine.running() or MAIN
end

local function own_grants(raw)
  return holders[raw] and holders[raw][this_coroutine()] or NONE
end

local function remove(list, grant)
  for i = #list, 1, -1 do
    if list[i] == grant then table.remove(list, i) end
  end
end

-- --- which grants guard a coroutine ---

-- Whether a grant that has ended still stops this coroutine. A release by any coroutine ends the guard,
-- except in a running block. After a loss, only the coroutine's own release does, or a new acquisition
-- once the client has finished with the grant.
local function stops(grant, is_acquiring)
  local state <const> = shared.grant.states[grant]
  if not state.loss then
    return state.committed or state.in_block == (coroutine.running() or true) and shared.grant.is_ending(grant)
  end
  return not is_acquiring or state.in_block or native.hold_state(raw_of(grant.client), grant.token) == "fences"
end

-- Calls fn(grant, state) for this coroutine's grants of other clients. Closing a client releases them.
local function each_foreign(raw, fn)
  for other in pairs(holders) do
    for _, grant in ipairs(other ~= raw and own_grants(other) or NONE) do
      local ended <const>, state <const> = shared.grant.end_of(grant), shared.grant.states[grant]
      local cause <const> = state.loss and state.loss.code
      local is_given_up <const> = cause == "forked" or cause == "closed" and not state.in_block
      if not ended or not is_given_up and stops(grant) then fn(grant, state) end
    end
  end
end

local function has_foreign_holders(raw)
  local first <const> = next(holders)
  return first ~= nil and (first ~= raw or next(holders, first) ~= nil)
end

-- For its own client, a new grant replaces the lost grants of other clients.
function guards.add(grant)
  local raw <const>, this <const>, state <const> = raw_of(grant.client), this_coroutine(), shared.grant.states[grant]
  each_foreign(raw, function(foreign, its_state)
    state.replaces = state.replaces or {}
    state.replaces[foreign] = its_state.loss
  end)
  holders[raw] = holders[raw] or setmetatable({}, WEAK_KEYS)
  holders[raw][this] = holders[raw][this] or {}
  table.insert(holders[raw][this], grant)
end

function guards.is_guarded(c)
  return own_grants(raw_of(c))[1] ~= nil
end

function guards.take_over(grant)
  for _, list in pairs(holders[raw_of(grant.client)] or {}) do remove(list, grant) end
  guards.add(grant)
end

-- A block that has lost its grant stays fenced until it ends.
function guards.lift(grant)
  local state <const> = shared.grant.states[grant]
  state.committed = nil
  if not (state.in_block and state.loss) then remove(own_grants(raw_of(grant.client)), grant) end
  guards.finish_close(grant.client)
end

-- A coroutine that runs `fn` under the caller's grants.
function guards.create_coroutine(c, fn)
  local created <const>, inherited <const> = coroutine.create(fn), {}
  for i, grant in ipairs(own_grants(raw_of(c))) do inherited[i] = grant end
  if inherited[1] then holders[raw_of(c)][created] = inherited end
  return created
end

function guards.refusal(grant, message)
  local loss <const> = shared.grant.states[grant].loss
  return loss and (loss.code == "closed" or loss.code == "forked") and loss or failure("guard_failed", message)
end

-- Returns true; or nil, err if a grant of this coroutine and client has ended.
function guards.check(c, is_acquiring)
  local list <const> = own_grants(raw_of(c))
  for i = #list, 1, -1 do
    local ended <const> = shared.grant.end_of(list[i])
    if ended and stops(list[i], is_acquiring) then
      return nil, guards.refusal(list[i], ended.message .. "; it guards this coroutine until the coroutine " ..
                                 "releases it. To write without it, pass guard = tidelock.UNGUARDED")
    end
    if ended then table.remove(list, i) end
  end
  return true
end

-- --- the option `guard` ---

local EXACTLY <const> = {}

-- As the option `guard`, the result stands for `guard` without the implicit ones.
function guards.exactly(guard)
  return setmetatable({ guard = guard, __unguarded = guard == nil }, EXACTLY)
end

tidelock.UNGUARDED = guards.exactly(nil)
guards.RELEASE = guards.exactly(nil) -- the call also works while the client lingers

-- `options` is a result of check_options(), which is a copy.
function guards.without(options)
  options.guard = tidelock.UNGUARDED
  return options
end

local function with_guard(options, guard)
  local copy <const> = setmetatable({}, getmetatable(options) and { __index = options })
  for name, value in pairs(options or copy) do copy[name] = value end
  copy.guard = guard
  return copy
end

-- This coroutine's grants and the explicit guard, as the C half takes them; nil if there are no grants.
function guards.context(c, given)
  local raw <const> = raw_of(c)
  local own <const>, states <const> = own_grants(raw), shared.grant.states
  if not own[2] and not has_foreign_holders(raw) then
    return own[1] and { __lines = states[own[1]].lines, is_own = true, given = given }
  end
  local lines <const> = {}
  for i, grant in ipairs(own) do lines[i] = states[grant].lines end
  each_foreign(raw, function(foreign, state)
    for _, grant in ipairs(own) do
      if (states[grant].replaces or NONE)[foreign] then return end
    end
    lines[#lines + 1] = state.lines
  end)
  return lines[1] and { __lines = table.concat(lines, "\n"), is_own = own[1] ~= nil, given = given }
end

-- A coroutine inherits nothing. So a client that has never had a grant follows the known losses of other
-- clients' blocks, in any coroutine. A client with grants of its own may be the next holder.
local function lost_blocks()
  local lines
  for grant in pairs(guards.blocks) do
    local state <const> = shared.grant.states[grant]
    if not state.in_block then
      guards.blocks[grant] = nil
    elseif shared.grant.end_of(grant) and state.loss and state.loss.code ~= "forked" then
      lines = state.lines:gsub("^(%x+) %d+", "%1 1") .. (lines and "\n" .. lines or "") -- no grant has this token
    end
  end
  return lines and { __lines = lines, is_own = false }
end

-- These two return the options of a write; or nil, err.
local function add_guards(raw, options)
  if options ~= nil and type(options) ~= "table" then return options end -- the C half rejects it
  local explicit <const> = options and options.guard
  if lingering[raw] and explicit ~= guards.RELEASE then return nil, guards.closed_error() end
  if getmetatable(explicit) == EXACTLY then return explicit.guard and with_guard(options, explicit.guard) or options end
  if next(holders) == nil then return options end
  local held <const>, err <const> = guards.check(raw)
  if not held then return nil, err end
  local context <const> = guards.context(raw, explicit) or explicit == nil and not holders[raw] and lost_blocks()
  return context and with_guard(options, context) or options
end

local function check_guards(raw, options)
  if not holders[raw] then return options end
  local held <const>, err <const> = guards.check(raw)
  return held and options, err
end

for name, options_at in pairs { set = 4, put = 4, create = 4, call = 4, copy = 4,
                                delete = 3, touch = 3, delete_tree = 3 } do
  client[name] = native.filter_options(client[name], options_at, add_guards)
  native.starts[name] = native.starts[name] and native.filter_options(native.starts[name], options_at, add_guards)
end
guards.add_to, guards.with_guard = add_guards, with_guard -- for commit.lua, which also filters multi
client.quota = native.filter_options(client.quota, 3, check_guards)
client.put_recipes = native.filter_options(client.put_recipes, 3, check_guards)

-- --- closing ---

function guards.closed_error()
  return failure("closed", "the client was closed")
end

local function is_in_use(c, grant, holder)
  local state <const> = shared.grant.states[grant]
  if state.in_block then return true end
  if not c.raw or holder == c.closed_by or state.released then return false end
  return not state.loss or state.loss.code == "closed"
end

-- A grant whose work is still running, and its coroutine, which has this status if one is given.
-- Outside a block, the grants of the coroutine that closes the client do not count.
function guards.find_task(c, status)
  for holder, list in pairs(holders[raw_of(c)] or {}) do
    local its_status <const> = holder == MAIN and "normal" or coroutine.status(holder)
    if its_status ~= "dead" and its_status == (status or its_status) then
      for _, grant in ipairs(list) do
        if is_in_use(c, grant, holder) then return grant, holder end
      end
    end
  end
end

-- Refuses further calls, and calls finish(c) when the last task has returned.
function guards.linger(c, finish)
  lingering[raw_of(c)] = { finish = finish }
end

function guards.lingers(c)
  return lingering[raw_of(c)] ~= nil
end

function guards.finish_close(c)
  local close <const> = lingering[raw_of(c)]
  if not close or not close.finish or guards.find_task(c) then return end
  local finish <const> = close.finish
  close.finish = nil
  finish(c)
end

local close_session <const> = client.close

function guards.close_now(c)
  holders[raw_of(c)] = nil
  return close_session(raw_of(c))
end

function client:close()
  if not guards.find_task(self) then return guards.close_now(self) end
  native.drain(self)
  guards.linger(self, guards.close_now)
  return true
end
