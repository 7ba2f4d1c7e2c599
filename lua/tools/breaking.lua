-- breaking.lua -- prints one line for each change from `input.before` to `input.about` that can
-- break an existing caller.
--
-- The new version must accept all arguments that the old one accepted, and may return only results
-- that the old one could return. Callers ignore new result fields and handle unknown error codes.

local model <const> = require "model"

local WIDER <const> = { natural = "integer", integer = "number", path = "string", name = "string",
                        string = "bytes", list = "table", map = "table", record = "table" }

local function includes_kind(wide, narrow)
  while narrow and narrow ~= wide do narrow = WIDER[narrow] end
  return wide == "any" or narrow ~= nil
end

local function lowest(t)
  local counts <const> = t.kind ~= "integer" and t.kind ~= "number"
  return math.max(t.min or math.mininteger, counts and 0 or math.mininteger)
end

local function includes_range(wide, narrow)
  if wide.min and wide.min > lowest(narrow) then return false end
  return not wide.max or wide.max >= (narrow.max or math.maxinteger)
end

local function includes_choices(wide, narrow)
  if not wide.one_of or not narrow.one_of then return not wide.one_of end
  local allowed <const> = {}
  for _, value in ipairs(wide.one_of) do allowed[value] = true end
  for _, value in ipairs(narrow.one_of) do
    if not allowed[value] then return false end
  end
  return true
end

local function includes(wide, narrow)
  if narrow.kind == "nil" and wide.optional then return true end
  local is_natural <const> = narrow.kind == "integer" and lowest(narrow) >= 0
  if not includes_kind(wide.kind, is_natural and "natural" or narrow.kind) then return false end
  if not includes_choices(wide, narrow) then return false end
  return wide.one_of ~= nil or includes_range(wide, narrow)
end

local function brief(t)
  return t.fields and "record" or t.of and not (t.min or t.max) and t.kind or model.describe(t)
end

local function inside(place, field)
  return (place == "" and "" or place .. ".") .. model.line(field.name)
end

local function compare_argument(report, place, old, new)
  if old.optional and not new.optional then report("the argument %s is now required", place) end
  if not includes(new, old) then
    return report("the argument %s changes from %s to %s", place, brief(old), brief(new))
  end
  if old.of and new.of then compare_argument(report, place .. "[]", old.of, new.of) end
  if not (old.fields and new.fields) then return end
  if old.open and not new.open then
    report("%s no longer accepts undeclared fields", place == "" and "the function" or "the argument " .. place)
  end
  for _, field in ipairs(old.fields) do
    local now <const> = model.find(new.fields, field.name)
    if now then compare_argument(report, inside(place, field), field, now) end
    if not now and not new.open then report("the argument %s was removed", inside(place, field)) end
  end
  for _, field in ipairs(new.fields) do
    if not field.optional and not model.find(old.fields, field.name) then
      report("the new argument %s is required", inside(place, field))
    end
  end
end

local function compare_output(report, place, old, new)
  if old.kind == "any" or old.kind == "nil" then return end
  if new.optional and not old.optional then report("%s can now be nil", place) end
  if not includes(old, new) then return report("%s changes from %s to %s", place, brief(old), brief(new)) end
  if old.of and new.of then compare_output(report, place .. "[]", old.of, new.of) end
  for _, field in ipairs(new.fields and old.fields or {}) do
    local now <const> = model.find(new.fields, field.name)
    if now then compare_output(report, inside(place, field), field, now) end
    if not now then report("%s was removed", inside(place, field)) end
  end
end

local function compare_errors(report, old, new)
  for _, before in ipairs(old) do
    local now
    for _, e in ipairs(new) do now = e.code == before.code and e or now end
    if not now then report("the error code %s was removed", before.code) end
    if now then
      compare_output(report, "the error " .. before.code, { kind = "record", fields = before.fields },
                     { kind = "record", fields = now.fields })
    end
  end
end

local function compare_function(report, old, new)
  if not new then return report("the function was removed") end
  if not old.declared then return end
  if not new.declared then return report("the function's declaration was removed, so its arguments are no " ..
                                         "longer checked") end
  if old.grant and not new.grant then return report("the function no longer declares a grant") end
  if old.grant and old.grant.exclusive and not new.grant.exclusive then report("the grant is no longer exclusive") end
  if old.args and new.args then compare_argument(report, "", old.args, new.args) end
  if new.args and not old.args then report("the function's arguments are now checked, so existing calls may be " ..
                                           "rejected") end
  compare_output(report, "result", new.grant and model.own_result(old) or old.result, new.result)
  compare_errors(report, old.errors, new.errors)
  if new.waits and not old.waits then report("the function can now wait (`waits = true` was added), so calls may " ..
                                             "block") end
end

return function(input)
  if not input.before._declarations then return "" end
  local new <const>, lines <const> = model.read(input.recipe, input.about), {}
  for _, old in ipairs(model.read(input.recipe, input.before).functions) do
    compare_function(function(format, ...)
      lines[#lines + 1] = input.recipe .. "." .. old.name .. ": " .. format:format(...) .. "\n"
    end, old, model.find(new.functions, old.name))
  end
  return table.concat(lines)
end
