-- scale.lua -- creates the nodes for scale_test.lua, many in each call.
local scale <const> = {}

function scale.create(tx, args)
  for i = args.first, args.last do tx:create(args.path .. "/" .. i, args.data, { parents = true }) end
end

function scale.offer(tx, args)
  for i = args.first, args.last do tx:call("offers.make", { name = tostring(i), ms = 1000 }) end
end

return scale
