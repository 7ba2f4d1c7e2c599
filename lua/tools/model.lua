-- model.lua -- converts an `about` table, which lua/api/schema.c has validated, to one regular form.
--
-- recipe    { name, doc, functions }
-- function  { name, declared, doc, role, waits, args = record or nil, result = type, errors, grant }
-- grant     { release, exclusive }. The function's args include `try`, and its result `path` and `token`.
-- type      { kind, optional, doc, min, max, one_of, of = type, fields, open }
-- field     a type with a `name`. Required fields come first, beginning with `path`.
-- error     { code, doc, fields }

local model <const> = {}

local read_type

local function rank(field)
  return (field.optional and 2 or 0) + (field.name == "path" and 0 or 1)
end

local function read_fields(declared)
  local fields <const> = {}
  for name, one in pairs(declared) do
    if name ~= "..." then
      fields[#fields + 1] = read_type(one)
      fields[#fields].name = name
    end
  end
  table.sort(fields, function(a, b)
    if rank(a) ~= rank(b) then return rank(a) < rank(b) end
    return a.name < b.name
  end)
  return fields, declared["..."] ~= nil
end

local OPTIONS <const> = { doc = true, check = true, min = true, max = true, unit = true, of = true, fields = true,
                          one_of = true }

-- A server sends the keys of a map as strings, so { "kind", option = ... } arrives with the key "1". A
-- record with a field of that name differs by its other keys.
local function has_kind(declared)
  if declared[1] then return true end
  local has_options = false
  for key in pairs(declared) do
    if key ~= "1" and not OPTIONS[key] then return false end
    has_options = has_options or key ~= "1"
  end
  return has_options and type(declared["1"]) == "string"
end

-- Expands the short forms of a type.
local function long_form(declared)
  if type(declared) == "string" then return { declared } end
  return has_kind(declared) and declared or { "record", fields = declared }
end

function read_type(short)
  local declared <const> = long_form(short)
  local kind <const>, mark <const> = (declared[1] or declared["1"]):match("^(%l+)(%??)$")
  local t <const> = { kind = kind, optional = mark == "?", doc = declared.doc, min = declared.min,
                      max = declared.max, one_of = declared.one_of }
  if declared.of then t.of = read_type(declared.of) end
  if declared.fields then t.fields, t.open = read_fields(declared.fields) end
  return t
end

local GRANT_FIELDS <const> = { path = true, paths = true, token = true, remaining = true, release_with = true }

local TRY <const> = { "boolean?", doc = "If true, the call returns nil instead of waiting." }

-- Returns a record's type, with the implied fields that its declaration does not list.
local function with_fields(declared, implied)
  local t <const> = read_type(declared)
  local fields <const> = {}
  for name, one in pairs(implied) do fields[name] = one end
  for name, one in pairs(long_form(declared).fields or {}) do fields[name] = one end
  t.kind, t.fields = "record", (read_fields(fields))
  return t
end

local function read_signature(d)
  if not d.grant then return d.args and read_type(d.args), read_type(d.result or "any") end
  return d.args and with_fields(d.args, { try = TRY }),
         with_fields(d.result or "record?", { path = "path", token = "integer" })
end

local function read_function(name, declared)
  local d <const> = declared or {}
  local args <const>, result <const> = read_signature(d)
  local errors <const> = {}
  for code, one in pairs(d.errors or {}) do
    local entry <const> = type(one) == "string" and { doc = one } or one
    errors[#errors + 1] = { code = code, doc = entry.doc, fields = (read_fields(entry.fields or {})) }
  end
  return { name = name, declared = declared ~= false, doc = d.doc, role = d.role, waits = d.waits,
           args = args, result = result, errors = errors, grant = d.grant }
end

--- Reads all functions, or the one that `only` names.
function model.read(name, about, only)
  if only and (about[only] == nil or only:sub(1, 1) == "_") then
    error(("the recipe %s has no function %s"):format(name, only), 0)
  end
  local functions <const> = {}
  for key, declared in pairs(about) do
    if key:sub(1, 1) ~= "_" and (only or key) == key then
      functions[#functions + 1] = read_function(key, declared)
    end
  end
  return { name = name, doc = about._doc, functions = functions }
end

--- Returns a copy of a record's type without the fields whose names are in a set.
function model.without(t, names)
  if not t.fields then return t end
  local copy <const> = { kind = t.kind, optional = t.optional, doc = t.doc, open = t.open, fields = {} }
  for _, field in ipairs(t.fields) do
    if not names[field.name] then copy.fields[#copy.fields + 1] = field end
  end
  return copy
end

--- Returns a function's result without the fields that any grant may have.
function model.own_result(f)
  return model.without(f.result, GRANT_FIELDS)
end

--- Returns the item of a list that has this name.
function model.find(list, name)
  for _, item in ipairs(list) do
    if item.name == name then return item end
  end
end

--- Applies `convert` to each item, and joins the results.
function model.join(list, convert, separator)
  local parts <const> = {}
  for _, item in ipairs(list) do parts[#parts + 1] = convert(item) end
  return table.concat(parts, separator or ", ")
end

local function is_invisible(c)
  return c <= 0x20 or (c >= 0x7f and c <= 0x9f) or (c >= 0x2028 and c <= 0x202e) or
         (c >= 0x2066 and c <= 0x2069) or c == 0xfeff
end

--- Returns the text as one line, without characters that terminals and compilers interpret.
function model.line(text)
  local visible <const> = (text or ""):gsub("[\0-\31\127\194-\244][\128-\191]*", function(c)
    return is_invisible(utf8.codepoint(c)) and " " or c
  end)
  return (visible:gsub(" +", " "):gsub("^ ", ""):gsub(" $", ""))
end

--- Returns the lines of a text that is wrapped at `width`. An empty line separates paragraphs.
function model.wrap(text, width)
  local lines <const> = {}
  for paragraph in ((text or "") .. "\n\n"):gmatch("(.-)\n%s*\n") do
    local line
    for word in model.line(paragraph):gmatch("[^ ]+") do
      if not line and #lines > 0 then lines[#lines + 1] = "" end
      if line and #line + 1 + #word > width then
        lines[#lines + 1], line = line, word
      else
        line = line and line .. " " .. word or word
      end
    end
    lines[#lines + 1] = line
  end
  return lines
end

local function bounds(t)
  local unit <const> = (t.kind == "string" or t.kind == "bytes") and " bytes" or t.of and " elements" or ""
  local min <const> = t.min or t.kind == "natural" and 0
  if t.max and min then return min .. " to " .. t.max .. unit end
  if t.max then return "at most " .. t.max .. unit end
  return t.min and "at least " .. t.min .. unit
end

--- Describes a type for people, such as "{id: name, tags?: list of string}".
function model.describe(t)
  local text = t.kind
  if t.one_of then
    text = model.join(t.one_of, function(value) return model.line(json.encode(value)) end, " | ")
  elseif t.of then
    text = t.kind .. " of " .. (t.of.optional and "(" .. model.describe(t.of) .. " or nil)" or model.describe(t.of))
  elseif t.fields then
    text = "{" .. model.join(t.fields, function(field)
      return model.line(field.name) .. (field.optional and "?: " or ": ") .. model.describe(field)
    end) .. (t.open and (#t.fields > 0 and ", ..." or "...") or "") .. "}"
  end
  return bounds(t) and text .. " (" .. bounds(t) .. ")" or text
end

return model
