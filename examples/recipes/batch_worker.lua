-- batch_worker.lua -- one of many that do the parts of a batch; see batch.lua.
--
--     tidelock recipe put batch.lua
--     tidelock call batch.begin '{"path": "/batch", "parts": ["north", "south"]}'
--     TIDELOCK_SERVERS=host:port,... lua5.4 batch_worker.lua NAME
--
-- It ends when all parts are done, by whomever.

local tidelock <const> = require "tidelock"

local name <const> = arg[1] or error "usage: batch_worker.lua NAME"

-- The work itself: whatever makes a result of a part.
local function work(part)
  return part:upper()
end

local client <close> = assert(tidelock.connect { session = true, timeout_ms = 30000 })
while true do
  local part <const>, err <const> = client:call("batch.next", { path = "/batch" }) -- waits
  assert(not err, err)
  if not part then break end
  local result <const> = { path = "/batch", item = part.item, token = part.token,
                           result = work(part.value) }
  if assert(client:call("batch.finish", result)).done then print(name, part.value) end
end
