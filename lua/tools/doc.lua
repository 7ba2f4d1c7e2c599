-- doc.lua -- prints a recipe's documentation. `input.text` is "markdown", or nil for plain text.

local model <const> = require "model"

local WIDTH <const> = 88

-- Collects { name, doc } for the documented fields inside a type.
local function collect_notes(t, prefix, notes)
  if t.of then
    if t.of.doc then notes[#notes + 1] = { name = prefix .. "[]", doc = t.of.doc } end
    collect_notes(t.of, prefix .. "[]", notes)
  end
  for _, field in ipairs(t.fields or {}) do
    local name <const> = (prefix == "" and "" or prefix .. ".") .. model.line(field.name)
    if field.doc then notes[#notes + 1] = { name = name, doc = field.doc } end
    collect_notes(field, name, notes)
  end
  return notes
end

local function summary(recipe, f)
  local parts <const> = { f.declared and (f.doc or "") or "This function has no declaration." }
  if f.waits and not parts[1]:find("[Ww]ait") then parts[#parts + 1] = "The call can block and wait." end
  if f.grant then
    parts[#parts + 1] = ("The result is %s grant%s."):format(f.grant.exclusive and "an exclusive" or "a",
      f.grant.release and ", which `" .. recipe.name .. "." .. model.line(f.grant.release) .. "` releases" or "")
  end
  if f.role then parts[#parts + 1] = "Role: " .. model.line(f.role) .. "." end
  return (table.concat(parts, " "):gsub("^ ", ""))
end

-- A description such as "Nil if the path is unused." makes the remark redundant.
local function nil_remark(t)
  return t.optional and not (t.doc or ""):find("^Nil ") and ", or nil" or ""
end

local function arguments_note(args)
  if not args then return "The arguments are not declared." end
  if args.open then return "Additional arguments are allowed." end
  return #args.fields == 0 and "The function takes no arguments." or nil
end

-- --- plain text ---

local function put_text(out, text, indent)
  for _, line in ipairs(model.wrap(text, WIDTH - #indent)) do
    out[#out + 1] = line == "" and "" or indent .. line
  end
end

local function put_notes(out, t, prefix, indent)
  for _, note in ipairs(collect_notes(t, prefix, {})) do put_text(out, note.name .. ": " .. note.doc, indent) end
end

local function plain_function(out, recipe, f)
  out[#out + 1] = recipe.name .. "." .. f.name
  put_text(out, summary(recipe, f), "  ")
  if not f.declared then return end
  out[#out + 1] = "\n  arguments:"
  for _, field in ipairs(f.args and f.args.fields or {}) do
    put_text(out, field.name .. (field.optional and " (optional): " or ": ") .. model.describe(field), "    ")
    put_text(out, field.doc, "        ")
    put_notes(out, field, model.line(field.name), "        ")
  end
  put_text(out, arguments_note(f.args), "    ")
  out[#out + 1] = "  result:"
  put_text(out, model.describe(f.result) .. nil_remark(f.result), "    ")
  put_text(out, f.result.doc, "        ")
  put_notes(out, f.result, "", "        ")
  if #f.errors > 0 then out[#out + 1] = "  errors:" end
  for _, e in ipairs(f.errors) do
    put_text(out, e.code .. (#e.fields > 0 and " " .. model.describe(e) or ""), "    ")
    put_text(out, e.doc, "        ")
  end
end

-- --- Markdown ---

local function code(text)
  return text:find("`", 1, true) and "`` " .. text .. " ``" or "`" .. text .. "`"
end

local function row(...)
  return "| " .. model.join({ ... }, function(cell) return (model.line(cell):gsub("|", "\\|")) end, " | ") .. " |"
end

local function with_notes(t, prefix)
  return (t.doc or "") .. " " .. model.join(collect_notes(t, prefix, {}), function(note)
    return code(note.name) .. ": " .. note.doc
  end, " ")
end

local function markdown_arguments(out, args)
  if args and #args.fields > 0 then
    out[#out + 1] = "\n| Argument | Type | Description |\n|---|---|---|"
    for _, field in ipairs(args.fields) do
      out[#out + 1] = row(code(field.name), model.describe(field) .. (field.optional and ", optional" or ""),
                          with_notes(field, field.name))
    end
  end
  if arguments_note(args) then out[#out + 1] = "\n" .. arguments_note(args) end
end

local function markdown_function(out, recipe, f)
  out[#out + 1] = "### " .. code(recipe.name .. "." .. f.name)
  if summary(recipe, f) ~= "" then out[#out + 1] = "\n" .. summary(recipe, f) end
  if not f.declared then return end
  markdown_arguments(out, f.args)
  out[#out + 1] = "\n" .. model.line("Result: " .. code(model.describe(f.result)) ..
                                     nil_remark(f.result) .. ". " .. with_notes(f.result, ""))
  if #f.errors > 0 then out[#out + 1] = "\n| Error code | Fields | Meaning |\n|---|---|---|" end
  for _, e in ipairs(f.errors) do
    out[#out + 1] = row(code(e.code), #e.fields > 0 and code(model.describe(e)) or "", with_notes(e, ""))
  end
end

return function(input)
  local recipe <const> = model.read(input.recipe, input.about, input.only)
  local markdown <const>, out <const> = input.text == "markdown", {}
  if not input.only then
    if markdown then
      out[1] = "## " .. recipe.name .. (recipe.doc and "\n\n" .. recipe.doc or "")
    else
      put_text(out, recipe.name .. (recipe.doc and " -- " .. recipe.doc or ""), "")
    end
  end
  for _, f in ipairs(recipe.functions) do
    if #out > 0 then out[#out + 1] = "" end
    (markdown and markdown_function or plain_function)(out, recipe, f)
  end
  return table.concat(out, "\n") .. "\n"
end
