-- within.lua -- evaluates Lua in `tidelock shell`. Returns a function that runs a text and prints
-- its values, or returns false if the text continues on the next line.

local tidelock <const>, servers <const>, write <const> = require "tidelock", ...
local DEPTH <const> = 5
local FAILURE <const> = assert(debug.getregistry()["tidelock.error"])

local function written(value, depth)
    if type(value) == "string" then return string.format("%q", value) end
    if type(value) ~= "table" or depth == DEPTH or (getmetatable(value) or {}).__tostring then
        return tostring(value)
    end
    local parts <const>, keys <const> = {}, {}
    for i, one in ipairs(value) do parts[i] = written(one, depth + 1) end
    for key in pairs(value) do
        if math.type(key) ~= "integer" or key < 1 or key > #parts then keys[#keys + 1] = key end
    end
    table.sort(keys, function(a, b) return tostring(a) < tostring(b) end)
    for _, key in ipairs(keys) do
        local name <const> = type(key) == "string" and key:match "^[%a_][%w_]*$" or
            "[" .. written(key, depth + 1) .. "]"
        parts[#parts + 1] = name .. " = " .. written(value[key], depth + 1)
    end
    return "{" .. table.concat(parts, ", ") .. "}"
end

-- A method of the client returns nil and an error instead of raising it. That is a failure too.
local function show(...)
    local first <const>, second <const> = ...
    if first == nil and getmetatable(second) == FAILURE then error(second) end
    local parts <const> = {}
    for i = 1, select("#", ...) do
        local value <const> = select(i, ...)
        parts[i] = type(value) == "string" and value or written(value, 1)
    end
    if #parts > 0 then write(table.concat(parts, "\t") .. "\n") end
end

-- Connects when `c` is first used.
setmetatable(_G, { __index = function(_, name)
    if name ~= "c" then return nil end
    local c <const> = assert(tidelock.connect { servers = servers, session = true })
    rawset(_G, "c", c)
    return c
end })

return function(text)
    local run, why = load("return " .. text, "=lua")
    if not run then run, why = load(text, "=lua") end
    if run then
        show(run())
    elseif why:find "<eof>$" then
        return false
    else
        error(why, 0)
    end
    return true
end
