-- view.lua -- grant.guarded: the grant's client, with the grant as the guard of every write. It works
-- in any coroutine and at any time, and no other grant affects it.

local tidelock <const>, shared <const> = ...
local guards <const> = shared.guards

local CHECKED <const> = { quota = true, put_recipes = true } -- they write, but have no option `guard`
-- The position of the options in each other method that writes.
local OPTIONS_AT <const> = {
  client = { set = 3, put = 3, create = 3, call = 3, copy = 3, delete = 2, touch = 2, delete_tree = 2, multi = 2 },
  counter = { add = 2, set = 2 },
  queue = { add = 2, requeue = 2, remove = 2 },
  config = { put = 2, rollback = 2 },
}
local unpack <const> = rawget(table, "unpack") or rawget(_G, "unpack")
local view <const> = {}

-- An invalid guard stays in the result, where the C half rejects it.
local function with_grant(given, grant)
  if given == nil or given == tidelock.UNGUARDED then return grant end
  if type(given) ~= "table" or given.token ~= nil or next(given) == nil then return { grant, given } end
  local all <const> = { grant }
  for at, guard in pairs(given) do all[type(at) == "number" and at + 1 or at] = guard end
  return all
end

local function write(self, name, at, ...)
  local grant <const>, target <const>, args <const> = self._grant, self._target, { ... }
  local ended <const> = shared.grant.end_of(grant)
  if ended then return nil, guards.refusal(grant, ended.message) end
  if not at then return target[name](target, ...) end
  if args[at] == nil or type(args[at]) == "table" then
    args[at] = guards.with_guard(args[at], guards.exactly(with_grant(args[at] and args[at].guard, grant)))
  end
  return target[name](target, unpack(args, 1, at))
end

function shared.view_of(grant, target, kind)
  return setmetatable({ _grant = grant, _target = target, _kind = kind }, view)
end

function view:__index(name)
  local target <const>, at <const> = self._target, OPTIONS_AT[self._kind][name]
  if type(target[name]) ~= "function" then return target[name] end
  return function(_, ...)
    if at or CHECKED[name] then return write(self, name, at, ...) end
    if OPTIONS_AT[name] then return shared.view_of(self._grant, target[name](target, ...), name) end
    return target[name](target, ...)
  end
end
