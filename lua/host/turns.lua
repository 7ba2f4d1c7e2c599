-- turns.lua -- tx:take_turn for a function whose `grant` has a rule: `conflicts`, `capacity`, `order`, or a
-- result field in `exclusive`. It is loaded into the states of such recipes only (lua/host/host_turns.c).
--
-- Tree      <path>/queue/0000000042        a waiting call's place (line.c); its data is the claim as JSON
--           <path>/holders/<call id>       a holder; with `conflicts`, "~" and its escaped claim follow
--           <path>/holders/<name>          the holder of one of `any_of`
--           A claim has the arguments that the rule needs. It is in the holder's name, because the
--           placeholder of a lost grant keeps only that. An unknown claim conflicts with all.
-- Liveness  A call waits for the nearest place ahead that conflicts with it, and only then for holders.
--           So a release runs the calls that it admits, and the ones directly behind them.

---@alias Claim table<string, any>
---@alias Rule { conflicts: function?, capacity: (integer|function)?, order: (string|function)? }

local NONE <const> = {}
local NOT_CLAIMED <const> = { path = true, try = true, delay = true, max_hold = true, min_hold = true }
local PAGE <const> = 10000

-- --- claims ---

-- Other calls see a claim as JSON, where the key 5 of a map becomes "5". The rule would miss their conflicts.
---@param value table
---@param copy table
local function check_keys(value, copy)
  for key, member in pairs(value) do
    if member ~= null and copy[key] == nil then
      error("tx:take_turn: a map in the arguments needs string keys: use a list, or tostring", 0)
    end
    if type(member) == "table" and type(copy[key]) == "table" then check_keys(member, copy[key]) end
  end
end

---@param rule Rule
---@param args table
---@return Claim
local function claim_of(rule, args)
  if not rule.conflicts and type(rule.order) ~= "function" then
    return rule.order and { [rule.order] = args[rule.order] } or NONE
  end
  local claim <const> = {}
  for name, value in pairs(args) do
    if not NOT_CLAIMED[name] and value ~= null then claim[name] = value end
  end
  check_keys(claim, json.decode(json.encode(claim)))
  return claim
end

---@param text string?
---@return Claim?
local function decode(text)
  local is_valid <const>, claim <const> = pcall(json.decode, text)
  return is_valid and type(claim) == "table" and claim or nil
end

local function escape(character) return ("%%%02X"):format(character:byte()) end
local function unescape(digits) return string.char(tonumber(digits, 16)) end

---@param rule Rule
---@param a Claim
---@param b Claim?
---@return boolean
local function conflict(rule, a, b)
  return not (rule.conflicts and b) or rule.conflicts(a, b) or rule.conflicts(b, a)
end

---@param order string|function
---@param a Claim?
---@param b Claim?
---@return boolean
local function precedes(order, a, b)
  if not (a and b) then return false end
  if type(order) == "function" then return order(a, b) end
  return (a[order] or 0) > (b[order] or 0)
end

-- --- the queue ---

---@return string? place the nearest one ahead that conflicts with the claim
local function find_ahead(tx, rule, path, claim)
  local mine <const>, before <const> = tx:place(path)
  if not rule.order and not (rule.conflicts and before) then return before end
  local names <const>, is_earlier, ahead, its_claim = tx:waiters(path), not mine, nil, nil
  for i = #names, 1, -1 do
    local place <const> = path .. "/queue/" .. names[i]
    if place == mine then
      is_earlier = true
    elseif is_earlier or rule.order then
      local other <const> = decode(tx:get(place))
      if not rule.order then
        if conflict(rule, claim, other) then return place end
      elseif (is_earlier and not precedes(rule.order, claim, other) or precedes(rule.order, other, claim)) and
             conflict(rule, claim, other) and (not ahead or precedes(rule.order, its_claim, other)) then
        ahead, its_claim = place, other
      end
    end
  end
  return ahead
end

-- --- the holders ---
-- Each function returns what the caller has won, or nil and the nodes to wait for.

---@param nodes string[]
local function check_nodes(tx, nodes)
  for _, node in ipairs(nodes) do
    local directory <const> = node:match("^(.+)/$")
    local taken = directory and tx:first(directory) or not directory and tx:exists(node) and node
    taken = taken or select(2, tx:delay(directory or node))
    if taken then return nil, { taken } end
  end
  return true
