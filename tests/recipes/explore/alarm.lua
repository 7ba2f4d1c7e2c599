-- A change between two polls: an outage that ends before the next check is never counted.
-- Bug: invariant violated
local alarm <const> = { on = { { every = 10000, run = "_check" } } }

function alarm.report(tx, args)
  if not tx:exists("/state") then tx:create("/state", "up") end
  tx:set("/state", args.state)
  if args.state == "down" and not tx:exists("/outage") then tx:create("/outage") end --!
end

function alarm._check(tx)
  local was_down <const> = tx:get("/state") == "down" or tx:exists("/outage")
  if was_down and not tx:exists("/alarm") then tx:create("/alarm") end
end

return alarm
