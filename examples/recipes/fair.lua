--- A fair read-write lock whose readers and writers share one queue.
-- @module fair

-- Tree      <path>/line/r-0000000007   ephemeral; a reader that holds the lock or waits
--           <path>/line/w-0000000008   ephemeral; a writer
--           <path>/calls/<call id>     ephemeral; contains the path of that call's entry
-- Invariant F1  An entry holds the lock if no earlier entry conflicts with it.
--           F2  An entry's czxid is its token, so tokens increase in queue order.
local fair <const> = {}

local MINE <const> = { ephemeral = true, parents = true }
local NUMBERED <const> = { ephemeral = true, parents = true, sequential = true }

local function note(tx, args) return args.path .. "/calls/" .. tx.id end

local function number(place) return tonumber(place:match("%d+$")) end

local function place_of(tx, args, kind)
  local place = tx:get(note(tx, args))
  if not place then
    place = tx:create(args.path .. "/line/" .. kind .. "-", nil, NUMBERED)
    tx:create(note(tx, args), place, MINE)
  end
  return place
end

-- The last entry of this kind before `place`. Readers and writers share one number sequence.
local function before(tx, args, kind, place)
  local at = tx:previous(args.path .. "/line/" .. kind .. place:match("%-%d+$"))
  if at and at:find("/line/" .. kind .. "-", 1, true) then return at end
  return nil
end

local function enter(tx, args, kind)
  tx:check(args, { path = "path" })
  local place <const> = place_of(tx, args, kind)
  local ahead = before(tx, args, "w", place)
  if kind == "w" then
    local reader <const> = before(tx, args, "r", place)
    if not ahead or reader and number(reader) > number(ahead) then ahead = reader or ahead end
  end
  if ahead then return tx:wait(ahead) end
  tx:delete(note(tx, args))
  return { path = place, token = tx:stat(place).czxid }
end

--- Waits for a shared lock, and returns a grant.
-- @param tx
-- @param args
function fair.read(tx, args) return enter(tx, args, "r") end

--- Waits for the exclusive lock, and returns a grant.
-- @param tx
-- @param args
function fair.write(tx, args) return enter(tx, args, "w") end

--- Releases a grant.
-- @param tx
-- @param args
function fair.release(tx, args)
  tx:check(args, { path = "path", token = "integer" })
  local stat <const> = tx:stat(args.path)
  local held <const> = stat ~= nil and stat.czxid == args.token
  if held then tx:delete(args.path) end
  return { released = held }
end

function fair.cancel(tx, args)
  local place <const> = tx:get(note(tx, args))
  if not place then return end
  tx:delete(place)
  tx:delete(note(tx, args))
end

return fair
