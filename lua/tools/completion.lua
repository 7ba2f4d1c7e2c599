-- completion.lua -- prints candidates as lines of "WORD\tDESCRIPTION": a recipe's functions, or,
-- for the function `input.only`, the ways to continue the JSON text `input.text`.

local model <const> = require "model"

local function candidate(word, doc)
  local text <const> = model.line(doc)
  return word .. "\t" .. (text:match("^(.-%.) ") or text) .. "\n"
end

-- Returns the offset of the outermost object's last member, and the names that precede it.
local function last_member(text)
  local depth, start, names, at = 0, 1, {}, 1
  while at <= #text do
    local c <const> = text:sub(at, at)
    if c == '"' then
      repeat at = at + (text:sub(at, at) == "\\" and 2 or 1) until at > #text or text:sub(at, at) == '"'
    elseif c == "{" or c == "[" then
      depth = depth + 1
    elseif c == "}" or c == "]" then
      depth = depth - 1
    end
    if depth == 1 and (c == "," or c == "{") then
      names[text:sub(start, at):match('^%s*(".-")%s*:') or ""], start = true, at + 1
    end
    at = at + 1
  end
  return depth == 1 and (text:find("%S", start) or #text + 1) or nil, names
end

local function arguments(args, text)
  local start <const>, used <const> = last_member(text)
  if not args or not start then return "" end
  local before <const>, member <const> = text:sub(1, start - 1), text:sub(start)
  local name <const>, colon <const> = member:match('^(".-")(%s*:%s*)')
  return model.join(args.fields, function(field)
    local key <const> = json.encode(field.name)
    if not name and not used[key] then
      return candidate(before .. key .. ":", field.doc or model.describe(field))
    end
    local values <const> = key == name and (field.one_of or field.kind == "boolean" and { true, false })
    return model.join(values or {}, function(value)
      return candidate(before .. key .. colon .. json.encode(value))
    end, "")
  end, "")
end

return function(input)
  local recipe <const> = model.read(input.recipe, input.about, input.only)
  if input.only then return arguments(recipe.functions[1].args, input.text == "" and "{" or input.text) end
  return model.join(recipe.functions, function(f) return candidate(recipe.name .. "." .. f.name, f.doc) end, "")
end
