-- A timer assumes that its node still exists. No client receives the error.
-- Bug: script error
local reminder <const> = {}

function reminder.set(tx, args)
  tx:check(args, { path = "path" })
  if tx:exists(args.path) then return end
  tx:create(args.path, "set", { ephemeral = true })
  tx:later(20000, "_ring", args)
end

function reminder._ring(tx, args)
  if tx:exists(args.path) then tx:set(args.path, "rung") end --! tx:set(args.path, "rung")
end

return reminder
