-- generator.lua -- what the client generators share: identifiers, string literals and comments.
--
-- Names and texts come from a recipe, so they reach the output only through these functions.

local model <const> = require "model"

local generator <const> = {}

-- --- identifiers ---

-- Splits a name into ASCII words. A name without any is spelled in hexadecimal digits.
local function words(name)
  local found <const> = {}
  for word in name:gsub("([a-z0-9])([A-Z])", "%1 %2"):gmatch("[a-zA-Z0-9]+") do found[#found + 1] = word end
  if #found == 0 then found[1] = "x" .. name:gsub(".", function(c) return ("%02x"):format(c:byte()) end) end
  found[1] = found[1]:gsub("^%d", "n%0")
  return found
end

function generator.snake(name)
  return table.concat(words(name), "_"):lower()
end

function generator.pascal(name)
  return model.join(words(name), function(word) return word:sub(1, 1):upper() .. word:sub(2):lower() end, "")
end

function generator.camel(name)
  return (generator.pascal(name):gsub("^.", string.lower))
end

--- Converts a text of words to a set.
function generator.set(text)
  local set <const> = {}
  for word in text:gmatch("%S+") do set[word] = true end
  return set
end

function generator.reject(format, ...)
  error(format:format(...), 0)
end

-- Sets `id` in each item. Numbering equal identifiers would let a later declaration change the
-- meaning of an existing one, so they are rejected.
local function name_all(items, place, spell, reserved)
  local taken <const> = {}
  for _, item in ipairs(items) do
    local id <const> = spell(item.name)
    item.id = reserved[id] and id .. "_" or id
    if taken[item.id] then
      generator.reject("%s: the names %s and %s both become %s in the generated code; rename one of them", place,
                       model.line(json.encode(taken[item.id])), model.line(json.encode(item.name)), item.id)
    end
    taken[item.id] = item.name
  end
end

-- --- the recipe ---

-- Gives each record inside `t` a type name, and lists it after the records that it contains.
local function collect_records(recipe, style, t, name, place, is_input)
  if t.of then collect_records(recipe, style, t.of, name .. "Item", place .. "[]", is_input) end
  if not t.fields then return end
  t.type, t.place, t.is_input = name, place, is_input
  while recipe.types[t.type] do t.type = t.type .. "_" end
  recipe.types[t.type] = true
  if style.field then name_all(t.fields, place, style.field, style.reserved_fields) end
  for _, field in ipairs(t.fields) do
    collect_records(recipe, style, field, name .. generator.pascal(field.name),
                    place .. "." .. model.line(field.name), is_input)
  end
  recipe.records[#recipe.records + 1] = t
end

local function collect_codes(recipe, style)
  local codes <const> = {}
  for _, f in ipairs(recipe.functions) do
    for _, e in ipairs(f.errors) do
      if not model.find(codes, e.code) then codes[#codes + 1] = { name = e.code } end
    end
  end
  if style.code then name_all(codes, "the error codes of " .. recipe.name, style.code, {}) end
  return codes
end

-- A grant has two methods, so its arguments need no `try`, and its typed result has only the recipe's own
-- fields. Returns everything that needs the name of a method.
local function prepare_methods(recipe)
  local methods <const> = {}
  for _, f in ipairs(recipe.functions) do
    methods[#methods + 1] = f
    if f.grant then
      recipe.has_grants, f.try = true, { name = "try_" .. f.name }
      f.args, f.result = f.args and model.without(f.args, { try = true }), model.own_result(f)
      f.result.optional, f.result.doc = false, nil
      methods[#methods + 1] = f.try
    end
  end
  return methods
end

--- Returns the recipe's model with `class`, `records` and `codes`. Functions, fields and codes get an
-- `id`, and records a `type`. A grant's second method is `try.id`. `style` has the functions `method`,
-- `field` and `code`, which spell a name, and the sets `reserved_methods` and `reserved_fields`.
function generator.prepare(input, style)
  if not input.about._declarations then
    generator.reject("the recipe %s has no declarations; describe its functions in an `about` table", input.recipe)
  end
  local recipe <const> = model.read(input.recipe, input.about, input.only)
  recipe.class = generator.pascal(recipe.name) .. "Client"
  recipe.records, recipe.types = {}, { [recipe.class] = true, ["Async" .. recipe.class] = true }
  name_all(prepare_methods(recipe), "the functions of " .. recipe.name, style.method, style.reserved_methods)
  for _, f in ipairs(recipe.functions) do
    local name <const> = generator.pascal(f.name)
    f.full_name = recipe.name .. "." .. f.name
    if f.args then
      f.args.is_arguments = true
      collect_records(recipe, style, f.args, name .. "Args", "the arguments of " .. f.full_name, true)
    end
    collect_records(recipe, style, f.result, name .. "Result", "the result of " .. f.full_name, false)
  end
  recipe.codes = collect_codes(recipe, style)
  return recipe
end

--- Returns the kind under which a language maps this type: the aliases of strings and integers are resolved.
function generator.kind(t)
  return ({ path = "string", name = "string", natural = "integer", table = "any" })[t.kind] or t.kind
end

--- Whether a value can be absent although its type has no such value of its own.
function generator.is_nullable(t)
  return t.optional and generator.kind(t) ~= "any" and t.kind ~= "nil"
end

-- --- text ---

--- Returns a literal in double quotes. `escape` spells a code point that is not printable ASCII.
function generator.quote(text, escape)
  return '"' .. text:gsub("[\0-\31\"\\\127\194-\244][\128-\191]*", function(c)
    return (c == '"' or c == "\\") and "\\" .. c or escape(utf8.codepoint(c))
  end) .. '"'
end

function generator.record_doc(t)
  return "Holds " .. t.place .. "."
end

function generator.field_doc(field)
  local limits <const> = (field.min or field.max or field.one_of) and " Type: " .. model.describe(field) .. "." or ""
  return (field.doc or "") .. limits
end

--- The paragraphs that describe a function's behavior and its error codes.
function generator.function_doc(f)
  local parts <const> = { "Calls " .. f.full_name .. "." .. (f.waits and " The call can block and wait." or "") }
  if f.grant then parts[1] = "Calls " .. f.full_name .. ", and waits for its grant." end
  parts[#parts + 1] = f.doc
  parts[#parts + 1] = f.result.doc and "Result: " .. f.result.doc
  for _, e in ipairs(f.errors) do parts[#parts + 1] = "Error code " .. e.code .. ": " .. (e.doc or "") end
  return table.concat(parts, "\n\n")
end

function generator.try_doc(f)
  return "Acquires the grant of " .. f.full_name .. " if that is possible without waiting."
end

--- Returns a comment between /** and */, or "" for an empty text. `escape` makes a line safe.
function generator.block_comment(text, indent, escape)
  local lines <const> = model.wrap(text, 96 - #indent)
  if #lines == 0 then return "" end
  if #lines == 1 then return indent .. "/** " .. escape(lines[1]) .. " */\n" end
  return indent .. "/**\n" .. model.join(lines, function(line)
    return indent .. (line == "" and " *" or " * " .. escape(line)) .. "\n"
  end, "") .. indent .. " */\n"
end

--- Replaces each $name in a template. The values are not searched again.
function generator.fill(template, values)
  return (template:gsub("%$([a-z]+)", values))
end

return generator
