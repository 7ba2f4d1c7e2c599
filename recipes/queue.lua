--- Items for whoever comes first, in order; with priorities, bounds and claims.
-- @module queue

-- Tree      <path>/items/500-0000000042  an item: its priority, then its number
--           <path>/queue/0000000042      ephemeral; a waiting call's place; the lowest is
--                                        next. Its data, "queue", identifies the recipe
--           <path>/calls/<call id>       ephemeral; the path of that call's place
--           <path>/claimed/<item>        an item that somebody works on ...
--           <path>/claims/<item>         ... and, ephemeral, who; its czxid is the token.
--                                        Without it the item is abandoned: it is to be
--                                        taken again
--           <path>/look                  the claimed item from which on to look for one that
--                                        is abandoned: the last one that was found
-- Invariant U1  An item that was added is taken once, or is there.
--           U2  Items of one priority are taken in the order in which they were added,
--               lower priorities first. An abandoned item comes before all others, as soon
--               as it is found.
--           U3  Takers are served in the order in which they came.
--           U4  A place and its entry in calls come and go in one transaction.
-- Liveness  The first taker waits for items and for claims that end, each other one for the
--           place before its own: an item wakes one taker, however many wait. When there are
--           more claimed items than claims, each call looks through some, until one is found.
--           It goes on where the last one ended, so that the items of many who died cost as
--           much as new ones.

local queue <const> = {}

local PRIORITY <const>, PRIORITY_MAX <const> = 500, 999
local VALUE_BYTES_MAX <const> = 1000000 -- so that an answer with a value fits a message
local LOOKS_MAX <const> = 1000 -- claimed items that one call looks at
local LOOK_AGAIN_MS <const> = 10
local PARENTS <const> = { parents = true }
local EPHEMERAL <const> = { ephemeral = true, parents = true }
local ITEM <const> = { parents = true, sequential = true }

local function look_from(tx, path, item)
  local look <const> = path .. "/look"
  if tx:exists(look) then tx:set(look, item) else tx:create(look, item) end
end

