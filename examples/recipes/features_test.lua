-- features_test.lua -- the rules of features.lua.
local function of(t, user) return t:query("features.of", { user = user }).value.on end

test("a flag is enabled for listed users or for a percentage", function(t)
  t:create("/features")
  t:create("/features/dark", '{"users": ["ann"]}')
  t:equal({ of(t, "ann"), of(t, "bob") }, { { "dark" }, {} })
  t:set("/features/dark", '{"percent": 30}')
  local had, count = {}, 0
  for i = 1, 200 do
    had[i] = #of(t, "user" .. i) == 1
    count = count + (had[i] and 1 or 0)
  end
  t:ok(count > 30 and count < 90, count)
  t:set("/features/dark", '{"percent": 60}')
  for i = 1, 200 do t:ok(not had[i] or #of(t, "user" .. i) == 1) end
end)

test("an invalid flag is rejected", function(t)
  t:create("/features")
  for data, why in pairs { ["{"] = "expected an object key", ['{"percent": 101}'] = "0 to 100",
                           ['{"precent": 5}'] = "precent" } do
    local good <const>, refusal <const> = pcall(t.create, t, "/features/dark", data)
    t:ok(not good and tostring(refusal):find(why, 1, true), refusal)
  end
end)

test("a waiting call returns after each change", function(t)
  t:create("/features")
  local ann <const> = t:session()
  local call <const> = ann:start("features.changed", { since = 0 })
  t:ok(call:waits())
  t:create("/features/dark", '{"on": true}')
  local next <const> = ann:start("features.changed", { since = call:value() })
  t:ok(next:waits())
  t:set("/features/dark", '{"on": false}')
  t:ok(next:value() > call:value())
end)
