-- configuration.lua -- versioned configuration values and their followers.

local _, shared <const> = ...
local client <const>, failure <const> = shared.client, shared.failure
local check <const>, check_optional <const> = shared.check, shared.check_optional
local check_options <const>, accepts <const> = shared.check_options, shared.accepts
local PLAIN <const>, follow <const> = shared.PLAIN, shared.follow
local GUARDED <const>, WAIT <const> = shared.GUARDED, shared.WAIT

local config <const> = {}
config.__index = config

-- A value that was written past the recipe first has to become a version: by a call. That call
-- can be repeated, and must work after the session has expired.
local function read(c, name, args, how)
  local found <const>, err <const> = c:query(name, args, how)
  if not err or err.code ~= "read_only" then return found, err end
  return c:call(name, args, { scope = how.scope, timeout_ms = how.timeout_ms, without_session = true })
end

local function read_version(self, version, how)
  local found <const>, err <const> = read(self.client, "config.get", { path = self.full, version = version }, how)
  if found or err then return found, err end
  return nil, failure("no_node", "no value has been stored at " .. self.path)
end

--- A value with numbered versions, by the path of its node.
function client:config(path)
  check(path, "string", "path")
  return setmetatable({ client = self, path = path, full = self:path(path) }, config)
end

--- Store a value as a new version.
-- @param data             a string
-- @param options.version  refused unless this is the newest version (0: there is none)
-- @param options.keep     how many versions to keep from now on
-- @param options.guard    as in set
-- @return {version, zxid}, or nil, err
function config:put(data, options)
  check(data, "string", "data")
  local given <const> = check_options(options, accepts { version = "integer", keep = "integer", guard = "table" })
  return self.client:call("config.put", { path = self.full, data = data,
                                          version = given.version, keep = given.keep },
                          { scope = given.scope, guard = given.guard })
end

--- A version and its value.
-- @param version  left out: the newest
-- @return {version, data, zxid, time, size, session}, or nil, err: code "no_node" when
--         nothing was ever stored, "refused" when that version is not kept
function config:get(version, options)
  check_optional(version, "integer", "version")
  return read_version(self, version, check_options(options, PLAIN))
end

--- The kept versions without their values, the oldest first.
-- @return array of {version, zxid, time, size, session}, or nil, err
function config:versions(options)
  return read(self.client, "config.versions", { path = self.full }, check_options(options, PLAIN))
end

--- Store the value of a kept version once more, as a new version.
-- @return {version, zxid}, or nil, err
function config:rollback(version, options)
  check(version, "integer", "version")
  return self.client:call("config.rollback", { path = self.full, version = version },
                          check_options(options, GUARDED))
end

--- The version after the one that you have, waiting for it if need be.
-- @param after            what get() or watch() answered, or a version's number; 0: none
-- @param options.wait_ms  how long to wait: err.code is "timeout" then
-- @return as get, with skipped = true when versions between are not kept any more, and
--         anew = true when the configuration was deleted and made again: its versions begin
--         with 1 once more; or nil, err
function config:watch(after, options)
  local have <const> = type(after) == "table" and after or { version = after }
  check(have.version, "integer", "after")
  check_options(options, WAIT)
  return self.client:call("config.watch", { path = self.full, after = have.version,
                                            zxid = have.zxid }, options)
end

-- What is to be told after `have`: an array of versions; or nil, err. Who is too far behind is
-- told the newest one next.
local function read_newer(self, have, how)
  local found <const>, err <const> = read(self.client, "config.history",
    { path = self.full, after = have.version, zxid = have.zxid }, how)
  if not found then return nil, err end
  local versions <const> = found.versions
  if not versions[1] then return versions end
  if found.skipped then
    local newest <const>, why <const> = read_version(self, nil, how)
    if not newest then return nil, why end
    newest.skipped, newest.anew = true, found.anew
    return { newest }
  end
  versions[1].anew = found.anew
  return versions
end

--- Each version in turn, the newest of now first: `for v in c:config(path):follow() do`.
-- It waits for as long as it takes, and needs no session: when one has expired, it goes on. An
-- error is raised.
-- @param after  left out: begin with the newest. Else the version that you have, as for watch
-- @return an iterator of what watch() returns
function config:follow(after, options)
  local have = type(after) == "number" and { version = after } or after
  local read_ahead = {}
  local what <const> = { path = self.path, node = self.path, operation = "config.history",
                         scope = check_options(options, PLAIN).scope }
  return follow(self.client, what, function(how)
    local found, err
    if not have then
      found, err = read_version(self, nil, how)
      if err and err.code ~= "no_node" then return nil, err end
      have = found or { version = 0 }
      return found
    end
    if not read_ahead[1] then
      found, err = read_newer(self, have, how)
      if err then return nil, err end
      read_ahead = found
    end
    found = table.remove(read_ahead, 1)
    have = found or have
    return found
  end)
end

--- The same for one member, to whom another value may be rolled out (recipe rollout): what it
-- is to use, and again whenever that is another value.
-- @param member  its name, a string
-- @return an iterator of {data, new, version, ...}; while new is true the value is rolled out,
--         and has no version yet
function config:follow_as(member, options)
  check(member, "string", "member")
  local after = 0
  local what <const> = { path = self.path, node = self.path, options = { recursive = true }, operation = "rollout.get",
                         scope = check_options(options, PLAIN).scope }
  return follow(self.client, what, function(how)
    local value <const>, err <const> =
      read(self.client, "rollout.get", { path = self.full, member = member }, how)
    if not value then return nil, err end
    if value.after == after then return nil end
    after = value.after
    return value
  end)
end
