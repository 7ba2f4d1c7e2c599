-- A simple model of the rules in docs/recipes/tutorial.md. Random programs must behave like it.
local INNER <const> = [[
local inner = { on = { { path = "/a/*", react = "_also" } } }
function inner.run(tx, program)
  for _, step in ipairs(json.decode(program)) do
    local path = "/a/" .. tostring(step[2])
    if step[1] == "fail" then tx:fail("the inner program fails") end
    if step[1] == "del" then if tx:exists(path) then tx:delete(path) end
    elseif tx:exists(path) then tx:set(path, json.encode(step[3]))
    else tx:create(path, json.encode(step[3])) end
  end
end
function inner._also(tx, event) tx:create("/log/", "also " .. event.path, { sequential = true }) end
return inner
]]

-- --- the model ---

-- A transaction: the values and owners by path, the triggers' log, and the writes in order.
local function begin(below)
  local tx <const> = { values = {}, owners = {}, log = {}, writes = {} }
  for path, value in pairs(below.values) do tx.values[path] = value end
  for path, owner in pairs(below.owners) do tx.owners[path] = owner end
  table.move(below.log, 1, #below.log, 1, tx.log)
  return tx
end

local function join(around, tx)
  around.values, around.owners, around.log = tx.values, tx.owners, tx.log
  table.move(tx.writes, 1, #tx.writes, #around.writes + 1, around.writes)
end

local function write(tx, path, value, owner)
  local before <const> = tx.values[path]
  local kind <const> = not value and "delete" or before and "set" or "create"
  tx.values[path] = value
  if kind ~= "set" then tx.owners[path] = owner end
  tx.writes[#tx.writes + 1] = { kind = kind, path = path, before = before, data = value }
end

local function run(tx, program)
  for _, step in ipairs(program) do
    local what <const>, arg <const> = step[1], step[2]
    if what == "put" then write(tx, "/a/" .. arg, json.encode(step[3]))
    elseif what == "del" then
      if tx.values["/a/" .. arg] then write(tx, "/a/" .. arg, nil) end
    elseif what == "fail" then error("the program fails", 0)
    else
      local inside <const> = begin(tx)
      local good <const>, why <const> = pcall(run, inside, arg)
      if good then join(tx, inside) elseif what == "call" then error(why, 0) end
    end
  end
end

local function judge(event)
  if event.path:find("^/a/") and event.data and json.decode(event.data).v == 0 then
    error("that is no value", 0)
  end
end

-- Runs the reacting triggers in order.
local function follow(tx, event)
  tx.log[#tx.log + 1] = ("%s %s %s>%s"):format(event.kind, event.path, event.before, event.data)
  if event.data then run(tx, json.decode(event.data).next or {})
  else run(tx, json.decode(event.before).last or {}) end
end
local function also(tx, event)
  if event.path:find("^/a/") then tx.log[#tx.log + 1] = "also " .. event.path end
end

-- Runs a request and all its triggers atomically.
local function ask(state, what)
  local tx <const> = begin(state)
  local good <const> = pcall(function()
    what(tx)
    local at = 0
    while at < #tx.writes do
      at = at + 1
      judge(tx.writes[at])
      follow(tx, tx.writes[at])
      also(tx, tx.writes[at])
    end
  end)
  if good then join(state, tx) end
  return good
end

-- Runs one trigger in its own transaction. Its writes are validated, and fire further triggers.
local function apart(chain, reacts, event)
  local tx <const> = begin(chain)
  local good <const> = pcall(function()
    reacts(tx, event)
    for _, one in ipairs(tx.writes) do judge(one) end
  end)
  if good then join(chain, tx) end
end

-- Ends a session, which no trigger can reject.
local function finish(state, owner)
  local gone <const> = {}
  for path, value in pairs(state.values) do
    if state.owners[path] == owner then
      gone[#gone + 1] = { kind = "delete", path = path, before = value }
    end
  end
  for _, event in ipairs(gone) do state.values[event.path], state.owners[event.path] = nil, nil end
  for _, event in ipairs(gone) do
    for _, reacts in ipairs { follow, also } do
      local chain <const> = begin(state)
      apart(chain, reacts, event)
      local at = 0
      while at < #chain.writes do
        at = at + 1
        apart(chain, follow, chain.writes[at])
        apart(chain, also, chain.writes[at])
      end
      join(state, chain)
    end
  end
  state.writes = {}
end

-- --- what is drawn ---

local draw_program

local function draw_value(t, depth)
  local value <const> = { v = t:random(12) - 1 }
  if depth > 0 and t:random(2) == 1 then value.next = draw_program(t, depth - 1) end
  if depth > 0 and t:random(3) == 1 then value.last = draw_program(t, depth - 1) end
  return value
end

local function draw_step(t, depth, inside)
  local what <const> = t:random(inside and 9 or 12)
  if what <= 6 then return { "put", "k" .. t:random(5), draw_value(t, depth) } end
  if what <= 8 then return { "del", "k" .. t:random(5) } end
  if what == 9 then return t:random(4) == 1 and { "fail" } or { "del", "k" .. t:random(5) } end
  local program <const> = {}
  for i = 1, t:random(3) do program[i] = draw_step(t, depth, true) end
  return { what == 10 and "call" or "try", program }
end

function draw_program(t, depth)
  local program <const> = {}
  for i = 1, t:random(3) do program[i] = draw_step(t, depth, false) end
  return program
end

-- --- the comparison ---

local function compare(t, state, what)
  local log <const>, nodes <const> = {}, {}
  for i, name in ipairs(t:children("/log")) do log[i] = t:get("/log/" .. name) end
  for _, top in ipairs { "/a/", "/b/" } do
    for _, name in ipairs(t:children(top:sub(1, 2))) do nodes[top .. name] = t:get(top .. name) end
  end
  t:equal(nodes, state.values, what)
  t:equal(log, state.log, what)
end

-- A waiting call completes once its node exists after a transaction.
local function settle(state, waiting)
  for _, one in ipairs(waiting) do one.found = one.found or state.values["/a/" .. one.key] end
end

local function compare_calls(t, waiting)
  for i = #waiting, 1, -1 do
    local one <const> = waiting[i]
    t:equal(one.call:waits(), not one.found, "a call that waits for " .. one.key)
    if one.found then
      t:equal(one.call:value(), one.found)
      table.remove(waiting, i)
    end
  end
end

test("recipes that call, wait, react and fail in each other keep the rules", function(t)
  local state <const> = { values = {}, owners = {}, log = {}, writes = {} }
  local waiting <const> = {}
  for _, path in ipairs { "/a", "/b", "/log" } do t:create(path) end
  t:create("/tidelock/recipes/inner", INNER)
  for i = 1, 120 do
    local what <const>, program <const> = t:random(10), draw_program(t, 2)
    if what <= 6 then
      local good <const> = ask(state, function(tx) run(tx, program) end)
      t:equal(t:start("chaos.run", json.encode(program)):error() == nil, good, json.encode(program))
    elseif what <= 8 then
      local owner <const>, name <const> = t:session(), "/a/e" .. i
      local value <const> = json.encode(draw_value(t, 2))
      local good <const> = ask(state, function(tx) write(tx, name, value, i) end)
      t:equal(pcall(owner.create, owner, name, value, { ephemeral = true }), good)
      settle(state, waiting)
      owner:close()
      finish(state, i)
    else
      local key <const>, asked <const> = "k" .. t:random(5), json.encode(draw_value(t, 2))
      local good = true
      local found <const> = state.values["/a/" .. key]
      if not found then
        good = ask(state, function(tx) write(tx, "/b/" .. i, asked) end)
      end
      local call <const> = t:session():start("chaos.await", { key = key, id = i, ask = asked })
      t:equal(call:error() == nil, good, "await " .. asked)
      if good and not found then waiting[#waiting + 1] = { key = key, call = call } end
    end
    compare(t, state, "step " .. i)
    settle(state, waiting)
    compare_calls(t, waiting)
    if t:random(20) == 1 then t:new_leader() end
  end
end)
