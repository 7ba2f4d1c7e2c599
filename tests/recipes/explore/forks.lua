-- A deadlock: two calls take the same two nodes in opposite orders.
-- Bug: no termination
local forks <const> = {}

function forks.take(tx, names)
  table.sort(names) --!
  for _, name in ipairs(names) do
    if not tx:exists(name) then tx:create(name, tx.id, { ephemeral = true }) end
    if tx:get(name) ~= tx.id then return tx:wait(name) end
  end
  return true
end

function forks.cancel(tx, names)
  for _, name in ipairs(names) do
    if tx:get(name) == tx.id then tx:delete(name) end
  end
end

return forks
