-- leases.lua -- leases, which keep a client's grants after it has been closed.

local tidelock <const>, shared <const> = ...
local client <const>, native <const>, check <const> = shared.client, shared.native, shared.check

--- Leave all grants of the client in a lease of the option `lease_ms`, and close the client.
-- @return the lease's secret handle, or nil, err. After an error, the client stays open
function client:keep()
  local raw <const> = type(self) == "table" and self.raw or self
  local lease <const>, err <const> = self:call("_lease.keep", { ttl = native.lease_ms(raw) })
  if not lease then return nil, err end
  native.leave_session(raw)
  self:close()
  return lease.handle
end

--- Restart the time of a lease. It fails with "guard_failed" if the lease has ended or has lost a grant.
-- @param handle
-- @return the lease, which is a guard and has the field `token`; or false, err
function client:renew_lease(handle)
  check(handle, "string", "handle")
  local lease <const>, err <const> = self:call("_lease.renew", { handle = handle }, { guard = tidelock.UNGUARDED })
  if not lease then return false, err end
  local guards <const> = {}
  for i, guard in ipairs(lease.guards) do guards[i] = { path = guard[1], token = guard[2] } end
  return setmetatable(guards, { __index = { token = lease.token } })
end

--- End a lease.
-- @param handle
-- @return whether it still had all of its grants, or nil, err
function client:release_lease(handle)
  check(handle, "string", "handle")
  local result <const>, err <const> = self:call("_lease.release", { handle = handle }, { guard = tidelock.UNGUARDED })
  if not result then return nil, err end
  return result.released
end
