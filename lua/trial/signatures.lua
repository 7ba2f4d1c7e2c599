-- signatures.lua -- finds the public functions of a recipe and their parameters, for generated.lua.
--
-- It uses the first of these that a function has: its declaration in `about`, its call of
-- tx:check(), and the fields of its arguments that its source mentions.

local host <const>, lib <const> = ...

--- The table that the recipe returns.
function lib.load_recipe(name, source)
  local loaded <const> = {}
  local function require(library)
    if loaded[library] == nil then
      local text <const> = host.source(library) or host.library(library)
      loaded[library] = host.load(library, text or error("there is no recipe " .. library, 2), require)
    end
    return loaded[library]
  end
  return host.load(name, source, require)
end

-- --- declarations and tx:check ---

local parse_type

local function parse_fields(declared)
  local fields <const> = {}
  for name, field in pairs(declared) do
    if name ~= "..." then fields[name] = parse_type(field) end
  end
  return fields
end

function parse_type(declared)
  if type(declared) ~= "table" then declared = { tostring(declared) } end
  if not declared[1] then return { kind = "record", fields = parse_fields(declared) } end
  local kind <const>, mark <const> = declared[1]:match("^(.-)(%??)$")
  return { kind = kind, optional = mark == "?", min = declared.min, max = declared.max,
           one_of = declared.one_of, of = declared.of and parse_type(declared.of),
           fields = declared.fields and parse_fields(declared.fields) }
end

local function declared_fields(module, name)
  local about <const> = module.about
  local declared <const> = type(about) == "table" and about[name]
  if type(declared) ~= "table" or type(declared.args) ~= "table" then return nil end
  return parse_fields(declared.args)
end

-- Runs the function until it calls tx:check. Any other use of `tx` ends it with an error.
local function checked_fields(run)
  local args <const> = {}
  local fields
  local function check(_, checked, types)
    if checked == args then fields = parse_fields(types) end
    error("stop")
  end
  pcall(run, { check = check }, args)
  return fields
end

-- --- guesses from the source ---

local function uses_as_path(text, use)
  return text:find("tx:[%w_]+%(%s*" .. use .. "%s*[,)]") and not text:find("tx:fail%(%s*" .. use) or
         text:find("[=(,]%s*" .. use .. "%s*%.%.%s*[\"']/") or text:find("return%s+" .. use .. "%s*%.%.%s*[\"']/")
end

