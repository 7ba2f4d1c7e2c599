--- Runs generated programs as triggers: the written data if it is a program, and on a timer
-- the data of /b.
-- @module triggers
local probe <const> = require "probe"
local triggers <const> = {}

triggers.on = {
  { path = "/a/*", validate = "_run" },
  { path = "/a/**", react = "_run" },
  { path = "/b/**", react = "_mirror" },
  { every = 1000, run = "_run_stored" },
}

local function run_data(tx, data)
  local decoded <const>, program <const> = pcall(msgpack.decode, data)
  if decoded and type(program) == "table" then probe.run(tx, program) end
end

function triggers._run(tx, event)
  run_data(tx, event.data or event.before)
end

function triggers._mirror(tx, event)
  local copy <const> = "/a" .. event.path
  if tx:exists(copy) then tx:delete_tree(copy) end
  if event.kind ~= "delete" then tx:create(copy, event.data, { parents = true }) end
end

function triggers._run_stored(tx)
  run_data(tx, tx:get("/b"))
end

return triggers
