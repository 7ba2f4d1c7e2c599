--- One leader at a time, candidates in the order in which they came.
--
-- Every campaign is a candidacy of its own: a second one of the same session waits like
-- anybody. A token is no secret, it is a term's name: a helper of the leader or an operator
-- may end the term with it, and a leader of the past can do nothing.
-- @module election

-- Tree      <path>/leader            ephemeral; its czxid is the token of the one who
--                                    leads, its data the value that everybody shall see. A
--                                    node without an owner is the lock delay of a lost term
--           <path>/queue/0000000042  ephemeral; a candidate's place, with its value; the
--                                    lowest is next
--           <path>/calls/<call id>   ephemeral; the path of that call's place, so that a
--                                    call which runs again finds it without a search
--           <path>/heir              the place to which a leader handed its office over;
--                                    means nothing once that place is gone
--           Directories that the recipe creates are transient: they are deleted when unused.
-- Invariant E1  Whoever leads owns <path>/leader, so a guard on that node and token fences.
--           E2  Tokens only rise: a token is the zxid of the transaction that elected.
--           E3  A place and its entry in calls come and go in one transaction.
--           E4  Nobody is elected while an earlier place is in the queue, except the heir,
--               and nobody but the heir while the heir is in the queue.
--           E5  The value and the end of a term belong to who knows its token.
--           E6  Nobody is elected during the lock delay of the previous term.
-- Liveness  A dead session's nodes go with it. Each candidate waits for the place just
--           before its own (the first one for the leader, or the heir), so the end of a
--           term elects one and moves up the next, however many wait. Each waits for its
--           own place too, through which a transfer calls it.

local election <const> = {}
election.about = { _declarations = 1, _doc = "Leader election with observers." }

local VALUE_BYTES_MAX <const> = 4096 -- so that a page of candidates fits an answer
local PAGE_MAX <const> = 200
local DELAY <const> = { "natural?", max = 60000, unit = "milliseconds",
                        doc = "The lock delay, in milliseconds (default 5000). If the leader loses its term, no " ..
                              "candidate is elected for this long." }

local NOT_LEADER <const> = {
  doc = "The token is not the current leader's. The details describe the current leader.",
  fields = { path = "path?", session = "integer?", token = "integer?", value = "bytes?", since = "integer?",
             after = "integer?" },
}
local PAGE_ARGS <const> = {
  path = "path",
  after = { "bytes?", doc = "The `place` of the previous page's last candidate." },
  limit = { "integer?", min = 1, max = PAGE_MAX, doc = "The maximum number of candidates to return (default 200)." },
}
local CANDIDATES <const> = { "list", of = { place = "string", session = "integer", value = "bytes?",
                                            since = "integer" } }