-- The strings with which the source compares the value.
local function compared_strings(source, name, use)
  local is_enumeration <const> = (" mode kind state status op type role phase "):find(" " .. name .. " ", 1, true)
  local found <const>, seen <const> = {}, { string = true, table = true, number = true, [""] = true }
  for word in source:gmatch((is_enumeration and "" or use) .. "%s*[=~]=%s*[\"']([%w_-]*)[\"']") do
    if not seen[word] then found[#found + 1], seen[word] = word, true end
  end
  if #found == 1 then found[2] = "a" end
  return #found > 0 and found or nil
end

local function is_node_data(text, use)
  return text:find("tx:create%([^,\n]*,%s*" .. use .. "%s*[,)]") or text:find("tx:set%([^,\n]*,%s*" .. use .. "%s*[,)]")
end

local function guess_kind(text, name, use)
  if name:find("path$") or name:find("dir$") or uses_as_path(text, use) then return "path" end
  if text:find("i?pairs%(%s*" .. use) then return "table" end
  if text:find(use .. "%s*[-+*/%%<>]") or text:find("[-+*/%%<>]=?%s*%(?" .. use) or
     text:find(use .. "%s+or%s+%d") or text:find("tostring%(%s*" .. use) or name:find("ms$") then
    return "natural"
  end
  if text:find(use .. "%s*%.%.") or text:find("%.%.%s*" .. use) or is_node_data(text, use) then return "string" end
  if text:find("if%s+" .. use .. "%s+then") and not text:find("[=(,]%s*" .. use) then return "boolean" end
  return "any"
end

local function guess(text, name, expression)
  local use <const> = "%f[%w_]" .. expression:gsub("%.", "%%.") .. "%f[^%w_]"
  local kind <const> = guess_kind(text, name, use)
  return { kind = kind, optional = kind == "boolean" or text:find(use .. "%s+or%s") ~= nil }
end

-- The fields, and whether the argument is a single value instead of a table. A function that passes
-- its arguments on also gets the fields that the `helpers` mention.
local function guessed_fields(body, helpers, source)
  local args <const>, rest <const> = body:match("function[^(]*%(%s*[%w_]+%s*,%s*([%w_]+)[^)]*%)(.*)")
  local fields <const> = {}
  if not args then return fields end
  local is_passed_on <const> = rest:find("[(,]%s*" .. args .. "%s*[,)]")
  local has_fields = false
  for name in (is_passed_on and rest .. helpers or rest):gmatch("%f[%w_]" .. args .. "%.([%a_][%w_]*)") do
    fields[name], has_fields = fields[name] or guess(source, name, args .. "." .. name), true
  end
  if has_fields or not rest:find("%f[%w_]" .. args .. "%f[^%w_]") then return fields end
  return { [args] = guess(rest, args, args) }, true
end

-- The text of each function of the module, and all other text. Comments are removed.
local function split_source(module, source)
  local lines <const>, bodies <const>, is_taken <const> = {}, {}, {}
  for line in (source .. "\n"):gmatch("(.-)\n") do lines[#lines + 1] = line:gsub("%-%-.*", "") end
  for name, run in pairs(module) do
    if type(run) == "function" then
      local first <const>, last <const> = host.outline(run)
      bodies[name] = table.concat(lines, "\n", math.max(first, 1), math.min(last, #lines))
      for i = first, last do is_taken[i] = true end
    end
  end
  local others <const> = {}
  for i, line in ipairs(lines) do others[i] = is_taken[i] and "" or line end
  return bodies, table.concat(others, "\n"), table.concat(lines, "\n")
end

local NUMBER <const> = "(%d+)%f[^%w_.]"
local LIMIT_PATTERNS <const> = {
  "[<>]=?%s*" .. NUMBER, "%f[%w_.](%d+)%s*[<>]", "%f[%w_]%u[%u%d_]*%s*=%s*" .. NUMBER,
  "%f[^\n\0]local [%w_]+[%s<>%a]*=%s*" .. NUMBER, "%f[%w_]or%s+[\"']?" .. NUMBER, "[=(,]%s*(%d+)%s*%-%s*[%a_]",
}

--- The integers above 2 that the code compares with or gives a name, in their order. They are likely limits.
function lib.limits_in(code)
  local limits <const>, seen <const> = {}, {}
  for _, pattern in ipairs(LIMIT_PATTERNS) do
    for digits in code:gmatch(pattern) do
      local limit <const> = math.tointeger(tonumber(digits))
      if limit and limit > 2 and limit < 1 << 40 and not seen[limit] then
        limits[#limits + 1], seen[limit] = limit, true
      end
    end
  end
  return limits
end

--- A list of {name = "RECIPE.FUNCTION", parameters, is_guessed, is_scalar}. A parameter is
-- {name, kind, optional, min, max, one_of, of, fields}. The second result is the source without comments.
function lib.signatures(recipe, source)
  local module <const> = lib.load_recipe(recipe, source)
  local bodies <const>, helpers <const>, code <const> = split_source(module, source)
  local functions <const> = {}
  for name, body in pairs(bodies) do
    if type(name) == "string" and name ~= "cancel" and name:sub(1, 1) ~= "_" then
      local f <const> = { name = recipe .. "." .. name, parameters = {} }
      local fields = declared_fields(module, name) or checked_fields(module[name])
      if not fields then
        f.is_guessed = true
        fields, f.is_scalar = guessed_fields(body, helpers, code)
      end
      for field, parameter in pairs(fields) do
        parameter.name = field
        if (parameter.kind == "string" or parameter.kind == "any") and field:find("^[%w_]+$") then
          local args <const> = body:match("%(%s*[%w_]+%s*,%s*([%w_]+)") or "args"
          local use <const> = "%f[%w_]" .. args .. "%." .. field .. "%f[^%w_]"
          parameter.one_of = parameter.one_of or compared_strings(code, field, use)
          if field == "path" or code:find("tx:get%(" .. use .. "%)") then parameter.kind = "path" end
        end
        f.parameters[#f.parameters + 1] = parameter
      end
      functions[#functions + 1] = f
    end
  end
  return functions, code
end
