-- trial.lua -- what the tests of a recipe are written with.
--
-- A test file calls test(name, function(t) ... end) for each rule. Each test has a cluster
-- of its own in memory (lua/trial/trial.h) with the recipe in it; `t` is its world. Nothing
-- happens by itself: time stands still but for t:advance(), and a session is renewed until
-- s:vanish().

local host <const> = ... -- the functions of bindings.c

-- A value as text: tables with their keys in order.
local function show(value)
  if type(value) == "string" then return '"' .. value .. '"' end
  if type(value) ~= "table" then return value == null and "null" or tostring(value) end
  local parts <const> = {}
  for key, one in pairs(value) do
    parts[#parts + 1] = (math.type(key) and "" or key .. " = ") .. show(one)
  end
  return "{" .. table.concat(parts, ", ") .. "}"
end

-- The details of refusals. A recipe may give them a code later: tests that know of none pass.
local details_told <const> = {}

local function same(a, b)
  if type(a) ~= "table" or type(b) ~= "table" then return a == b end
  for key, one in pairs(a) do
    local unknown <const> = key == "code" and b.code == nil and details_told[a]
    if not unknown and not same(one, b[key]) then return false end
  end
  for key in pairs(b) do
    if a[key] == nil then return false end
  end
  return true
end

local function failure_of(name, message, details)
  if type(details) == "table" then details_told[details] = true end
  return { name = name, message = message, details = details }
end

-- --- calls ---

local call_methods <const> = {}

--- true while the call waits for something to change.
function call_methods:waits()
  return host.state(self.handle) == "waits"
end

--- What the call was answered; fails the test when it waits or was refused.
function call_methods:value()
  local state <const>, value <const>, message <const> = host.state(self.handle)
  if state == "done" then return value end
  if state == "waits" and host.finish_upgrade() then return self:value() end
  if state == "waits" then error(self.name .. " waits", 2) end
  error(self.name .. ": " .. message, 2)
end

--- {name, message, details} of a call that was refused, else nil.
function call_methods:error()
  local state <const>, name <const>, message <const>, details <const> = host.state(self.handle)
  if state ~= "failed" then return nil end
  return failure_of(name, message, details)
end

--- The client withdraws the call.
function call_methods:cancel()
  host.cancel(self.handle)
end

local function with(methods, object)
  for name, method in pairs(methods) do object[name] = method end
  return object
end

local call_class <const> = { __index = call_methods }

local function call_of(name, handle)
  return host.object(call_class, { name = name, handle = handle })
end

-- --- what a client can do, with a session or without ---

local client_methods <const> = {}

--- Calls a recipe's function. timeout_ms: withdrawn after so long; left out: never.
function client_methods:start(name, args, timeout_ms)
  return call_of(name, host.call(self.id, name, args, timeout_ms or 0))
end

--- Calls it and returns the value; fails the test if it waits or is refused.
function client_methods:call(name, args)
  return self:start(name, args):value()
end

--- Creates a node; flags as of tx:create(). Returns its path.
function client_methods:create(path, data, flags)
  return call_of("create " .. path, host.create(self.id, path, data, flags)):value()
end

function client_methods:set(path, data)
  return call_of("set " .. path, host.set(self.id, path, data)):value()
end

function client_methods:delete(path)
  return call_of("delete " .. path, host.delete(self.id, path)):value()
end

--- Runs a function to read only; {value} or {error = {name, message, details}}.
function client_methods:query(name, args)
  local state <const>, value <const>, message <const>, details <const> = host.query(name, args, self.id)
  if state == "done" then return { value = value } end
  return { error = failure_of(value, message, details) }
end

local function store(client, path, data)
  if select(2, host.read(path)) then return client:set(path, data) end
  client:create(path, data, { parents = true })
end

local RECIPES <const>, OWNERS <const> = "/tidelock/recipes/", "/tidelock/owners/"
local admin <const> = with(client_methods, { id = 0 })

-- The recipes that were stored before the test began, each with the zxid that stored it.
local preloaded = {}

local function zxid_of(name)
  local stat <const> = select(2, host.read(RECIPES .. name))
  return stat and stat.mzxid
end

local function note_preloaded()
  preloaded = {}
  for _, name in ipairs(host.children("/tidelock/recipes")) do preloaded[name] = zxid_of(name) end
end

-- A team's library can be required only by that team's recipes. Its preloaded dependents belong
-- to the administrators only because the test has not deployed them yet, so they follow it.
local function preloaded_dependents(library)
  local names <const> = {}
  for name, zxid in pairs(preloaded) do
    local untouched <const> = zxid == zxid_of(name) and (host.read(OWNERS .. name) or "") == ""
    if untouched and name ~= library and host.depends_on(name, library) then names[#names + 1] = name end
  end
  return names
end

--- Stores a recipe; without `source`, its current source or that of its file. A user's session
-- becomes its owner.
function client_methods:put(name, source)
  source = source or host.source(name) or error("put: there is no recipe " .. name, 2)
  local dependents <const> = self.user and preloaded_dependents(name) or {}
  for _, dependent in ipairs(dependents) do store(admin, OWNERS .. dependent, self.user) end
  local stored <const>, why <const> = pcall(function()
    for _, dependent in ipairs(dependents) do store(self, RECIPES .. dependent, host.source(dependent)) end
    store(self, RECIPES .. name, source)
  end)
  if stored then return end
  for _, dependent in ipairs(dependents) do admin:set(OWNERS .. dependent, "") end
  error(why, 0)
end

local session_methods <const> = {}

--- The client closes its session.
function session_methods:close()
  host.close(self.id)
end

--- The client dies: its session ends when its timeout is over (t:advance).
function session_methods:vanish()
  host.vanish(self.id)
end

-- --- the world ---

local world <const> = with(client_methods, { id = 0 })

-- The number of a new key for the user. `rules`, if given, replace the user's rules.
local function key_of(user, rules)
  local key <const> = type(user) == "string" and host.add_user(user) or 0
  if key == 0 then error("session: " .. show(user) .. " is not a valid user name", 3) end
  if type(rules) == "table" then rules = table.concat(rules, "\n") end
  if rules then store(world, "/tidelock/access/users/" .. user, rules) end
  return key
end

--- A new session. Pass a timeout in milliseconds (default 10000), or {timeout, user, rules};
-- `rules` is a text or a list of lines. After the first user, permissions are enforced, and all
-- other clients are the user `admin`.
function world:session(options)
  if type(options) ~= "table" then options = { timeout = options } end
  for name in pairs(options) do
    if name ~= "timeout" and name ~= "user" and name ~= "rules" then
      error("session: no such option: " .. tostring(name), 2)
    end
  end
  local key <const> = (options.user or options.rules) and key_of(options.user, options.rules)
  local session <const> = with(session_methods, with(client_methods, {}))
  session.id = host.open(options.timeout or 10000, key or 0)
  session.user = options.user
  return session
end

--- The data of a node, its stat, whether it is there, the names of its children.
function world:get(path) return (host.read(path)) end
function world:stat(path) return select(2, host.read(path)) end
function world:exists(path) return self:stat(path) ~= nil end
function world:children(path) return host.children(path) end

--- Lets time pass. What is due happens in its order.
function world:advance(ms) host.advance(ms) end
--- The wall clock is set by so many ms, forward or back: tx:now() leaps forward, or stands
-- still until it is as late again.
function world:leap(ms) host.leap(ms) end
--- The tree is of an older version of the recipe, and is brought to the newest: all that was
-- written until now, by the functions that `on` names for that. The test fails if they do.
function world:migrate(name, from)
  local path <const> = "/tidelock/recipes/" .. name
  self:set("/tidelock/versions/" .. name, tostring(from))
  self:set(path, self:get(path))
  local why <const> = self:get("/tidelock/migrations/" .. name .. ".failed")
  if why then error(why, 2) end
end
--- The leader dies; calls that wait are sent again to its successor, as clients do it.
function world:new_leader() host.new_leader() end
--- The cluster's time, milliseconds of UTC.
function world:now() return host.now() end
--- How many times recipe functions ran since the test began, and the fuel that they spent.
function world:runs() return host.runs() end
function world:fuel() return host.fuel() end

--- The test fails unless got and want are the same, tables by what is in them.
function world:equal(got, want, text)
  if same(got, want) then return end
  error((text and text .. ": " or "") .. show(got) .. " is not " .. show(want), 2)
end

function world:ok(value, text)
  if not value then error(text or "t:ok: expected a true value, but got false or nil", 2) end
end

--- The test fails unless the call was refused with `text` in its name or message. A Lua error, whose
-- message may quote any word of the source, must be expected by its name.
function world:refused(call, text)
  local refusal <const> = call:error()
  if not refusal then error(("%s was expected to fail, but it was not refused"):format(call.name), 2) end
  local said <const> = refusal.message -- begins with the name
  if refusal.name == "script_failed" and not text:find("script_failed", 1, true) then
    error(("%s was not refused, but failed with %s. Reject calls with tx:fail, or expect \"script_failed\"")
          :format(call.name, show(said)), 2)
  end
  if not said:find(text, 1, true) then error("refused with " .. show(said) .. ", not " .. show(text), 2) end
end

--- An integer of 1 .. n, the same in every run with the same seed.
function world:random(n)
  self.seed = (self.seed * 6364136223846793005 + 1442695040888963407)
  return ((self.seed >> 33) % n) + 1
end

-- --- what recipes said ---

local function say(...)
  local parts <const> = table.pack(...)
  for i = 1, parts.n do
    parts[i] = type(parts[i]) == "string" and parts[i] or show(parts[i])
  end
  host.say(table.concat(parts, " "))
end

-- What tx:log() was given; and how event functions failed, which nobody may have been told: each
-- text once.
local function tell_notes()
  local told <const> = {}
  local function tell(text)
    if not told[text] then host.say(text) end
    told[text] = true
  end
  for _, note in ipairs(host.notes()) do
    for _, line in ipairs(note.said) do tell(note["function"] .. ": " .. line) end
    local undone <const> = note.error and note.message:find("^the function's writes were rolled back")
    if note.error and (note.path or undone) then
      local written <const> = note.path and note.path:sub(1, 1) == "/" -- not a timer or a migration
      local stack <const> = note.stack ~= "" and ", at " .. note.stack or ""
      tell(("%s failed%s: %s%s"):format(note["function"], written and " for " .. note.path or "",
                                        note.message, stack))
    end
  end
end

-- --- running ---

local tests <const> = {}

return {
  --- For the test file.
  print = say,
  test = function(name, run) tests[#tests + 1] = { name = name, run = run } end,

  --- For exploration.lua.
  world = world, call_class = call_class, same = same, show = show,
  session_methods = with(session_methods, with(client_methods, {})),

  --- For the runner: the name of test i, or nil; and running it.
  name = function(i) return tests[i] and tests[i].name end,
  run = function(i, seed)
    world.seed = seed
    note_preloaded()
    local good <const>, why <const> = pcall(tests[i].run, world)
    tell_notes()
    if not good then error(why, 0) end
  end,
}