local function read_heir(tx, path)
  local heir <const>, queue <const> = tx:get(path .. "/heir"), path .. "/queue/"
  return heir and heir:sub(1, #queue) == queue and heir or nil -- else a nested path's data
end

-- The place whose turn it is, whoever stands before it; nil: the first one's.
local function find_heir(tx, path)
  local heir <const> = read_heir(tx, path)
  return heir and tx:exists(heir) and heir
end

-- Who must go before the candidate at `mine` (nil: a new one), behind `before`, can lead;
-- nil: nobody.
local function find_blocker(tx, path, mine, before)
  local leader <const>, heir <const> = path .. "/leader", find_heir(tx, path)
  local ahead = before
  if mine and mine == heir then ahead = nil elseif mine then ahead = before or heir end
  return ahead or tx:exists(leader) and leader or nil
end

local function take_office(tx, args)
  local leader <const>, heir <const> = args.path .. "/leader", args.path .. "/heir"
  if read_heir(tx, args.path) then tx:delete(heir) end
  local term <const> = tx:grant(leader, args.value, args)
  term.value = args.value
  return term
end

-- What there is to know of a leader, or nil.
local function describe(tx, path)
  local leader <const> = path .. "/leader"
  local stat <const> = tx:stat(leader)
  if not stat or stat.ephemeralOwner == 0 then return nil end
  return { path = leader, session = stat.ephemeralOwner, token = stat.czxid,
           value = tx:get(leader), since = stat.ctime, after = stat.mzxid }
end

-- The election's directory, which may be given by the path of its leader too.
local function directory(tx, path)
  local stat <const> = tx:stat(path)
  local leads <const> = stat and stat.ephemeralOwner ~= 0 and path:sub(-7) == "/leader"
  return leads and path:sub(1, -8) or path
end

-- The directory of the election that this token leads; refuses the call if it does not.
local function check_term(tx, args)
  local path <const> = directory(tx, args.path)
  local current <const> = describe(tx, path) or {}
  if current.token ~= args.token then
    current.code = "not_leader"
    tx:fail(("token %s is not the current leader's token"):format(args.token), current)
  end
  return path
end

election.about.campaign = {
  doc = "Joins the election as a candidate, and waits until the caller is elected.",
  grant = { release = "resign", exclusive = true, own_try = true },
  waits = true,
  args = {
    path = "path",
    value = { "bytes?", max = VALUE_BYTES_MAX, doc = "A value that observers see while this candidate is the " ..
                                                     "leader, such as its address." },
    try = { "boolean?", doc = "If true, the call does not wait: it returns nil if there is already a leader or an " ..
                              "earlier candidate." },
    delay = DELAY,
  },
  result = { "record?", doc = "Nil if you passed `try = true` and the caller could not become the leader " ..
                              "immediately.", fields = {
    path = "path", token = "integer", value = "bytes?",
  } },
}
function election.campaign(tx, args)
  tx:check_kind(args.path, "election")
  tx:reserve(args.path, "leader")
  local mine <const>, before <const> = tx:place(args.path)
  local blocker <const> = find_blocker(tx, args.path, mine, before)
  local delay, delay_record
  if not blocker then delay, delay_record = tx:delay(args.path .. "/leader") end

  if not blocker and not delay then
    if mine then tx:leave(args.path) end
    return take_office(tx, args)
  end
  if args.try then return nil end
  local place <const> = mine or tx:enter(args.path, args.value)
  if delay then return tx:wait(delay_record, place, { within = delay }) end
  return tx:wait(blocker, place) -- run me again when one of them changes
end

-- The campaign timed out or was withdrawn before it was won: leave the queue.
function election.cancel(tx, args)
  tx:leave(args.path)
end

election.about.proclaim = {
  doc = "Changes the value that the leader publishes to observers.",
  args = { path = "path", token = "integer", value = { "bytes", max = VALUE_BYTES_MAX }, ["..."] = "any" },
  result = { path = "path", token = "integer", value = "bytes" },
  errors = { not_leader = NOT_LEADER },
}
function election.proclaim(tx, args)
  tx:check_kind(args.path, "election", args.token)
  local leader <const> = check_term(tx, args) .. "/leader"
  tx:set(leader, args.value)
  return { path = leader, token = args.token, value = args.value }
end

election.about.observe = {
  doc = "Returns the current leader, or with `after` waits for a change. It can skip leaders that came and went " ..
        "between two calls.",
  waits = true,
  args = {
    path = "path",
    after = { "integer?",
              doc = "Makes the call wait until the leader or its value changes. Pass the change marker from the " ..
                    "previous result, or 0 to wait until there is a leader." },
  },
  result = { "record?", doc = "Without a leader: nil, or `{after = 0}` if you passed `after`.", fields = {
    path = "path?",
    session = "integer?",
    token = "integer?",
    value = "bytes?",
    since = { "integer?", doc = "The time at which the leader was elected." },
    after = { "integer", doc = "The change marker for the next call." },
  } },
}
function election.observe(tx, args)
  tx:check_kind(args.path, "election")
  local current <const> = describe(tx, args.path)
  if not args.after then return current end

  if current and current.after > args.after then return current end
  if not current and args.after ~= 0 then return { after = 0 } end
  return tx:wait(args.path .. "/leader")
end

election.about.resign = {
  doc = "Gives up the leadership, so that the next candidate is elected.",
  args = { path = "path", token = "integer", ["..."] = "any" },
  result = {
    resigned = { "boolean", doc = "False if the token did not belong to the current leader." },
    released = { "boolean", doc = "The same as `resigned`." },
  },
}
function election.resign(tx, args)
  tx:check_kind(args.path, "election", args.token)
  local current <const> = describe(tx, directory(tx, args.path))
  local resigned <const> = current ~= nil and current.token == args.token
  if resigned then tx:release(current.path) end
  return { resigned = resigned, released = resigned }
end

election.about.transfer = {
  doc = "Transfers the leadership to a candidate, or to the first in line if that candidate withdraws meanwhile.",
  args = {
    path = "path",
    token = "integer",
    to = { "string", doc = "The new leader's `place`, from `election.list`." },
    ["..."] = "any",
  },
  result = { to = "string" },
  errors = { not_leader = NOT_LEADER, not_found = "The candidate does not exist." },
}
function election.transfer(tx, args)
  tx:overdraft()
  tx:check_kind(args.path, "election", args.token)
  local path <const> = check_term(tx, args)
  local place <const> = path .. "/queue/" .. args.to
  local stat <const> = args.to:find("^%d+%+*$") and tx:stat(place)
  if not stat or stat.ephemeralOwner == 0 then
    tx:fail(("there is no candidate %s: call election.list, and pass a candidate's `place` field as " ..
             "the argument `to`"):format(args.to),
            { code = "not_found" })
  end
  tx:release(path .. "/leader")
  tx:reserve(path, "heir")
  tx:create(path .. "/heir", place, { attached = true })
  tx:set(place, tx:get(place), { shared = true }) -- calls the candidate, whatever else it waits for
  return { to = args.to }
end

election.about.state = {
  doc = "Returns a summary of the election and its leader.",
  args = { path = "path" },
  result = { "record?", doc = "Nil if there is no election at the path.", fields = {
    led = "boolean",
    resting = { "boolean?", doc = "True during the lock delay of a lost term, and otherwise absent." },
    waiting = "natural",
    path = "path?",
    session = "integer?",
    token = "integer?",
    value = "bytes?",
    since = "integer?",
    after = "integer?",
  } },
}
function election.state(tx, args)
  tx:check_kind(args.path, "election")
  local leader <const> = args.path .. "/leader"
  local delayed <const> = tx:delay(leader) ~= nil
  if not delayed and not tx:exists(args.path) then return nil end
  local found <const> = describe(tx, args.path) or {}
  found.led, found.waiting = found.token ~= nil, tx:waiting(args.path)
  local stat <const> = tx:stat(leader)
  found.resting = not found.led and (delayed or stat and stat.ttl > 0) or nil
  return found
end

-- Returns the candidates, and whether others follow.
local function read_page(tx, args)
  tx:check_kind(args.path, "election")
  local limit <const> = args.limit or PAGE_MAX
  local queue <const>, found <const> = args.path .. "/queue", array {}
  for i, name in ipairs(tx:waiters(args.path, args.after, limit)) do
    local place <const> = queue .. "/" .. name
    local stat <const> = tx:stat(place)
    found[i] = { place = name, session = stat.ephemeralOwner, value = tx:get(place),
                 since = stat.ctime }
  end
  local last <const> = found[#found]
  return found, #found == limit and #tx:waiters(args.path, last.place, 1) > 0
end

election.about.candidates = {
  doc = "Like `election.list`, but returns only the array of candidates.",
  args = PAGE_ARGS,
  result = CANDIDATES,
  errors = { too_large = "There are more than 200 candidates, and the call passed no `limit`." },
}
function election.candidates(tx, args)
  local found <const>, more <const> = read_page(tx, args)
  if more and not args.limit then
    tx:fail(("the election has more than %d candidates: call election.list, or pass `limit`"):format(PAGE_MAX),
            { code = "too_large" })
  end
  return found
end

election.about.list = {
  doc = "Returns a page of the waiting candidates, in order.",
  args = PAGE_ARGS,
  result = { candidates = CANDIDATES, more = "boolean" },
}
function election.list(tx, args)
  local found <const>, more <const> = read_page(tx, args)
  return { candidates = found, more = more }
end

return election
