-- exploration.lua -- explore() and t:replay(): the steps of an exploration, and how one sequence of
-- them (a *run*) is executed and printed. explore.c decides which sequences to run.

-- luacheck: no self

local host <const>, lib <const> = ...
local world <const> = lib.world

local NONE <const> = {}
local SESSION_MS <const> = 1000 -- the shortest timeout, so that an expiry takes little time
local CLIENTS_MAX <const> = 16
local HOUR_MS <const> = 3600000

-- The outcomes of a step, as in explore_run.h.
local DISABLED <const>, TAKEN <const>, FAILED <const>, DEAD_END <const> = 0, 1, 2, 3

--- A value as Lua source. `origins` maps values to the expressions that replace them.
function lib.literal(value, origins)
  if origins and origins[value] then return origins[value] end
  if type(value) == "string" then
    return '"' .. value:gsub('[%c"\\\128-\255]', function(c) return ("\\%03d"):format(c:byte()) end) .. '"'
  end
  if type(value) ~= "table" then return lib.show(value) end
  local parts <const> = {}
  for key, one in pairs(value) do
    local prefix = "[" .. lib.literal(key) .. "] = "
    if key == #parts + 1 then prefix = "" end
    if type(key) == "string" and key:find("^[%a_][%w_]*$") and
       not (" and break do else end false for function if in local nil not or return then true until while ")
           :find(" " .. key .. " ", 1, true) then
      prefix = key .. " = "
    end
    parts[#parts + 1] = prefix .. lib.literal(one, origins)
  end
  return #parts == 0 and "{}" or "{ " .. table.concat(parts, ", ") .. " }"
end
local literal <const> = lib.literal

-- --- clients ---

local client_methods <const> = {}
for name, method in pairs(lib.session_methods) do client_methods[name] = method end
local client_class <const> = { __index = client_methods }

local run -- the current one

-- `call` is a method, but also an obvious name for a field. After `c.call = c:start(...)`, c:call(...)
-- still works. Before that, c.call is not nil, and using it as a call gives a clear error.
lib.call_class.__call = function(_, client, name, args) return lib.session_methods.call(client, name, args) end
client_methods.call = host.object({
  __call = lib.call_class.__call,
  __index = function()
    error("c.call is the client's call() method, not a call that you started. Keep a started call in another " ..
          "field, as in c.last = c:start(...)", 2)
  end,
}, {})

local function open_session(client)
  client.id = host.open(SESSION_MS)
  run.sessions[client] = client.id
  if run.lines then run.owners[client.id] = client.name end
end

--- Closes the session. The client continues with a new one, and keeps its fields.
function client_methods:close()
  host.close(self.id)
  open_session(self)
end

--- Whether the call has returned something other than nil or false, in the client's current session.
function client_methods:has(call)
  if not call or call == client_methods.call or host.session_of(call.handle) ~= self.id then return false end
  local state <const>, value <const> = host.state(call.handle)
  return state == "done" and value ~= nil and value ~= false
end

--- Whether one of the client's calls is waiting.
function client_methods:waits()
  return host.waiting(self.id) ~= nil
end

-- --- faults ---

local function on_waiting_call(act)
  return function(client, pick)
    local waiting <const> = host.waiting(client.id)
    if not waiting then return false end
    act(#waiting == 1 and waiting[1] or waiting[pick(table.move({ 1, 2, 3, 4 }, 1, #waiting, 1, {}))])
  end
end

local CLIENT_FAULTS <const> = {
  cancel = on_waiting_call(host.cancel),
  timeout = on_waiting_call(host.time_out),
  close = function(client)
    if not host.has_sent(client.id) then return false end
    client:close()
  end,
  expire = function(client)
    if not host.has_sent(client.id) then return false end
    host.vanish(client.id)
    host.advance(SESSION_MS)
    open_session(client)
  end,
}

local CLUSTER_FAULTS <const> = {
  new_leader = function()
    if not host.waiting() and not select(2, host.next_deadline()) then return false end
    host.new_leader()
  end,
  time = function(_, pick)
    local idle <const> = host.next_deadline()
    local choices <const> = { table.unpack(run.spec.times) }
    if idle and idle <= HOUR_MS then choices[#choices + 1] = "next" end
    if #choices == 0 then return false end
    local choice <const> = pick(choices)
    if choice == "long" then lib.pass_time() else host.advance(choice == "next" and idle or choice) end
  end,
}

-- After a real leader change, other requests can arrive before the waiting calls are resent, and the
-- clients resend in any order. A model need not expect that, so only wake-ups and errors are checked
-- afterwards.
local function resend_in_reverse()
  if not run.unsent then return false end
  local waiting <const>, is_resent <const> = run.unsent, {}
  for i = #waiting, 1, -1 do
    local session <const> = host.session_of(waiting[i])
    for _, handle in ipairs(is_resent[session] and NONE or waiting) do
      if host.session_of(handle) == session then host.resend(handle) end
    end
    is_resent[session] = true
  end
  run.unsent = nil
end

local REORDER_STEPS <const> = {
  lose_leader = function()
    local waiting <const> = host.waiting() or NONE
    if run.is_reordered or run.spec.from or #waiting < 2 then return false end
    run.is_reordered, run.unsent = true, waiting
    host.lose_leader()
  end,
  resend = resend_in_reverse,
}

local UPGRADE_STEPS <const> = {
  upgrade = function()
    if not run.is_old then return false end
    run.is_old, run.is_migrating, world.upgraded = false, true, true
    host.upgrade(run.spec.changed)
  end,
  migrate = function()
    if not run.is_migrating then return false end
    host.advance(1)
  end,
}

-- --- definitions ---

local KEYS <const> = {
  clients = "number", steps = "table", setup = "function", always = "function", eventually = "function",
  finally = "function", faults = "table", times = "table", keeps = "table", completes = "table",
  ignore = "table", args = "table", concurrent = "boolean", depth = "number", seeds = "number",
}
local FAULTS <const> = { "cancel", "timeout", "close", "expire", "new_leader", "time" }
local CHECKS <const> = { "lost_wakeup", "late_wakeup", "not_idempotent", "script_error", "leftover",
                         "outside_writes", "exclusion", "token_order", "release", "stale_token", "dead_session",
                         "order" }

local function keys_of(map)
  local keys <const> = {}
  for key in pairs(map) do keys[#keys + 1] = key end
  return keys
end

local function is_integer_in(value, min, max)
  return math.type(value) and value % 1 == 0 and value >= min and value <= max
end

local function one_of(names)
  local text <const> = table.concat(names, ", ")
  return function(name) return type(name) == "string" and (", " .. text .. ","):find(", " .. name .. ",", 1, true) end,
         "one of " .. text
end

local function is_path(value) return type(value) == "string" and value:sub(1, 1) == "/" end
local function is_function_name(value) return type(value) == "string" and value:find("^[^.]+%.[^.]+$") end
local function is_time(value) return value == "long" or is_integer_in(value, 1, 24 * HOUR_MS) end

local LISTS <const> = {
  faults = { one_of(FAULTS) },
  ignore = { one_of(CHECKS) },
  keeps = { is_path, "a path" },
  completes = { is_function_name, "RECIPE.FUNCTION" },
  times = { is_time, 'a duration in milliseconds (1 to 86400000) or the string "long"' },
}
local RANGES <const> = { clients = { 1, CLIENTS_MAX }, depth = { 0, 64 }, seeds = { 0, 1000000000 } }

local function find_mistake_in_steps(steps)
  if #keys_of(steps) == 0 then return "the `steps` table is empty: add a step, or omit `steps` to have the steps " ..
                                      "generated automatically" end
  for name, step in pairs(steps) do
    if type(name) ~= "string" or type(step) ~= "function" then return
      "the `steps` table must map names to functions" end
  end
end

local function find_mistake(definition)
  for key, value in pairs(definition) do
    if not KEYS[key] then
      return ("unknown key %s; the keys are %s"):format(tostring(key), table.concat(keys_of(KEYS), ", "))
    end
    if type(value) ~= KEYS[key] then return ("%s must be a %s, not a %s"):format(key, KEYS[key], type(value)) end
    if RANGES[key] and not is_integer_in(value, table.unpack(RANGES[key])) then
      return ("%s must be an integer from %d to %d"):format(key, table.unpack(RANGES[key]))
    end
    for index, one in pairs(LISTS[key] and value or NONE) do
      if not math.type(index) then return key .. " must be a list" end
      if not LISTS[key][1](one) then return ("%s: %s is not %s"):format(key, literal(one), LISTS[key][2]) end
    end
  end
  for name, values in pairs(definition.args or NONE) do
    if type(name) ~= "string" then return "the `args` table must map parameter names to lists of values" end
    if type(values) ~= "table" or #values == 0 then return "args." .. name .. " must be a list of values" end
  end
  if definition.steps and definition.args then return "an exploration cannot have both `args` and `steps`: remove " ..
                                                      "`args`, and pass the arguments in your steps" end
  return definition.steps and find_mistake_in_steps(definition.steps)
end

local definitions <const> = {}

--- Defines an exploration, which `tidelock recipe explore` runs.
function lib.explore(name, definition)
  if type(name) ~= "string" or name == "" or type(definition) ~= "table" then
    error('explore() takes a name and a table, as in explore("my lock", { clients = 2 })', 2)
  end
  local mistake <const> = definitions[name] and "the name is already used by another " ..
                                                "exploration" or find_mistake(definition)
  if mistake then error(("explore %s: %s"):format(literal(name), mistake), 2) end
  definitions[name], definitions[#definitions + 1] = definition, name
end

-- The recipes that an upgrade from `old` stores. Both are lists of {name, source}.
local function changed_recipes(old, new)
  local before <const>, changed <const> = {}, {}
  for _, recipe in ipairs(old) do before[recipe[1]] = recipe[2] end
  for _, recipe in ipairs(new) do
    if before[recipe[1]] ~= recipe[2] then changed[#changed + 1] = recipe end
    before[recipe[1]] = nil
  end
  for name, source in pairs(before) do
    local current <const> = host.library(name)
    if current and current ~= source then changed[#changed + 1] = { name, current } end
  end
  if #changed == 0 then error("the old and the new recipes are identical, so there is no upgrade to explore", 0) end
  return changed
end

local function reads_clock(recipes)
  for _, recipe in ipairs(recipes) do
    if recipe[2]:find("[:.]now%f[%W]") or recipe[2]:find("[:.]clock%f[%W]") or recipe[2]:find("require%s*%(?[\"']") then
      return true
    end
  end
  return false
end

-- A step of the exploration replaces the fault with the same name.
local function list_actions(spec)
  local actions <const> = {}
  local function add(name, step, client, is_fault)
    if is_fault and spec.steps[name] then return end
    actions[#actions + 1] = { name = name, step = step, client = client, is_fault = is_fault,
                              calls = client > 0 and spec.calls[name] or nil }
  end
  for name in pairs(spec.steps) do spec.calls[name] = {} end
  for client = 1, spec.clients do
    for name, step in pairs(spec.steps) do add(name, step, client, false) end
  end
  if spec.write_outside then add("write", spec.write_outside, 0, false) end
  for name, step in pairs(spec.from and UPGRADE_STEPS or NONE) do add(name, step, 0, false) end
  for _, name in ipairs(spec.faults) do
    for client = 1, CLIENT_FAULTS[name] and spec.clients or 0 do add(name, CLIENT_FAULTS[name], client, true) end
    if CLUSTER_FAULTS[name] then add(name, CLUSTER_FAULTS[name], 0, true) end
    for part, step in pairs(name == "new_leader" and REORDER_STEPS or NONE) do add(part, step, 0, true) end
  end
  return actions
end

-- Completes a definition, and starts a cluster with its recipes. Without a name, all steps are
-- generated. `from` is nil, or the recipes to start with. `outside` is nil, or the paths for outside writes.
local function prepare(name, from, outside)
  local recipe <const>, recipes <const>, tests <const> = host.recipes()
  local definition <const> = name == nil and NONE or definitions[name]
  if not definition then error(("t:replay: there is no exploration %s in this file"):format(literal(name)), 3) end
  local spec <const> = { name = name, recipe = recipe, from = from, clients = 3, faults = FAULTS, ignored = {},
                         calls = {}, notes = {},
                         definition = definition, times = reads_clock(recipes) and { 1000, "long" } or NONE }
  for key, value in pairs(definition) do spec[key] = value end
  for _, kind in ipairs(spec.ignore or NONE) do spec.ignored[kind] = true end
  host.prepare(from or recipes)
  spec.changed = from and changed_recipes(from, recipes)
  for _, one in ipairs(recipes) do
    if one[1] == recipe then
      spec.grants = lib.declared_grants(recipe, one[2])
      if not spec.steps then lib.generate(spec, recipe, one[2]) end
    end
  end
  lib.check_completes(spec, recipes, tests)
  if outside then
    spec.write_outside = lib.outside_step(spec.code, outside)
    lib.allow_outside_writes(spec)
  end
  spec.actions = list_actions(spec)
  -- Clients are interchangeable unless the exploration can tell them apart.
  spec.is_symmetric = not tests:find("%.number%f[%W]") and not (spec.setup and select(3, host.outline(spec.setup)) > 1)
  return spec
end

-- --- runs ---

local NAMES <const> = {}
for i = 1, CLIENTS_MAX do NAMES[i] = "c" .. i end

-- With `describes`, the run collects the lines of a test that repeats it.
local function begin(spec, is_random, describes)
  host.reset(spec.from ~= nil)
  run = { spec = spec, clients = {}, sessions = {}, is_old = spec.from ~= nil, is_random = is_random,
          calls = {}, collected = 0, pool = {}, origins = {} }
  if describes then run.lines, run.owners = {}, {} end
  world.model, world.seed, world.upgraded = {}, 1, spec.from == nil
  for i = 1, spec.clients do
    run.clients[i] = host.object(client_class, { id = 0, number = i, name = NAMES[i] })
    open_session(run.clients[i])
  end
  lib.track_grants(run)
  if spec.setup then
    local good <const>, why <const> = pcall(spec.setup, world, run.clients)
    if not good then error("setup failed: " .. tostring(why), 0) end
  end
  run.began_ms = host.now()
  lib.end_grant_setup(run)
end

local NO_CHOICE <const> = {}

local function count_choices(choices)
  if type(choices) ~= "table" then error("pick() takes a list of choices, as in pick { 1, 2 }", 3) end
  if #choices == 0 then error(NO_CHOICE) end
  return #choices
end

local function pick_next(choices)
  local index <const> = host.choose(count_choices(choices))
  if run.lines then
    local kind <const> = type(choices[index])
    local is_plain <const> = kind == "string" or kind == "boolean" or math.type(choices[index]) == "integer"
    run.picks[#run.picks + 1] = is_plain and literal(choices[index]) or "{ choice = " .. index .. " }"
  end
  return choices[index]
end

-- Returns the outcome, and the kind and message of a failure.
local function take_step(action, pick)
  local client <const> = run.clients[action.client]
  if client and not action.is_fault and not run.spec.concurrent and host.waiting(client.id) then return DISABLED end
  if run.unsent and action.step ~= resend_in_reverse and (action.is_fault or client and host.waiting(client.id)) then
    return DISABLED
  end
  local requests <const> = host.requests()
  lib.begin_step(action)
  local good <const>, result <const> = pcall(action.step, client, pick, world, run)
  local is_enabled <const> = result ~= false and result ~= NO_CHOICE or host.requests() ~= requests
  lib.end_step(is_enabled and requests, run.is_old)
  if not is_enabled then return DISABLED end
  if client and client.id ~= run.sessions[client] then
    error(("step %s changed c.id, which is reserved for the client's session ID: use another field name")
          :format(action.name), 0)
  end
  if run.is_migrating and host.finish_upgrade(true) then run.is_migrating = false end
  if good and run.spec.after_step then pcall(run.spec.after_step, run) end
  local kind, message = lib.check_step(run)
  if not good and result ~= NO_CHOICE and (not kind or kind == "invariant") then
    kind, message = "step", ("%s: %s"):format(action.name, tostring(result))
  end
  if not kind then return TAKEN end
  if kind == "step" and run.is_reordered then return DEAD_END end
  return run.is_old and DEAD_END or FAILED, kind, message -- the old version's bugs are not reported
end

local function finish()
  resend_in_reverse()
  if run.is_old then return lib.is_suspect(run) and DEAD_END or TAKEN end
  local kind <const>, message <const> = lib.finish(run)
  return kind and FAILED or TAKEN, kind, message
end

-- --- printing a run ---

local function shorten(text)
  text = text:gsub("%c", " ")
  return #text > 160 and text:sub(1, 157) .. "..." or text
end

local function describe_outcome(handle)
  local good <const>, state <const>, value <const> = pcall(host.state, handle)
  if not good or state == "waits" then return "waits" end
  if state == "failed" then return "fails with " .. value end
  return value == nil and "returns nothing" or "returns " .. literal(value)
end

local function describe_step(action, first_request, waiting, began_ms)
  local events <const> = {}
  if host.now() > began_ms then events[1] = host.now() - began_ms .. " ms pass" end
  for handle = first_request, host.requests() - 1 do
    local call <const> = run.line and host.request(handle) and "" or lib.describe_call(handle)
    if call then events[#events + 1] = shorten((call == "" and "" or call .. " ") .. describe_outcome(handle)) end
  end
  for _, handle in ipairs(waiting) do
    local outcome <const> = describe_outcome(handle)
    if outcome ~= "waits" then
      local owner <const> = run.owners[host.session_of(handle)] or "a session"
      events[#events + 1] = shorten(("%s's %s %s"):format(owner, host.request(handle) or "write", outcome))
    end
  end
  local words <const> = { literal(action.name), table.unpack(run.picks) }
  if action.client > 0 then table.insert(words, 1, action.client) end
  return { code = run.line or "run:step(" .. table.concat(words, ", ") .. ")", events = events }
end

local function take_and_describe(action)
  local first_request <const>, waiting <const>, began_ms <const> = host.requests(), host.waiting() or NONE, host.now()
  run.picks, run.line = {}, nil
  local outcome <const>, kind <const>, message <const> = take_step(action, pick_next)
  if outcome ~= DISABLED then run.lines[#run.lines + 1] = describe_step(action, first_request, waiting, began_ms) end
  return outcome, kind, message
end

local function quote_source(source)
  local equals = "="
  while (source .. "]"):find("]" .. equals .. "]", 1, true) do equals = equals .. "=" end
  return ("[%s[\n%s]%s]"):format(equals, source, equals)
end

local function replay_arguments(spec)
  if not spec.from then return spec.name and literal(spec.name) or "" end
  local parts <const> = {}
  for i, recipe in ipairs(spec.from) do
    parts[i] = ("{ %s, %s }"):format(literal(recipe[1]), quote_source(recipe[2]))
  end
  return ("%s, { from = { %s } }"):format(literal(spec.name), table.concat(parts, ", "))
end

local TITLES <const> = {
  lost_wakeup = "lost wake-up", late_wakeup = "late wake-up", not_idempotent = "call is not idempotent",
  script_error = "script error", leftover = "leftover node", termination = "no termination",
  invariant = "invariant violated", step = "step failed",
  order = "served out of order",
  exclusion = "two holders", token_order = "token did not rise", release = "release failed",
  stale_token = "stale token accepted", dead_session = "blocked by a dead session",
}

local function write_test(kind)
  local width = 0
  for _, line in ipairs(run.lines) do width = math.max(width, math.min(#line.code, 60)) end
  local text <const> = {
    ("test(%s, function(t)"):format(literal((run.spec.name or run.spec.recipe) .. ": " .. TITLES[kind])),
    ("  local run <const> = t:replay(%s)"):format(replay_arguments(run.spec)),
  }
  for _, line in ipairs(run.lines) do
    for i = 1, math.max(1, #line.events) do
      local code <const> = i == 1 and line.code or ""
      text[#text + 1] = "  " .. code .. (line.events[i] and (" "):rep(width - #code) .. " -- " .. line.events[i] or "")
    end
  end
  return table.concat(text, "\n") .. "\n  run:finish()\nend)\n"
end

-- --- t:replay ---

local replay_methods <const> = {}

local function replay_action(action, picks)
  local made = 0
  local function pick(choices)
    made = made + 1
    local wanted <const> = picks[made]
    for i = 1, count_choices(choices) do
      if wanted == nil or choices[i] == wanted or type(wanted) == "table" and wanted.choice == i then
        return choices[i]
      end
    end
    error(NO_CHOICE)
  end
  local outcome <const>, kind <const>, message <const> = take_step(action, pick)
  if outcome == DISABLED then
    host.say(("the replay skipped step %s, which is disabled at this point (for example, it returned false)")
             :format(action.name))
  end
  if outcome == FAILED then error(TITLES[kind] .. ": " .. message, 3) end
end

--- Takes a step: run:step(CLIENT, NAME, PICK, ...), or run:step(NAME, PICK, ...) for the cluster.
function replay_methods:step(...)
  local picks <const> = { ... }
  local client <const> = math.type(picks[1]) and table.remove(picks, 1) or 0
  local name <const> = table.remove(picks, 1)
  for _, action in ipairs(run.spec.actions) do
    if action.name == name and action.client == client then
      replay_action(action, picks)
      return
    end
  end
  error(("the exploration has no step %s%s"):format(literal(name), client > 0 and " for client " .. client or ""), 2)
end

--- Takes a step in which the client starts this call.
function replay_methods:call(client, name, args)
  if not run.clients[client] then error("the exploration has no client " .. literal(client), 2) end
  local number <const> = #run.calls + 1
  local function step(c) run.calls[number] = c:start(name, args) end
  replay_action({ name = name, client = client, step = step }, NONE)
  run.calls[number] = run.calls[number] or { handle = 0, is_collected = true }
end

--- Takes a step that sets or creates the node from outside the recipe, or deletes it if `data` is nil.
function replay_methods:write(path, data)
  lib.allow_outside_writes(run.spec)
  replay_action({ name = "write", client = 0, step = function() return lib.write_outside(path, data) end }, NONE)
end

--- The result of the Nth run:call(), or an empty table if it has none.
function replay_methods:result(number)
  local state <const>, value <const> = host.state((run.calls[number] or { handle = 0 }).handle)
  return state == "done" and value or {}
end

--- Runs the checks at the end of a sequence.
function replay_methods:finish()
  local outcome <const>, kind <const>, message <const> = finish()
  if outcome == FAILED then error(TITLES[kind] .. ": " .. message, 2) end
end

--- Replaces the test's cluster with that of an exploration, and returns an object that takes its steps.
-- Without a name, the steps are generated. options.from lists {name, source} of an old version.
function world:replay(name, options)
  begin(prepare(name, options and options.from), true, false)
  return host.object({ __index = replay_methods }, { clients = run.clients })
end

-- --- for explore_run.c ---

local spec
local outside_paths -- for the next search

-- Returns the notes and the paths for a search with outside writes, both as text.
local function conclude()
  if spec.write_outside then return "", "" end
  lib.review_outcomes(spec)
  outside_paths = spec.seen_paths and not spec.ignored.outside_writes and lib.outside_paths(spec) or nil
  local lines <const> = {}
  for i, note in ipairs(spec.notes) do lines[i] = "  note: " .. note:gsub("%c", " ") .. "\n" end
  return table.concat(lines), outside_paths and table.concat(outside_paths, ", ") or ""
end

lib.explorer = {
  --- The name of exploration i, or nil. The last is named "" and has generated steps, unless another has.
  name = function(i)
    if i ~= #definitions + 1 then return definitions[i] end
    for _, name in ipairs(definitions) do
      if not definitions[name].steps then return nil end
    end
    return ""
  end,
  prepare = function(name, from)
    spec, outside_paths = prepare(name ~= "" and name or nil, from, outside_paths), nil
    return spec
  end,
  conclude = conclude,
  begin = function(is_random, describes) begin(spec, is_random, describes) end,
  step = function(action)
    if run.lines then return take_and_describe(spec.actions[action]) end
    return take_step(spec.actions[action], pick_next)
  end,
  is_suspect = function() return lib.is_suspect(run) end,
  finish = finish,
  model = function()
    return run.clients, world.model, run.pool, world.seed, run.unsent and #run.unsent or run.is_reordered,
           lib.abandoned_paths()
  end,
  save = function()
    run.saved_world = { world.model, world.seed, world.upgraded }
    return run, spec
  end,
  restore = function() world.model, world.seed, world.upgraded = table.unpack(run.saved_world) end,
  ignore = function(kind) spec.ignored[kind] = true end,
  describe = function(kind) return TITLES[kind], write_test(kind) end,
}
