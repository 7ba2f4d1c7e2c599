--- Lets one host per rack go down at a time, and at most a tenth of the fleet.
-- @module reboot
local reboot <const> = { about = {} }

reboot.about.acquire = {
  grant = {
    conflicts = function(a, b) return a.rack == b.rack end,
    capacity = function(args) return math.max(1, args.fleet // 10) end,
  },
  waits = true,
  args = { path = "path", rack = "name", fleet = { "natural", min = 1, doc = "The number of hosts." } },
}
--- Waits until a host of this rack may go down.
-- @param tx
-- @param args
function reboot.acquire(tx, args)
  tx:claim(args.path)
  local holder <const>, wait <const> = tx:take_turn(args.path)
  return holder and tx:grant(holder) or wait
end

return reboot
