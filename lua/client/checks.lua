-- checks.lua -- checks the arguments of methods, and raises errors with the caller's line.

local _, shared <const> = ...

-- "integer" and "float" for numbers. A whole one, such as 10 / 2, counts as an integer.
local function kind_of(value)
  if type(value) ~= "number" then return type(value) end
  return value % 1 == 0 and "integer" or "float"
end

-- What a caller gave wrong is told with the caller's line.
local function check(value, kind, name)
  if kind_of(value) ~= kind then
    error(("%s must be of type %s, not %s"):format(name, kind, type(value)), 3)
  end
end

local function check_optional(value, kind, name)
  if value ~= nil and kind_of(value) ~= kind then
    error(("%s must be of type %s, not %s"):format(name, kind, type(value)), 3)
  end
end

-- A duration is rounded up to a millisecond, and a negative delay is 0.
local function whole_ms(name, value)
  if type(value) ~= "number" or not tostring(name):find("_ms$") then return value end
  if name == "delay_ms" and value < 0 then return 0 end
  return value >= 0 and math.ceil(value) or value
end

-- Only those options that are there to be given; a misspelt one must not be overlooked.
local function check_options(options, kinds)
  if options == nil then return {} end
  if type(options) ~= "table" then
    error("options must be of type table, not " .. type(options), 3)
  end
  local checked <const> = setmetatable({}, getmetatable(options) and { __index = options })
  for name, given in pairs(options) do
    local kind <const>, value <const> = kinds[name], whole_ms(name, given)
    if not kind then error("unknown option " .. tostring(name), 3) end
    checked[name] = kind == "integer" and math.tointeger and math.tointeger(value) or value
    if kind_of(value) ~= kind then
      if name == "guard" then error("guard must be a grant, an array of grants or tidelock.UNGUARDED", 3) end
      error(("the option %s must be of type %s"):format(name, kind), 3)
    end
  end
  return checked
end

-- The options of a method that can wait.
local function accepts(kinds)
  kinds.scope = "userdata"
  return kinds
end

shared.check, shared.check_optional, shared.check_options = check, check_optional, check_options
shared.whole_ms, shared.accepts, shared.PLAIN = whole_ms, accepts, accepts {}
