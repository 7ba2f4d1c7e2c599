--- An election in which candidates of the preferred zone go first, and ask another zone's leader to step down.
-- @module zoned
local zoned <const> = { about = {} }

local PREFERRED <const>, GRACE_MS <const> = "eu-west", 30000

zoned.about.campaign = {
  grant = { exclusive = true, order = function(a, b) return a.zone == PREFERRED and b.zone ~= PREFERRED end },
  waits = true,
  args = { path = "path", zone = "name", value = "string?" },
}
--- Waits until the caller leads.
-- @param tx
-- @param args
function zoned.campaign(tx, args)
  tx:claim(args.path, "election") -- observers of an election can follow this one
  local leader <const>, zone <const> = args.path .. "/leader", args.path .. "/zone"
  if args.zone == PREFERRED and tx:get(zone) ~= PREFERRED then tx:revoke(leader, { grace = GRACE_MS }) end
  local is_mine <const>, wait <const> = tx:take_turn(args.path, leader)
  if not is_mine then return wait end
  if tx:exists(zone) then tx:delete(zone) end
  tx:create(zone, args.zone, { attached = true, parents = true })
  return tx:grant(leader, args.value)
end
return zoned
