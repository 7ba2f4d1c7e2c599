--- So many in so long, over all clients: a token bucket.
--
-- A bucket that is left alone fills up to its burst. Rate and burst are the caller's: all
-- who share a bucket should say the same.
-- @module limiter

-- Tree      <path>  what is in the bucket, in thousandths of a token, and as of when:
--                   "4500 at 86400000"
--           <path>/queue, <path>/calls  as in lock.lua: calls that wait for tokens. A place
--                   holds how many are wanted up to there, and by it alone: "12 3"
--           <path>/.keep  keeps a bucket whose rate was lowered, because its own TTL cannot be changed
-- Invariant R1  In any time of t milliseconds at most burst + t * rate / per tokens are
--           given; to those who wait, as many as in t + 50: a call runs when the server next
--           looks at its clock, and what flowed in meanwhile is not lost for those behind it.
--           R2  The time is the service's clock: no wall clock moves it, and it stands still
--               while nobody leads.
--           R3  Nobody is given tokens while an earlier call waits for some.
--           R4  A bucket that the recipe created is deleted when unused, but only once it is full again.
-- Liveness  The first call that waits runs again when there will be enough for it, each
--           other one when the one before it has gone.

local limiter <const> = {}
limiter.about = { _declarations = 1, _doc = "A rate limiter that all clients share." }

local TOKEN <const> = 1000 -- a token in the parts in which it is counted
local LATE_MS <const> = 50 -- that a waiting call runs after its time
local TTL_MS_MIN <const> = 60000
local TTL_MS_MAX <const> = 366 * 24 * 3600000 -- a slower bucket stays
local NUMBER_MAX <const> = 1000000000 -- so that no product below is too large

local function check(tx, args)
  tx:check_kind(args.path, "limiter")
  tx:reserve(args.path)
  local burst <const> = args.burst or args.rate
  if (args.cost or 1) > burst then
    tx:fail(("the call requests %s tokens (`cost`), but the bucket's capacity is %s"):format(args.cost, burst),
            { code = "too_heavy", burst = burst })
  end
  return args.per or 1000, burst, args.cost or 1
end

local function read(tx, path, burst)
  local text <const> = tx:get(path)
  if not text then return burst * TOKEN, tx:clock() end
  local parts <const>, since <const> = text:match("^(%d+) at (%d+)$")
  if not parts then
    tx:fail(("%s is not a token bucket: the node has other data"):format(path), { code = "wrong_kind" })
  end
  return math.tointeger(tonumber(parts)), math.tointeger(tonumber(since))
end

-- What flows in, in parts of a token. After a while that fills any bucket it does not
-- matter how long it was.
local function inflow(ms, rate, per, burst)
  if ms // per >= burst // rate + 1 then return burst * TOKEN end
  local tokens <const>, rest <const> = ms * rate // per, ms * rate % per
  return tokens * TOKEN + rest * TOKEN // per
end

-- The two numbers of a place in the queue.
local function read_place(tx, place)
  local upto <const>, cost <const> = tx:get(place):match("^(%d+) (%d+)$")
  return math.tointeger(tonumber(upto)), math.tointeger(tonumber(cost))
end

-- How many tokens are wanted from the first place in the queue to `last`. One that was
-- withdrawn in between counts until those before it have gone.
local function wanted(tx, path, last)
  if not last then return 0 end
  local place <const> = path .. "/queue/" .. tx:waiters(path, nil, 1)[1]
  local first <const>, cost <const> = read_place(tx, place)
  return read_place(tx, last) - first + cost
end

-- In how many milliseconds so many parts of a token flow in: 1 at least.
local function time_for(parts, rate, per)
  return math.max(1, math.ceil(1.0 * parts * per / (rate * TOKEN)))
end

-- The options for a node that must stay until the bucket is full.
local function lasting(fill_ms)
  local expires <const> = fill_ms <= TTL_MS_MAX
  return { parents = true, transient = expires, ttl = expires and math.max(fill_ms, TTL_MS_MIN) or nil }
end

local function expires_within(stat, ms)
  return stat and stat.ttl > 0 and stat.ttl < ms
end

