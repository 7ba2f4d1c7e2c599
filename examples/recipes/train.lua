--- A deploy train: releases pass through stages in their order of arrival. Each stage deploys
-- one release at a time. A failed release stops the train until an operator calls train.go.
--
-- See train_deployer.lua for the program that deploys.
-- @module train

-- Tree      <path>                   the stages' names, as JSON
--           <path>/lines/<stage>/<n> release <n> waits for this stage; the lowest is next
--           <path>/now/<stage>       ephemeral; its czxid is the deployer's fencing token
--           <path>/red/<stage>       the reason for a failure, which stops the whole train
-- Invariant R1  A release is in one line, and moves to the next when its stage is done.
--           R2  A release keeps its number, so every line is in order of arrival.

local train <const> = {}

local PARENTS <const> = { parents = true }
local MINE <const> = { ephemeral = true, parents = true }

local function stages_of(tx, path)
  return json.decode(tx:get(path) or
                     tx:fail("no_train", ("no train at %s: call train.make first"):format(path)))
end

--- Creates a train with the given stages.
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

--- Adds a release to the line of the first stage.
-- @param tx
-- @param args
-- @param args.path     the train's directory
-- @param args.release  what to deploy, such as a version or an image
-- @return {number = string}  the release's sequence number
function train.board(tx, args)
  tx:check(args, { path = "path", release = "string" })
  local first <const> = args.path .. "/lines/" .. stages_of(tx, args.path)[1] .. "/"
  return { number = tx:create(first, args.release, { sequential = true }):match("%d+$") }
end

--- Returns the next release to deploy at a stage. Waits until the stage has a release and is
-- not deploying another, and until no stage of the train has a failure.
-- @param tx
-- @param args
-- @param args.path   the train's directory
-- @param args.stage  the stage's name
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

--- Reports the result of a deployment. A successful release moves to the next stage. A failed
-- release stays in its line and stops the train.
-- @param tx
-- @param args
-- @param args.path    the path that `next` returned
-- @param args.token   the token that `next` returned
-- @param args.failed  the reason, if the deployment failed
-- @return {done = boolean}  false if the caller no longer holds the stage; nothing changes then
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

--- Clears the failure of a stage. The failed release is deployed again, or is dropped.
-- @param tx
-- @param args
-- @param args.path   the train's directory
-- @param args.stage  the stage that failed
-- @param args.drop   true removes the failed release from the train
-- @return string  the failed release's number and the reason; nil if the stage has no failure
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
