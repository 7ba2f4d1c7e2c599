--- A deploy train: releases pass through stages in the order in which they came. Each stage has one
-- at a time, nobody overtakes, and one that fails stops all behind it until somebody says how to go on.
--
-- See train_deployer.lua for the program that deploys.
-- @module train

-- Tree      <path>                   the stages' names, as JSON
--           <path>/lines/<stage>/<n> release <n> is to be deployed there; the lowest is next
--           <path>/now/<stage>       ephemeral; its czxid is the token of who deploys there
--           <path>/red/<stage>       why it failed there; while there is one, nothing leaves
-- Invariant R1  A release stands in one line, and goes on when its stage is done.
--           R2  Numbers stay: in each line releases stand in the order in which they came.

local train <const> = {}

local PARENTS <const> = { parents = true }
local MINE <const> = { ephemeral = true, parents = true }

local function stages_of(tx, path)
  return json.decode(tx:get(path) or
                     tx:fail("no_train", ("no train at %s: call train.make first"):format(path)))
end

--- Lay the track.
-- @param tx
-- @param args
-- @param args.path    the train's directory, created by this call
-- @param args.stages  array of names, such as {"staging", "canary", "production"}
function train.make(tx, args)
  tx:check(args, { path = "path", stages = "table" })
  tx:create(args.path, json.encode(args.stages), PARENTS)
  for _, stage in ipairs(args.stages) do
    tx:create(args.path .. "/lines/" .. stage, nil, PARENTS)
  end
end

--- A release comes aboard.
-- @param tx
-- @param args
-- @param args.path     the train's directory
-- @param args.release  what is to be deployed: a version, an image
-- @return {number = string}  its place in the order
function train.board(tx, args)
  tx:check(args, { path = "path", release = "string" })
  local first <const> = args.path .. "/lines/" .. stages_of(tx, args.path)[1] .. "/"
  return { number = tx:create(first, args.release, { sequential = true }):match("%d+$") }
end

--- The next release to deploy at a stage; waits until there is one, and the signal is green.
-- @param tx
-- @param args
-- @param args.path   the train's directory
-- @param args.stage  one of its stages
-- @return {release = string, number = string, stage = string, path = string, token = integer}
function train.next(tx, args)
  tx:check(args, { path = "path", stage = "string" })
  local line <const> = args.path .. "/lines/" .. args.stage
  local now <const>, red <const> = args.path .. "/now/" .. args.stage, args.path .. "/red"
  if not tx:exists(line) then tx:fail("no_stage", "there is no stage " .. args.stage) end
  if tx:exists(red) or tx:exists(now) then return tx:wait_gone(red, now) end
  local first <const> = tx:first(line)
  if not first then return tx:wait(line) end
  tx:create(now, first, MINE)
  return { release = tx:get(first), number = first:match("%d+$"), stage = args.stage,
           path = now, token = tx.zxid }
end

--- The deployment has ended. A release that did well goes on to the next stage; after one that failed
-- the signal is red, and the release stays where it is.
-- @param tx
-- @param args
-- @param args.path    as next answered it
-- @param args.token   as next answered it
-- @param args.failed  why, if it did
-- @return {done = boolean}  false: another one deploys by now, and this changed nothing
function train.done(tx, args)
  tx:check(args, { path = "path", token = "integer", failed = "string?", ["..."] = "any" })
  if not tx:granted(args.path, args.token) then return { done = false } end
  local path <const>, stage <const> = args.path:match("^(.*)/now/([^/]+)$")
  local place <const>, number <const> = tx:get(args.path), tx:get(args.path):match("%d+$")
  tx:delete(args.path)
  if args.failed then
    if not tx:exists(path .. "/red") then tx:create(path .. "/red", nil, { container = true }) end
    tx:create(path .. "/red/" .. stage, number .. ": " .. args.failed)
    return { done = true }
  end
  local stages <const> = stages_of(tx, path)
  for i = 1, #stages - 1 do
    if stages[i] == stage then
      tx:create(path .. "/lines/" .. stages[i + 1] .. "/" .. number, tx:get(place))
    end
  end
  tx:delete(place)
  return { done = true }
end

--- What failed at a stage is deployed once more, or leaves the train; the others go on.
-- @param tx
-- @param args
-- @param args.path   the train's directory
-- @param args.stage  where it failed
-- @param args.drop   true: the release that failed does not go on
-- @return string  its number, and why it failed; nil when none did there
function train.go(tx, args)
  tx:check(args, { path = "path", stage = "string", drop = "boolean?" })
  local red <const> = args.path .. "/red/" .. args.stage
  local why <const> = tx:get(red)
  if not why then return nil end
  if args.drop then
    tx:delete(args.path .. "/lines/" .. args.stage .. "/" .. why:match("^%d+"))
  end
  tx:delete(red)
  return why
end

return train
