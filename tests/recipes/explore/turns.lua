-- A fair lock. A waiter watches the place ahead of it, but the holder of a lock has no place. The
-- bug needs three clients and a cancellation.
-- Bug: lost wake-up
local turns <const> = {}

function turns.enter(tx, args)
  tx:check(args, { path = "path" })
  local holder <const> = args.path .. "/holder"
  local mine <const>, ahead <const> = tx:place(args.path)
  if not ahead and not tx:exists(holder) then
    tx:leave(args.path)
    tx:create(holder, nil, { ephemeral = true, parents = true })
    return { path = holder, token = tx.zxid }
  end
  local place <const> = mine or tx:enter(args.path, ahead or holder)
  return tx:wait(ahead or holder, place) --! return tx:wait(tx:get(place))
end

function turns.leave(tx, args)
  tx:check(args, { path = "path", token = "integer" })
  if (tx:stat(args.path) or {}).czxid == args.token then tx:delete(args.path) end
end

function turns.cancel(tx, args)
  tx:leave(args.path)
end

return turns
