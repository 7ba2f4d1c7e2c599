explore("every call gets its forks", {
  steps = {
    take = function(c, pick)
      if c:has(c.last) then return false end
      c.last = c:start("forks.take", pick { { "/a", "/c", "/b" }, { "/b", "/c", "/a" }, { "/c" } })
    end,
  },
  completes = { "forks.take" },
})
