-- registries.lua -- service registries and their members.

local _, shared <const> = ...
local client <const>, native <const> = shared.client, shared.native
local check <const>, check_optional <const> = shared.check, shared.check_optional
local check_options <const>, accepts <const> = shared.check_options, shared.accepts
local PLAIN <const>, follow <const> = shared.PLAIN, shared.follow
local grant_class <const>, grant_of <const> = shared.grant.class_of, shared.grant.args_of
local acquire <const> = shared.acquire

local registry <const>, membership <const> = {}, grant_class("registry.leave", "left")
registry.__index, membership.leave = registry, membership.release

--- A service registry, by its directory.
function client:registry(path)
  check(path, "string", "path")
  return setmetatable({ client = self, path = path, full = self:path(path) }, registry)
end

--- Become a member for as long as the session lives.
-- @param id             unique in the registry
-- @param data           what others see, such as an address
-- @param options.state  "up" (the default), "draining" or "down"
-- @param options.health_timeout_ms  the member is marked down whenever this long passes without a
--         heartbeat()
-- @return a membership with the methods of a lock, and update() and leave(); or false, err
function registry:join(id, data, options)
  check(id, "string", "id")
  check_optional(data, "string", "data")
  local given <const> = check_options(options, accepts { state = "string", health_timeout_ms = "integer" })
  local joined <const>, err <const> = acquire(self.client, membership, "registry.join", self.path,
    { id = id, data = data, state = given.state, health_timeout = given.health_timeout_ms }, given)
  if joined then joined.id, joined.registry = id, self end
  return joined, err
end

-- A repeated join has created nothing.
function membership.late_args(result)
  return (result.version or result.token) == result.token and {} or nil
end

--- Become a member, and join again after every loss, in a new session if necessary.
-- @param options.state, options.health_timeout_ms  as in join
-- @param options.take_over  true: the first join replaces another session's member
-- @return a registration with the methods registered(), update{state, data}, heartbeat() and close(),
--         none of which waits; or nil, err. The garbage collector does not close it
function registry:register(id, data, options)
  return native.register(self.client.raw or self.client, self.path, id, data, options)
end

--- Change this member's state or data.
-- @param changes  {state, data}; what is left out stays
-- @return true, or nil, err: code "guard_failed" when the membership is lost
function membership:update(changes, options)
  local new <const> = check_options(changes, { state = "string", data = "string" })
  local done <const>, err <const> = self.client:call("registry.update",
    { path = self.registry.full, id = self.id, state = new.state, data = new.data },
    { scope = check_options(options, PLAIN).scope, guard = shared.guards.exactly(self) })
  if not done then return nil, err end
  return true
end

--- Report that this member is healthy.
-- @return true, or nil, err: code "guard_failed" when the membership is lost
function membership:heartbeat(options)
  local done <const>, err <const> = self.client:call("registry.heartbeat", grant_of(self),
    { scope = check_options(options, PLAIN).scope, guard = shared.guards.exactly(self) })
  if not done then return nil, err end
  return true
end

--- All members, sorted by ID.
-- @return an array of {id, state, data, session, token, since}, or nil, err
function registry:members(options)
  local all <const>, err <const> = self.client:query("registry.list", { path = self.full },
    { scope = check_options(options, PLAIN).scope, all_pages = true })
  if not all then return nil, err end
  return all.members
end

local function byte_order(a, b) -- `<` depends on the locale
  for i = 1, math.min(#a, #b) do
    if a:byte(i) ~= b:byte(i) then return a:byte(i) < b:byte(i) end
  end
  return #a < #b
end

-- The index of this ID in a sorted list, or where it belongs.
local function place_of(members, id)
  local low, high = 1, #members + 1
  while low < high do
    local middle <const> = math.floor((low + high) / 2)
    if byte_order(members[middle].id, id) then low = middle + 1 else high = middle end
  end
  return low, members[low] and members[low].id == id
end

local function apply_page(known, page)
  if page.reset then known.members = {} end
  for _, member in ipairs(page.members) do
    local at <const>, is_there <const> = place_of(known.members, member.id)
    if is_there then known.members[at] = member else table.insert(known.members, at, member) end
  end
  for _, id in ipairs(page.left) do
    local at <const>, is_there <const> = place_of(known.members, id)
    if is_there then table.remove(known.members, at) end
  end
  known.cursor = (page.more or #known.members == page.count) and page.cursor or "" -- a node was deleted by hand
end

local function copy_members(members)
  local copies <const> = {}
  for i, member in ipairs(members) do
    copies[i] = {}
    for field, value in pairs(member) do copies[i][field] = value end
  end
  return copies
end

-- Returns the members and their version; nil if nothing has changed; or nil, err.
local function read_changes(self, known, how)
  while true do
    local page <const>, err <const> =
      self.client:query("registry.list", { path = self.full, cursor = known.cursor }, how)
    if err and err.code == "read_only" then return nil end -- a query cannot wait for a change
    if err then return nil, err end
    apply_page(known, page)
    if not page.more and known.cursor ~= "" then return copy_members(known.members), page.version end
  end
end

--- The members now and after each change: `for members in r:follow() do`. Only the changes are
-- transferred. It needs no session; an error is raised.
function registry:follow(options)
  local known <const> = { members = {}, cursor = "" }
  local what <const> = { path = self.path, node = self.path .. "/members", options = { recursive = true },
                         operation = "registry.list", scope = check_options(options, PLAIN).scope }
  return follow(self.client, what, function(how)
    local members <const>, version <const> = read_changes(self, known, how)
    if not members then return nil, version end
    if version == known.version then return nil end
    known.version = version
    return members
  end)
end
