-- later.lua -- a recipe for later_test.lua: one-shot timers.
local later <const> = {}

function later.set(tx, args)
  tx:later(args.ms, args.name or "_note", args.value)
  if args.fail then tx:fail("changed its mind") end
end

function later._note(tx, value, event)
  local text <const> = json.encode(value) .. " " .. event.kind
  assert(tx:now() >= event.due)
  tx:create("/ran/", text, { sequential = true, parents = true })
end

function later._guarded(tx, value, event)
  later._note(tx, value, event)
  assert(tx:exists("/allowed"))
end

function later._countdown(tx, n)
  tx:call("counter.add", { path = "/steps" })
  if n > 1 then tx:later(0, "_countdown", n - 1) end
end

function later.wait(tx)
  if not tx:exists("/set") then
    tx:create("/set")
    tx:later(60000, "_note", 0)
  end
  return tx:wait()
end

return later
