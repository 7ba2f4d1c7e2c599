-- queues.lua -- work queues and their claims.

local _, shared <const> = ...
local client <const>, native <const> = shared.client, shared.native
local failure <const>, check <const> = shared.failure, shared.check
local check_options <const>, accepts <const> = shared.check_options, shared.accepts
local PLAIN <const>, grant_class <const> = shared.PLAIN, shared.grant.class_of
local grant_of <const>, GUARDED <const> = shared.grant.args_of, shared.GUARDED
local acquire <const>, grants <const>, guards <const> = shared.acquire, shared.grant, shared.guards

local queue <const>, claim <const> = {}, grant_class("queue.give_back", "returned")
queue.__index, shared.queue = queue, queue
local ADD <const> = accepts { priority = "integer", max = "integer", guard = "table", id = "string",
                              delay_ms = "integer", max_attempts = "integer", again = "boolean" }
local CLAIM <const> = accepts { wait_ms = "integer", try = "boolean", lease_ms = "integer", guard = "table",
                                max_attempts = "integer" }
local FAILURE_BYTES_MAX <const> = 1024 -- the queue keeps no more
local RETRY <const> = accepts { delay_ms = "integer", error = "string" }

--- A work queue, by its directory.
function client:queue(path)
  check(path, "string", "path")
  return setmetatable({ client = self, path = path, full = self:path(path) }, queue)
end

--- Add an item.
-- @param value             a string
-- @param options.priority  0 (first) to 999; left out: 500
-- @param options.max       refused if the queue already has so many items
-- @param options.delay_ms  it is not delivered before
-- @param options.max_attempts  after so many failed deliveries it becomes a dead letter
-- @param options.id        while an item with this ID is in the queue, nothing is added
-- @param options.again     with options.id: replace a waiting item's value, or run again after a running item
-- @param options.guard     as in set
-- @return the ID of an item with options.id, delay_ms or max_attempts, or the name of another item;
--         and with options.id whether it was added. Or nil, err
function queue:add(value, options)
  check(value, "string", "value")
  local given <const> = check_options(options, ADD)
  local added <const>, err <const> = self.client:call("queue.add",
    { path = self.full, value = value, priority = given.priority, max = given.max, id = given.id,
      delay = given.delay_ms, max_attempts = given.max_attempts, again = given.again },
    { scope = given.scope, guard = given.guard })
  if not added then return nil, err end
  if given.id then return added.id, added.added end
  return added.id or added.item
end

--- How many items await delivery, or nil, err.
function queue:size(options)
  local state <const>, err <const> =
    self.client:query("queue.state", { path = self.full }, check_options(options, PLAIN))
  if err then return nil, err end
  return state and state.size + state.abandoned or 0
end

--- Wait for an item, which is delivered again unless claim:done() is called.
-- @param options.wait_ms, options.try  as in lock
-- @param options.lease_ms  the claim ends this long after it was granted or extended
-- @param options.max_attempts  after so many failed deliveries the item becomes a dead letter
-- @return a claim {value, item, path, token} with the methods of a lock; release() and give_back()
--         return the item to the queue. A tracked item has `id` and `attempts`. Or false, err
function queue:claim(options)
  local given <const> = check_options(options, CLAIM)
  return acquire(self.client, claim, "queue.claim", self.path,
                 { lease = given.lease_ms, max_attempts = given.max_attempts }, given)
end

function claim.late_args()
  return { unused = true }
end

local GIVE_BACK <const> = accepts { unused = "boolean" }

--- Return the item to the queue.
-- @param options.unused  true: the delivery does not count as an attempt
-- @return true, or nil, err
function claim:give_back(options)
  local given <const> = check_options(options, GIVE_BACK)
  return grants.release_explicitly(self, { unused = given.unused }, { scope = given.scope })
end
claim.release = claim.give_back

function shared.failure_text(err)
  return tostring(err):sub(1, FAILURE_BYTES_MAX)
end

-- A dead letter keeps the error that ended the block. A shutdown is not the item's fault. A block
-- that succeeds without a decision would have its item delivered again and again.
function claim:__end_block(thrown)
  local unused <const> = grants.is_closing(self.client) or native.is_ending() or nil
  local is_undecided <const> = thrown == nil and not unused and not grants.end_of(self) and
                               (not self.client.raw or shared.can_yield())
  local err <const> = grants.end_block(self, { error = thrown ~= nil and shared.failure_text(thrown) or nil,
                                               unused = unused })
  if err or not is_undecided then return err end
  return failure("bad_params", ("the block ended without a decision on the queue item %s, which was given back: " ..
                                "call done, retry or give_back, or use queue:work"):format(self.path))
end

