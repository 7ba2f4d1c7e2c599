-- chaos.lua -- a recipe that runs the random programs of chaos_test.lua. They write, call, wait and
-- fail, and the values that they write contain the programs of the reacting triggers.
--
-- Tree      /a/<key>  {v, next = program, last = program}, as JSON; v 0 does not validate
--           /b/<key>  the same, of calls that wait
--           /log/...  what the functions that react heard
-- A program is a list of {"put", key, value}, {"del", key}, {"call", program}, {"try", program}
-- and {"fail"}; as an argument it is JSON, for it is nested deep. `next` runs when the value is
-- written, `last` when its node is deleted.
local chaos <const> = {}

chaos.on = {
  { path = "/a/*", validate = "_judge" },
  { path = "/a/*", react = "_follow" },
  { path = "/b/*", react = "_follow" },
}

local function run(tx, program)
  for _, step in ipairs(program) do
    local what <const>, arg <const> = step[1], step[2]
    if what == "put" and tx:exists("/a/" .. arg) then
      tx:set("/a/" .. arg, json.encode(step[3]))
    elseif what == "put" then
      tx:create("/a/" .. arg, json.encode(step[3]))
    elseif what == "del" then
      if tx:exists("/a/" .. arg) then tx:delete("/a/" .. arg) end
    elseif what == "call" then
      tx:call("inner.run", json.encode(arg))
    elseif what == "try" then
      pcall(tx.call, tx, "inner.run", json.encode(arg))
    else
      tx:fail("the program fails")
    end
  end
end

function chaos.run(tx, program) run(tx, json.decode(program)) end

function chaos.await(tx, args)
  local found <const> = tx:get("/a/" .. args.key)
  if found then return found end
  if not tx:exists("/b/" .. args.id) then tx:create("/b/" .. args.id, args.ask) end
  return tx:wait("/a/" .. args.key)
end

function chaos._judge(tx, event)
  if event.data and json.decode(event.data).v == 0 then tx:fail("that is no value") end
end

function chaos._follow(tx, event)
  tx:create("/log/", ("%s %s %s>%s"):format(event.kind, event.path, event.before, event.data),
            { sequential = true })
  if event.data then run(tx, json.decode(event.data).next or {})
  elseif event.before then run(tx, json.decode(event.before).last or {}) end
end

return chaos