end

---@return fun(): string? names
local function each_child(tx, directory)
  local page, i = tx:children(directory, nil, PAGE), 0
  return function()
    if i == PAGE then page, i = tx:children(directory, page[PAGE], PAGE), 0 end
    i = i + 1
    return page[i]
  end
end

-- The claim of a holder that another session deleted is unknown.
local function check_conflicts(tx, rule, holders, claim)
  local record <const> = select(2, tx:delay(holders))
  if record then return nil, { record } end
  for name in each_child(tx, holders) do
    local other <const> = decode((name:match("~(.*)") or ""):gsub("%%(%x%x)", unescape))
    if conflict(rule, claim, other) then return nil, { holders .. "/" .. name } end
  end
  return holders .. "/" .. tx.id .. "~" .. json.encode(claim):gsub("[%c%%/\127-\255]", escape)
end

local function is_full(tx, capacity, holders, args)
  if type(capacity) == "function" then capacity = capacity(args) end
  if type(capacity) ~= "number" then error("grant.capacity must return a number", 0) end
  return (select(3, tx:delay(holders)) or 0) > capacity - 1 - tx:count(holders)
end

---@param choices string|string[] a directory whose children are the names, or the names
local function choose(tx, holders, choices)
  local function is_free(name) return not tx:exists(holders .. "/" .. name) and not tx:delay(holders .. "/" .. name) end
  local taken <const> = {}
  local names
  if type(choices) == "string" then
    -- While a pool fills, this spares each call the listing.
    local last <const> = tx:last(holders)
    local name <const> = tx:children(choices, last and last:sub(#holders + 2), 1)[1]
    if name and is_free(name) then return name end
    names = each_child(tx, choices)
  else
    local i = 0
    names = function() i = i + 1 return choices[i] end
  end
  for name in each_child(tx, holders) do taken[name] = true end
  for name in names do
    if type(name) ~= "string" or name:find("/", 1, true) then error("tx:take_turn: `any_of` must list names", 0) end
    if not taken[name] and is_free(name) then return name end
  end
end

local function check_holders(tx, rule, args, holders, claim, choices)
  local capacity <const> = rule.capacity or not (rule.conflicts or choices) and 1
  if capacity and is_full(tx, capacity, holders, args) then return nil, { holders } end
  if rule.conflicts then return check_conflicts(tx, rule, holders, claim) end
  if not choices then return holders .. "/" .. tx.id end
  local name <const> = choose(tx, holders, choices)
  if name then return holders .. "/" .. name, nil, name end
  return nil, { holders, type(choices) == "string" and choices or nil }
end

---@param rule Rule
---@param args table the function's arguments
---@param path string
return function(rule, args, tx, path, ...)
  local nodes <const> = { ... }
  local options <const> = type(nodes[#nodes]) == "table" and table.remove(nodes) or NONE
  if options.data or options.any_of and (rule.conflicts or nodes[1]) then
    error("tx:take_turn: a declared rule excludes `data`, and `any_of` excludes nodes and `conflicts`", 0)
  end
  local claim <const> = claim_of(rule, args or NONE)
  -- A claim that makes the rule raise must fail its own call, and not all later ones.
  if rule.conflicts then rule.conflicts(claim, claim) end
  if rule.order then precedes(rule.order, claim, type(rule.order) == "function" and claim or NONE) end
  local ahead <const> = find_ahead(tx, rule, path, claim)
  local won, awaited, name = nil, { ahead }, nil
  if not ahead and nodes[1] then
    won, awaited = check_nodes(tx, nodes)
  elseif not ahead then
    won, awaited, name = check_holders(tx, rule, args, path .. "/holders", claim, options.any_of)
  end
  if won then
    tx:leave(path)
    return won, nil, name
  end
  if options.try then return false end
  tx:enter(path, json.encode(claim))
  if not ahead then table.move(options.also_wake or NONE, 1, #(options.also_wake or NONE), #awaited + 1, awaited) end
  return false, tx:wait(table.unpack(awaited))
end
