--- A workflow: steps with dependencies, which idle workers claim and retry.
-- @module workflow

-- Tree      <path>                 {<step> = {needs = [step], tries = integer}}, as JSON
--           <path>/ready/<step>    all dependencies are done; the data counts failures
--           <path>/claims/<step>   ephemeral; its czxid is the worker's fencing token
--           <path>/done/<step>     the step's result
--           <path>/failed          names the step that failed too often; no further step starts
-- Invariant W1  A step becomes ready in the transaction that completes its last dependency.
--           W2  A step is recorded as done at most once.
local workflow <const> = {}

-- Releasing the grant of `next` without `finish` lets another worker claim the step.
workflow.about = { next = { grant = {}, waits = true } }

local MINE <const> = { ephemeral = true, parents = true }
local PARENTS <const> = { parents = true }
local SIZE_MAX <const> = 2000 -- steps and dependencies of one workflow

local function make_ready(tx, path, steps)
  for name, step in pairs(steps) do
    local ready = not tx:exists(path .. "/done/" .. name) and not tx:exists(path .. "/ready/" .. name)
    for _, need in ipairs(step.needs or {}) do
      ready = ready and tx:exists(path .. "/done/" .. need)
    end
    if ready then tx:create(path .. "/ready/" .. name, "0", PARENTS) end
  end
end

-- Sorts the steps so that each follows its dependencies. The steps of a cycle are never reached.
local function has_cycle(steps)
  local missing <const>, dependents <const>, sorted <const> = {}, {}, {}
  local count = 0
  for name, step in pairs(steps) do
    count, missing[name] = count + 1, #(step.needs or {})
    if missing[name] == 0 then table.insert(sorted, name) end
    for _, need in ipairs(step.needs or {}) do
      dependents[need] = dependents[need] or {}
      table.insert(dependents[need], name)
    end
  end
  for _, name in ipairs(sorted) do
    for _, dependent in ipairs(dependents[name] or {}) do
      missing[dependent] = missing[dependent] - 1
      if missing[dependent] == 0 then table.insert(sorted, dependent) end
    end
  end
  return #sorted < count
end

--- Starts a workflow whose `steps` are {<step> = {needs = [step], tries = integer}}.
-- @param tx
-- @param args
function workflow.begin(tx, args)
  tx:check(args, { path = "path", steps = "table" })
  local size = 0
  for name, step in pairs(args.steps) do
    size = size + 1 + #(step.needs or {})
    if size > SIZE_MAX then tx:fail("too_large", "more than " .. SIZE_MAX .. " steps and dependencies") end
    for _, need in ipairs(step.needs or {}) do
      if not args.steps[need] then tx:fail("no_step", name .. " needs " .. need .. ", which does not exist") end
    end
  end
  if size == 0 then tx:fail("no_step", "the workflow has no steps") end
  if has_cycle(args.steps) then tx:fail("circle", "the dependencies form a cycle") end
  tx:create(args.path, json.encode(args.steps), PARENTS)
  make_ready(tx, args.path, args.steps)
end

-- Returns {state = "done" or "failed"}, or nil while steps remain.
local function outcome(tx, path)
  if tx:exists(path .. "/failed") then return { state = "failed", step = tx:get(path .. "/failed") } end
  if tx:count(path .. "/ready") > 0 then return nil end
  return { state = "done" }
end

--- Waits for a ready step and returns a grant with `step`; nil if the workflow has finished.
-- @param tx
-- @param args
function workflow.next(tx, args)
  tx:check(args, { path = "path" })
  if outcome(tx, args.path) then return nil end
  local ready <const>, claims <const> = args.path .. "/ready", args.path .. "/claims"
  for step in tx:each(ready) do
    local claim <const> = claims .. "/" .. step
    if not tx:exists(claim) then
      tx:create(claim, nil, MINE)
      return { step = step, path = claim, token = tx.zxid }
    end
  end
  return tx:wait(ready, claims, args.path .. "/failed")
end

--- Records a step's result or failure. A failed step is retried until it has used its tries.
-- @param tx
-- @param args
function workflow.finish(tx, args)
  tx:check(args, { path = "path", token = "integer", result = "string?", failed = "boolean?", ["..."] = "any" })
  if not tx:granted(args.path, args.token) then return { finished = false } end
  local path <const>, step <const> = args.path:match("^(.*)/claims/([^/]+)$")
  local steps <const>, ready <const> = json.decode(tx:get(path)), path .. "/ready/" .. step
  tx:delete(args.path)
  if args.failed then
    local tries <const> = tonumber(tx:get(ready)) + 1
    tx:set(ready, tostring(tries))
    if tries >= (steps[step].tries or 3) then tx:create(path .. "/failed", step) end
  else
    tx:delete(ready)
    tx:create(path .. "/done/" .. step, args.result, PARENTS)
    make_ready(tx, path, steps)
  end
  return { finished = true }
end

--- Waits for the workflow to finish: {state = "done"}, or {state = "failed", step}.
-- @param tx
-- @param args
function workflow.wait(tx, args)
  tx:check(args, { path = "path" })
  return outcome(tx, args.path) or tx:wait(args.path .. "/ready", args.path .. "/failed")
end

return workflow
