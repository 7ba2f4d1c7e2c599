explore("no worker sleeps beside an item", {
  depth = 6, seeds = 30,
  faults = { "new_leader" },
  setup = function(t) t:create("/bell") end,
  steps = {
    add = function(c) c:call("bell.add", {}) end,
    take = function(c) c:start("bell.take", {}) end,
  },
})
