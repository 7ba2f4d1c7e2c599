-- cancel.lua -- a recipe for cancel_test.lua: a waiting call holds a seat, which `cancel` returns.
local seats <const> = {}

local function add(tx, by) tx:call("counter.add", { path = "/held", by = by }) end

function seats.reserve(tx)
  local mark <const> = "/marks/" .. tx.id
  if tx:exists("/fail") then tx:fail("failed") end
  if tx:exists("/confirmed") then return true end
  if not tx:exists(mark) then
    tx:create(mark, nil, { ephemeral = true, parents = true })
    add(tx, 1)
  end
  return tx:wait("/confirmed", "/fail")
end

function seats.cancel(tx, args)
  tx:delete("/marks/" .. tx.id) -- fails if the session's nodes are gone already
  add(tx, -1)
  for _ = 1, args and args.work or 0 do tx:validate("/x") end
  assert(not (args and args.breaks))
end

return seats
