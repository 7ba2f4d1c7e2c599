--- Items for whoever comes first, in order; with priorities, bounds, claims, delays and dead letters.
-- @module queue

-- Tree      <path>/items/500-0000000042  an item: its priority, then its number
--           <path>/queue/0000000042      ephemeral; a waiting call's place; the lowest is
--                                        next. Its data, "queue", identifies the recipe
--           <path>/calls/<call id>       ephemeral; the path of that call's place
--           <path>/claimed/<item>        an item that somebody works on ...
--           <path>/claims/<item>         ... and, ephemeral, who; its czxid is the token.
--                                        Without it the item is abandoned: the next taker
--                                        ends its attempt
--           <path>/look                  the claimed item from which on to look for one that
--                                        is abandoned: the last one that was found
--           An item is TRACKED once it has an ID, a delay, max_attempts, a lease or a failure. Only
--           then does the queue have these nodes:
--           <path>/.meta/ids/<id>        its record; see `save`
--           <path>/.meta/names/<item>    its ID. The item gets a new name each time it is queued
--           <path>/.meta/delayed         null data; "" makes the next taker skip the moves of due items
--           <path>/.meta/delayed/<time>-0000000042  an item that is not due before <time>
--           <path>/.meta/delayed/<time>+<id>  the FOLLOWER of an item: the value of its
--                                        next run. At <time> it is postponed, or queued if no
--                                        record names it: 0.5.0 drops that field of a record
--           <path>/.meta/dead/<id>       a dead letter: an item that has used up its attempts
--           <path>/.meta/workers/<worker>/<token>  ephemeral; the item that one session of a worker claimed
-- Invariant U1  An item that was added is taken once, or is there.
--           U2  Items of one priority are taken in the order in which they were added,
--               lower priorities first. An item that is given back unused keeps its position.
--           U3  Takers are served in the order in which they came.
--           U4  A place and its entry in calls come and go in one transaction.
--           U5  A tracked item is at the node that its record names, and its ID is unique.
--           U6  An item whose attempt has failed goes behind the items of its priority, after a
--               backoff. After max_attempts attempts it is a dead letter instead.
--           U7  A delayed item is not delivered before its time.
--           U8  A lost claim counts toward max_attempts only if its session held no other item
--               of any queue meanwhile. So that a crash can be blamed, an item that was lost
--               twice is a SUSPECT: for a limited time, its session gets no other item.
-- Liveness  The first taker waits for items and for claims that end, each other one for the
--           place before its own: an item wakes one taker, however many wait. When there are
--           more claimed items than claims, each call looks through some, until one is found.
--           It goes on where the last one ended, so that the items of many who died cost as
--           much as new ones. The first taker also moves the delayed items that are due, and
--           waits no longer than until the next one is, so the queue needs no timers.

local queue <const> = {}
queue.about = { _declarations = 1, _doc = "A priority queue with redelivery, delayed items, processing time limits " ..
                                          "and dead letters." }

local PRIORITY <const>, PRIORITY_MAX <const> = 500, 999
local VALUE_BYTES_MAX <const> = 1000000 -- so that an answer with a value fits a message
local LOOKS_MAX <const> = 1000 -- claimed items that one call looks at
local OWNED_LOOKS_MAX <const> = 50 -- other ephemeral nodes of a worker that one claim looks at
local LOOK_AGAIN_MS <const> = 10
local FUEL_KEPT <const> = 400000 -- for the rest of a call, after its searches and moves
local PATH_BYTES_MAX <const> = 1024
local ID_BYTES_MAX <const>, ERROR_BYTES_MAX <const> = 255, 1024
local LEASE_MS_MIN <const>, TIME_MS_MAX <const> = 100, 366 * 24 * 3600000
local MOVES_MAX <const> = 50 -- due items, and failed items, that one call moves
local MOVED_BYTES_BESIDE_MAX <const> = 300000 -- after larger moves, a larger item is delivered in the next run
local COMPARED_MAX <const> = 500 -- due items whose priority one call reads
-- With more, a call holds back its delivery and queues them first, for at most this long. A call with
-- `try` cannot measure that, and goes by the number of delayed items.
local SORT_MS_MAX <const>, SORTED_MAX <const> = 1000, 5000
local WAIT_MS_MAX <const> = 60000 -- the wall clock may be set forward meanwhile
local PAGE_MAX <const>, DUE_COUNTED_MAX <const> = 200, 1000
local BACKOFF_MS <const>, BACKOFF_MS_MAX <const> = 1000, 300000
local SUSPECT_LOSSES <const>, ISOLATION_MS <const> = 2, 3000 -- the time doubles with each further loss
local TRACKED_PATH_BYTES_MAX <const> = PATH_BYTES_MAX - #"/.meta/delayed/0000000000000000-0000000000"
local INSPECTED_MAX <const>, PREVIEW_BYTES <const> = 500, 200
local ABANDONED <const> = "the worker's lease on the item expired, or its session ended"
local PARENTS <const> = { parents = true }
local EPHEMERAL <const> = { ephemeral = true, parents = true }
local ITEM <const> = { parents = true, sequential = true }

local TRY <const> = { "boolean?", doc = "If true, the call returns nil instead of waiting for an item." }
local MAX_ATTEMPTS <const> = { "natural?", min = 1, doc = "After this many failed attempts, the item is kept as a " ..
                                                          "dead letter and no longer delivered." }
local ERROR_DOC <const> = "The reason why the attempt failed. Only the first 1,024 bytes are kept."
local CLAIM_ARGS <const> = { path = "path", token = "integer", item = "string?", ["..."] = "any" }
local ID_ARGS <const> = { path = "path", id = "name" }

-- Long paths and large items make each step dearer, so counting the steps is not enough.
local function is_tired(tx)
  return tx:fuel() < FUEL_KEPT
end

