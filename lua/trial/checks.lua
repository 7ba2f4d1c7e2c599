-- checks.lua -- the built-in checks of an exploration, which need no model of the recipe.
--
-- A check returns nothing, or the kind of failure and a message. `run` is one sequence of steps
-- (exploration.lua). The checks in finish() let time pass and close sessions, so no step can follow.

local host <const>, lib <const> = ...

local NONE <const> = {}
local HOUR_MS <const> = 3600000
-- A call that runs again within this time is polling, and has not missed a wake-up.
local GRACE_MS <const> = 1000
-- Once time has passed, a recipe may rely on one of its timers to wake a call.
local TIMER_GRACE_MS <const> = 61000

--- Lets an hour pass, but stops after `deadlines_max` deadlines: a timer may run every second.
-- It also stops once is_done(), if given, returns true.
function lib.pass_time(deadlines_max, is_done)
  local left = HOUR_MS
  for _ = 1, deadlines_max or 100 do
    local idle <const> = host.next_deadline()
    if not idle or idle >= left then return host.advance(left) end
    host.advance(idle)
    if is_done and is_done() then return end
    left = left - idle
  end
end

local function has_timers()
  return (select(2, host.next_deadline()))
end

function lib.describe_call(handle)
  local name <const>, args <const> = host.request(handle)
  return name and args ~= nil and name .. " " .. lib.literal(args) or name
end

-- --- errors and invariants ---

local function check_errors(run)
  local kind <const>, message <const>, is_at_start <const> = host.take_error()
  if not kind or run.spec.ignored[kind] then return end
  if kind == "script_error" and run.spec.may_be_bad_argument and
     run.spec.may_be_bad_argument(message, is_at_start) then
    return
  end
  return kind, message
end

local function check_invariant(run, name)
  local invariant <const> = run.spec[name]
  if not invariant then return end
  local good <const>, result <const> = pcall(invariant, lib.world, run.clients)
  local kind <const>, message <const> = check_errors(run)
  if kind then return kind, message end
  if run.is_reordered then return end -- it ran to keep the model up to date
  if not good then return "invariant", name .. ": " .. tostring(result) end
  if result == false then return "invariant", name .. " returned false" end
end

--- The checks after each step. Data that is being migrated need not satisfy the invariant.
function lib.check_step(run)
  local kind <const>, message <const> = check_errors(run)
  local grant_kind <const>, grant_message <const> = lib.check_grants(run)
  if kind or run.is_migrating then return kind, message end
  if grant_kind then return grant_kind, grant_message end
  return check_invariant(run, "always")
end

-- --- wake-ups ---

local function time_has_passed(run)
  return host.now() ~= run.began_ms
end

-- The kind of failure that a result of host.rerun() suggests. A call with `within` may be polling
-- for a time, so it gets longer unless a write has unblocked it.
local function suspicion(run, outcome, again_ms, by_write)
  local kind = "lost_wakeup"
  if outcome == "accumulates" then
    kind = "not_idempotent"
  elseif not outcome or again_ms > 0 and again_ms <= (by_write and GRACE_MS or TIMER_GRACE_MS) then
    return nil
  elseif again_ms > 0 then
    kind = "late_wakeup"
  end
  return not run.spec.ignored[kind] and kind or nil
end

--- Whether finish() would probably report a waiting call. This changes nothing.
function lib.is_suspect(run)
  for _, handle in ipairs(host.waiting() or NONE) do
    local outcome <const>, _, again_ms <const> = host.rerun(handle)
    if outcome and outcome ~= "writes" and suspicion(run, outcome, again_ms, not time_has_passed(run)) then
      return true
    end
  end
  return false
end

