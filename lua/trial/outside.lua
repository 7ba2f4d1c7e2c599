-- outside.lua -- writes from outside the recipe, such as an operator's change of a setting.
--
-- The search with generated steps collects the paths that calls read and that the recipe
-- writes. If a path is read but never written, a second search also writes it directly. Such a write
-- may break any assumption of the recipe, so that search reports only lost wake-ups.

local host <const>, lib <const> = ...

local PATHS_MAX <const> = 4
local VALUES_MAX <const> = 12
local WRITES <const> = { create = true, set = true, delete = true, delete_tree = true, touch = true, enter = true }

-- --- which nodes belong to someone else ---

local function has_word(text, word)
  return text:find("%f[%w_]" .. word:gsub("%p", "%%%0") .. "%f[^%w_]") ~= nil
end

local function has_any(text, words)
  for word in pairs(words) do
    if has_word(text, word) then return true end
  end
  return false
end

local function is_in_literal(code, name)
  return code:find("[\"'/]" .. name:gsub("%p", "%%%0") .. "[\"'/]") ~= nil and not name:find("^%d+$")
end

local function split_at_commas(text)
  local parts <const> = {}
  for part in text:gsub("%b()", function(inner) return (inner:gsub(",", " ")) end):gmatch("[^,]+") do
    parts[#parts + 1] = part
  end
  return parts
end

-- The name, and the variables and helper functions that build a path from it.
local function aliases_of(code, name)
  local words <const> = { [name] = true }
  local helper
  for line in code:gmatch("[^\n]+") do
    helper = line:match("function%s+[%w_]-[.:]?([%w_]+)%s*%(") or helper
    local returned <const> = line:match("return%s(.*)")
    if helper and returned and not returned:find("tx:") and has_any(returned, words) then words[helper] = true end
    local names <const>, values <const> = line:gsub("<const>", ""):match("^%s*([%w_,%s]-)=([^=].*)")
    local expressions <const> = split_at_commas(values or "")
    for i, variable in ipairs(split_at_commas(names or "")) do
      local value <const> = expressions[i] or ""
      if not value:find("tx:") and has_any(value, words) then words[variable:match("([%w_]*)%s*$")] = true end
    end
    for field, value in line:gmatch("[{,]%s*([%a_][%w_]*)%s*=([^=][^,}]*)") do
      if not value:find("tx:") and not (names or ""):find(",") and has_any(value, words) then words[field] = true end
    end
  end
  words[""] = nil
  return words
end

-- Whether a function that gets `tx` is defined in the source, and neither writes nor passes `tx` on.
local function only_reads(code, name)
  local rest <const> = code:match("function%s+" .. name:gsub("%p", "%%%0") .. "%s*%b()(.*)")
  if not rest then return false end
  local body <const> = rest:match("^(.-)\n[%a ]*function%s") or rest
  for method in body:gmatch("tx:([%w_]+)") do
    if WRITES[method] then return false end
  end
  return not body:find("[(,]%s*tx%s*[,)]")
end

-- The search may not have reached the line that writes the node.
local function source_writes(code, name)
  local words <const> = aliases_of(code, name)
  for callee, at in code:gmatch("([%a_][%w_.:]*)()%(") do
    local arguments <const> = (code:match("^%b()", at) or ""):sub(2, -2)
    if WRITES[callee:match("tx:(.*)") or ""] then
      if has_any(split_at_commas(arguments)[1] or "", words) then return true end
    elseif arguments:find("^%s*tx%s*,") and has_any(arguments, words) and not only_reads(code, callee) then
      return true
    end
  end
  return false
end

-- `written` has the written paths and their ancestors. `verdicts` caches what the source says about each
-- name, because a recipe may read thousands of paths.
local function is_foreign(spec, path, written, verdicts)
  if written[path] or path == "/" or (path .. "/"):find("^/tidelock/") or path:find("%d%d%d%d%d%d") then
    return false
  end
  while path ~= "" do
    local parent <const>, name <const> = path:match("(.*)/(.*)")
    if verdicts[name] == nil then
      verdicts[name] = is_in_literal(spec.code, name) and (source_writes(spec.code, name) and "own" or "foreign")
    end
    if verdicts[name] then return verdicts[name] == "foreign" end
    if written[parent] then return false end -- it is one of the recipe's items
    path = parent
  end
  return true -- the whole path is an argument
end

-- A function that never succeeded might have written the node, unless the source spells out its path.
local function is_certain(spec, path)
  return not spec.has_rejected_step or spec.code:find("[\"']" .. path:match("/[^/]*"):gsub("%p", "%%%0") .. "[\"'/]")
end

--- Adds the paths that runs have used to the sets in `seen`.
function lib.collect_paths(seen)
  host.collect_paths(seen.awaited, seen.unawaited, seen.read, seen.written)
end

--- The paths for a second search, or nil. Those that a call reads without waiting for them come first.
function lib.outside_paths(spec)
  local seen <const>, written <const>, paths <const> = spec.seen_paths, {}, {}
  local is_listed <const>, verdicts <const> = {}, {}
  if not spec.code:find("tx:wait") and not spec.code:find("require") then return nil end
  lib.collect_paths(seen)
  for path in pairs(seen.written) do
    while path ~= "" and not written[path] do written[path], path = true, path:match("(.*)/") end
  end
  -- A flag such as "paused" may be read only by runs that then return, until it is set.
  for _, read in ipairs { seen.unawaited, seen.awaited, seen.read } do
    for path in pairs(read) do
      if not is_listed[path] and is_foreign(spec, path, written, verdicts) then
        is_listed[path] = true
        if #paths < PATHS_MAX and is_certain(spec, path) then
          paths[#paths + 1] = path
        elseif read == seen.unawaited then
          lib.note(spec, path, ("changes to %s were not tested, because no step writes this node. A waiting call " ..
                                "reads the node but does not pass it to tx:wait(), so a change would not wake the " ..
                                "call"):format(path))
        end
      end
    end
  end
  return #paths > 0 and paths or nil
end

-- --- what to write ---

-- JSON objects that have every field that the source mentions.
local function json_values(code)
  local fields <const>, values <const> = {}, {}
  for field in code:gmatch("[%w_)]%.([%a_][%w_]*)") do fields[field] = true end
  for i, value in ipairs { "0", "100", "true", "false" } do
    local members <const> = {}
    for field in pairs(fields) do
      if not code:find("%." .. field .. "%s*%(") then members[#members + 1] = ('"%s":%s'):format(field, value) end
    end
    values[i] = "{" .. table.concat(members, ",") .. "}"
  end
  return values
end

local function plausible_values(code)
  local values <const>, seen <const> = {}, { string = true, table = true, number = true }
  local function add(value)
    if not seen[value] and #values < VALUES_MAX then values[#values + 1], seen[value] = value, true end
  end
  add("0")
  add("2")
  if code:find("json%.decode") then
    for _, value in ipairs(json_values(code)) do add(value) end
  end
  for word in code:gmatch("[=~]=%s*[\"']([%w_-]*)[\"']") do add(word) end
  add(tostring(math.max(100, 2 * (lib.limits_in(code)[1] or 0))))
  if not code:find("tonumber") then add("a") end
  return values
end

--- Sets or creates the node, or deletes it if `data` is nil. Returns false if nothing would change.
function lib.write_outside(path, data)
  local current <const>, stat <const> = host.read(path)
  if data == nil and not stat or data ~= nil and data == current then return false end
  if data == nil then
    host.delete(0, path)
  elseif stat then
    host.set(0, path, data)
  else
    host.create(0, path, data, { parents = true })
  end
end

--- Turns off the checks that an outside write can fail in a correct recipe.
function lib.allow_outside_writes(spec)
  spec.always, spec.eventually, spec.finally, spec.keeps, spec.completes = nil, nil, nil, nil, nil
  spec.ignored.exclusion, spec.ignored.token_order, spec.ignored.release = true, true, true
  spec.ignored.stale_token, spec.ignored.dead_session, spec.ignored.order = true, true, true
  spec.ignored.script_error, spec.ignored.leftover, spec.ignored.not_idempotent = true, true, true
  spec.ignored.late_wakeup, spec.has_outside_writes = true, true
end

--- A step that writes one of the paths, or a child of one if the recipe looks at children.
function lib.outside_step(code, paths)
  local values <const>, writes <const> = plausible_values(code), {}
  for _, path in ipairs(paths) do
    writes[#writes + 1] = { path }
    for _, value in ipairs(values) do writes[#writes + 1] = { path, value } end
    if code:find("tx:children") or code:find("tx:count") or code:find("tx:first") then
      writes[#writes + 1], writes[#writes + 2] = { path .. "/a", "" }, { path .. "/a" }
    end
  end
  return function(_, _, _, run)
    local path <const>, data <const> = table.unpack(writes[host.choose(#writes)])
    if run.lines then run.line = ("run:write(%s, %s)"):format(lib.literal(path), lib.literal(data)) end
    return lib.write_outside(path, data)
  end
end
