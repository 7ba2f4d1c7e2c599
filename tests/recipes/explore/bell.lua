-- Workers take items in their order of arrival. The bug needs calls that are resent out of order.
-- Bug: lost wake-up
local bell <const> = {}

function bell.add(tx)
  tx:create("/items/", "", { sequential = true, parents = true })
  tx:set("/bell", "")
end

function bell.take(tx)
  local _, ahead <const> = tx:place("/workers")
  local item <const> = not ahead and tx:first("/items")
  if not item then
    tx:enter("/workers")
    return tx:wait(ahead or "/bell") --!    return tx:wait("/bell")
  end
  tx:leave("/workers")
  tx:delete(item)
  return true
end

function bell.cancel(tx) tx:leave("/workers") end

return bell
