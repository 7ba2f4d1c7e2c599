--- A batch: many workers do its parts, each once, and who waits for all hears when the last
-- is done. It is made of shipped recipes: what a call does with several of them is one
-- transaction, so no part is done and not counted, whoever dies in between.
--
-- See batch_worker.lua for a worker. To wait for the end from a shell:
-- `tidelock call latch.wait '{"path": "/batch/left"}'`
-- @module batch

-- Tree      <path>/parts           a queue: what is to be done
--           <path>/left            a latch: how many parts are not done yet
--           <path>/results/<item>  what came of each

local batch <const> = {}

--- Begin a batch.
-- @param tx
-- @param args
-- @param args.path   the batch's directory, created by this call
-- @param args.parts  array of strings, what the workers shall do: 1 to 100
function batch.begin(tx, args)
  tx:check(args, { path = "path", parts = "table" })
  local left <const>, count <const> = args.path .. "/left", #args.parts
  if count < 1 or count > 100 then tx:fail("a batch needs 1 to 100 parts, not " .. count) end
  if tx:exists(left) then tx:fail("the batch " .. args.path .. " already exists") end
  tx:call("latch.create", { path = left, count = count })
  for _, part in ipairs(args.parts) do
    tx:call("queue.add", { path = args.path .. "/parts", value = part })
  end
end

--- The next part to do. While others do the last ones it waits, since a worker that dies
-- leaves its part to the next.
-- @param tx
-- @param args
-- @param args.path  the batch's directory
-- @return {item = string, value = string, path = string, token = integer}; nil when all is
--         done
function batch.next(tx, args)
  tx:check(args, { path = "path" })
  if tx:call("latch.get", { path = args.path .. "/left" }).open then
    return batch.cancel(tx, args) -- an earlier run of this call has waited
  end
  return tx:call("queue.claim", { path = args.path .. "/parts" })
end

-- The worker does not wait any more.
function batch.cancel(tx, args)
  tx:call("queue.cancel", { path = args.path .. "/parts" })
end

--- A part is done.
-- @param tx
-- @param args
-- @param args.path    the batch's directory
-- @param args.item    as next answered it
-- @param args.token   as next answered it
-- @param args.result  what came of it
-- @return {done = boolean}  false: it is another's by now, and this changed nothing
function batch.finish(tx, args)
  tx:check(args, { path = "path", item = "string", token = "integer", result = "string" })
  local parts <const> = args.path .. "/parts"
  local part <const> = { path = parts, item = args.item, token = args.token }
  if not tx:call("queue.done", part).done then return { done = false } end
  tx:create(args.path .. "/results/" .. args.item, args.result, { parents = true })
  tx:call("latch.count_down", { path = args.path .. "/left" })
  return { done = true }
end

return batch
