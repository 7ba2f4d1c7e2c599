-- A limit that only operators write. A waiter must also wait for the setting.
-- Bug: lost wake-up
local setting <const> = {}

function setting.enter(tx, args)
  tx:check(args, { path = "path" })
  if tx:count(args.path) >= tonumber(tx:get("/config/max") or "1") then
    return tx:wait(args.path, "/config/max") --! return tx:wait(args.path)
  end
  return tx:create(args.path .. "/" .. tx.id, "", { ephemeral = true, parents = true })
end

return setting
