-- The worker of ../supervised_workers.py.

local c <const> = assert(require("tidelock").connect())
io.stdout:setvbuf("line")

assert(c:queue(arg[1]):work(function(claim)
  local name = claim.value:match("^%S+")
  if name == "throw" then error("bad \27 item") end
  if name == "kill" then os.exit(9) end
  while name == "hang" do c:sleep(86400000) end
  if name == "memory" then
    collectgarbage()
    name = ("memory %.0f"):format(collectgarbage("count") * 1024)
  end
  print(name)
end, { timeout_ms = tonumber(arg[2] or "") }))
