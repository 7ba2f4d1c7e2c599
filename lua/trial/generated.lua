-- generated.lua -- steps for an exploration that has none: one for each public function.
--
-- The parameters (signatures.lua) get a few values each, so that clients collide on the same nodes.
-- Tokens and IDs are taken from earlier results. The exhaustive search uses fewer values than the
-- random search (`run.is_random`), and at most one optional argument in a call.

local host <const>, lib <const> = ...

local NONE <const> = {}
local POOL_MAX <const> = 3 -- values that are remembered for each field name
local REPEATS_MAX <const> = 20

local function set_of(words)
  local set <const> = {}
  for word in words:gmatch("%S+") do set[word] = true end
  return set
end

local IDENTIFIER <const> = set_of [[token id ticket job task claim lease receipt handle fence epoch grant
  member place item key request reservation booking hold permit after since seq]]
local DURATION <const> = set_of [[ms ttl timeout delay lease duration hold period interval every per
  linger window wait grace]]
local INSTANT <const> = set_of "at deadline until due expires when"
local PAYLOAD <const> = set_of "data payload body message text note reason"
local CURSOR <const> = set_of "after since version revision generation"
local PAIRED_PATH <const> = set_of "from to source target src dst destination other first second a b"
local RELEASE <const> = set_of "release leave unlock done ack finish complete free back renew resign extend exit"
local VALUE_ERRORS <const> = set_of "script_failed bad_params bad_path bad_option too_large"

local function last_word(name)
  return name:match("([^_]*)$")
end

-- --- values ---

