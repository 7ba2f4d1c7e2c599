--- Has a migration, which runs when this source replaces one of an earlier version.
-- @module versioned
local probe <const> = require "probe"
local versioned <const> = { run = probe.run }

versioned.on = { { version = 2, migrate = "_migrate" } }

function versioned._migrate(tx, event)
  for name, data in tx:each("/a", event.at) do
    tx:set("/a/" .. name, data)
    if name ~= event.at then return name end -- one node in each slice
  end
end

return versioned
