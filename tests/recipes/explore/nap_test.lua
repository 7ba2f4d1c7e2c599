explore("a nap ends on time", {
  clients = 1, depth = 3, seeds = 10,
  times = { 10000 },
  setup = function(t) t:create("/due", tostring(t:now() + 5000)) end,
  steps = { wait = function(c) c:start("nap.wait", {}) end },
})
