-- A recipe with declarations. A job that is handed back is moved to a list that workers do not wait for.
-- Bug: lost wake-up
local jobs <const> = {}

jobs.about = {
  _declarations = 1,
  submit = { doc = "Adds a job.", args = { queue = "path", lane = { "string", one_of = { "fast", "slow" } } },
             result = "nil" },
  take = { doc = "Takes a job.", waits = true, args = { queue = "path" }, result = { ticket = "name" } },
  retry = { doc = "Hands a job back.", args = { queue = "path", job = "name" }, result = "boolean" },
}

local NUMBERED <const> = { parents = true, sequential = true }

function jobs.submit(tx, args)
  tx:create(args.queue .. "/new/" .. args.lane, nil, NUMBERED)
end

function jobs.take(tx, args)
  local new <const>, again <const> = args.queue .. "/new", args.queue .. "/again"
  local job <const> = tx:first(again) or tx:first(new)
  if not job then
    return tx:wait(new, again) --! return tx:wait(new)
  end
  tx:delete(job)
  tx:create(args.queue .. "/taken/" .. tx.id, nil, { parents = true })
  return { ticket = tx.id }
end

function jobs.retry(tx, args)
  if not tx:exists(args.queue .. "/taken/" .. args.job) then return false end
  tx:delete(args.queue .. "/taken/" .. args.job)
  tx:create(args.queue .. "/again/", nil, NUMBERED)
  return true
end

return jobs
