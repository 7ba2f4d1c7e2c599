-- waiting.lua -- recipes for waiting_test.lua: wait for /go, and fail when it comes; wait
-- until all of some nodes are gone.

local waiting <const> = {}
function waiting.wait(tx, args)
  local place <const> = "/p/" .. tx.id
  if tx:get("/go") then tx:fail("no") end
  if not tx:exists(place) then tx:create(place, nil, { ephemeral = true, parents = true }) end
  return tx:wait("/go")
end
-- Until it is so late, or /now is there.
function waiting.sleep(tx, args)
  if tx:now() >= args.till then return tx:now() end
  if tx:exists("/now") then return "woken" end
  return tx:wait("/now", { within = args.till - tx:now() })
end
function waiting.cancel(tx, args)
  local place <const> = "/p/" .. tx.id
  if tx:exists(place) then tx:delete(place) end
end
function waiting.gone(tx, paths)
  for _, path in ipairs(paths) do
    if tx:exists(path) then return tx:wait_gone(table.unpack(paths)) end
  end
  return "gone"
end
function waiting.clear(tx, path)
  if not tx:exists("/go") then return tx:wait("/go") end
  tx:delete_tree(path)
  return "cleared"
end
function waiting.nothing(tx, paths)
  return tx:wait_gone(table.unpack(paths))
end
return waiting
