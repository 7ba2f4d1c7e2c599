-- outcomes.lua -- notices steps that test nothing, because the cluster never accepts their calls.
--
-- A call is *accepted* if it returns or waits. The counts are kept in the exploration's `spec`, so they
-- cover all runs and are not part of any state.

local host <const>, lib <const> = ...

local NONE <const> = {}
local INVALID <const> = { no_recipe = true, no_function = true, bad_params = true, bad_path = true, bad_option = true }

--- The record of `key` in an ordered set. `is_invalid` stays true while every call has been malformed.
function lib.outcome_of(records, key)
  if not records[key] then
    records[key] = { key = key, is_invalid = true }
    records[#records + 1] = records[key]
  end
  return records[key]
end

--- Adds a result of host.state() to a record.
function lib.add_outcome(record, state, name, message, details)
  if state ~= "failed" then
    record.is_accepted = true
    return
  end
  local is_invalid <const> = INVALID[name] or type(details) == "table" and details.code == "bad_argument"
  if not record.message or record.is_invalid and not is_invalid then record.message = message end
  record.is_invalid = record.is_invalid and is_invalid or false
end

local calls -- the records of the running step, by function name

-- The old version of a recipe may lack a function that the new one has.
local function record_request(handle, is_old)
  local name <const> = host.function_of(handle)
  if not name then return end
  local record <const> = lib.outcome_of(calls, name)
  if record.is_accepted then return end
  lib.add_outcome(record, select(2, pcall(host.state, handle)))
  if is_old then record.is_invalid = false end
end

--- Call this before a step, and end_step() after it.
function lib.begin_step(action)
  calls = action.calls
end

--- `first_request` is false if the step was not enabled.
function lib.end_step(first_request, is_old)
  if calls and first_request then
    calls.was_taken = true
    for handle = first_request, host.requests() - 1 do record_request(handle, is_old) end
  end
  calls = nil
end

-- A query is not a request, and t:refused() shows that a step expects the error.
local query <const>, refused <const> = host.query, lib.world.refused

local function record_query(name, ...)
  if calls then lib.add_outcome(lib.outcome_of(calls, name), ...) end
  return ...
end

function host.query(name, ...)
  return record_query(name, query(name, ...))
end

function lib.world.refused(world, call, text)
  if calls and call then lib.outcome_of(calls, call.name).is_accepted = true end
  return refused(world, call, text)
end

--- Adds a note that is printed once, after the search.
function lib.note(spec, key, text)
  if spec.notes[key] then return end
  spec.notes[key], spec.notes[#spec.notes + 1] = true, text
end

local function review_step(spec, name, records)
  local is_written <const> = spec.definition.steps ~= nil
  if not records.was_taken then
    lib.note(spec, name, ("step %s was never enabled, so it was not tested. A step is disabled whenever its " ..
                          "function returns false"):format(name))
  end
  for _, record in ipairs(records) do
    if not record.is_accepted then
      if is_written and record.is_invalid then
        error(("every call of %s in step %s is invalid: %s. Correct the call, or check it with t:refused() if you " ..
               "expect this error")
              :format(record.key, name, record.message), 0)
      end
      spec.has_rejected_step = true
      lib.note(spec, name .. " " .. record.key, is_written and
        ("%s never succeeded in step %s: %s"):format(record.key, name, record.message) or
        ("the function %s never succeeded: %s. If the arguments were wrong, list valid values in the " ..
         "exploration's `args` table. If data was missing, create it in `setup`"):format(record.key, record.message))
    end
  end
end

--- After the search: raises an error for a certain mistake, and adds notes for probable ones.
function lib.review_outcomes(spec)
  for _, record in ipairs(spec.given or NONE) do
    if not record.is_accepted then
      if record.is_invalid and record.message:find("%f[%w_]" .. record.name .. "%f[^%w_]") then
        error(("the exploration sets %s, but every call rejects that value: %s"):format(record.key, record.message), 0)
      end
      lib.note(spec, record.key, ("the exploration sets %s, but no call with that value succeeded: %s")
                                 :format(record.key, record.message))
    end
  end
  for name in pairs(spec.steps) do review_step(spec, name, spec.calls[name]) end
end

local function find_source(recipes, name)
  for _, recipe in ipairs(recipes) do
    if recipe[1] == name then return recipe[2] end
  end
  return host.library(name)
end

--- Raises an error if `completes` names no function. A test file may store further recipes itself.
function lib.check_completes(spec, recipes, tests)
  for _, name in ipairs(spec.completes or NONE) do
    local recipe <const>, wanted <const> = name:match("(.*)%.(.*)")
    local source <const> = find_source(recipes, recipe)
    if source and type(lib.load_recipe(recipe, source)[wanted]) ~= "function" then
      error(("the `completes` list is invalid: the recipe %s has no function %s"):format(recipe, wanted), 0)
    elseif not source and not tests:find(":put%s*%(") then
      error(("the `completes` list is invalid: there is no recipe %s"):format(recipe), 0)
    end
  end
end
