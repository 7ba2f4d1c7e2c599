--- Feature flags, with triggers that validate each flag and announce each change.
-- @module features

-- Tree      /features/<name>   {on = boolean, users = [name], percent = 0 to 100}, as JSON
--           /features/.newest  is written whenever a flag changes
-- Invariant F1  An invalid flag is never stored, regardless of which client writes it.
--           F2  Raising the percentage never disables a flag for a user.
local features <const> = {}

features.on = {
  { path = "/features/*", validate = "_is_flag" },
  { path = "/features/*", react = "_changed" },
}

function features._is_flag(tx, event)
  if event.kind == "delete" then return end
  local flag <const> = json.decode(event.data or "{}")
  tx:check(flag, { on = "boolean?", users = "table?", percent = "natural?" })
  if (flag.percent or 0) > 100 then tx:fail("bad_flag", event.path .. ": percent is 0 to 100") end
end

function features._changed(tx)
  local newest <const> = "/features/.newest"
  if tx:exists(newest) then tx:set(newest) else tx:create(newest) end
end

-- A stable bucket from 0 to 99 for this flag and user.
local function place_of(name, user)
  local hash = 2166136261
  for _, byte in ipairs { (name .. "/" .. user):byte(1, -1) } do
    hash = (hash ~ byte) * 16777619 & 0xffffffff
  end
  return hash % 100
end

local function is_on(name, flag, user)
  if flag.on then return true end
  for _, one in ipairs(flag.users or {}) do
    if one == user then return true end
  end
  return place_of(name, user) < (flag.percent or 0)
end

--- Returns {on = names of the flags that are enabled for a user, more}. If `more` is set, call
-- again with it as `after`.
-- @param tx
-- @param args
function features.of(tx, args)
  tx:check(args, { user = "string", after = "string?" })
  local on <const> = array {}
  for name, data in tx:each("/features", args.after) do
    if name:sub(1, 1) ~= "." and is_on(name, json.decode(data or "{}"), args.user) then
      on[#on + 1] = name
    end
    if tx:fuel() < 500000 then return { on = on, more = name } end
  end
  return { on = on }
end

--- Waits for a change after `since`; returns the value to pass as `since` next time.
-- @param tx
-- @param args
function features.changed(tx, args)
  tx:check(args, { since = "natural" })
  local stat <const> = tx:stat("/features/.newest")
  if stat and stat.mzxid > args.since then return stat.mzxid end
  return tx:wait("/features/.newest")
end

return features
