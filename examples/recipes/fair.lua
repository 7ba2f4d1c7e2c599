--- A fair read-write lock whose readers and writers share one queue.
-- @module fair

-- Tree      <path>/writer             ephemeral; the holder of the exclusive lock
--           <path>/readers/<call id>  ephemeral; a holder of the shared lock
-- Invariant F1  A writer never holds the lock beside another holder, or during the lock delay of one.
--           F2  No call overtakes an earlier one.
local fair <const> = {}

local ARGS <const> = { path = "path", delay = "natural?", max_hold = "natural?" }

fair.about = {
  read = { grant = {}, waits = true, args = ARGS },
  write = { grant = { exclusive = true }, waits = true, args = ARGS },
}

local function acquire(tx, args, holder, ...)
  tx:claim(args.path)
  local is_mine <const>, wait <const> = tx:take_turn(args.path, ...)
  if not is_mine then return wait end
  return tx:grant(holder, nil, args)
end

--- Waits for a shared lock, and returns a grant.
-- @param tx
-- @param args
function fair.read(tx, args)
  return acquire(tx, args, args.path .. "/readers/" .. tx.id, args.path .. "/writer")
end

--- Waits for the exclusive lock, and returns a grant.
-- @param tx
-- @param args
function fair.write(tx, args)
  local writer <const> = args.path .. "/writer"
  return acquire(tx, args, writer, writer, args.path .. "/readers/")
end

return fair
