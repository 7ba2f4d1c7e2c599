-- partitions_worker.lua -- one of several workers that read a stream's partitions; see
-- partitions.lua.
--
--     tidelock recipe put partitions.lua
--     tidelock call partitions.set '{"path": "/stream", "count": 8}'
--     TIDELOCK_SERVERS=host:port,... lua5.4 partitions_worker.lua NAME
--
-- It runs until it is stopped. Start as many as you like.

local tidelock <const> = require "tidelock"

local name <const> = arg[1] or error "usage: partitions_worker.lua NAME"

-- Advances a partition's offset. The guard rejects the write if the partition has moved to another
-- worker.
local function read_on(client, grant)
  local path <const> = "/offsets/" .. grant.partition
  local offset <const> = tonumber(client:get(path) or "0") + 1
  if offset == 1 then
    assert(client:create(path, "1", { parents = true, guard = grant }))
  else
    assert(client:set(path, tostring(offset), { guard = grant }))
  end
end

local client <close> = assert(tidelock.connect { session = true })
local mine <const> = {}
while true do
  local change <const>, err <const> = client:call("partitions.next", { path = "/stream" }, { wait_ms = 200 })
  if not change and err.code ~= "timeout" then error(err) end
  for _, grant in ipairs(change and change.give or {}) do
    mine[grant.partition] = nil
    assert(client:call("partitions.release", grant))
    print(name, "gives", grant.partition)
  end
  for _, grant in ipairs(change and change.take or {}) do
    mine[grant.partition] = grant
    print(name, "takes", grant.partition)
  end
  io.stdout:flush()
  for _, grant in pairs(mine) do read_on(client, grant) end
end
