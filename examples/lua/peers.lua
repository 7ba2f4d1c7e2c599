-- peers.lua -- a member of a group that knows who else is up, and where.
--
--     TIDELOCK_SERVERS=host:port,... lua5.4 peers.lua ID ADDRESS
--
-- It prints its peers whenever they change, until it is stopped. For the others a member
-- that dies is gone when its session has expired.

local tidelock <const> = require "tidelock"

local id <const>, address <const> = arg[1], arg[2]
if not address then error "usage: peers.lua ID ADDRESS" end
local GROUP <const> = "/services/web"

local client <close> = assert(tidelock.connect { session = true })
assert(client:call("registry.join", { path = GROUP, id = id, data = address }))
local version = nil
while true do
  local group <const> =
    assert(client:call("registry.list", { path = GROUP, version = version, state = "up" }))
  local peers <const> = {}
  for _, member in ipairs(group.members) do
    if member.id ~= id then peers[#peers + 1] = member.id .. "=" .. member.data end
  end
  print(id .. " sees " .. table.concat(peers, " "))
  io.stdout:flush()
  version = group.version
end