-- A claimed item that nobody works on any more, or nil; and from which on to look next: nil
-- when there is none to be found.
local function find_abandoned(tx, path)
  local claimed <const>, claims <const> = path .. "/claimed", path .. "/claims"
  if tx:count(claimed) <= tx:count(claims) then return nil end
  local item = tx:get(path .. "/look")
  if item and not tx:exists(item) then item = tx:next(item) end
  item = item or tx:first(claimed)
  for _ = 1, LOOKS_MAX do
    if not tx:exists(claims .. item:sub(#claimed + 1)) then return item, item end
    item = tx:next(item) or tx:first(claimed)
  end
  return nil, item
end

-- The item whose turn it is, and what find_abandoned said.
local function find_item(tx, path)
  local item <const>, look <const> = find_abandoned(tx, path)
  return item or tx:first(path .. "/items"), look
end

local function check_add(tx, args)
  tx:check(args, { path = "path", value = "string", priority = "natural?",
                   max = "natural?" })
  tx:check_kind(args.path, "queue")
  tx:reserve(args.path)
  if #args.value > VALUE_BYTES_MAX then
    tx:fail("value is longer than " .. VALUE_BYTES_MAX .. " bytes",
            { code = "bad_argument", argument = "value" })
  end
  if args.priority and args.priority > PRIORITY_MAX then
    tx:fail("priority must be 0 to " .. PRIORITY_MAX,
            { code = "bad_argument", argument = "priority" })
  end
end

--- Add an item.
-- @param tx
-- @param args
-- @param args.path      the queue's directory, created on first use
-- @param args.value     any bytes, at most 1000000
-- @param args.priority  0 to 999, lower ones are taken first; 500 if left out
-- @param args.max       refuse if so many items wait already; the details then hold how
--         many
-- @return {item = string}  its name
function queue.add(tx, args)
  check_add(tx, args)
  local items <const> = args.path .. "/items"
  local count <const> = tx:count(items)
  if args.max and count >= args.max then
    tx:fail("the queue is full: " .. count .. " items", { code = "full", size = count })
  end
  local prefix <const> = string.format("%s/%03d-", items, args.priority or PRIORITY)
  return { item = tx:create(prefix, args.value, ITEM):sub(#items + 2) }
end

-- Hands the next item to `give`, or waits for one; nil when it may not wait. With `try` it
-- waits for the search only: that there is nothing can be said at its end.
local function serve(tx, args, give)
  local path <const> = args.path
  local mine <const>, ahead <const> = tx:place(path)
  local item, look = nil, nil
  if not ahead then item, look = find_item(tx, path) end
  if look then look_from(tx, path, look) end

  if item then
    if mine then tx:leave(path) end
    return give(tx, path, item)
  end
  local again <const> = { within = look and LOOK_AGAIN_MS }
  if args.try and (not look or tx.session == 0) then return nil end
  if args.try then return tx:wait(path .. "/items", again) end
  if not mine then tx:enter(path, "queue") end
  if ahead then return tx:wait(ahead) end
  return tx:wait(path .. "/items", path .. "/claims", again)
end

local function item_name(path, item)
  local items <const> = path .. "/items/"
  local prefix <const> = item:sub(1, #items) == items and items or path .. "/claimed/"
  return item:sub(#prefix + 1)
end

local function take_out(tx, path, item)
  local value <const> = tx:get(item)
  local stat <const> = not item:find("%d%d%d%-%d+$", -24) and tx:stat(item)
  if stat and stat.ephemeralOwner + stat.numChildren ~= 0 then -- a nested path's node
    tx:fail(item .. " is not an item of the queue: delete it", { code = "wrong_kind" })
  end
  tx:delete(item)
  return { item = item_name(path, item), value = value }
end

--- Take the next item, waiting for one if need be. It is gone then: see claim for items
-- that must not be lost with the one who works on them.
-- @param tx
-- @param args
-- @param args.path  the queue's directory
-- @param args.try   true: do not wait; the answer is nil when there is no item, or others
--         wait. While thousands are claimed, and some of them by workers that are gone, it may
--         take some 10 ms to find those; without a session the answer is nil meanwhile
-- @return {item = string, value = string}
function queue.take(tx, args)
  tx:check(args, { path = "path", try = "boolean?" })
  tx:check_kind(args.path, "queue")
  tx:reserve(args.path)
  return serve(tx, args, take_out)
end

local function claim_it(tx, path, item)
  local found <const> = take_out(tx, path, item)
  local claim <const> = path .. "/claims/" .. found.item
  tx:create(path .. "/claimed/" .. found.item, found.value, PARENTS)
  tx:create(claim, nil, EPHEMERAL)
  found.path, found.token = claim, tx.zxid
  return found
end

--- Take the next item to work on it: it is gone once it is done, and comes back if the
-- session ends before.
-- @param tx
-- @param args
-- @param args.path  as in take
-- @param args.try   as in take
-- @return {item = string, value = string, path = string, token = integer}  path and token
--         to put into a guard, so that a worker of the past changes nothing; all of it, or
--         these two, into done and give_back
function queue.claim(tx, args)
  tx:check(args, { path = "path", try = "boolean?" })
  tx:check_kind(args.path, "queue")
  tx:reserve(args.path)
  return serve(tx, args, claim_it)
end

-- The claim's node, given by its own path or by the queue's; nil: it has ended.
local function find_claim(tx, args)
  if not args.item then return tx:granted(args.path, args.token, "claims") end
  local name <const> = "/claims/" .. args.item
  local claim <const> = args.path:sub(-#name) == name and args.path or args.path .. name
  local stat <const> = tx:stat(claim)
  return stat and stat.czxid == args.token and stat.ephemeralOwner ~= 0 and claim or nil
end

-- Ends a claim. Returns the claimed item, and the queue; nil when the claim had ended.
local function end_claim(tx, args)
  tx:check(args, { path = "path", item = "string?", token = "integer", ["..."] = "any" })
  tx:check_kind(args.path, "queue", args.token)
  local claim <const> = find_claim(tx, args)
  if not claim then return nil end
  local path <const>, item <const> = claim:match("^(.+)/claims/([^/]+)$")
  if not path then return nil end
  tx:delete(claim)
  return path .. "/claimed/" .. item, path
end

--- A claimed item is worked off: it is gone for good. Doing it twice is no error.
-- @param tx
-- @param args
-- @param args.path   as claim answered it, or the queue's directory
-- @param args.item   as claim answered it; may be left out
-- @param args.token  as claim answered it
-- @return {done = boolean}  false: the claim had ended
function queue.done(tx, args)
  local item <const> = end_claim(tx, args)
  if item then tx:delete(item) end
  return { done = item ~= nil }
end

--- Give a claimed item back: it is the next one to be taken.
-- @param tx
-- @param args
-- @param args.path   as claim answered it, or the queue's directory
-- @param args.item   as claim answered it; may be left out
-- @param args.token  as claim answered it
-- @return {returned = boolean}  false: the claim had ended
function queue.give_back(tx, args)
  local item <const>, path <const> = end_claim(tx, args)
  if item then look_from(tx, path, item) end
  return { returned = item ~= nil }
end

-- The call timed out or was withdrawn before it was served: leave the line.
function queue.cancel(tx, args)
  tx:leave(args.path)
end

--- What there is.
-- @param tx
-- @param args
-- @param args.path  the queue's directory
-- @return {size = integer, claimed = integer, waiting = integer, next = string}  items,
--         items that are worked on, calls that wait, the value of the next item (nil: none)
function queue.peek(tx, args)
  tx:check(args, { path = "path" })
  tx:check_kind(args.path, "queue")
  local path <const>, item <const> = args.path, find_item(tx, args.path)
  return { size = tx:count(path .. "/items"), claimed = tx:count(path .. "/claimed"),
           waiting = tx:waiting(path), next = item and tx:get(item) }
end

--- How much there is, without a value.
-- @param tx
-- @param args
-- @param args.path  the queue's directory
-- @return {size = integer, claimed = integer, abandoned = integer, waiting = integer}, or nil
--         when nobody has used it; abandoned: those of the claimed ones that nobody works on
function queue.state(tx, args)
  tx:check(args, { path = "path" })
  tx:check_kind(args.path, "queue")
  local path <const> = args.path
  if not tx:exists(path) then return nil end
  local claimed <const> = tx:count(path .. "/claimed")
  return { size = tx:count(path .. "/items"), claimed = claimed,
           abandoned = claimed - tx:count(path .. "/claims"),
           waiting = tx:waiting(path) }
end

return queue