-- If the scope has ended or an enclosing grant was lost while the item was on its way, this gives it
-- back unused and returns the reason.
function shared.check_arrival(claimed, scope)
  guards.lift(claimed)
  local err <const> = scope and scope:error() or select(2, guards.check(claimed.client))
  guards.add(claimed)
  if err then grants.release(claimed, { unused = true }) end
  return err
end

local function claim_ended(self)
  return nil, grants.report(self, failure("no_node", ("this client no longer holds the queue item %s, so the " ..
                                                      "item may be delivered again"):format(self.path)))
end

--- Remove the claimed item for good.
-- @return true, or nil, err: code "no_node" when the claim was lost or given back
function claim:done(options)
  local state <const>, given <const> = grants.states[self], check_options(options, PLAIN)
  if not grants.is_ending(self) then
    local result <const>, err <const> = grants.give_back(self, "queue.done", nil, given)
    if result and not result.done then grants.lose(self, "no_node", "it had ended before it was done") end
    state.seen, state.done, state.unsure = state.loss ~= nil, result and result.done, err and err.maybe_done and err
    guards.lift(self)
    if not result then return nil, err end
  end
  guards.lift(self)
  if state.unsure then return nil, state.unsure end
  if not state.done then return claim_ended(self) end
  return true
end

--- Restart the claim's lease.
-- @return true, or nil, err: code "no_node" when the claim has ended
function claim:extend(options)
  local result <const>, err <const> =
    self.client:call("queue.extend", grant_of(self), guards.without(check_options(options, PLAIN)))
  if not result then return nil, err end
  if not result.extended then return claim_ended(self) end
  return true
end

-- Returns the result of queue.retry, or nil, err.
function shared.fail_claim(self, args, scope)
  for name, value in pairs(grant_of(self)) do args[name] = value end
  local state <const> = grants.states[self]
  local was_releasing <const> = state.releasing
  state.releasing = true
  local result <const>, err <const> = self.client:call("queue.retry", args, { scope = scope, guard = guards.RELEASE })
  state.releasing = was_releasing
  if result and result.returned then grants.finish(self) end
  if result and not result.returned and not grants.is_ending(self) then
    grants.lose(self, "no_node", "it had ended before its retry")
  end
  guards.lift(self)
  if not result then return nil, err end
  if not result.returned then return claim_ended(self) end
  return result
end

--- End the claim as a failed attempt. The item goes behind the others, or becomes a dead letter.
-- @param options.delay_ms  it is not delivered again before
-- @param options.error     a text to keep with a dead letter
-- @return true, and whether it is a dead letter; or nil, err: code "no_node" when the claim has ended
function claim:retry(options)
  local given <const> = check_options(options, RETRY)
  local result <const>, err <const> =
    shared.fail_claim(self, { delay = given.delay_ms, error = given.error }, given.scope)
  if not result then return nil, err end
  return true, result.dead
end

--- Make the item a dead letter.
-- @param why  a text to keep with it
-- @return true, or nil, err as for retry
function claim:give_up(why, options)
  check(why, "string", "why")
  local result <const>, err <const> =
    shared.fail_claim(self, { give_up = true, error = why }, check_options(options, PLAIN).scope)
  if not result then return nil, err end
  return true
end

--- All dead letters, sorted by ID.
-- @return an array of {id, value, attempts, error}, or nil, err
function queue:dead_letters(options)
  local all <const>, err <const> = self.client:query("queue.dead", { path = self.full },
    { scope = check_options(options, PLAIN).scope, all_pages = true })
  if not all then return nil, err end
  return all.items
end

local function by_id(name, outcome)
  return function(self, id, options)
    check(id, "string", "id")
    local result <const>, err <const> =
      self.client:call(name, { path = self.full, id = id }, check_options(options, GUARDED))
    if not result then return nil, err end
    return result[outcome]
  end
end

--- Queue a dead letter again, with all its attempts.
-- @function queue:requeue
-- @param id
-- @return whether a dead letter had this ID; or nil, err
queue.requeue = by_id("queue.requeue", "requeued")

--- Delete a queued, delayed or dead item.
-- @function queue:remove
-- @param id
-- @return whether an item had this ID; or nil, err
queue.remove = by_id("queue.remove", "removed")

--- Wait for an item and remove it. If this fails, the item stays in the queue.
-- @param options  as in claim
-- @return the item's value, or nil, err
function queue:take(options)
  local claimed <const>, err <const> = self:claim(options)
  if not claimed then return nil, err end
  local lost <const> = shared.check_arrival(claimed)
  if lost then return nil, lost end
  local done <const>, why <const> = claimed:done { scope = options and options.scope or self.client:scope() }
  if done or why.maybe_done then return claimed.value end
  return nil, why
end
