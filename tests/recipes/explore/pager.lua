-- A call waits for an acknowledgement, and escalates once if that takes long.
-- Bug: call is not idempotent
local pager <const> = {}

function pager.wait(tx)
  local mine <const> = tx:place("/pages")
  if tx:exists("/ack") then return tx:leave("/pages") end
  if not mine then tx:later(5000, "_escalate") end --!  tx:later(5000, "_escalate")
  tx:enter("/pages")
  return tx:wait("/ack")
end

function pager.ack(tx)
  if not tx:exists("/ack") then tx:create("/ack") end
end

function pager.cancel(tx) tx:leave("/pages") end
function pager._escalate(tx) tx:call("counter.add", { path = "/escalations" }) end

return pager
