-- A channel without declarations and without tx:check. A receiver does not notice that it is closed.
-- Bug: lost wake-up
local mailbox <const> = {}

local function node(args, name) return args.box .. "/" .. name end

function mailbox.send(tx, args)
  if tx:exists(node(args, "closed")) then tx:fail("closed", "the mailbox is closed") end
  tx:create(node(args, "items/"), args.text or "", { parents = true, sequential = true })
end

function mailbox.receive(tx, args)
  local first <const> = tx:first(node(args, "items"))
  if first then
    local text <const> = tx:get(first)
    tx:delete(first)
    return text
  end
  if tx:exists(node(args, "closed")) then return nil end
  return tx:wait(node(args, "items"), node(args, "closed")) --! return tx:wait(node(args, "items"))
end

function mailbox.close(tx, args)
  if not tx:exists(node(args, "closed")) then tx:create(node(args, "closed"), nil, { parents = true }) end
end

return mailbox