local function describe_missed(handle, would, again_ms, paths)
  local timer <const> = again_ms > 0 and (" Its `within` timeout is still %d ms away."):format(again_ms) or ""
  return ("%s was not woken up, although it would %s if it ran now. The call is waiting for %s.%s Pass tx:wait " ..
          "every path that the result depends on. To wake the call after a delay, add the option `within`")
         :format(lib.describe_call(handle), would, #paths > 0 and table.concat(paths, ", ") or "no path", timer)
end

-- A call that would write and then wait again may unblock another call. A new leader runs them all.
local function check_indirect_wakeup(kind, message)
  local waiting <const> = host.waiting() or NONE
  for _, handle in ipairs(waiting) do
    if host.rerun(handle) == "ends" then return end
  end
  host.new_leader()
  for _, handle in ipairs(waiting) do
    if host.state(handle) == "done" then return kind, message end
  end
end

local function check_wakeups(run)
  local by_write <const> = not time_has_passed(run)
  local suspects
  for _, handle in ipairs(host.waiting() or NONE) do
    local outcome <const>, path <const>, again_ms <const> = host.rerun(handle)
    local kind <const> = suspicion(run, outcome, again_ms, by_write)
    if kind == "not_idempotent" and path:find("^/tidelock/later/") then
      return kind, ("the call %s sets another timer each time the server reruns it. A waiting call can be rerun " ..
                    "many times, so call tx:later only in the run that first writes the call's own node")
                   :format(lib.describe_call(handle))
    elseif kind == "not_idempotent" then
      return kind, ("the call %s writes something new to %s each time the server reruns it. A waiting call can be " ..
                    "rerun many times, so it must write only once. Store tx.id in the node, and skip the write " ..
                    "if that ID is already there")
                   :format(lib.describe_call(handle), path)
    end
    if kind then
      suspects = suspects or {}
      suspects[#suspects + 1] = handle
    end
  end
  if not suspects then return end

  host.advance(not by_write and has_timers() and TIMER_GRACE_MS or GRACE_MS)
  local indirect_kind, indirect
  for _, handle in ipairs(suspects) do
    local outcome <const>, why <const>, again_ms <const>, paths <const>, breaks <const> = host.rerun(handle)
    -- The recipe may be unable to parse the value of an outside write.
    local kind <const> = not (breaks and run.spec.has_outside_writes) and suspicion(run, outcome, again_ms, by_write)
    if kind and outcome == "ends" then
      return kind, describe_missed(handle, why == "" and "return" or "fail (" .. why .. ")", again_ms, paths)
    elseif kind and outcome == "writes" then
      indirect_kind, indirect = kind, describe_missed(handle, "unblock another call", again_ms, paths)
    end
  end
  if indirect then return check_indirect_wakeup(indirect_kind, indirect) end
end

-- --- leftover nodes ---

-- Whether a pattern of `keeps` matches the path or one of its descendants.
local function is_kept(spec, path)
  for _, pattern in ipairs(spec.keeps or NONE) do
    local next_part <const> = pattern:gmatch("[^/]+")
    local matches = true
    for part in path:gmatch("[^/]+") do
      local wanted <const> = next_part()
      if wanted == "**" then break end
      if wanted ~= part and wanted ~= "*" then matches = false break end
    end
    if matches then return true end
  end
  return false
end

-- A directory or setting that a call happened to create first is shared with later calls.
local function belongs_to_call(path, data, id, sessions_are_closed)
  local mark <const> = sessions_are_closed and id:match("%d+") or id
  return path:find("%d%d%d%d%d%d%d%d%d%d$") or path:find(mark, 1, true) or (data or ""):find(mark, 1, true)
end

--- The nodes that may turn out to be leftovers, or nil. They are part of the state, because a call that
-- succeeds can leave the same tree.
function lib.abandoned_paths()
  local paths
  for _, node in ipairs(host.abandoned_nodes() or NONE) do
    if belongs_to_call(node[1], (host.read(node[1])), node[3], true) then
      paths = paths or {}
      paths[#paths + 1] = node[1]
    end
  end
  return paths
end

local function find_abandoned(run, sessions_are_closed)
  for _, node in ipairs(host.abandoned_nodes() or NONE) do
    local path <const>, handle <const>, id <const> = table.unpack(node)
    local data <const>, stat <const> = host.read(path)
    if (sessions_are_closed or stat.ephemeralOwner ~= 0) and stat.ttl == 0 and not is_kept(run.spec, path) and
       (belongs_to_call(path, data, id, sessions_are_closed) or
        stat.ephemeralOwner ~= 0 and (run.spec.grants or NONE)[host.function_of(handle)]) then
      return ("the call %s failed with %s and left behind the node %s. %s. If the node is meant to stay, add its " ..
              "path to the exploration's `keeps` list")
             :format(lib.describe_call(handle), (select(2, host.state(handle))), path,
                     sessions_are_closed and "Make the node ephemeral, or delete it in the recipe's `cancel` function"
                     or "Delete the node in the recipe's `cancel` function")
    end
  end
end

local function find_unlisted(spec, directory)
  for _, name in ipairs(host.children(directory == "" and "/" or directory)) do
    local path <const> = directory .. "/" .. name
    if path ~= "/tidelock" then
      local stat <const> = select(2, host.read(path))
      local found <const> = stat.numChildren > 0 and find_unlisted(spec, path)
      if found then return found end
      if stat.numChildren == 0 and stat.ttl == 0 and not is_kept(spec, path) then
        return ("the node %s was never cleaned up: it still exists long after all sessions have closed. If the node " ..
                "is meant to stay, add its path to the exploration's `keeps` list"):format(path)
      end
    end
  end
end

-- A call that returns its entry's name may use the entry as a grant.
local function find_stale_entry(run)
  for _, entry in ipairs(host.stale_entries()) do
    local path <const>, handle <const> = table.unpack(entry)
    local result <const> = lib.literal((select(2, host.state(handle))))
    if not is_kept(run.spec, path) and not result:find(path:match("[^/]+$"), 1, true) then
      return ("the call %s returned, but left its entry %s in the wait queue, where it blocks later calls. Call " ..
              "tx:leave before the function returns"):format(lib.describe_call(handle), path)
    end
  end
end

local function find_leftover(run, sessions_are_closed)
  return find_abandoned(run, sessions_are_closed) or not sessions_are_closed and find_stale_entry(run) or
         sessions_are_closed and run.spec.keeps and find_unlisted(run.spec, "")
end

-- A timer or an expiring directory may still delete the node.
local function check_leftovers(run, sessions_are_closed)
  if run.spec.ignored.leftover then return end
  if sessions_are_closed and run.spec.keeps then lib.pass_time() end
  if not find_leftover(run, sessions_are_closed) then return end
  lib.pass_time()
  if not find_leftover(run, sessions_are_closed) then return end
  lib.pass_time(10000)
  local message <const> = find_leftover(run, sessions_are_closed)
  if message then return "leftover", message end
end

-- --- the end of a run ---

local function must_complete(spec, handle)
  local name <const> = host.request(handle)
  for _, listed in ipairs(spec.completes or NONE) do
    if listed == name then return true end
  end
  return false
end

-- The first client that has no waiting call, or else the first whose call need not complete.
local function next_to_close(run, closed)
  local other
  for _, client in ipairs(run.clients) do
    if not closed[client] and host.has_sent(client.id) then
      local waiting <const> = host.waiting(client.id)
      if not waiting then return client end
      if not other and not must_complete(run.spec, waiting[1]) then other = client end
    end
  end
  return other
end

local function close_sessions(run)
  local closed <const> = {}
  while true do
    local client = next_to_close(run, closed)
    if not client and run.spec.completes and host.waiting() then
      lib.pass_time()
      client = next_to_close(run, closed)
    end
    if not client then break end
    closed[client] = true
    host.close(client.id)
    client.id = 0
  end
  for _, handle in ipairs(host.waiting() or NONE) do
    if must_complete(run.spec, handle) then
      return "termination", ("the call %s waits forever, but the exploration's `completes` list requires it to " ..
                             "finish. Closing the sessions of the idle clients did not unblock it")
                            :format(lib.describe_call(handle))
    end
  end
end

local function check_eventually(run)
  if not run.spec.eventually then return end
  lib.pass_time()
  return check_invariant(run, "eventually")
end

local function check_finally(run)
  if run.spec.finally then lib.pass_time() elseif has_timers() then lib.pass_time(4) end
  return check_invariant(run, "finally")
end

local FINAL_CHECKS <const> = {
  check_wakeups,
  function(run) return check_leftovers(run, false) end,
  check_eventually,
  function(run) return lib.check_stale_tokens(run) end,
  close_sessions,
  check_finally,
  function(run) return check_leftovers(run, true) end,
  function(run) return lib.check_dead_sessions(run) end,
}

--- The checks at the end of a sequence. After calls were resent out of order, only the first applies.
function lib.finish(run)
  host.finish_upgrade()
  for i = 1, run.is_reordered and 1 or #FINAL_CHECKS do
    local kind, message = FINAL_CHECKS[i](run)
    if not kind then kind, message = lib.check_grants(run) end
    local error_kind <const>, error_message <const> = check_errors(run)
    if error_kind then return error_kind, error_message end
    if kind then return kind, message end
  end
end
