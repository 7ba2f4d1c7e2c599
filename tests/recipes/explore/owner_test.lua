explore("only the assigned worker reports", {
  steps = {
    assign = function(c) c.last = c:start("owner.assign") end,
    report = function(c, _, t)
      if not c.last or not c.last:value() then return false end
      t:equal(c:call("owner.report", c.last:value()), c:has(c.last))
    end,
  },
})
