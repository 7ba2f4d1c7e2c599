-- A recipe for cleanup_test.lua: a wait queue of a user's own.
local cleanup <const> = {}

function cleanup.wait(tx, args)
  tx:enter(args.path)
  return tx:wait("/never")
end

function cleanup.cancel(tx, args)
  tx:leave(args.path)
end

return cleanup
