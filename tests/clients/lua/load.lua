-- The Lua load program of ../bench.py, which describes its input and output. It makes one call at a time.
local tidelock <const>, uv <const> = require "tidelock", require "luv"

local KEYS <const>, VALUE <const> = 1024, ("x"):rep(100)
local client <const> = assert(tidelock.connect {})

local function measure(seconds, operation)
  local count, start <const> = 0, uv.hrtime()
  repeat
    operation(count)
    count = count + 1
  until uv.hrtime() - start >= seconds * 1e9
  print(count, (uv.hrtime() - start) / 1e9)
end

local function set(seconds, options)
  measure(seconds, function(count)
    assert(client:set("/bench/k-" .. count % KEYS, VALUE, options)) -- `tidelock bench` creates the nodes
  end)
end

local apis <const> = { set = set }

function apis.connect(seconds)
  measure(seconds, function()
    local new <close> = assert(tidelock.connect {})
    local _ <close> = assert(new:lock("/bench/connect"))
  end)
end

function apis.set_explicit(seconds)
  local lock <close> = assert(client:lock("/bench/guard"))
  coroutine.wrap(set)(seconds, { guard = lock }) -- a lock guards only the coroutine that acquired it
end

function apis.set_implicit(seconds)
  local _ <close> = assert(client:lock("/bench/guard"))
  set(seconds)
end

for line in io.lines() do
  local api <const>, seconds <const> = line:match("(%S+) (%S+)")
  apis[api](tonumber(seconds))
  io.stdout:flush()
end
