-- Two waiting calls wake each other forever, because each writes what the other waits for.
-- Bug: no termination
local echo <const> = {}

function echo.listen(tx, args)
  tx:check(args, { path = "path" })
  if not tx:exists(args.path) then tx:create(args.path) end
  local _ = tx:get(args.path) --! tx:set(args.path, "listening")
  return tx:wait(args.path)
end

return echo
