test("JSON becomes tables, and these the same JSON again", function(t)
  for _, text in ipairs {
    '{"a":[1,2,{"b":true}],"n":1}', '{"a":[],"b":{},"n":1.5}', '{"n":-9223372036854775808}',
    '{"n":"\\"\\\\\\n\\u0001 ä€😀"}', '{"a":[null,1],"n":1e+100}',
  } do
    local got <const> = t:call("data.round", text)
    t:equal({ got[1], got[2] }, { text, text })
  end
  t:equal(t:call("data.round", '{"n":2}')[3], "integer")
  t:equal(t:call("data.round", '{"n":2.0}')[3], "float")
end)

test("a number is written by the fewest digits that give it again, and read as it was", function(t)
  for _, text in ipairs {
    "0.1", "0.3", "0.30000000000000004", "-0.0", "0.0001", "1e-05", "0.00012", "99999999.5", "123456789012.5",
    "123456.789012", "3.141592653589793", "4.94065645841247e-324", "1.7976931348623157e+308", "-2.5", "0.999999", "1.0",
  } do
    t:equal(t:call("data.round", "[" .. text .. "]")[1], "[" .. text .. "]")
  end
  for _ = 1, 500 do
    local n <const> = t:random(1 << 40) / 10 ^ t:random(9)
    local text <const> = t:call("data.round", ("[%.17g]"):format(n))[1]
    t:equal(tonumber(text:match("[^%[%]]+")) - n, 0.0)
  end
end)

test("two members of one name are an error, however large the object is", function(t)
  for _, count in ipairs { 0, 1, 30, 31, 32, 33, 70 } do
    local parts <const> = { '"a":1' }
    for i = 1, count do parts[#parts + 1] = ('"m%d":%d'):format(i, i) end
    parts[#parts + 1] = '"a":2'
    t:refused(t:start("data.from_json", "{" .. table.concat(parts, ",") .. "}"), 'the key "a" twice')
  end
  t:refused(t:start("data.from_json", ('{"%s":1,"%s":2}'):format(("x"):rep(50), ("x"):rep(50))), "twice")
  t:refused(t:start("data.from_json", '{"a":1,"\\u0061":2}'), "twice")
  t:equal(#t:call("data.from_json", "[" .. ("1,"):rep(199) .. "1]"), 200)
end)

test("blanks, escapes and nulls are read as the standard says", function(t)
  t:equal(t:call("data.from_json", ' { "a" : "\\u00e4\\uD83D\\uDE00\\/" , "b" : null } \n'),
          { a = "ä😀/" })
  t:equal(t:call("data.from_json", "-0.5e1"), -5.0)
end)

test("what is no JSON is refused with its line", function(t)
  for text, why in pairs {
    ['{"a":1\n,}'] = "line 2: expected an object key",
    ["[1,2"] = "expected , or ] in an array",
    ["[1] 2"] = "unexpected text after", ["01"] = "unexpected text after", ["nul"] = "expected a value",
    [""] = "expected a value", ['"\\ud800"'] = "incomplete UTF-16 surrogate pair",
    ["9223372036854775808"] = "does not fit in 64 bits", ["1e999"] = "too large", ['"a\nb"'] = "unescaped control",
    [("["):rep(100)] = "nested too deep", ["-"] = "invalid number", ["'a'"] = "expected a value",
  } do
    local call <const> = t:start("data.from_json", text)
    t:refused(call, why)
    t:equal(call:error().name, "bad_params")
  end
end)

test("values keep their kind, and what has none in JSON is refused", function(t)
  for which, want in pairs {
    map = '{"1":1,"2":2}', list = "[]", empty = "{}", none = "[null,1]", float = "3.0",
    tiny = "4.94065645841247e-324", third = "0.3333333333333333", least = "-9223372036854775808",
    keys = '{"3":"c","a":2,"b":1}',
  } do
    t:equal(t:call("data.odd", which), want)
  end
  for which, why in pairs {
    nan = "NaN", huge = "infinite", f = "a value of type function", raw = "not valid UTF-8", bin = "binary",
  } do
    local call <const> = t:start("data.odd", which)
    t:refused(call, "script_failed")
    t:ok(call:error().message:find(why, 1, true), why)
    t:ok(not pcall(t.refused, t, call, why), "t:refused accepts a Lua error only by its name")
  end
end)

test("string.pack writes numbers and strings", function(t)
  t:equal(t:call("data.packed"), { 16, -2, "abc", 0.5, 17 })
end)

test("a table that is raised reaches the caller as its text and details", function(t)
  local text <const>, bare <const> = t:start("data.fails", "text"), t:start("data.fails", "table")
  t:equal({ text:error().name, text:error().message }, { "script_failed", "script_failed: sold out" })
  t:equal(text:error().details, { message = "sold out", code = "sold_out", left = 0 })
  t:refused(bare, 'script_failed: {"code":"sold_out","left":0}')
  t:equal(bare:error().details.left, 0)
end)

test("a decoded array stays an array when it is emptied, and can still become a map", function(t)
  t:create("/tidelock/recipes/lists", [[return { f = function(_, args)
    local all = { args, json.decode("[1]"), msgpack.decode(msgpack.encode { 1 }) }
    for _, list in ipairs(all) do list[1] = nil end
    local keyed = json.decode("[1]")
    keyed[1], keyed.a = nil, 1
    return json.encode { msgpack.decode(msgpack.encode(all)), all, keyed, map(args),
                         array(json.decode("[1.0]")) }
  end }]])
  t:equal(t:call("lists.f", { 1 }), '[[[],[],[]],[{},[],[]],{"a":1},{},[1.0]]')
end)
