-- A capacity that small weights never fill. Shrinking a holder's weight does not change its parent.
-- Bug: lost wake-up
local weights <const> = {}

local WEIGHT <const> = { "natural", min = 1, max = 100 }

weights.about = {
  _declarations = 1,
  acquire = { waits = true, args = { path = "path", weight = WEIGHT }, result = { id = "name" } },
  shrink = { args = { path = "path", id = "name" }, result = "nil" },
}

function weights.acquire(tx, args)
  local used, nodes <const> = 0, { args.path }
  for i, name in ipairs(tx:exists(args.path) and tx:children(args.path) or {}) do
    nodes[i + 1] = args.path .. "/" .. name
    used = used + tonumber((tx:get(nodes[i + 1])))
  end
  if used + args.weight > 100 then
    return tx:wait(table.unpack(nodes)) --! return tx:wait(args.path)
  end
  tx:create(args.path .. "/" .. tx.id, tostring(args.weight), { ephemeral = true, parents = true })
  return { id = tx.id }
end

function weights.shrink(tx, args)
  if tx:exists(args.path .. "/" .. args.id) then tx:set(args.path .. "/" .. args.id, "1") end
end

return weights
