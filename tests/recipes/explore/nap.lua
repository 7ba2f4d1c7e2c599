-- A call returns once a stored time has come.
-- Bug: late wake-up
local nap <const> = {}

function nap.wait(tx)
  local left <const> = tonumber(tx:get("/due")) - tx:now()
  if left <= 0 then return true end
  return tx:wait("/due", { within = left }) --!  return tx:wait("/due", { within = left * 1000 })
end

return nap