-- Small amounts never fill a capacity of 100, so an amount also gets the limits in the source and its
-- own maximum. The exhaustive search gets only one of them. A loop count stays small.
local function large_values(plan, name, parameter, is_random)
  local values <const> = {}
  local is_repeated <const> = plan.code:find("for [^\n]-=[^\n]-%." .. name:gsub("%p", "%%%0") .. "%f[^%w_][^\n]- do")
  local ceiling <const> = is_repeated and REPEATS_MAX or 1 << 40
  for _, limit in ipairs(plan.limits) do
    limit = math.min(limit, parameter.max or limit)
    if limit > 2 and limit <= ceiling and #values < (is_random and 3 or 1) then values[#values + 1] = limit end
  end
  if not is_random then return values end
  if values[1] then values[#values + 1], values[#values + 2] = values[1] // 2 + 1, values[1] - 1 end
  if parameter.max and parameter.max <= ceiling then values[#values + 1] = parameter.max end
  return values
end

local function list_numbers(plan, name, parameter, is_random)
  local word <const> = last_word(name)
  local least <const> = math.max(1, parameter.min or 1)
  local all = is_random and { least, least + 1, least + 2, 0, parameter.kind == "integer" and -1 or nil } or
              { least, least + 1 }
  if DURATION[word] then
    all = is_random and { 5000, 100, 30000 } or { 5000 }
  elseif word == "seconds" or word == "s" then
    all = { 5 }
  elseif INSTANT[word] then
    all = { host.now() + 5000, host.now() }
  elseif CURSOR[word] and not is_random then
    all = { 0, 1 }
  elseif not IDENTIFIER[word] then
    for _, value in ipairs(large_values(plan, name, parameter, is_random)) do all[#all + 1] = value end
  end
  local values <const>, seen <const> = {}, {}
  for _, value in ipairs(all) do
    value = math.max(parameter.min or value, math.min(parameter.max or value, value))
    if not seen[value] then values[#values + 1], seen[value] = value, true end
  end
  return values
end

local function number_values(plan, name, parameter, is_random)
  if INSTANT[last_word(name)] then return list_numbers(plan, name, parameter, is_random) end
  local key <const> = is_random and "random_values" or "values"
  parameter[key] = parameter[key] or list_numbers(plan, name, parameter, is_random)
  return parameter[key]
end

local values_of

local function container_values(plan, name, parameter, is_random)
  if parameter.fields then
    local first <const>, last <const> = {}, {}
    for key, field in pairs(parameter.fields) do
      local values <const> = values_of(plan, key, field, is_random)
      first[key], last[key] = not field.optional and values[1] or nil, values[#values]
    end
    return { first, last }
  end
  local element <const> = parameter.of or { kind = name:find("paths$") and "path" or "string" }
  local values <const> = element.kind == "path" and { "/x", "/y" } or values_of(plan, "", element, is_random)
  local one <const>, other <const> = values[1], values[#values]
  if parameter.kind == "map" then return { { a = one }, { a = other, b = one } } end
  local lists <const> = { { one }, { other }, { one, other }, { other, one } }
  if is_random and not parameter.of then lists[5], lists[6] = { a = 1 }, { a = 2, b = 1 } end
  return lists
end

function values_of(plan, name, parameter, is_random)
  local kind <const> = parameter.kind
  if plan.args[name] or parameter.one_of then return plan.args[name] or parameter.one_of end
  if kind == "path" then return plan.paths[name] or { "/x" } end
  if kind == "boolean" then return parameter.optional and not is_random and { true } or { true, false } end
  if kind == "integer" or kind == "natural" or kind == "number" then
    return number_values(plan, name, parameter, is_random)
  end
  if kind == "list" or kind == "map" or kind == "record" or kind == "table" then
    return container_values(plan, name, parameter, is_random)
  end
  if kind == "any" then return is_random and { "a", "b", 1, 2 } or { "a", 1 } end
  if parameter.min and parameter.min > 1 then return { ("a"):rep(parameter.min), ("b"):rep(parameter.min) } end
  if is_random then return { "a", "b", "c" } end
  return PAYLOAD[last_word(name)] and { "a" } or { "a", "b" }
end

-- The path parameters of different functions name the same node. A function's further paths get
-- nodes of their own, unless their names suggest that they are interchangeable, as in from and to.
local function plan_paths(functions)
  local uses <const>, paths <const> = {}, {}
  local has_pairs = false
  for _, f in ipairs(functions) do
    for _, p in ipairs(f.parameters) do
      if p.kind == "path" then uses[p.name] = (uses[p.name] or 0) + (p.name == "path" and 2 or 1) end
      has_pairs = has_pairs or p.kind == "path" and PAIRED_PATH[p.name] or p.of and p.of.kind == "path"
    end
  end
  for _, f in ipairs(functions) do
    local main
    for _, p in ipairs(f.parameters) do
      if p.kind == "path" and not PAIRED_PATH[p.name] then
        local less_used = p.name
        if not main or uses[p.name] > uses[main] then main, less_used = p.name, main end
        if less_used then paths[less_used] = { "/" .. less_used } end
      end
    end
  end
  for name in pairs(uses) do paths[name] = paths[name] or has_pairs and { "/x", "/y" } or { "/x" } end
  return paths
end

-- --- values from earlier results ---

local function is_opaque(value)
  if type(value) == "string" then return #value > 2 and value:find("[%d/]") ~= nil end
  return math.type(value) == "integer" and value > host.ZXID_HIGH and value < 2 * host.ZXID_HIGH
end

local function contains(list, value)
  for i = 1, #list do
    if list[i] == value then return true end
  end
  return false
end

-- `origin` is the Lua expression with which a pasted test gets the value.
local function remember(plan, run, name, value, origin)
  if type(value) == "table" then
    if #origin > 40 then return end
    for key, field in pairs(value) do
      if key == 1 or key == 2 then remember(plan, run, name, field, origin .. "[" .. key .. "]") end
      if type(key) == "string" and key:find("^[%a_][%w_]*$") then
        remember(plan, run, key, field, origin .. "." .. key)
      end
    end
    return
  end
  local is_identifier <const> = plan.names[name] and IDENTIFIER[last_word(name)] and math.type(value)
  if name == "session" or not (is_identifier or is_opaque(value)) then return end
  if not plan.names[name] then
    if not plan.has_identifiers or run.origins[value] then return end
    name = ""
  end
  local pool <const> = run.pool[name] or {}
  run.pool[name] = pool
  if contains(pool, value) then return end
  pool[#pool + 1] = value
  if #pool > POOL_MAX then table.remove(pool, 1) end
  if is_opaque(value) then run.origins[value] = run.origins[value] or origin end
end

local function collect_results(plan, run)
  for i = run.collected + 1, #run.calls do
    local state <const>, value <const> = host.state(run.calls[i].handle)
    if state == "done" and not run.calls[i].is_collected then
      remember(plan, run, "", value, "run:result(" .. i .. ")")
      run.calls[i].is_collected = true
    end
    if state ~= "waits" and run.collected == i - 1 then run.collected = i end
  end
end

local function fits(parameter, value)
  local kind <const> = parameter.kind
  if kind == "any" then return true end
  if type(value) == "number" then return kind == "integer" or kind == "natural" or kind == "number" end
  return kind == "string" or kind == "bytes" or kind == (value:find("/") and "path" or "name")
end

-- A path from a result, such as that of a holder's node, goes only to a function that ends or
-- uses a grant. Any other function would nest a second instance inside the first.
local function choices_of(plan, run, f, parameter)
  local name <const> = parameter.name
  local defaults <const> = values_of(plan, name, parameter, run.is_random)
  if plan.args[name] or parameter.one_of or parameter.kind == "path" and not f.takes_grant then return defaults end
  local choices <const> = {}
  local is_identifier <const> = IDENTIFIER[last_word(name)] or parameter.kind == "path"
  for _, value in ipairs(run.pool[name] or is_identifier and run.pool[""] or NONE) do
    if fits(parameter, value) then choices[#choices + 1] = value end
  end
  if #choices > 0 and last_word(name) == "token" then return choices end
  for _, value in ipairs(defaults) do
    if not contains(choices, value) then choices[#choices + 1] = value end
  end
  return choices
end

-- --- steps ---

-- Counts the call for each value from the exploration's `args` that it has.
local function record_given(plan, args, call)
  for name in pairs(plan.args) do
    if args[name] ~= nil then
      local record <const> = lib.outcome_of(plan.given, ("args.%s = %s"):format(name, lib.literal(args[name])))
      record.name = name
      if not record.is_accepted then lib.add_outcome(record, host.state(call.handle)) end
    end
  end
end

local function is_uncertain(plan, f, parameter)
  if plan.args[parameter.name] then return false end
  return parameter.kind == "any" or parameter.kind == "table" or f.is_guessed and parameter.kind ~= "path"
end

local function make_step(plan, f)
  local optionals <const> = {}
  for _, parameter in ipairs(f.parameters) do
    if parameter.optional then optionals[#optionals + 1] = parameter end
  end
  return function(client, _, _, run)
    local fields <const> = {}
    local chosen <const> = not run.is_random and #optionals > 0 and optionals[host.choose(#optionals + 1) - 1]
    local picks = 1
    for _, parameter in ipairs(f.parameters) do
      local can_pick <const> = picks < 28
      if not parameter.optional or parameter == chosen or run.is_random and can_pick and host.choose(3) == 3 then
        local choices <const> = choices_of(plan, run, f, parameter)
        fields[parameter.name] = choices[can_pick and host.choose(#choices) or 1]
      end
      picks = picks + (parameter.optional and not run.is_random and 1 or 2)
    end
    local args = fields
    if f.is_scalar then args = fields[f.parameters[1].name] end
    run.calls[#run.calls + 1] = client:start(f.name, args)
    record_given(plan, fields, run.calls[#run.calls])
    if run.lines then
      run.line = ("run:call(%d, %s, %s)"):format(client.number, lib.literal(f.name), lib.literal(args, run.origins))
    end
  end
end

local function origin_of(run, grant)
  for i, call in ipairs(run.calls) do
    if call.handle == grant.handle then return "run:result(" .. i .. ").token" end
  end
end

-- The client releases its oldest grant, as a client library does. The recipe need not define the function.
local function release_grant(client, _, _, run)
  for _, grant in ipairs(run.grants.live) do
    if grant.session == client.id then
      local name <const>, args <const> = lib.release_of(grant)
      run.calls[#run.calls + 1] = client:start(name, args)
      if run.lines then
        run.line = ("run:call(%d, %s, %s)"):format(client.number, lib.literal(name),
                                                   lib.literal(args, { [grant.token] = origin_of(run, grant) }))
      end
      return
    end
  end
  return false
end

local function is_lua_mistake(message)
  return message:find("attempt to ", 1, true) or message:find("bad argument #", 1, true) or
         message:find("tx:wait", 1, true)
end

-- error() and assert() are common ways to reject an argument. A guessed value may break a call after it
-- has waited, or be stored by one function and break another. Such an error is only a note.
local function may_be_bad_argument(spec, has_guesses, uncertain, message, is_at_start)
  if message:find("does not match its declaration", 1, true) then return false end
  if is_at_start and not is_lua_mistake(message) then return true end
  local code <const> = message:match("failed with ([%w_]+)")
  if not (is_at_start and has_guesses or uncertain and VALUE_ERRORS[code]) then return false end
  lib.note(spec, "guess " .. message:match("%S*"), message:match("[^\n]*") ..
           ". The explorer guessed the arguments, so this may not be a bug. Declare their types in the recipe, or " ..
           "list valid values in the exploration's `args` table")
  return true
end

local function add_names(names, name, parameter)
  names[name] = true
  for key, field in pairs(parameter.fields or NONE) do add_names(names, key, field) end
  if parameter.of then add_names(names, name, parameter.of) end
end

-- A name in `args` that the guesses have missed becomes a parameter, if the source mentions it.
local function check_given_names(args, functions, code)
  local names <const>, list <const> = {}, {}
  for _, f in ipairs(functions) do
    for _, parameter in ipairs(f.parameters) do add_names(names, parameter.name, parameter) end
  end
  for name in pairs(names) do list[#list + 1] = name end
  for name in pairs(args) do
    local is_known = names[name]
    local is_mentioned <const> = not is_known and code:find("[.\"']" .. name:gsub("%p", "%%%0") .. "%f[^%w_]")
    for _, f in ipairs(is_mentioned and functions or NONE) do
      if f.is_guessed and not f.is_scalar then
        f.parameters[#f.parameters + 1], is_known = { name = name, kind = "any" }, true
      end
    end
    if not is_known then
      error(("the exploration sets args.%s, but no function has a parameter with that name. " ..
             "The parameters are: %s")
            :format(name, #list > 0 and table.concat(list, ", ") or "none"), 0)
    end
  end
end

--- Gives the exploration its steps, `after_step`, `may_be_bad_argument`, `code`, `given` and `seen_paths`.
function lib.generate(spec, recipe, source)
  local functions <const>, code <const> = lib.signatures(recipe, source)
  check_given_names(spec.args or NONE, functions, code)
  local plan <const> = { args = spec.args or NONE, paths = plan_paths(functions), names = {}, given = {},
                         code = code, limits = lib.limits_in(code) }
  local seen <const> = { awaited = {}, unawaited = {}, read = {}, written = {} }
  local has_guesses, uncertain = false, false
  spec.steps, spec.code, spec.given, spec.seen_paths = {}, code, plan.given, seen
  for _, f in ipairs(functions) do
    f.takes_grant = RELEASE[last_word(f.name:match("%.(.*)"))]
    for _, parameter in ipairs(f.parameters) do
      local is_identifier <const> = IDENTIFIER[last_word(parameter.name)]
      plan.names[parameter.name] = true
      plan.has_identifiers = plan.has_identifiers or is_identifier
      f.takes_grant = f.takes_grant or not parameter.optional and last_word(parameter.name) == "token"
      uncertain = uncertain or is_uncertain(plan, f, parameter)
    end
    plan.has_identifiers = plan.has_identifiers or f.takes_grant
    has_guesses = has_guesses or uncertain or f.is_guessed
    spec.steps[f.name] = make_step(plan, f)
  end
  if spec.grants then spec.steps["release a grant"] = release_grant end
  lib.collect_paths(seen)
  spec.after_step = function(run)
    lib.collect_paths(seen)
    collect_results(plan, run)
  end
  spec.may_be_bad_argument = function(message, is_at_start)
    return may_be_bad_argument(spec, has_guesses, uncertain, message, is_at_start)
  end
end
