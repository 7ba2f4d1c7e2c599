-- events.lua -- recipes for events_test.lua, with triggers that fire each other.
local events <const> = {}

events.on = {
  { path = "/audit/**", react = "_note" },
  { path = "/in/*", react = "_count" },
  { path = "/ask/*", react = "_answer" },
  { path = "/workers/*", react = "_open_jobs" },
  { path = "/open/*", react = "_announce" },
  { path = "/open/*", validate = "_is_job" },
}

local NUMBERED <const> = { sequential = true, parents = true }

-- Records the old and the new value.
function events._note(tx, event)
  tx:create("/notes/", ("%s %s %s>%s"):format(event.kind, event.path, event.before, event.data),
            NUMBERED)
end

-- Calls a recipe that has arguments of its own, which calls another.
function events._count(tx)
  tx:call("counter.add", { path = "/seen", by = 5 })
end

function events._answer(tx, event)
  if event.kind ~= "create" then return end
  tx:create("/answer", event.path, { parents = true })
  if tx:exists("/busy") then tx:delete("/busy") end
end

-- Waits for what the function above writes in the same transaction.
function events.ask(tx)
  if tx:exists("/answer") then return tx:get("/answer") end
  if not tx:exists("/ask/me") then tx:create("/ask/me", nil, { parents = true }) end
  return tx:wait("/answer")
end
function events.ask_gone(tx)
  if not tx:exists("/busy") then return "gone" end
  if not tx:exists("/ask/me") then tx:create("/ask/me", nil, { parents = true }) end
  return tx:wait_gone("/busy")
end
function events.ask_read(tx)
  local answer <const> = tx:get("/answer")
  if answer then return answer end
  if not tx:exists("/ask/me") then tx:create("/ask/me", nil, { parents = true }) end
  return tx:wait()
end

-- Writes the same path in every way.
function events.write(tx)
  tx:create("/audit/a", "1", { parents = true })
  tx:set("/audit/a", "2")
  tx:touch("/audit/a")
  tx:set("/audit/a", "3")
  tx:delete("/audit/a")
  tx:create("/audit/a", "4")
  tx:delete_tree("/audit")
end
function events.overwrite(tx)
  tx:set("/audit/a", "2")
  tx:call("counter.add", { path = "/audit/n" })
  tx:call("counter.add", { path = "/audit/n" })
  tx:set("/audit/a", null)
end

-- Reopens the jobs of a dead worker. The trigger that announces them may fail.
function events.begin(tx, args)
  tx:create("/workers/" .. args.name, nil, { ephemeral = true, parents = true })
end
function events._open_jobs(tx, event)
  if event.kind ~= "delete" then return end
  local held <const> = "/held/" .. event.path:match("[^/]+$")
  for job in function() return tx:first(held) end do
    tx:create("/open/", tx:get(job), NUMBERED)
    tx:delete(job)
  end
end
function events._announce(tx, event)
  if event.kind ~= "create" then return end
  tx:create("/news/", event.data, NUMBERED)
  if event.data == "secret" then error("nothing is said of " .. event.path) end
end
function events._is_job(tx, event)
  if event.data == "junk" then tx:fail("no job") end
end

-- Takes the children one by one until none is left.
function events.take_all(tx, args)
  local count = 0
  for path in function() return tx:first(args.path) end do
    tx:delete(path)
    count = count + 1
  end
  return count
end
-- Returns the number of names in one page, and the cursor.
function events.page(tx, args)
  local names <const> = tx:children(args.path, args.after, 10000)
  return { count = #names, last = names[#names] }
end
-- The same with the data, as far as one call gets.
function events.walk(tx, args)
  local count, last = 0, nil
  for name, data in tx:each(args.path, args.after) do
    if data == "stop" or count == args.limit then break end
    count, last = count + 1, name
    if args.delete then tx:delete(args.path .. "/" .. name) end
  end
  return { count = count, last = last }
end
function events.fill(tx, args)
  for _ = 1, args.count do tx:create(args.path .. "/", nil, NUMBERED) end
end
return events
