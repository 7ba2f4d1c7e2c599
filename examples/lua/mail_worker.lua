-- mail_worker.lua -- one of a pool that sends mails from a queue: each mail by one worker,
-- 20 a second at most, over 2 connections at a time, however many workers there are.
--
--     tidelock call queue.add '{"path": "/mails/queue", "value": "ann@example.org"}'
--     TIDELOCK_SERVERS=host:port,... lua5.4 mail_worker.lua NAME
--
-- It ends when no mail is left. The mail of a worker that dies is the next one's.

local tidelock <const> = require "tidelock"

local name <const> = arg[1] or error "usage: mail_worker.lua NAME"
local QUEUE <const> = "/mails/queue"
local RATE <const> = { path = "/mails/rate", rate = 20, wait = true }
local CONNECTIONS <const> = { path = "/mails/connections", limit = 2 }

-- The sending itself. Who dies between this and queue.done leaves the mail to be sent again,
-- so what is sent should bear the item's name, by which the receiver knows it, as here.
local function send(client, mail)
  local sent <const>, err <const> = client:create("/mails/sent/" .. mail.item, mail.value,
                                                  { parents = true, guard = mail })
  return sent or err.code == "node_exists", err
end

local client <close> = assert(tidelock.connect { session = true, timeout_ms = 30000 })
while true do
  local mail <const>, err <const> = client:call("queue.claim", { path = QUEUE, try = true })
  assert(not err, err)
  if not mail then break end
  assert(client:call("limiter.take", RATE)) -- waits, and so does the next
  local connection <const> = assert(client:call("semaphore.acquire", CONNECTIONS))
  assert(send(client, mail))
  assert(client:call("semaphore.release", connection))
  assert(client:call("queue.done", { path = QUEUE, item = mail.item, token = mail.token }))
  print(name, mail.value)
end
