local PATH <const> = "/tidelock/recipes/shared_text"
local function source(word)
  return 'return { greet = function(name) return "' .. word .. ', " .. name end }'
end

test("a recipe uses the code of another, loaded once", function(t)
  t:equal(t:call("shared.greet", "Ann"), "hello, Ann")
  t:refused(t:start("shared.late"), "require must be called at the top level of a recipe")
end)

test("a new version of the library counts from the next call on", function(t)
  t:create(PATH, source("good day"))
  t:equal(t:call("shared.greet", "Ann"), "good day, Ann")
  t:set(PATH, source("hi"))
  t:equal(t:call("shared.greet", "Ann"), "hi, Ann")
end)

test("a call that waits goes on with the version that it began with", function(t)
  t:create(PATH, source("one"))
  local call <const> = t:session():start("shared.wait")
  t:set(PATH, source("two"))
  t:new_leader()
  t:create("/go")
  t:equal(call:value(), "one, you")
  t:equal(t:session():start("shared.wait"):value(), "two, you")
end)

test("what cannot be required is told when the recipe is put", function(t)
  local function put(name, text) return pcall(t.create, t, "/tidelock/recipes/" .. name, text) end
  local _, why = put("a", 'local b = require "none" return { f = function() return b end }')
  t:ok(tostring(why):find("there is no recipe none; upload it first", 1, true), why)
  _, why = put("c", 'require "c" return { f = function() end }')
  t:ok(tostring(why):find("c requires itself", 1, true), why)
end)
