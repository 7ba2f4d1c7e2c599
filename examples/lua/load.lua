-- load.lua -- one of a number of clients that put load on something together: all begin a
-- round at the same moment, and none goes on before the last has ended it.
--
--     TIDELOCK_SERVERS=host:port,... lua5.4 load.lua NAME CLIENTS ROUNDS
--
-- Each prints a line a round. One that dies in a round holds nobody up in it; the next one
-- begins when another client has taken its place.

local tidelock <const> = require "tidelock"

local name <const>, rounds <const> = arg[1], tonumber(arg[3])
if not rounds then error "usage: load.lua NAME CLIENTS ROUNDS" end
local BARRIER <const> = { path = "/load/barrier", count = tonumber(arg[2]) }
local WRITES <const> = 20

local client <close> = assert(tidelock.connect { session = true, timeout_ms = 30000 })
for _ = 1, rounds do
  local place <const> = assert(client:call("barrier.enter", BARRIER)) -- waits
  for _ = 1, WRITES do
    assert(client:create("/load/writes/", tostring(place.round),
                         { parents = true, sequential = true }))
  end
  assert(client:call("barrier.leave", place)) -- waits
  print(name, place.round)
end
