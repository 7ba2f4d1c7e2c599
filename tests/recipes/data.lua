-- data.lua -- recipes for data_test.lua, which convert tables to text and back.
local data <const> = {}
function data.to_json(_, value) return json.encode(value) end
function data.from_json(_, text) return json.decode(text) end
-- A round trip through each format gives the same value and the same text.
function data.round(_, text)
  local value <const> = json.decode(text)
  local packed <const> = msgpack.encode(value)
  return { json.encode(value), json.encode(msgpack.decode(packed)),
           math.type(value.n) or type(value.n) }
end
function data.odd(_, which)
  local values <const> = {
    nan = 0 / 0, huge = math.huge, f = print or pairs, raw = "\xff", bin = binary("x"),
    map = map { 1, 2 }, list = array {}, empty = {}, none = { null, 1 }, float = 3.0, tiny = 5e-324,
    third = 1 / 3, least = math.mininteger, keys = { [3] = "c", b = 1, a = 2 },
  }
  return json.encode(values[which])
end
function data.packed()
  local text <const> = string.pack("<i4s1d", -2, "abc", 0.5)
  return { #text, string.unpack("<i4s1d", text) }
end
function data.fails(_, how)
  if how == "text" then error({ message = "sold out", code = "sold_out", left = 0 }) end
  if how == "table" then error({ code = "sold_out", left = 0 }) end
  error({ "none" })
end
return data
