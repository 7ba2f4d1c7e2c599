--- Applies one `tx` function to a range of a family's members: see shape.h.
-- @module load
local load <const> = {}

local WITHOUT_DATA <const> = { exists = true, churn = true, join = true }

-- string.rep() takes as long for one byte as for a kilobyte.
local function filler(size)
  return ("x"):rep(1024):rep(size // 1024) .. ("x"):rep(size % 1024)
end

-- Each attempt builds and deletes another subtree.
local function rebuild(tx, path, children)
  local top <const> = path .. "-" .. tx:now()
  for _ = 1, 500000 do end
  for i = 1, children do tx:create(top .. "/" .. i, "", { parents = true }) end
  return tx:delete_tree(top)
end

local function apply(tx, job, path, data)
  if job.op == "rebuild" then return rebuild(tx, job.directory:match("^/%w+") .. "/r", job.size) end
  if job.op == "join" then
    local group <const> = "/a/groups/" .. tx.id .. "-" .. path:match("/(%d+)x*$")
    return tx:call("registry.join", { path = group, id = "m", health_timeout = 150 })
  end
  if job.op == "churn" then return tx:delete(tx:create(path .. "c", "", job.options)) end
  if job.op == "reserve" then return tx:reserve(job.directory, data) end
  if job.op == "put" and tx:exists(path) then return tx:set(path, data) end
  if job.op == "put" or job.op == "create" then return tx:create(path, data, job.options) end
  if job.op == "set" then return tx:set(path, data) end
  if job.op == "later" then return tx:later(job.size, "run", job.later) end
  return tx[job.op](tx, path)
end

function load.run(tx, job)
  local data <const> = not WITHOUT_DATA[job.op] and filler(job.size) or nil
  local results <const> = {}
  for i = job.first, job.first + job.count - 1 do
    local path <const> = ("%s/%05d%s"):format(job.directory, i, job.padding)
    local result <const> = apply(tx, job, path, data)
    if job.returns then results[#results + 1] = result end
  end
  if job.waits then
    tx:exists(job.directory)
    return tx:wait()
  end
  for _ = 1, job.burns do end
  return results
end

function load.cancel(tx, job)
  for _ = 1, job.burns do end
  if job.cancels then tx:create(job.directory .. "/c", filler(job.size), { sequential = true }) end
end

return load
