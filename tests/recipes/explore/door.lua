-- Calls pass a door one after another, once it is open.
-- Bug: leftover node
local door <const> = {}

function door.pass(tx)
  local _, ahead <const> = tx:place("/door")
  if ahead or not tx:exists("/open") then
    tx:enter("/door")
    return tx:wait(ahead or "/open")
  end
  tx:leave("/door") --!
  return true
end

function door.open(tx)
  if not tx:exists("/open") then tx:create("/open") end
end

function door.cancel(tx) tx:leave("/door") end

return door
