-- wire.lua -- the driver's lines: MessagePack in hexadecimal digits. The module's own codec is private.
local tidelock <const> = require "tidelock"
local wire <const> = {}

local BINARY <const>, LIST <const> = {}, getmetatable(tidelock.array {})

--- Marks a string as bin. Any other string is sent as str if it is valid UTF-8.
function wire.binary(text)
  return type(text) == "string" and setmetatable({ text }, BINARY) or text
end

--- An array that may be empty or contain nil.
function wire.list(...)
  return setmetatable(table.pack(...), LIST)
end

local function pack(value)
  local kind <const> = math.type(value) or type(value)
  if value == nil or value == tidelock.null then return "\xc0" end
  if kind == "boolean" then return value and "\xc3" or "\xc2" end
  if kind == "integer" then return string.pack(">Bi8", 0xd3, value) end
  if kind == "float" then return string.pack(">Bd", 0xcb, value) end
  if kind == "string" then return string.pack(">Bs4", utf8.len(value) and 0xdb or 0xc6, value) end
  if getmetatable(value) == BINARY then return string.pack(">Bs4", 0xc6, value[1]) end
  local parts <const> = {}
  if getmetatable(value) == LIST or value[1] ~= nil then
    for i = 1, value.n or #value do parts[i] = pack(value[i]) end
    return string.pack(">BI4", 0xdd, #parts) .. table.concat(parts)
  end
  for key, member in pairs(value) do parts[#parts + 1] = pack(key) .. pack(member) end
  return string.pack(">BI4", 0xdf, #parts) .. table.concat(parts)
end

local SCALARS <const> = { [0xc4] = ">s1", [0xc5] = ">s2", [0xc6] = ">s4", [0xca] = ">f", [0xcb] = ">d",
                          [0xcc] = ">I1", [0xcd] = ">I2", [0xce] = ">I4", [0xcf] = ">I8", [0xd0] = ">i1",
                          [0xd1] = ">i2", [0xd2] = ">i4", [0xd3] = ">i8", [0xd9] = ">s1", [0xda] = ">s2",
                          [0xdb] = ">s4" }

local function unpack(bytes, at)
  local tag <const> = bytes:byte(at)
  at = at + 1
  if tag < 0x80 or tag >= 0xe0 then return tag < 0x80 and tag or tag - 0x100, at end
  if tag == 0xc0 then return nil, at end
  if tag == 0xc2 or tag == 0xc3 then return tag == 0xc3, at end
  if SCALARS[tag] then return string.unpack(SCALARS[tag], bytes, at) end
  if tag >= 0xa0 and tag < 0xc0 then return string.unpack("c" .. tag - 0xa0, bytes, at) end
  local result <const>, is_map <const>, count = {}, tag < 0x90 or tag >= 0xde, tag & 0x0f
  if tag >= 0xdc then count, at = string.unpack(tag % 2 == 0 and ">I2" or ">I4", bytes, at) end
  for i = 1, count do
    local key = i
    if is_map then key, at = unpack(bytes, at) end
    result[key], at = unpack(bytes, at)
  end
  return is_map and result or tidelock.array(result), at
end

local HEX_OF <const>, BYTE_OF <const> = {}, {}
for byte = 0, 255 do
  HEX_OF[string.char(byte)], BYTE_OF[("%02x"):format(byte)] = ("%02x"):format(byte), string.char(byte)
end

function wire.decode(line)
  return (unpack(line:gsub("..", BYTE_OF), 1))
end

function wire.encode(value)
  return (pack(value):gsub(".", HEX_OF))
end

return wire
