-- A lock that ends at a stored time. Nothing is written at that time, so a waiter needs `within`.
-- Bug: lost wake-up
local lease <const> = {}

function lease.acquire(tx, args)
  tx:check(args, { path = "path", ttl_ms = "natural" })
  local left <const> = tonumber(tx:get(args.path) or "0") - tx:clock()
  if left > 0 then
    return tx:wait(args.path, { within = math.max(left, 10) }) --! return tx:wait(args.path)
  end
  if tx:exists(args.path) then tx:delete(args.path) end
  tx:create(args.path, tostring(tx:clock() + args.ttl_ms), { parents = true })
  return { token = tx.zxid }
end

function lease.release(tx, args)
  tx:check(args, { path = "path", token = "integer" })
  if (tx:stat(args.path) or {}).czxid == args.token then tx:delete(args.path) end
end

return lease
