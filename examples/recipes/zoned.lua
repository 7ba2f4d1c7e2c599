--- An election in which candidates of the preferred zone go first. A leader is never deposed for them.
-- @module zoned
local zoned <const> = { about = {} }

local PREFERRED <const> = "eu-west"

zoned.about.campaign = {
  grant = { exclusive = true, order = function(a, b) return a.zone == PREFERRED and b.zone ~= PREFERRED end },
  waits = true,
  args = { path = "path", zone = "name", value = "string?" },
}
--- Waits until the caller leads.
-- @param tx
-- @param args
function zoned.campaign(tx, args)
  tx:claim(args.path)
  local leader <const> = args.path .. "/leader"
  local is_mine <const>, wait <const> = tx:take_turn(args.path, leader)
  return is_mine and tx:grant(leader, args.value) or wait
end

return zoned
