local was_down -- a model may also live in variables, if setup resets them

explore("every outage raises the alarm", {
  clients = 1,
  setup = function() was_down = false end,
  steps = {
    report = function(c, pick)
      local state <const> = pick { "up", "down" }
      was_down = was_down or state == "down"
      c:call("alarm.report", { state = state })
    end,
  },
  eventually = function(t) t:equal(t:exists("/alarm"), was_down) end,
})
