-- guards.lua -- implicit guards. A grant guards the writes of the coroutine that acquired it, until
-- that coroutine releases it. The same record tells close() whose work is still running.

local tidelock <const>, shared <const> = ...
local client <const>, native <const>, failure <const> = shared.client, shared.native, shared.failure

local MAIN <const>, WEAK_KEYS <const> = {}, { __mode = "k" } -- Lua 5.1 has no value for the main coroutine
local guards <const> = {}
shared.guards = guards

-- All by the C half's client.
local holders <const> = setmetatable({}, WEAK_KEYS) -- an array of grants for each coroutine
local unreleased <const> = setmetatable({}, WEAK_KEYS) -- a set of grants for each session ID
local lingering <const> = setmetatable({}, WEAK_KEYS) -- closed, but for its session: {finish}

local function raw_of(c)
  return c.raw or c
end

local function this_coroutine()
  return coroutine.running() or MAIN
end

local function own_grants(raw)
  return holders[raw] and holders[raw][this_coroutine()]
end

local function remove(list, grant)
  for i = #list, 1, -1 do
    if list[i] == grant then table.remove(list, i) end
  end
end

-- --- which grants guard a coroutine ---

function guards.add(grant)
  local raw <const>, this <const> = raw_of(grant.client), this_coroutine()
  holders[raw] = holders[raw] or setmetatable({}, WEAK_KEYS)
  holders[raw][this] = holders[raw][this] or {}
  table.insert(holders[raw][this], grant)
  if not native.awaits_releases(raw) then return end
  local session <const>, by_session <const> = shared.grant.states[grant].session, unreleased[raw] or {}
  unreleased[raw], by_session[session] = by_session, by_session[session] or {}
  by_session[session][grant] = true
end

local function note_release(grant)
  local session <const>, by_session <const> = shared.grant.states[grant].session, unreleased[raw_of(grant.client)]
  if not by_session or not by_session[session] then return end
  by_session[session][grant] = nil
  if next(by_session[session]) == nil then by_session[session] = nil end
end

function guards.is_guarded(c)
  local list <const> = own_grants(raw_of(c))
  return list ~= nil and list[1] ~= nil
end

-- The grants of the coroutine's own blocks, which stay held while it waits; or nil.
function guards.of_blocks(c)
  local found
  for _, grant in ipairs(own_grants(raw_of(c)) or {}) do
    if shared.grant.states[grant].in_block == (coroutine.running() or true) then
      found = found or {}
      found[#found + 1] = { path = grant.path, token = grant.token }
    end
  end
  return found
end

function guards.take_over(grant)
  for _, list in pairs(holders[raw_of(grant.client)] or {}) do remove(list, grant) end
  guards.add(grant)
end

-- A block that has lost its grant stays fenced until it ends.
function guards.lift(grant)
  local state <const> = shared.grant.states[grant]
  if not (state.in_block and state.loss) then remove(own_grants(raw_of(grant.client)) or {}, grant) end
  note_release(grant)
  guards.finish_close(grant.client)
end

-- A coroutine that runs `fn` under the caller's grants.
function guards.create_coroutine(c, fn)
  local created <const>, inherited <const> = coroutine.create(fn), {}
  for i, grant in ipairs(own_grants(raw_of(c)) or {}) do inherited[i] = grant end
  if inherited[1] then holders[raw_of(c)][created] = inherited end
  return created
end

-- Returns true; or nil, err if a grant of this coroutine has ended. One that the client itself has
-- ended with a generic call or a deletion stops guarding.
function guards.check(c)
  local list <const> = own_grants(raw_of(c))
  for i = list and #list or 0, 1, -1 do
    local grant <const> = list[i]
    local ended <const>, state <const> = shared.grant.end_of(grant), shared.grant.states[grant]
    if ended and state.loss and (state.loss.code == "closed" or state.loss.code == "forked") then
      return nil, state.loss
    elseif ended and (state.loss or state.rejected or shared.grant.is_ending(grant)) then
      return nil, failure("guard_failed", ended.message .. "; it guards this coroutine until the coroutine " ..
                          "releases it. To write without it, pass guard = tidelock.UNGUARDED")
    elseif ended then
      table.remove(list, i)
      note_release(grant)
    end
  end
  return true
end

-- Outside a block, any coroutine may rely on a grant, and a new session must not hide its loss.
local function find_expired(raw)
  if not unreleased[raw] or next(unreleased[raw]) == nil then return nil end
  local _, _, current <const> = raw:session()
  for session, grants in pairs(unreleased[raw]) do
    if session ~= current then
      for grant in pairs(grants) do
        local ended <const> = not shared.grant.states[grant].in_block and shared.grant.end_of(grant)
        if ended and ended.code == "session_expired" then return grant end
      end
    end
  end
end

local function check_unguarded(raw, options)
  local grant <const> = find_expired(raw)
  if not grant then return options end
  return nil, failure("session_expired", ("the lock or other grant %s was lost with its session, and this write " ..
                      "has no guard: release that grant first, or pass guard = tidelock.UNGUARDED"):format(grant.path))
end

-- --- the option `guard` ---

local EXACTLY <const> = {}

-- As the option `guard`, the result stands for `guard` without the implicit ones.
function guards.exactly(guard)
  return setmetatable({ guard = guard }, EXACTLY)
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

-- An invalid guard stays in the result, where the C half rejects it.
local function merge(explicit, grants)
  local all, count = {}, 0
  if type(explicit) == "table" and explicit.token == nil then
    for at, guard in pairs(explicit) do
      all[at], count = guard, type(at) == "number" and math.max(at, count) or count
    end
  end
  if count == 0 and explicit ~= nil then all, count = { explicit }, 1 end
  for _, grant in ipairs(grants) do
    local is_new = true
    for _, guard in pairs(all) do
      if type(guard) == "table" and guard.token == grant.token and guard.path == grant.path then is_new = false end
    end
    if is_new then all[count + 1], count = { path = grant.path, token = grant.token }, count + 1 end
  end
  return all
end

-- These two return the options of a write; or nil, err.
local function add_guards(raw, options)
  if options ~= nil and type(options) ~= "table" then return options end -- the C half rejects it
  local explicit <const> = options and options.guard
  if lingering[raw] and explicit ~= guards.RELEASE then return nil, guards.closed_error() end
  if explicit and getmetatable(explicit) == EXACTLY then return with_guard(options, explicit.guard) end
  local list <const> = own_grants(raw)
  if list and list[1] then
    local held <const>, err <const> = guards.check(raw)
    if not held then return nil, err end
    if list[1] then return with_guard(options, merge(explicit, list)) end
  end
  if explicit ~= nil then return options end
  return check_unguarded(raw, options)
end

local function check_guards(raw, options)
  if not holders[raw] then return options end
  local held <const>, err <const> = guards.check(raw)
  return held and options, err
end

for name, options_at in pairs { set = 4, create = 4, call = 4, copy = 4, delete = 3, touch = 3, delete_tree = 3 } do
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
  holders[raw_of(c)], unreleased[raw_of(c)] = nil, nil
  return close_session(raw_of(c))
end

function client:close()
  if not guards.find_task(self) then return guards.close_now(self) end
  native.drain(self)
  guards.linger(self, guards.close_now)
  return true
end