local function look_from(tx, path, item)
  local look <const> = path .. "/look"
  if tx:exists(look) then tx:set(look, item) else tx:create(look, item) end
end

-- A claimed item that nobody works on any more, or nil; and from which on to look next: nil
-- when there is none to be found.
local function find_abandoned(tx, path, looks)
  local claimed <const>, claims <const> = path .. "/claimed", path .. "/claims"
  local count <const> = tx:count(claimed)
  if count == 0 or count <= tx:count(claims) then return nil end
  local item = tx:get(path .. "/look")
  if item and item:sub(1, #claimed + 1) ~= claimed .. "/" then item = nil end -- edited, or copied with the queue
  if item and not tx:exists(item) then item = tx:next(item) end
  item = item or tx:first(claimed)
  for _ = 1, looks or LOOKS_MAX do
    if not tx:exists(claims .. item:sub(#claimed + 1)) then return item, item end
    item = tx:next(item) or tx:first(claimed)
    if is_tired(tx) then break end
  end
  return nil, item
end

-- --- tracked items ---

local function has_tracked(tx, path)
  return tx:exists(path .. "/.meta")
end

local function name_of(node)
  return node:match("^.*/(.*)$", -32) or node:match("^.*/(.*)$")
end

local function put(tx, node, data)
  if tx:exists(node) then tx:set(node, data) else tx:create(node, data, PARENTS) end
end

local function record_by_id(tx, path, id)
  local stored <const> = id and tx:get(path .. "/.meta/ids/" .. id)
  local record <const> = stored and msgpack.decode(stored)
  if record and tostring(record.node):sub(1, 1) ~= "/" then return nil end -- it would name a sibling of the queue
  if record then record.id = id end
  return record
end

-- Nil if the item is not tracked.
local function record_of(tx, path, name)
  local node <const> = path .. "/.meta/names/" .. name
  return #node <= PATH_BYTES_MAX and record_by_id(tx, path, tx:get(node)) or nil
end

-- max, limit   the item's max_attempts, and that of its last worker
-- alone        the session of its claim has held no other item
-- excused      the attempts that do not count (U8)
-- losses       the claims that were lost in a row
-- since        when a suspect first waited for an idle session
-- next, due    its follower's node, and the time before which that is not delivered
-- unused       0.5.0 has left it in claimed when it was given back unused
local function save(tx, path, record)
  local id <const> = record.id
  record.id = nil
  local stored <const> = msgpack.encode(record)
  record.id = id
  put(tx, path .. "/.meta/ids/" .. id, stored)
end

-- A generated ID starts with "#", which a given one may not.
local function new_record(tx, path, id, priority)
  id = id or name_of(tx:create(path .. "/.meta/ids/#", nil, ITEM))
  return { id = id, attempts = 0, priority = priority or PRIORITY }
end

-- Starts to track a claimed item. The caller saves the record.
local function track(tx, path, name, attempts)
  local record <const> = new_record(tx, path, nil, tonumber(name:match("^(%d%d%d)%-")))
  record.node, record.attempts = "/claimed/" .. name, attempts
  put(tx, path .. "/.meta/names/" .. name, record.id)
  return record
end

local function drop_name(tx, path, record)
  if record.node:sub(1, #"/.meta/dead/") == "/.meta/dead/" then return end -- it has no name
  local node <const> = path .. "/.meta/names/" .. name_of(record.node)
  if tx:get(node) == record.id then tx:delete(node) end
end

local function forget(tx, path, record)
  drop_name(tx, path, record)
  tx:delete(path .. "/.meta/ids/" .. record.id)
end

-- Deletes the node of an item that is about to be stored elsewhere, and returns its value.
local function lift(tx, path, record)
  local value <const> = tx:get(path .. record.node)
  tx:delete(path .. record.node)
  drop_name(tx, path, record)
  return value or ""
end

-- Stores a tracked item behind the others of its priority, or among the delayed items.
local function enqueue(tx, path, record, value, delay)
  local prefix <const> = delay and delay > 0 and string.format("/.meta/delayed/%016d-", tx:now() + delay)
                         or string.format("/items/%03d-", record.priority)
  record.node = tx:create(path .. prefix, value, ITEM):sub(#path + 1)
  put(tx, path .. "/.meta/names/" .. name_of(record.node), record.id)
  save(tx, path, record)
end

local function restart(tx, path, record, value, delay)
  enqueue(tx, path, { id = record.id, attempts = 0, priority = record.priority, max = record.max }, value, delay)
end

local function follower_of(tx, path, record)
  local node <const> = record.next and path .. "/.meta/delayed/" .. record.next
  return node and tx:exists(node) and node or nil
end

local function put_follower(tx, path, record, value)
  record.next = ("%016d+%s"):format(tx:now() + WAIT_MS_MAX, record.id)
  put(tx, path .. "/.meta/delayed/" .. record.next, value)
  save(tx, path, record)
end

-- Queues the follower, if there is one, in place of an item whose node and name are gone.
local function start_follower(tx, path, record)
  local node <const> = record.next and follower_of(tx, path, record)
  if not node then return false end
  local value <const> = tx:get(node)
  tx:delete(node)
  restart(tx, path, record, value, (record.due or 0) - tx:now())
  return true
end

-- Only a follower that is due replaces a run that has not succeeded.
local function is_superseded(tx, path, record)
  return follower_of(tx, path, record) and record.due <= tx:now()
end

local function finish(tx, path, record)
  forget(tx, path, record)
  start_follower(tx, path, record)
end

local function doubled(first_ms, times)
  return math.min(first_ms << math.min(math.max(times, 0), 20), math.max(first_ms, BACKOFF_MS_MAX))
end

local function is_exhausted(record)
  local counted <const> = record.attempts - (record.excused or 0)
  return counted >= math.min(record.max or math.maxinteger, record.limit or math.maxinteger)
end

-- U6. `how` has the arguments of queue.retry. Returns the delay, or nil for a dead letter.
local function fail_attempt(tx, path, record, how)
  local value <const> = lift(tx, path, record)
  if is_superseded(tx, path, record) then return start_follower(tx, path, record) and 0 end
  record.error, record.alone = how.error and how.error:sub(1, ERROR_BYTES_MAX), nil
  if how.give_up or is_exhausted(record) then
    if start_follower(tx, path, record) then record.id, record.next = new_record(tx, path).id, nil end
    record.node = "/.meta/dead/" .. record.id
    put(tx, path .. record.node, value)
    save(tx, path, record)
    return nil
  end
  local delay <const> = how.delay or how.backoff and doubled(how.backoff, record.attempts - 1) or
                        record.attempts > 1 and #path <= TRACKED_PATH_BYTES_MAX and
                        doubled(BACKOFF_MS, record.attempts - 2) or 0
  enqueue(tx, path, record, value, delay)
  return delay
end

-- U8. The caller saves the record.
local function note_loss(record)
  record.losses = (record.losses or 0) + 1
  if not record.alone then record.excused = (record.excused or 0) + 1 end
  return record
end

-- Adds the cost of moving an item to `bytes`. Returns nil if that is too much for one call.
-- One item always fits.
local function plus_move(tx, bytes, node)
  local sum <const> = bytes + tx:stat(node).dataLength + 8 * (#node + ID_BYTES_MAX)
  return (bytes == 0 or sum <= VALUE_BYTES_MAX) and sum or nil
end

-- The milliseconds until a delayed item is due; 0 or less if it is.
local function due_in(tx, node)
  return (tonumber(name_of(node):match("^%d+")) or 0) - tx:now()
end

local function move(tx, path, delayed)
  local id <const> = name_of(delayed):match("^%d+%+(.+)$")
  local leader <const> = record_by_id(tx, path, id)
  if leader and leader.next == name_of(delayed) then
    local value <const> = tx:get(delayed)
    tx:delete(delayed)
    return put_follower(tx, path, leader, value)
  end
  local record <const> = not id and record_of(tx, path, name_of(delayed)) or
                         new_record(tx, path, not leader and id or nil)
  record.node = delayed:sub(#path + 1)
  enqueue(tx, path, record, lift(tx, path, record))
end

-- Queues the delayed items that are due. Returns the bytes that it moved, and how long the caller
-- may wait before the next item is due, and the first due item that it left.
local function move_due(tx, path)
  local bytes, moves, node = 0, 0, tx:first(path .. "/.meta/delayed")
  local moves_max <const> = node and tx:get(path .. "/.meta/delayed") == "" and 0 or MOVES_MAX
  while node and due_in(tx, node) <= 0 and moves < moves_max do
    local sum <const> = plus_move(tx, bytes, node)
    if not sum then break end
    move(tx, path, node)
    bytes, moves, node = sum, moves + 1, tx:next(node)
    if is_tired(tx) then break end
  end
  return bytes, node and math.max(1, math.min(due_in(tx, node), WAIT_MS_MAX)), node and due_in(tx, node) <= 0 and node
end

-- A backlog of due items would otherwise fill each transaction, and leave no room for a delivery.
local function pause_moves(tx, path, is_paused)
  local directory <const> = path .. "/.meta/delayed"
  local data <const> = tx:get(directory)
  if is_paused and not data and tx:exists(directory) then tx:set(directory, "") end
  if not is_paused and data == "" then tx:set(directory, nil) end
end

-- Whether an abandoned item's attempt has failed, and its record. Otherwise it is simply delivered next.
local function has_failed(tx, path, item)
  if not item then return false end
  local record <const> = record_of(tx, path, name_of(item))
  if record then return not record.unused and record.node == item:sub(#path + 1), record end
  return #path <= TRACKED_PATH_BYTES_MAX and name_of(item):find("^%d%d%d%-%d+$") ~= nil
end

-- Queues the most urgent of the due items from `node` on, if it precedes all queued items. Returns the
-- bytes moved in this call, whether the most urgent due item is certain to be queued now, and whether
-- it did not fit.
local function move_urgent(tx, path, node, bytes)
  local first <const> = name_of(tx:first(path .. "/items") or "/")
  local lowest, urgent = tonumber(first:match("^(%d%d%d)%-")) or PRIORITY_MAX + 1, nil
  for _ = 1, COMPARED_MAX do
    local priority <const> = (record_of(tx, path, name_of(node)) or {}).priority or PRIORITY
    if priority < lowest then lowest, urgent = priority, node end
    node = tx:next(node)
    if node and due_in(tx, node) > 0 then node = nil end
    if not node or is_tired(tx) then break end
  end
  local sum <const> = urgent and plus_move(tx, bytes, urgent)
  if sum then move(tx, path, urgent) end
  return sum or bytes, not node and (sum or not urgent), urgent and not sum
end

local function may_hold_back(tx, args, mine)
  if tx.session == 0 then return false end
  if args.try then return tx:count(args.path .. "/.meta/delayed") <= SORTED_MAX end
  return not mine or tx:now() - tx:stat(mine).ctime < SORT_MS_MAX
end

-- For a queue with tracked or abandoned items: the item whose turn it is, and from which on to look next.
-- The third result limits the caller's wait. The fourth is true if the call must commit its moves and run again.
local function find_tracked(tx, path, args, mine)
  local bytes, within, left = move_due(tx, path)
  local is_sorted, needs_room = true, false
  if left then bytes, is_sorted, needs_room = move_urgent(tx, path, left, bytes) end
  if not is_sorted and may_hold_back(tx, args, mine) then
    pause_moves(tx, path, needs_room)
    return nil, nil, nil, true
  end
  local item, look = find_abandoned(tx, path)
  for moves = 0, MOVES_MAX do
    local is_failed <const>, record <const> = has_failed(tx, path, item)
    if not is_failed then break end
    local sum <const> = moves < MOVES_MAX and (moves == 0 or not is_tired(tx)) and plus_move(tx, bytes, item)
    if not sum then
      item, needs_room = nil, true
      break
    end
    bytes = sum
    local delay <const> = fail_attempt(tx, path, note_loss(record or track(tx, path, name_of(item), 1)),
                                       { error = ABANDONED })
    if delay and delay > 0 then within = math.min(within or WAIT_MS_MAX, delay) end
    look_from(tx, path, item)
    item, look = find_abandoned(tx, path, LOOKS_MAX // MOVES_MAX)
  end
  item = item or tx:first(path .. "/items")
  local runs_again <const> = bytes > MOVED_BYTES_BESIDE_MAX and tx.session ~= 0 and
                             (needs_room or item and tx:stat(item).dataLength > MOVED_BYTES_BESIDE_MAX)
  pause_moves(tx, path, runs_again)
  if runs_again then return nil, look, nil, true end
  return item, look, within
end

local function add_tracked(tx, args)
  local record <const> = new_record(tx, args.path, args.id, args.priority)
  record.max = args.max_attempts
  enqueue(tx, args.path, record, args.value, args.delay)
  return { item = name_of(record.node), id = record.id, added = true }
end

-- The record of the item with this ID. If its node was deleted by hand, the ID is freed.
local function find_by_id(tx, path, id)
  local record <const> = record_by_id(tx, path, id)
  if not record or tx:exists(path .. record.node) then return record end
  finish(tx, path, record)
  return record_by_id(tx, path, id)
end

-- --- adding and taking ---

local function check_id(tx, id)
  if #id > ID_BYTES_MAX then
    tx:fail("the item's `id` must be 1 to 255 bytes long and must not contain /",
            { code = "bad_argument", argument = "id" })
  end
end

local function check_room(tx, args)
  local count = tx:count(args.path .. "/items")
  if has_tracked(tx, args.path) then count = count + tx:count(args.path .. "/.meta/delayed") end
  if count >= args.max then
    tx:fail(("the queue is full: it has %s items"):format(count), { code = "full", size = count })
  end
end

local function add_again(tx, args, record)
  local path <const> = args.path
  local follower <const> = follower_of(tx, path, record)
  if follower then tx:delete(follower) end
  record.max, record.next = args.max_attempts, nil
  if record.node:find("^/claimed/") then
    if args.max and not follower then check_room(tx, args) end
    record.priority, record.due = args.priority or PRIORITY, tx:now() + (args.delay or 0)
    put_follower(tx, path, record, args.value)
  elseif record.attempts == 0 then
    tx:set(path .. record.node, args.value)
    save(tx, path, record)
  else
    lift(tx, path, record)
    return add_tracked(tx, args)
  end
  return { item = name_of(record.node), id = record.id, added = true }
end

queue.about.add = {
  doc = "Adds an item to the queue.",
  args = {
    path = "path",
    value = { "bytes", max = VALUE_BYTES_MAX },
    priority = { "natural?", max = PRIORITY_MAX,
                 doc = "The item's priority (default 500). Items with lower numbers are delivered first." },
    max = { "natural?", doc = "The maximum queue length." },
    id = { "name?", doc = "If the queue has an item with this ID, nothing is added. An ID has up to 255 bytes, and " ..
                          "cannot contain `/` or start with `#`." },
    again = { "boolean?", doc = "If true, `value` replaces that of the item with this `id`. If that item is " ..
                                "claimed, `value` is delivered after its claim has ended." },
    delay = { "natural?", max = TIME_MS_MAX, unit = "milliseconds",
              doc = "The milliseconds before the item can be delivered." },
    max_attempts = MAX_ATTEMPTS,
  },
  result = {
    item = "string",
    id = "string?",
    added = { "boolean?", doc = "False if the `id` was already in the queue. Present only if you passed `id`, " ..
                                "`max_attempts` or a nonzero `delay`." },
  },
  errors = { full = { doc = "The queue already has `max` items.", fields = { size = "natural" } } },
}
function queue.add(tx, args)
  if args.id then check_id(tx, args.id) end
  tx:check_kind(args.path, "queue")
  tx:reserve(args.path)
  local is_tracked <const> = args.id or args.max_attempts or args.delay and args.delay > 0
  if args.id then
    if args.id:sub(1, 1) == "#" then
      tx:fail("the item's `id` must not start with #, which is reserved for generated IDs",
              { code = "bad_argument", argument = "id" })
    end
    if #args.path + #"/.meta/dead/" + #args.id > PATH_BYTES_MAX then
      tx:fail("the queue's path and the item's `id` are too long together: shorten one of them",
              { code = "bad_argument", argument = "id" })
    end
    local record <const> = find_by_id(tx, args.path, args.id)
    if record and args.again then return add_again(tx, args, record) end
    if record then return { item = name_of(record.node), id = args.id, added = false } end
  end
  if args.max then check_room(tx, args) end
  if is_tracked then return add_tracked(tx, args) end
  local items <const> = args.path .. "/items"
  local prefix <const> = string.format("%s/%03d-", items, args.priority or PRIORITY)
  return { item = tx:create(prefix, args.value, ITEM):sub(#items + 2) }
end

-- The milliseconds for which a suspect is still kept apart from other items.
local function isolation_left(tx, record, since)
  if not record or (record.losses or 0) < SUSPECT_LOSSES then return 0 end
  return (since or tx:now()) + doubled(ISOLATION_MS, record.losses - SUSPECT_LOSSES) - tx:now()
end

-- A claim of the caller's worker. The places of its waiting calls are passed a queue at a time.
local function other_claim(tx, path, worker)
  local node = worker and tx:first(path .. "/.meta/workers/" .. worker)
  while node do
    local claim <const> = path .. "/claims/" .. tx:get(node)
    if tx:exists(claim) then return claim end
    node = tx:next(node)
  end
  node = tx:owned()
  for _ = 1, OWNED_LOOKS_MAX do
    if not node or node:find("./claims/%d%d%d%-%d+$") then return node end
    local line <const> = node:match("^(.+/calls/)[%w.%-]+$") or node:match("^(.+/queue/)%d+$")
    node = tx:owned(nil, line and line .. "~" or node)
  end
  return tx:owned(path .. "/claims")
end

-- U8, for a session that already holds the claim `other`. Returns for how long it may not claim the
-- item of `record` as well. If it may, `other` is no longer alone.
local function keep_apart(tx, path, record, other)
  local its_queue <const> = other:match("^(.+)/claims/[^/]+$") or path
  local held <const> = record_of(tx, its_queue, name_of(other))
  local is_alone <const> = held and held.alone
  local held_ms <const> = is_alone and isolation_left(tx, held, tx:stat(other).ctime) or 0
  if held_ms > 0 then return held_ms end
  local left_ms <const> = isolation_left(tx, record, record and record.since)
  if left_ms > 0 and not record.since then
    record.since = tx:now()
    save(tx, path, record)
  elseif left_ms <= 0 and is_alone then
    held.alone = nil
    save(tx, its_queue, held)
  end
  return left_ms
end

-- Hands the next item to `give`, or waits for one; nil when it may not wait. With `try` it
-- waits for the search only: that there is nothing can be said at its end.
local function serve(tx, args, give, claims)
  local path <const> = args.path
  local mine <const>, ahead <const> = tx:place(path)
  local tracked = not ahead and has_tracked(tx, path)
  local item, look, within, unfinished = nil, nil, nil, nil
  if not ahead and not tracked then
    local claimed <const> = tx:count(path .. "/claimed")
    tracked = claimed > 0 and claimed > tx:count(path .. "/claims")
    item = not tracked and tx:first(path .. "/items")
  end
  if tracked then item, look, within, unfinished = find_tracked(tx, path, args, mine) end
  if look then look_from(tx, path, look) end

  if item then
    if mine then tx:leave(path) end
    local record <const> = tracked and record_of(tx, path, name_of(item))
    local other <const> = claims and (tracked or args.lease or args.max_attempts) and
                          other_claim(tx, path, args.worker)
    local left_ms <const> = other and keep_apart(tx, path, record, other) or 0
    if left_ms <= 0 then return give(tx, args, item, record, other) end
    if args.try then return nil end
    return tx:wait(other, item, { within = math.max(left_ms, LOOK_AGAIN_MS) }) -- outside the line, so others pass
  end
  unfinished = unfinished or look
  local again <const> = { within = unfinished and LOOK_AGAIN_MS or within }
  if args.try and (not unfinished or tx.session == 0) then return nil end
  if args.try then return tx:wait(path .. "/items", again) end
  if not mine then tx:enter(path, "queue") end
  if ahead then return tx:wait(ahead) end
  return tx:wait(path .. "/items", path .. "/claims", path .. "/.meta/delayed", again)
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
    tx:fail(("the node %s is stored among the queue's items, but is not an item: delete that node"):format(item),
            { code = "wrong_kind" })
  end
  tx:delete(item)
  return { item = item_name(path, item), value = value }
end

local function take_it(tx, args, item, record)
  local found <const> = take_out(tx, args.path, item)
  if not record then return found end
  finish(tx, args.path, record)
  found.id, found.attempts = record.id, record.attempts + 1
  return found
end

queue.about.take = {
  doc = "Waits for the next item and removes it.",
  waits = true,
  args = { path = "path", try = TRY },
  result = { "record?", doc = "Nil if you passed `try = true` and no item was immediately available.", fields = {
    item = "string", value = "bytes", id = "string?", attempts = "natural?",
  } },
}
function queue.take(tx, args)
  tx:overdraft()
  tx:check_kind(args.path, "queue")
  tx:reserve(args.path)
  return serve(tx, args, take_it)
end

local function claim_it(tx, args, item, record, other)
  local path <const>, lease <const> = args.path, args.lease
  local found <const> = take_out(tx, path, item)
  local claim <const> = path .. "/claims/" .. found.item
  tx:create(path .. "/claimed/" .. found.item, found.value, PARENTS)
  tx:create(claim, nil, lease and { ephemeral = true, parents = true, lease = lease } or EPHEMERAL)
  found.path, found.token = claim, tx.zxid
  record = record or (lease or args.max_attempts) and track(tx, path, found.item, 0)
  if record then
    record.attempts, record.node, record.unused = record.attempts + 1, "/claimed/" .. found.item, nil
    record.limit, record.alone, record.since = args.max_attempts, not other or nil, nil
    save(tx, path, record)
    found.id, found.attempts = record.id, record.attempts
  end
  if args.worker and has_tracked(tx, path) then
    tx:create(("%s/.meta/workers/%s/%d"):format(path, args.worker, tx.zxid), found.item, EPHEMERAL)
  end
  return found
end

queue.about.claim = {
  doc = "Waits for the next item and claims it. The item is delivered again if your session ends before " ..
        "`queue.done`. Thousands of items can be claimed at a time.",
  grant = { release = "give_back", own_try = true },
  waits = true,
  args = {
    path = "path",
    try = TRY,
    lease = { "natural?", min = LEASE_MS_MIN, max = TIME_MS_MAX, unit = "milliseconds",
              doc = "The milliseconds after which the worker loses its claim." },
    max_attempts = MAX_ATTEMPTS,
    worker = { "name?", doc = "A name for a process that opens a session for each item. Its sessions count as one " ..
                              "after a crash." },
  },
  result = { "record?", doc = "Nil if you passed `try = true` and no item was immediately available.", fields = {
    item = "string",
    value = "bytes",
    path = "path",
    token = "integer",
    id = "string?",
    attempts = "natural?",
  } },
}
function queue.claim(tx, args)
  tx:overdraft()
  tx:check_kind(args.path, "queue")
  tx:reserve(args.path)
  return serve(tx, args, claim_it, true)
end

-- The claim's node, given by its own path or by the queue's; nil: it has ended.
local function find_claim(tx, args)
  if not args.item then return tx:granted(args.path, args.token, "claims") end
  local name <const> = "/claims/" .. args.item
  local claim <const> = args.path:sub(-#name) == name and args.path or args.path .. name
  local stat <const> = tx:stat(claim)
  return stat and stat.czxid == args.token and stat.ephemeralOwner ~= 0 and claim or nil
end

-- Ends a claim. Returns the claimed item, the queue and the record of a tracked item; nil when the
-- claim had ended.
local function end_claim(tx, args)
  tx:check_kind(args.path, "queue", args.token)
  local claim <const> = find_claim(tx, args)
  if not claim then return nil end
  local path <const>, item <const> = claim:match("^(.+)/claims/([^/]+)$")
  if not path then return nil end
  tx:delete(claim)
  return path .. "/claimed/" .. item, path, has_tracked(tx, path) and record_of(tx, path, item)
end

queue.about.done = {
  doc = "Removes a claimed item. Pass the result of `queue.claim`.",
  args = CLAIM_ARGS,
  result = { done = { "boolean", doc = "False if the claim had already ended." } },
}
function queue.done(tx, args)
  local item <const>, path <const>, record <const> = end_claim(tx, args)
  if item then tx:delete(item) end
  if record then finish(tx, path, record) end
  return { done = item ~= nil }
end

-- A worker that reports a failure has survived the item, which is therefore no suspect.
local function fail_claimed(tx, path, item, record, how)
  record = record or track(tx, path, name_of(item), 1)
  record.losses = nil
  return fail_attempt(tx, path, record, how)
end

-- U2. The item returns under its name.
local function put_back(tx, path, item, record)
  local value <const>, node <const> = tx:get(item), "/items/" .. name_of(item)
  tx:delete(item)
  if record and is_superseded(tx, path, record) then return finish(tx, path, record) end
  tx:create(path .. node, value, PARENTS)
  if not record then return end
  record.attempts, record.node, record.alone = record.attempts - 1, node, nil
  save(tx, path, record)
end

queue.about.give_back = {
  doc = "Ends a claim like `queue.retry`, unless you pass `unused`.",
  args = {
    path = "path",
    token = "integer",
    item = "string?",
    unused = { "boolean?", check = false,
               doc = "True if the item is not at fault, as at a shutdown. It keeps its position, and no attempt " ..
                     "is counted." },
    error = { "bytes?", check = false, doc = ERROR_DOC },
    ["..."] = "any",
  },
  result = {
    returned = { "boolean", doc = "False if the claim had already ended." },
    released = { "boolean", doc = "The same as `returned`." },
  },
}
function queue.give_back(tx, args)
  tx:overdraft()
  local item <const>, path <const>, record <const> = end_claim(tx, args)
  if item and (args.unused or not record and #path > TRACKED_PATH_BYTES_MAX) then
    put_back(tx, path, item, record)
  elseif item then
    local reason <const> = type(args.error) == "string" and args.error or "the worker returned the item to the queue"
    fail_claimed(tx, path, item, record, { error = reason })
  end
  return { returned = item ~= nil, released = item ~= nil }
end

queue.about.retry = {
  doc = "Ends a claim as a failed attempt.",
  args = {
    path = "path",
    token = "integer",
    item = "string?",
    delay = { "natural?", max = TIME_MS_MAX, unit = "milliseconds", doc =
      "The milliseconds before the item can be delivered." },
    backoff = { "natural?", max = TIME_MS_MAX, unit = "milliseconds",
                doc = "The `delay` after the first attempt. It doubles with each further one, up to 5 minutes." },
    give_up = { "boolean?", doc = "If true, the item becomes a dead letter at once." },
    error = { "bytes?", doc = ERROR_DOC },
    ["..."] = "any",
  },
  result = {
    returned = { "boolean", doc = "False if the claim had already ended." },
    dead = { "boolean", doc = "True if the item is now a dead letter." },
    delay = { "natural?", doc = "The milliseconds until the item's next attempt." },
  },
}
function queue.retry(tx, args)
  tx:overdraft()
  local item <const>, path <const>, record <const> = end_claim(tx, args)
  if not item then return { returned = false, dead = false } end
  local delay <const> = fail_claimed(tx, path, item, record, args)
  return { returned = true, dead = not delay, delay = delay }
end

queue.about.extend = {
  doc = "Restarts the time limit (`lease`) of a claimed item.",
  args = CLAIM_ARGS,
  result = { extended = { "boolean", doc = "False if the claim had already ended." } },
}
function queue.extend(tx, args)
  tx:check_kind(args.path, "queue", args.token)
  local claim <const> = find_claim(tx, args)
  if claim and tx:lease(claim) then tx:touch(claim) end
  return { extended = claim ~= nil }
end

-- --- dead letters ---

-- Whether an item's last attempt was abandoned, and no taker has moved it to the dead letters yet.
local function is_unmoved_dead(tx, path, record)
  local name <const> = record.node:match("^/claimed/(.*)")
  return name ~= nil and record.alone and not record.next and is_exhausted(record) and
         not tx:exists(path .. "/claims/" .. name)
end

local function unmoved_dead_ids(tx, path, after)
  local ids <const> = {}
  if not has_tracked(tx, path) then return ids end
  local abandoned, item = tx:count(path .. "/claimed") - tx:count(path .. "/claims"), tx:first(path .. "/claimed")
  for _ = 1, LOOKS_MAX do
    if not item or abandoned <= 0 or is_tired(tx) then break end
    if not tx:exists(path .. "/claims" .. item:sub(#path + #"/claimed" + 1)) then
      local record <const> = record_of(tx, path, name_of(item))
      if record and record.id > (after or "") and is_unmoved_dead(tx, path, record) then ids[#ids + 1] = record.id end
      abandoned = abandoned - 1
    end
    item = tx:next(item)
  end
  return ids
end

-- The sorted IDs that follow `after`. The first `count` of them have no gaps.
local function dead_ids(tx, path, after, count)
  local ids <const> = unmoved_dead_ids(tx, path, after)
  if tx:exists(path .. "/.meta/dead") then
    for _, id in ipairs(tx:children(path .. "/.meta/dead", after, count)) do ids[#ids + 1] = id end
  end
  table.sort(ids)
  return ids
end

queue.about.dead = {
  doc = "Returns a page of dead letters: items whose attempts have all failed.",
  args = {
    path = "path",
    after = { "string?", doc = "The `after` of the previous page." },
    limit = { "natural?", min = 1, max = PAGE_MAX, doc = "The maximum number of items to return (default 200)." },
  },
  result = {
    items = { "list", of = { id = "string", value = "bytes", attempts = "natural", error = "bytes?" } },
    more = "boolean",
    after = "string?",
  },
}
function queue.dead(tx, args)
  tx:check_kind(args.path, "queue")
  local limit <const> = args.limit or PAGE_MAX
  local items <const>, bytes = array {}, 0
  for _, id in ipairs(dead_ids(tx, args.path, args.after, limit + 1)) do
    local record <const> = record_by_id(tx, args.path, id) or { attempts = 0 }
    local unmoved <const> = record.node and is_unmoved_dead(tx, args.path, record)
    local value <const> = tx:get(args.path .. (unmoved and record.node or "/.meta/dead/" .. id)) or ""
    bytes = bytes + #value + ID_BYTES_MAX + ERROR_BYTES_MAX
    if #items == limit or #items > 0 and bytes > VALUE_BYTES_MAX then
      return { items = items, more = true, after = items[#items].id }
    end
    items[#items + 1] = { id = id, value = value, attempts = record.attempts,
                          error = unmoved and ABANDONED or record.error }
  end
  return { items = items, more = false }
end

local function find_named(tx, args)
  check_id(tx, args.id)
  tx:check_kind(args.path, "queue")
  return find_by_id(tx, args.path, args.id)
end

queue.about.requeue = {
  doc = "Moves a dead letter back into the queue.",
  args = ID_ARGS,
  result = { requeued = "boolean" },
}
function queue.requeue(tx, args)
  tx:overdraft()
  local record <const> = find_named(tx, args)
  local is_dead <const> = record and (record.node == "/.meta/dead/" .. args.id or
                                      is_unmoved_dead(tx, args.path, record))
  if not is_dead then return { requeued = false } end
  restart(tx, args.path, record, lift(tx, args.path, record))
  return { requeued = true }
end

queue.about.remove = {
  doc = "Deletes an item by its ID.",
  args = ID_ARGS,
  result = { removed = "boolean" },
  errors = { claimed = "A worker has claimed the item." },
}
function queue.remove(tx, args)
  local record <const> = find_named(tx, args)
  if not record then return { removed = false } end
  local claimed <const> = record.node:match("^/claimed/(.*)")
  if claimed and tx:exists(args.path .. "/claims/" .. claimed) then
    tx:fail(("cannot remove the item %s, because a worker has claimed it: retry when the " ..
             "claim has ended"):format(args.id),
            { code = "claimed" })
  end
  local follower <const> = follower_of(tx, args.path, record)
  if follower then tx:delete(follower) end
  tx:delete(args.path .. record.node)
  forget(tx, args.path, record)
  return { removed = true }
end

-- The call timed out or was withdrawn before it was served: leave the line.
function queue.cancel(tx, args)
  tx:leave(args.path)
end

-- --- summaries ---

-- Lists the items that are due and the others in turns, because either number gives the other.
local function count_due(tx, directory)
  local now <const> = ("%016d."):format(tx:now()) -- sorts between the two kinds of names
  local counted, size, last_due, last_later = 0, 4, nil, now
  repeat
    local later <const> = tx:children(directory, last_later, size)
    if #later < size then return tx:count(directory) - counted - #later end
    local due <const> = tx:children(directory, last_due, size)
    while #due > 0 and due[#due] > now do due[#due] = nil end
    if #due < size then return counted + #due end
    counted, last_due, last_later = counted + size, due[size], later[size]
    size = math.min(counted, DUE_COUNTED_MAX - counted)
  until size == 0 or is_tired(tx)
  return counted
end

-- Items that are due count as queued, although only a taker moves them.
local function add_tracked_counts(tx, path, summary)
  local due <const> = count_due(tx, path .. "/.meta/delayed")
  summary.size, summary.delayed = summary.size + due, tx:count(path .. "/.meta/delayed") - due
  summary.dead = tx:count(path .. "/.meta/dead")
  return summary
end

-- Approximates find_tracked without writing.
local function preview(tx, path)
  local item <const> = find_abandoned(tx, path)
  local is_failed <const>, record <const> = has_failed(tx, path, item)
  if item and not is_failed then return item end
  local delayed <const> = tx:first(path .. "/.meta/delayed")
  return tx:first(path .. "/items") or delayed and due_in(tx, delayed) <= 0 and delayed or
         not (record and is_unmoved_dead(tx, path, record)) and item or nil
end

queue.about.peek = {
  doc = "Returns the next item's value without removing it, and the counts of `queue.state`.",
  args = { path = "path" },
  result = {
    size = "natural",
    claimed = "natural",
    waiting = "natural",
    next = { "bytes?", doc = "The value of the next item." },
    delayed = "natural?",
    dead = "natural?",
  },
}
function queue.peek(tx, args)
  tx:check_kind(args.path, "queue")
  local path <const>, item <const> = args.path, preview(tx, args.path)
  local summary <const> = { size = tx:count(path .. "/items"), claimed = tx:count(path .. "/claimed"),
                            waiting = tx:waiting(path) }
  if has_tracked(tx, path) then add_tracked_counts(tx, path, summary) end
  summary.next = item and tx:get(item)
  return summary
end

queue.about.state = {
  doc = "Returns a summary of the queue.",
  args = { path = "path" },
  result = { "record?", doc = "Nil if there is no queue at the path.", fields = {
    size = { "natural", doc = "The number of items that are ready for delivery. This includes delayed items " ..
                              "whose delay has passed, but only 1,000 of them while 1,000 others are still delayed." },
    claimed = "natural",
    abandoned = { "integer",
                  doc = "The number of items in `claimed` whose claim has ended. They are not in `size`." },
    waiting = "natural",
    delayed = { "natural?", doc = "The number of items that are still delayed. Absent until the queue uses a " ..
                                  "feature such as `delay`." },
    dead = { "natural?", doc = "The number of dead letters. Absent until the queue uses a feature such as `delay`." },
  } },
}
function queue.state(tx, args)
  tx:check_kind(args.path, "queue")
  local path <const> = args.path
  if not tx:exists(path) then return nil end
  local claimed <const> = tx:count(path .. "/claimed")
  local summary <const> = { size = tx:count(path .. "/items"), claimed = claimed,
                            abandoned = claimed - tx:count(path .. "/claims"),
                            waiting = tx:waiting(path) }
  return has_tracked(tx, path) and add_tracked_counts(tx, path, summary) or summary
end

-- --- inspection ---

-- The milliseconds for which the oldest item has been ready: the first of some priority, or the first due one.
local function oldest_age(tx, path)
  local delayed <const> = tx:first(path .. "/.meta/delayed")
  local age, item = delayed and due_in(tx, delayed) <= 0 and -due_in(tx, delayed) or nil, tx:first(path .. "/items")
  while item and not is_tired(tx) do
    age = math.max(age or 0, tx:now() - tx:stat(item).ctime)
    local priority <const> = name_of(item):match("^%d%d%d%-")
    item = tx:next(priority and ("%s/items/%s:"):format(path, priority) or item)
  end
  return age
end

queue.about.status = {
  doc = "Returns the counts of `queue.state` and the age of the oldest item.",
  args = { path = "path" },
  result = { "record?", fields = {
    size = "natural", claimed = "natural", abandoned = "integer", waiting = "natural", delayed = "natural",
    dead = "natural",
    oldest = { "natural?", doc = "The milliseconds for which the oldest item in `size` has been ready." },
  } },
}
function queue.status(tx, args)
  local summary <const> = queue.state(tx, args)
  if not summary then return nil end
  summary.delayed, summary.dead, summary.oldest = summary.delayed or 0, summary.dead or 0, oldest_age(tx, args.path)
  return summary
end

local function describe(tx, node, record, state)
  local stat <const> = tx:stat(node)
  return stat and {
    id = record and record.id, item = name_of(node), state = state, attempts = record and record.attempts or 1,
    error = record and record.error, age = math.max(0, tx:now() - stat.ctime), size = stat.dataLength,
    due = state == "delayed" and math.max(0, due_in(tx, node)) or nil,
    value = (tx:get(node) or ""):sub(1, PREVIEW_BYTES) }
end

local function describe_claimed(tx, path, name)
  local record <const> = record_of(tx, path, name)
  local state <const> = tx:exists(path .. "/claims/" .. name) and "claimed" or
                        record and is_unmoved_dead(tx, path, record) and "dead" or "abandoned"
  if record and state ~= "claimed" then record.error = ABANDONED end
  return describe(tx, path .. "/claimed/" .. name, record, state)
end

local STATES <const> = { items = "ready", [".meta/delayed"] = "delayed", [".meta/dead"] = "dead" }

local function describe_failed(tx, path, id)
  local record <const> = record_by_id(tx, path, id)
  local state <const> = record and record.attempts > 0 and STATES[record.node:match("^/(.*)/")]
  return state and describe(tx, path .. record.node, record, state)
end

queue.about.inspect = {
  doc = "Returns a page of the items that are claimed or have failed, with the first 200 bytes of each value. " ..
        "A page can be empty although `more` is true.",
  args = { path = "path", after = { "string?", doc = "The `after` of the previous page." } },
  result = {
    items = { "list", of = { item = "string", id = "string?", state = "string", attempts = "natural", age = "natural",
                             due = "natural?", error = "bytes?", size = "natural", value = "bytes" } },
    more = "boolean",
    after = "string?",
  },
}
function queue.inspect(tx, args)
  tx:check_kind(args.path, "queue")
  local path <const>, items <const>, looks, bytes = args.path, array {}, 0, 0
  local first, after = (args.after or ""):match("^([12])/(.+)$")
  for part = tonumber(first or "1"), 2 do
    for _, name in ipairs(tx:children(path .. (part == 1 and "/claimed" or "/.meta/ids"), after, INSPECTED_MAX)) do
      local found <const> = (part == 1 and describe_claimed or describe_failed)(tx, path, name)
      if found then items[#items + 1], bytes = found, bytes + found.size end
      looks = looks + 1
      if looks == INSPECTED_MAX or #items == PAGE_MAX or bytes > VALUE_BYTES_MAX or is_tired(tx) then
        return { items = items, more = true, after = part .. "/" .. name }
      end
    end
    after = nil
  end
  return { items = items, more = false }
end

return queue
