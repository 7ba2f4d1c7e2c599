-- times.lua -- a recipe with scheduled triggers, for times_test.lua.
local times <const> = {}
local HOUR <const> = 3600000
times.on = {
  { every = 10000, run = "_tick" },
  { every = 24 * HOUR, at = 3 * HOUR, run = "_nightly" },
  { every = 60000, run = "_fail" },
  { path = "/ticks/*", react = "_follow" },
}
function times._tick(tx, event)
  tx:create("/ticks/", event.due % 60000 .. " " .. event.missed, { sequential = true, parents = true })
end
function times._nightly(tx, event)
  tx:create("/nights/", event.kind .. " " .. event.due // HOUR % 24, { sequential = true, parents = true })
end
function times._fail(tx)
  tx:create("/half")
  error("it fails")
end
function times.both(tx) return { tx:now(), tx:clock() } end
function times._follow(tx) tx:call("counter.add", { path = "/followed" }) end
return times