-- R4. A node does not expire while it has a child. Call it last, because of the overdraft.
local function keep(tx, path, fill_ms, has_taken)
  if fill_ms <= TTL_MS_MIN or not expires_within(tx:stat(path), fill_ms) then return end
  local child <const> = path .. "/.keep"
  local stat <const> = tx:stat(child)
  if not stat or expires_within(stat, fill_ms) then
    tx:overdraft()
    if stat then tx:delete(child) end
    tx:create(child, nil, lasting(fill_ms))
  elseif has_taken and stat.ttl > 0 then
    tx:touch(child)
  end
end

-- R4. Each write restarts the TTL.
local function write(tx, path, text, fill_ms)
  if not tx:exists(path) then return tx:create(path, text, lasting(fill_ms)) end
  tx:set(path, text)
  keep(tx, path, fill_ms, true)
end

limiter.about.take = {
  doc = "Takes tokens from the limiter's bucket, if it has enough and no other call is waiting. A new bucket starts " ..
        "full.",
  waits = true,
  args = {
    path = "path",
    rate = { "natural", min = 1, max = NUMBER_MAX,
             doc = "The refill rate: the bucket gains this many tokens every `per` milliseconds." },
    per = { "natural?", min = 1, max = NUMBER_MAX, unit = "milliseconds",
            doc = "The refill interval in milliseconds (default 1000)." },
    burst = { "natural?", min = 1, max = NUMBER_MAX, doc = "The maximum number of tokens that the bucket holds. " ..
                                                           "Defaults to the `rate` argument." },
    cost = { "natural?", min = 1, max = NUMBER_MAX, doc = "The number of tokens to take (default 1)." },
    wait = { "boolean?",
             doc = "If true, the call waits for its tokens. Waiting calls are served in order of arrival." },
  },
  result = {
    allowed = "boolean",
    left = "integer",
    wait_ms = { "natural",
                doc = "After a denial, the estimated milliseconds until the tokens are available, allowing for " ..
                      "waiting calls." },
  },
  errors = { too_heavy = { doc = "`cost` exceeds `burst`.", fields = { burst = "natural" } } },
}
function limiter.take(tx, args)
  tx:overdraft("data")
  local per <const>, burst <const>, cost <const> = check(tx, args)
  local parts, since <const> = read(tx, args.path, burst)
  local now <const> = tx:clock()
  if since > now then parts = burst * TOKEN end -- it was imported from another cluster
  local mine <const>, ahead <const> = tx:place(args.path)
  local late <const> = mine and inflow(LATE_MS, args.rate, per, burst) or 0
  parts = math.min(burst * TOKEN + late,
                   parts + inflow(math.max(now - since, 0), args.rate, per, burst))

  local missing <const> = cost * TOKEN - parts
  if missing > 0 or ahead then
    if args.wait and not mine then
      local upto <const> = ahead and read_place(tx, ahead) or 0
      tx:enter(args.path, upto + cost .. " " .. cost)
    end
    keep(tx, args.path, time_for(burst * TOKEN, args.rate, per), false)
    if not args.wait then
      local before <const> = wanted(tx, args.path, ahead) * TOKEN
      return { allowed = false, left = parts // TOKEN,
               wait_ms = time_for(before + missing, args.rate, per) }
    end
    if ahead then return tx:wait(ahead) end
    return tx:wait(args.path, { within = time_for(missing, args.rate, per) })
  end
  if mine then tx:leave(args.path) end
  write(tx, args.path, parts - cost * TOKEN .. " at " .. now, time_for(burst * TOKEN, args.rate, per))
  local left <const> = math.min(burst, (parts - cost * TOKEN) // TOKEN)
  return { allowed = true, left = left, wait_ms = 0 }
end

-- The call timed out or was withdrawn: it waits no more.
function limiter.cancel(tx, args)
  tx:leave(args.path)
end

limiter.about.state = {
  doc = "Returns a summary of the rate limiter's token bucket.",
  args = { path = "path" },
  result = { "record?", doc = "Nil if there is no rate limiter at the path.", fields = {
    left = { "integer", doc = "The number of tokens in the bucket just after the last successful `limiter.take`." },
    idle_ms = { "integer", doc = "The number of milliseconds since tokens were last taken." },
    waiting = "natural",
  } },
}
function limiter.state(tx, args)
  tx:check_kind(args.path, "limiter")
  if not tx:get(args.path) then return nil end
  local parts <const>, since <const> = read(tx, args.path)
  return { left = parts // TOKEN, idle_ms = math.max(tx:clock() - since, 0),
           waiting = tx:waiting(args.path) }
end

return limiter
