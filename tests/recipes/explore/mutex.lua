-- A lock that is declared as a grant. tests/unit/recipes/explore_grants.sh plants bugs in it.
--
-- Tree      <path>/line/0000000042  ephemeral; the ID of a waiting call, or "held"
local mutex <const> = {}

mutex.about = {
  _declarations = 1,
  acquire = { grant = { release = "release", exclusive = true }, waits = true, args = { path = "path" } },
  release = { args = { path = "path", token = "integer" } },
}

local function find(tx, line, wanted)
  for name, data in tx:each(line) do
    if data == wanted then return line .. "/" .. name end
  end
end

function mutex.acquire(tx, args)
  local line <const> = args.path .. "/line"
  local mine <const> = find(tx, line, tx.id) or
                       tx:create(line .. "/", tx.id, { ephemeral = true, sequential = true, parents = true })
  if find(tx, line, "held") or tx:first(line) ~= mine then return tx:wait(line) end
  tx:set(mine, "held")
  return { path = mine, token = tx:stat(mine).czxid }
end

function mutex.cancel(tx, args)
  local mine <const> = args.path and find(tx, args.path .. "/line", tx.id)
  if mine then tx:delete(mine) end
end

function mutex.release(tx, args)
  local stat <const> = tx:stat(args.path)
  if not stat or stat.czxid ~= args.token or tx:get(args.path) ~= "held" then return false end
  tx:delete(args.path)
  return true
end

return mutex
