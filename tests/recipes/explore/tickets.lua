-- A waiting call takes another place in the line each time it runs.
-- Bug: call is not idempotent
local tickets <const> = {}

function tickets.wait(tx, args)
  tx:check(args, { path = "path" })
  if tx:exists(args.path .. "/open") then
    tx:leave(args.path)
    return true
  end
  tx:enter(args.path) --! tx:create(args.path .. "/line/", nil, { parents = true, sequential = true, ttl = 9000 })
  return tx:wait(args.path .. "/open")
end

function tickets.open(tx, args)
  tx:check(args, { path = "path" })
  tx:create(args.path .. "/open", nil, { parents = true })
end

function tickets.cancel(tx, args)
  tx:leave(args.path)
end

return tickets
