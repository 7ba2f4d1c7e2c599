local ENDS <const> = {
  timeout = function(t) t:advance(9000) end,
  cancellation = function(_, _, call) call:cancel() end,
  ["failed run"] = function(t) t:create("/fail") end,
  ["closed session"] = function(_, s) s:close() end,
  ["expired session"] = function(t, s)
    s:vanish()
    t:advance(3000)
  end,
}

for name, finish in pairs(ENDS) do
  test("cancel runs once after a " .. name .. ", also under a new leader", function(t)
    local s <const> = t:session(2000)
    local call <const> = s:start("cancel.reserve", nil, 8000)
    t:new_leader()
    t:equal(t:get("/held"), "1")
    finish(t, s, call)
    t:ok(call:error())
    t:equal({ t:get("/held"), t:children("/marks") }, { "0", {} })
    local runs <const> = t:runs()
    s:close()
    t:equal(t:runs(), runs)
  end)
end

test("cancel does not run for a call that has returned or that fails in its first run", function(t)
  local s <const> = t:session()
  s:start("cancel.reserve")
  t:create("/confirmed")
  t:create("/fail")
  t:refused(s:start("cancel.reserve"), "failed")
  s:close()
  t:equal({ t:get("/held"), t:runs() }, { "1", 3 })
end)

test("every call of a session is cancelled, however many budgets that takes", function(t)
  local s <const> = t:session()
  for _ = 1, 20 do s:start("cancel.reserve", { work = 2000 }) end
  s:close()
  t:equal(t:get("/held"), "0")
end)

test("a cancel that fails writes nothing, and the session still ends", function(t)
  local s <const> = t:session()
  s:start("cancel.reserve", { breaks = true })
  s:start("cancel.reserve")
  s:close()
  t:equal({ t:get("/held"), t:children("/marks") }, { "1", {} })
end)
