--- Lends out the children of PATH/devices. Each is lent at most once in `cool_down` milliseconds.
-- @module pool
local pool <const> = { about = {} }

pool.about.borrow = {
  grant = { exclusive = { "result.device" } },
  waits = true,
  args = { path = "path", cool_down = { "natural?", max = 3600000 } },
  result = { device = "name" },
}
--- Waits for a free device.
-- @param tx
-- @param args
function pool.borrow(tx, args)
  local holder <const>, wait <const>, device <const> = tx:take_turn(args.path, { any_of = args.path .. "/devices" })
  if not holder then return wait end
  local grant <const> = tx:grant(holder, nil, { min_hold = args.cool_down })
  grant.device = device
  return grant
end

return pool
