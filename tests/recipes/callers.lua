-- callers.lua -- a recipe that does whatever its arguments say, for callers_test.lua.
local callers <const> = {}

function callers.run(tx, args) return tx[args.method](tx, table.unpack(args.args)) end
function callers.call(tx, args) return tx:call(args.name, args.args) end
function callers.who(tx) return { user = tx.user, caller = tx.caller } end

return callers
