--- Locks a range of numbers, such as rows or bytes. Readers share, and a writer excludes all that it overlaps.
-- @module ranges
local ranges <const> = { about = {} }

local function conflicts(a, b)
  return a.first <= b.last and b.first <= a.last and not (a.shared and b.shared)
end

ranges.about.acquire = {
  grant = { conflicts = conflicts },
  waits = true,
  args = { path = "path", first = "natural", last = "natural", shared = "boolean?" },
}
--- Waits for the range from `first` to `last`.
-- @param tx
-- @param args
function ranges.acquire(tx, args)
  if args.first > args.last then tx:fail("bad_argument", "`first` is greater than `last`") end
  tx:claim(args.path)
  local holder <const>, wait <const> = tx:take_turn(args.path)
  return holder and tx:grant(holder) or wait
end

return ranges
