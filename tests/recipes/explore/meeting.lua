-- Clients wait for each other. One that gives up stays on the list of those who are present.
-- Bug: leftover node
local meeting <const> = {}

function meeting.join(tx, args)
  tx:check(args, { path = "path", size = "natural" })
  local present <const> = args.path .. "/present"
  if not tx:exists(present .. "/" .. tx.id) then
    tx:create(present .. "/" .. tx.id, nil, { ephemeral = true, parents = true })
  end
  if tx:count(present) >= args.size then return true end
  return tx:wait(present)
end

function meeting.cancel(tx, args)
  tx:delete(args.path .. "/present/" .. tx.id) --! local _ = tx, args
end

return meeting
