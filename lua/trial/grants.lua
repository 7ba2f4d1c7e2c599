-- grants.lua -- checks the grants that a recipe declares, in every exploration and without a model.
--
-- observe() reads the calls that have ended, and keeps the grants whose holder node exists in `run.grants`.
-- The checks at the end of a run send calls of their own. This history is not part of a state's
-- fingerprint, so it makes no search larger.

local host <const>, lib <const> = ...

local NONE <const> = {}
local PROBE_SESSION_MS <const> = 10000

--- The recipe's declared grants, as a map from "RECIPE.FUNCTION" to the `grant` table; nil if there is none.
function lib.declared_grants(recipe, source)
  local about <const> = lib.load_recipe(recipe, source).about
  local grants
  for name, declared in pairs(type(about) == "table" and about or NONE) do
    if type(name) == "string" and name:sub(1, 1) ~= "_" and type(declared) == "table" and declared.grant then
      grants = grants or {}
      grants[recipe .. "." .. name] = type(declared.grant) == "table" and declared.grant or NONE
    end
  end
  return grants
end

--- Call this before the first request of a run.
function lib.track_grants(run)
  run.grants = run.spec.grants and { live = {}, highest = {}, pending = {}, next_request = host.requests() }
end

local function is_holder(path, token)
  local stat <const> = select(2, host.read(path))
  return stat and stat.czxid == token and stat.ephemeralOwner ~= 0
end

-- A token is stale only once all of its holder nodes are gone.
local function is_held(grant)
  for _, path in ipairs(grant.paths or NONE) do
    if is_holder(path, grant.token) then return true end
  end
  return is_holder(grant.path, grant.token)
end

local function describe(grant)
  return ("the grant of %s (node %s, token %d)"):format(lib.describe_call(grant.handle), grant.path, grant.token)
end

local function failure(run, kind, message, ...)
  if not run.spec.ignored[kind] then run.grants.failure = run.grants.failure or { kind, message:format(...) } end
end

-- --- after each step ---

local PATH_ONLY <const> = { "path" }

-- Grants with the same resource exclude each other, and their tokens rise.
local function resource_of(name, declared, args, result)
  for _, argument in ipairs(type(declared.exclusive) == "table" and declared.exclusive or PATH_ONLY) do
    local field <const> = argument:match("^result%.(.*)")
    if field then
      name = name .. " " .. lib.literal(args.path) .. " " .. lib.literal(result[field])
    else
      name = name .. " " .. lib.literal(args[argument])
    end
  end
  return name
end

local function arguments_of(handle)
  local args <const> = select(2, host.request(handle))
  return type(args) == "table" and args or NONE
end

-- A rule covers the calls with one `path`, of all functions that declare the same key.
local function is_rival(a, b, key)
  return a.declared[key] and b.declared[key] and a.args.path == b.args.path
end

-- The server has run these functions with the same arguments, unless the recipe adds defaults to them.
local function holds(rule, ...)
  local ran <const>, result <const> = pcall(rule, ...)
  return ran and result
end

local function conflict(a, b)
  return is_rival(a, b, "conflicts") and
         (holds(a.declared.conflicts, a.args, b.args) or holds(b.declared.conflicts, b.args, a.args))
end

local function check_capacity(run, grant)
  local capacity, count = grant.declared.capacity, 1
  if type(capacity) == "function" then capacity = holds(capacity, grant.args) end
  for _, other in ipairs(capacity and run.grants.live or NONE) do
    -- A later grant of the same step may have had a larger capacity.
    if is_rival(grant, other, "capacity") and other.token <= grant.token and is_held(other) then count = count + 1 end
  end
  if type(capacity) == "number" and count > capacity and is_held(grant) then
    failure(run, "exclusion", "%s makes %d holders, but the declared `capacity` is %s", describe(grant), count,
            capacity)
  end
end

local function precedes(order, a, b)
  if type(order) == "function" then return holds(order, a.args, b.args) end
  return holds(function() return (a.args[order] or 0) > (b.args[order] or 0) end)
end

