-- train_deployer.lua -- deploys the releases of one stage of a train; see train.lua.
--
--     tidelock recipe put train.lua
--     tidelock call train.make '{"path": "/train", "stages": ["staging", "production"]}'
--     tidelock call train.board '{"path": "/train", "release": "shop:41"}'
--     TIDELOCK_SERVERS=host:port,... lua5.4 train_deployer.lua STAGE 'COMMAND'
--
-- COMMAND runs with $RELEASE set. If it fails, the train stops until an operator runs `tidelock
-- call train.go '{"path": "/train", "stage": "staging"}'`. Add "drop": true to discard the release.

local tidelock <const> = require "tidelock"

local stage <const>, command <const> = arg[1], arg[2]
if not stage or not command then error "usage: train_deployer.lua STAGE 'COMMAND'" end

-- Quotes the release as one shell word, whatever it contains.
local function deploy(release)
  local word <const> = "'" .. release:gsub("'", "'\\''") .. "'"
  local good <const>, how <const>, status <const> = os.execute("RELEASE=" .. word .. "; " .. command)
  return not good and how .. " " .. status or nil
end

local client <close> = assert(tidelock.connect { session = true })
while true do
  local turn <const> = assert(client:call("train.next", { path = "/train", stage = stage })) -- waits
  turn.failed = deploy(turn.release)
  if assert(client:call("train.done", turn)).done then
    print(stage, turn.release, turn.failed or "done")
    io.stdout:flush()
  end
end
