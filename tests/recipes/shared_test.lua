local PATH <const> = "/tidelock/recipes/shared_text"
local function source(word)
  return 'return { greet = function(name) return "' .. word .. ', " .. name end }'
end

test("a recipe uses the code of another, loaded once", function(t)
  t:equal(t:call("shared.greet", "Ann"), "hello, Ann")
  t:refused(t:start("shared.late"), "script_failed: shared:7: require() must be called at the top level of a recipe")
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

local RECIPES <const> = "/tidelock/recipes/"
local function library(value) return "return { value = function() return " .. value .. " end }" end

-- A recipe whose function `sum` adds up the values of the libraries lib1 to libCOUNT.
local function user_of(count)
  return ([[
    local all = {}
    for i = 1, %d do all[i] = require("lib" .. i) end
    return { sum = function()
      local sum = 0
      for _, one in ipairs(all) do sum = sum + one.value() end
      return sum
    end }]]):format(count)
end

test("a change of any of several libraries applies to the next call", function(t)
  for i = 1, 3 do t:create(RECIPES .. "lib" .. i, library(0)) end
  t:create(RECIPES .. "user", user_of(3))
  t:equal(t:call("user.sum"), 0)
  for i = 3, 1, -1 do
    t:set(RECIPES .. "lib" .. i, library(1))
    t:equal(t:call("user.sum"), 4 - i)
  end
end)

test("a change of a library's own library applies to the next call", function(t)
  t:create(RECIPES .. "inner", library(1))
  t:create(RECIPES .. "lib1", 'local inner = require "inner" ' .. library("inner.value()"))
  t:create(RECIPES .. "user", user_of(1))
  t:equal(t:call("user.sum"), 1)
  t:set(RECIPES .. "inner", library(2))
  t:equal(t:call("user.sum"), 2)
end)

test("a recipe may load 16 libraries, but not 17", function(t)
  for i = 1, 17 do t:create(RECIPES .. "lib" .. i, library(1)) end
  t:create(RECIPES .. "user", user_of(16))
  t:equal(t:call("user.sum"), 16)
  local _, why = pcall(t.set, t, RECIPES .. "user", user_of(17))
  t:ok(tostring(why):find("more than 16 libraries", 1, true), why)
end)

test("libraries that require each other are rejected", function(t)
  t:create(RECIPES .. "lib1", library(1))
  t:create(RECIPES .. "lib2", 'require "lib1" ' .. library(2))
  local _, why = pcall(t.set, t, RECIPES .. "lib1", 'require "lib2" ' .. library(1))
  t:ok(tostring(why):find("lib1 requires itself: lib1 -> lib2 -> lib1", 1, true), why)
end)
