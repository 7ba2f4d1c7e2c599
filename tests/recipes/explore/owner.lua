-- A stale actor: a worker whose task was reassigned can still store its result.
-- Bug: step failed
local owner <const> = {}

function owner.assign(tx)
  if tx:exists("/task") then return nil end
  tx:create("/task", nil, { ephemeral = true })
  return { token = tx.zxid }
end

function owner.report(tx, args)
  local stat <const> = tx:stat("/task")
  return stat ~= nil and stat.czxid == args.token --! return stat ~= nil and args.token ~= nil
end

return owner
