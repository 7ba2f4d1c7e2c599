-- owners.lua -- a recipe that does whatever its arguments say, for owners_test.lua.
local owners <const> = {}

function owners.get(tx, args) return tx:get(args.path) end
function owners.set(tx, args) tx:set(args.path, "changed") end
function owners.try(tx, args) return (pcall(tx.set, tx, args.path, "changed")) end
function owners.list(tx, args) return tx:children(args.path) end
function owners.wait(tx, args) return tx:wait(args.path) end
function owners.call(tx, args) return tx:call(args.name, args.args) end
function owners.user(tx) return tx.user end

function owners.cancel(tx, args)
  if args.undo then tx:set(args.undo, "changed") end
end

return owners