-- `waiting` has the calls that waited before this step, and still do.
local function check_order(run, grant, waiting)
  local declared <const> = grant.declared
  for _, handle in ipairs(declared.order and waiting or NONE) do
    local other <const> = { declared = run.spec.grants[host.function_of(handle)], args = arguments_of(handle) }
    if is_rival(grant, other, "order") and (not declared.conflicts or conflict(grant, other)) and
       (type(declared.exclusive) ~= "table" or
        resource_of("", declared, grant.args, NONE) == resource_of("", declared, other.args, NONE)) and
       precedes(declared.order, other, grant) then
      failure(run, "order", "%s was given while %s waits, which comes first in the declared `order`", describe(grant),
              lib.describe_call(handle))
    end
  end
end

local function add_grant(run, grant)
  local grants <const> = run.grants
  for _, other in ipairs(grants.live) do
    if other.token == grant.token and other.path == grant.path and other.session == grant.session then
      other.holds = other.holds + 1 -- a reentrant call
      return
    end
    if grant.is_exclusive and other.resource == grant.resource and is_held(other) and is_held(grant) then
      failure(run, "exclusion", "%s and %s are held at once, but the declaration says `exclusive`",
              describe(other), describe(grant))
    elseif conflict(grant, other) and is_held(other) and is_held(grant) then
      failure(run, "exclusion", "%s and %s are held at once, but the declared `conflicts` is true for them",
              describe(other), describe(grant))
    end
  end
  check_capacity(run, grant)
  if grant.token <= (grants.highest[grant.resource] or 0) then
    failure(run, "token_order", "%s follows a grant with the token %d. A fence would reject the new holder. Create " ..
            "the holder node in the run that returns the grant", describe(grant), grants.highest[grant.resource])
  end
  grants.live[#grants.live + 1] = grant
end

local function see_acquisition(run, handle, name, result, waiting)
  if type(result) ~= "table" or not result.release_with then return end
  local declared <const>, args <const> = run.spec.grants[name], arguments_of(handle)
  run.grants.latest = {
    handle = handle, session = host.session_of(handle), holds = 1, is_exclusive = declared.exclusive and true,
    declared = declared, args = args, resource = resource_of(name, declared, args, result),
    path = result.path, paths = result.paths, token = result.token, release = result.release_with,
  }
  add_grant(run, run.grants.latest)
  check_order(run, run.grants.latest, waiting)
end

--- The function and the arguments with which a client library releases the grant.
function lib.release_of(grant, token)
  return grant.release, { path = grant.path, paths = grant.paths, token = token or grant.token }
end

local function is_release_of(grant, handle, name)
  return name == grant.release and host.session_of(handle) == grant.session and
         lib.same(select(2, host.request(handle)), (select(2, lib.release_of(grant))))
end

local function see_other_request(run, handle, name)
  run.grants.latest, run.grants.has_other_requests = nil, true
  for _, grant in ipairs(run.grants.live) do
    if is_release_of(grant, handle, name) then
      grant.holds = grant.holds - 1
      if grant.holds == 0 and is_held(grant) then
        local state <const>, _, message <const> = host.state(handle)
        failure(run, "release", "%s %s, so clients cannot release %s", lib.describe_call(handle),
                state == "failed" and "failed with " .. message or "left the holder node", describe(grant))
      end
    end
  end
end

-- The order of the grants in one step is unknown, so they are compared only with those of earlier steps.
local function forget_ended(grants)
  if not grants.live[1] then return end
  local live <const> = {}
  for _, grant in ipairs(grants.live) do
    grants.highest[grant.resource] = math.max(grant.token, grants.highest[grant.resource] or 0)
    if is_held(grant) then live[#live + 1] = grant else grants.ended = grant end
  end
  grants.live = live
end

local function observe(run)
  local grants <const>, requests <const>, now <const> = run.grants, host.requests(), host.now()
  if grants.seen_requests == requests and grants.seen_at == now and not grants.pending[1] then return end
  grants.seen_requests, grants.seen_at = requests, now
  local handles <const>, pending <const>, waiting <const> = grants.pending, {}, {}
  for _, handle in ipairs(handles) do
    if run.spec.grants[host.function_of(handle)].order and select(2, pcall(host.state, handle)) == "waits" then
      waiting[#waiting + 1] = handle
    end
  end
  for handle = grants.next_request, requests - 1 do
    local name <const>, is_write <const> = host.function_of(handle)
    if run.spec.grants[name] then
      handles[#handles + 1] = handle
    elseif name or is_write then
      see_other_request(run, handle, name)
    end
  end
  for _, handle in ipairs(handles) do
    local _, state <const>, result <const> = pcall(host.state, handle)
    if state == "waits" then pending[#pending + 1] = handle end
    if state == "done" then see_acquisition(run, handle, host.function_of(handle), result, waiting) end
  end
  grants.pending, grants.next_request = pending, requests
  forget_ended(grants)
end

--- Notes the calls that have ended. Returns the kind and the message of a failure, or nothing.
function lib.check_grants(run)
  if not run.grants then return end
  observe(run)
  local found <const> = run.grants.failure
  run.grants.failure = nil
  if found then return found[1], found[2] end
end

--- The requests of `setup` make the initial state, so they do not count as other requests.
function lib.end_grant_setup(run)
  if not run.grants then return end
  observe(run)
  run.grants.has_other_requests = nil
end

-- --- at the end of a run ---

local function send_stale_release(run, session, name, args)
  local grants <const> = run.grants
  local live <const>, latest <const> = table.move(grants.live, 1, #grants.live, 1, {}), grants.latest
  local handle <const> = host.call(session, name, args, 0)
  grants.next_request = host.requests()
  observe(run)
  for _, grant in ipairs(live) do
    if not is_held(grant) then
      failure(run, "stale_token", "%s ended %s, although the token is stale. Compare the token with the holder " ..
              "node's czxid before you change anything", lib.describe_call(handle), describe(grant))
    end
  end
  if grants.latest ~= latest then
    failure(run, "stale_token", "%s has a stale token, but it made room for %s", lib.describe_call(handle),
            describe(grants.latest))
  end
end

--- Releases with a token that is older than every grant that is held, and with the last grant that has ended.
function lib.check_stale_tokens(run)
  local grants <const> = run.grants
  local oldest, ended = grants and grants.live[1], grants and grants.ended
  if not oldest or run.spec.ignored.stale_token then return end
  for _, grant in ipairs(grants.live) do
    if grant.token < oldest.token then oldest = grant end
    if ended and ended.token == grant.token then ended = nil end -- one transaction gave both
  end
  send_stale_release(run, oldest.session, lib.release_of(oldest, oldest.token - 1))
  if ended and not grants.failure then send_stale_release(run, oldest.session, lib.release_of(ended)) end
end

local function has_token(value)
  if type(value) ~= "table" then return tostring(value):find("%d%d%d%d%d%d%d") end
  for _, field in pairs(value) do
    if has_token(field) then return true end
  end
end

-- Nil if the call is granted, and otherwise what it does.
local function outcome_of_probe(session, name, args)
  local handle <const> = host.call(session, name, args, 0)
  local state, result, message = host.state(handle)
  if state == "waits" then
    lib.pass_time(nil, function() return host.state(handle) ~= "waits" end)
    state, result, message = host.state(handle)
  end
  if state == "waits" then return "waits forever" end
  return state == "failed" and "fails with " .. message or result == nil and "returns nil" or nil
end

--- After all sessions have ended, a new one must get the grant that was given last. That is only certain if no
-- other request has followed. After any other request, only a wait for an exclusive grant is suspect, because
-- a shared one may stand for an item that is used up, and a refusal for a registration that has ended.
function lib.check_dead_sessions(run)
  local grants <const> = run.grants
  local latest <const> = grants and not run.spec.ignored.dead_session and grants.latest
  if not latest or grants.live[1] or grants.pending[1] then return end
  if grants.has_other_requests and not latest.is_exclusive then return end
  local name <const>, args <const> = host.request(latest.handle)
  if has_token(args) then return end -- it may name a grant of a dead session
  if type(args) == "table" then args.try = nil end
  local session <const> = host.open(PROBE_SESSION_MS)
  local outcome = outcome_of_probe(session, name, args)
  if outcome and outcome ~= "waits forever" and not grants.has_other_requests then
    lib.pass_time()
    outcome = outcome_of_probe(session, name, args)
  end
  grants.next_request = host.requests()
  if outcome == "waits forever" or outcome and not grants.has_other_requests then
    failure(run, "dead_session", "%s was granted before, but after all sessions have ended, the same call from a " ..
            "new session %s. Keep every trace of a holder or a waiter in ephemeral nodes",
            lib.describe_call(latest.handle), outcome)
  end
end
