-- commit.lua -- client:multi with the option `release`. The C library sends both requests, and this
-- file records that the grant has ended.

local _, shared <const> = ...
local client <const>, failure <const> = shared.client, shared.failure
local grants <const>, guards <const> = shared.grant, shared.guards
local multi <const> = client.multi

local function check_grant(c, grant)
  local state <const> = grants.states[grant]
  if not state or grant.client ~= c then
    return failure("bad_params", "the option `release` must be a grant of this client")
  elseif state.release == "queue.give_back" then
    return failure("bad_params", "releasing a claim would give its item back: write first, and then call done()")
  end
end

-- The servers would accept the guard while another hold of a re-entrant lock remains.
local function send(c, ops, options, request)
  local grant <const> = options.release
  local ended <const>, state <const> = grants.end_of(grant), grants.states[grant]
  if ended and state.loss and (state.loss.code == "closed" or state.loss.code == "forked") then return nil, ended end
  if ended then return nil, failure("guard_failed", ended.message .. ", so nothing was written") end
  local guard <const> = options.guard == nil and grant or options.guard
  local how <const>, err <const> = guards.add_to(c, guards.with_guard(options, guard))
  if not how then return nil, err end
  how.release, state.releasing = request, true
  return multi(c, ops, how)
end

-- `failed` is beyond the last operation if the release found the grant lost.
local function settle(grant, count, err)
  if err and err.failed == count + 1 then
    err.failed = nil
    grants.lose(grant, "no_node", "it had ended before its release")
  end
  if err and err.code == "session_expired" then grants.lose(grant, err.code, "the session has expired") end
  if err and err.code == "closed" then grants.lose(grant, err.code, "the client was closed") end
  grants.finish(grant)
end

local function commit(c, ops, options)
  local grant <const> = options.release
  local wrong <const> = check_grant(c, grant)
  if wrong then return nil, wrong end
  grants.states[grant].committed = true
  local request <const> = { path = grant.path, token = grant.token, sent = false, rejected = false }
  local ran <const>, results <const>, more <const> = pcall(send, c, ops, options, request)
  grants.states[grant].releasing = false
  if request.rejected then
    grants.states[grant].rejected = true
  elseif request.sent then
    settle(grant, #ops, ran and not results and more or nil)
  else
    grants.surrender(grant)
  end
  -- In a block or after a failure, the guard stays until the block ends or release() is called.
  if ran and results and not grants.states[grant].in_block then guards.lift(grant) end
  if not ran then error(results, 0) end
  return results, more
end

client.multi = shared.native.filter_options(multi, 3, function(c, options, ops)
  if type(options) == "table" and options.release ~= nil then return commit(c, ops, options) end
  return guards.add_to(c, options)
end)
