-- driver.lua -- lets the conformance suite drive the Lua client; ../README.md lists the commands.
--
-- Each command runs in a coroutine of an event-loop client, and in a scope of its own.
local tidelock <const> = require "tidelock"
local uv <const> = require "luv"
local wire <const> = require "wire"
local binary <const>, list <const> = wire.binary, wire.list

local c
local polls <const> = {} -- by client
local grants, streams, tells = {}, {}, {}
local scopes <const>, commands <const> = {}, {}
local tasks = 0

local function must(value, err, ...)
  if not value and err then error(err, 0) end
  return value, err, ...
end

local function spawn(task)
  tasks = tasks + 1
  assert(coroutine.resume(coroutine.create(function()
    task()
    tasks = tasks - 1
  end)))
end

-- Suspends the coroutine until `ready` is true, for at most `ms`.
local function await(ready, ms)
  local this <const>, timer <const>, deadline <const> = coroutine.running(), uv.new_timer(), uv.hrtime() + ms * 1e6
  while not ready() and uv.hrtime() < deadline do
    timer:start(2, 0, function() assert(coroutine.resume(this)) end)
    coroutine.yield()
  end
  timer:close()
end

local function respond(...)
  io.write(wire.encode(list(...)), "\n")
  io.flush()
end

local function emit_event(...)
  respond(0, nil, list(...))
end

-- --- the client ---

-- The module takes a file with only CA certificates as `tls`, and one with credentials as `access`.
local function has_credentials(path)
  local file <close> = io.open(path, "rb")
  local text <const> = file and file:read("a")
  return not text or text:find("key = ") or text:find("servers = ") or text:find("PRIVATE KEY")
end

-- A descriptor is polled until its client's session is closed, so that tasks can end.
local function stop_polling()
  for client, poll in pairs(polls) do
    if not client:session() then
      poll:close()
      polls[client] = nil
    end
  end
end

function commands.close(_, key)
  local client <const> = c
  if key then grants[key]:wait_lost() end
  if client then client:close { yield = true } end
  stop_polling()
end

local connection -- its options

function commands.connect(_, where)
  for _, queue in pairs(tells) do queue.forgotten = true end
  -- A second close would wait for the first, whose servers may be gone.
  if c and not c.closing then commands.close() end
  stop_polling()
  local is_ca <const> = where.access and not has_credentials(where.access)
  connection = { servers = where.servers, cluster = where.cluster, session = where.session_ms,
                 timeout_ms = where.timeout_ms, reopen_session = where.reopen, prefix = where.prefix,
                 ignore_distance = where.ignore_distance, lease_ms = where.lease_ms,
                 log = function(event) return where.log and emit_event("log", event.event, event) end,
                 access = not is_ca and where.access or "", tls = is_ca and where.access or "" }
  c = must(tidelock.open(connection))
  local events <const> = {}
  grants, streams, tells = {}, { session = events }, {}
  c:on_session(function(kind) table.insert(events, list(kind)) end)
  local client <const> = c
  polls[c] = uv.new_poll(c:fd())
  polls[c]:start("r", function()
    client:process()
    stop_polling()
  end)

  local reached, err
  await(function()
    reached, err = c:reachable()
    return reached or err.code ~= "pending" and err.code ~= "unreachable" and err.code ~= "no_quorum"
  end, where.timeout_ms)
  if reached then return end
  commands.close()
  error(err.code == "pending" and { code = "unreachable", message = err.message } or err, 0)
end

function commands.cancel(_, number)
  if scopes[number] then scopes[number]:cancel() end
end

function commands.status()
  local report <const> = c:health()
  report.loops = list(table.unpack(report.loops))
  return report
end

function commands.tasks()
  return tasks
end

-- --- nodes and calls ---

function commands.create(scope, path, data, options)
  options.scope = scope
  return (must(c:create(path, data, options)))
end

function commands.get(scope, path)
  local data <const>, stat <const> = must(c:get(path, { scope = scope }))
  return list(binary(data), stat.version)
end

local function guard_of(key)
  if key == "null" then return false end
  return key == "unguarded" and tidelock.UNGUARDED or grants[key]
end

local function writer_of(key)
  local viewed <const> = key and key:match("^view:(.*)")
  return viewed and grants[viewed].guarded or c
end

function commands.put(scope, path, data, ttl, guard)
  return must(writer_of(guard):put(path, data, { scope = scope, ttl_ms = ttl, guard = guard_of(guard) })).version
end

function commands.set(scope, path, data, version, guard)
  return must(writer_of(guard):set(path, data, { scope = scope, version = version, guard = guard_of(guard) })).version
end

function commands.keep()
  local handle <const> = must(c:keep())
  stop_polling()
  return handle
end

function commands.renew_lease(_, handle)
  grants.lease = must(c:renew_lease(handle))
  return grants.lease.token
end

function commands.release_lease(_, handle)
  return (must(c:release_lease(handle)))
end

function commands.delete(scope, path)
  must(c:delete(path, { scope = scope }))
end

function commands.children(scope, path)
  local all <const> = must(c:children(path, { scope = scope }))
  local names <const> = table.move(all, 1, #all, 1, list())
  names.n = #names
  return names
end

function commands.call(scope, name, args, guard)
  return (must(writer_of(guard):call(name, args, { scope = scope, guard = guard_of(guard) })))
end

function commands.unencodable(scope)
  return commands.call(scope, "echo.back", { print })
end

-- --- mirrors ---

local mirror

function commands.mirror(_, path, staleness_ms, max_bytes, linearizable)
  mirror = must(c:mirror(path, { max_staleness_ms = staleness_ms, max_bytes = max_bytes,
                                 linearizable = linearizable }))
end

function commands.mirror_close()
  mirror:close()
end

function commands.mirror_get(scope, path)
  local data <const>, mzxid <const> = must(mirror:get(path, { scope = scope }))
  return list(binary(data), mzxid)
end

function commands.mirror_exists(scope, path)
  return (must(mirror:exists(path, { scope = scope })))
end

function commands.mirror_children(scope, path)
  return list(table.unpack((must(mirror:children(path, { scope = scope })))))
end

function commands.mirror_sizes(scope, path)
  local least, most = math.maxinteger, 0
  while true do
    local size <const> = #must(mirror:children(path, { scope = scope }))
    if size == 0 then return list(least, most) end
    least, most = math.min(least, size), math.max(most, size)
    await(function() return false end, 1)
  end
end

function commands.mirror_stats()
  local stats <const> = mirror:stats()
  return list(stats.local_reads, stats.server_reads, stats.bytes, stats.problem)
end

-- --- grants ---

local function keep(key, grant, item)
  grants[key] = grant
  return item and list(grant.path, grant.token, binary(item)) or list(grant.path, grant.token)
end

local LOSSES <const> = { no_node = true, session_expired = true, closed = true }

local ACQUIRE <const> = {
  lock = function(path, options) return c:lock(path, options) end,
  locks = function(_, options)
    local paths <const> = { table.unpack(options.paths) }
    options.paths = nil
    return c:lock_all(paths, options)
  end,
  read = function(path, options) return c:read_lock(path, options) end,
  write = function(path, options) return c:write_lock(path, options) end,
  semaphore = function(path, options) return c:semaphore(path, options) end,
  claim = function(path, options) return c:queue(path):claim(options) end,
  join = function(path, options)
    return c:registry(path):join(options.id, options.data,
                                 { scope = options.scope, health_timeout_ms = options.health_timeout_ms })
  end,
}

function commands.acquire(scope, kind, path, options)
  local key <const> = options.as or path
  options.as, options.scope = nil, scope
  local function acquire_any()
    local args <const> = options.args
    options.args = nil
    return c:acquire(kind, args, options)
  end
  local grant <const>, err <const> = (ACQUIRE[kind] or acquire_any)(path, options)
  if options.try and err and err.code == "refused" and not err.details then return nil end
  must(grant, err)
  return keep(key, grant, kind == "claim" and grant.value)
end

function commands.lock(scope, path, wait_ms)
  return commands.acquire(scope, "lock", path, { wait_ms = wait_ms })
end

function commands.lead(scope, path, value, wait_ms)
  return keep(path, (must(c:election(path):campaign(value, { scope = scope, wait_ms = wait_ms }))))
end

function commands.release(scope, key)
  local grant <const> = grants[key]
  local done <const>, err <const> = grant:release { scope = scope }
  if not done and not LOSSES[err.code] then error(err, 0) end
end

function commands.give_back_unused(scope, key)
  must(grants[key]:give_back { scope = scope, unused = true })
end

function commands.done(scope, key)
  must(grants[key]:done { scope = scope })
end

function commands.field(_, key, name)
  return grants[key].result[name]
end

function commands.item(_, key)
  return list(grants[key].id, grants[key].attempts)
end

function commands.extend(scope, key)
  must(grants[key]:extend { scope = scope })
end

function commands.retry(scope, key, delay_ms, why)
  local done <const>, dead <const> = grants[key]:retry { scope = scope, delay_ms = delay_ms, error = why }
  if not done then error(dead, 0) end
  return dead
end

function commands.give_up(scope, key, why)
  must(grants[key]:give_up(why, { scope = scope }))
end

function commands.heartbeat(scope, key)
  must(grants[key]:heartbeat { scope = scope })
end

function commands.held(_, key)
  return (grants[key]:held())
end

local function loss_name(err)
  if not err or err.code == "cancelled" or err.code == "stopping" then return nil end
  return not err.message:find("was released") and err.code or nil
end

function commands.stopping(_, key)
  grants[key]:wait_lost()
  assert(grants[key]:stopping())
end

function commands.lost(_, key, wait_ms)
  return loss_name((grants[key]:wait_lost(wait_ms)))
end

-- --- blocks and leader tasks ---

-- `interruption` is the scope whose end interrupts the body. A command of `inside` is a function.
local function run_body(id, grant, interruption)
  local queue <const>, is_over, is_lost = tells[id], false, false
  local watching <const> = grant.client:scope()
  emit_event("entered", id, grant.token)
  spawn(function()
    is_lost = loss_name((grant:wait_lost(nil, { scope = watching }))) ~= nil
    if is_lost and not is_over then emit_event("interrupted", id) end
  end)
  local told, is_cancelled
  repeat
    await(function()
      return queue[1] or queue.forgotten or not is_cancelled and interruption and interruption:error()
    end, math.huge)
    told = table.remove(queue, 1) or queue.forgotten and "throw"
    if not told then
      is_cancelled = true
      if not is_lost then emit_event("interrupted", id) end
      watching:cancel()
    elseif told == "close" then
      commands.close()
      emit_event("closed", id)
    elseif type(told) == "function" then
      told()
    end
  until told == "return" or told == "throw" or told == "undecided"
  is_over = true
  watching:cancel()
  emit_event("left", id)
  if told == "throw" then error({ code = "thrown", message = "the body's own error" }, 0) end
  return told
end

function commands.block(_, id, key)
  tells[id] = {}
  local done_err
  local held <const>, err <const> = grants[key]:use(function(grant)
    if run_body(id, grant) == "return" and grant.done and grant:held() then done_err = select(2, grant:done()) end
  end)
  if held and not done_err then return end
  local why <const> = err or done_err
  error(LOSSES[why.code] and { code = "lock_lost", message = key } or why, 0)
end

function commands.loop(scope, id, path)
  tells[id] = {}
  must(c:election(path):while_leading("", function(term)
    grants[path] = term
    run_body(id, term, scope)
  end, { scope = scope }))
end

function commands.work(scope, path, options)
  local bodies <const> = tells
  options.scope = scope
  must(c:queue(path):work(function(claim)
    local id <const> = tonumber(claim.value)
    bodies[id] = {}
    run_body(id, claim)
  end, options))
end

function commands.inside(scope, id, name, ...)
  local args <const>, outcome = table.pack(...), nil
  table.insert(tells[id], function() outcome = { pcall(commands[name], scope, table.unpack(args, 1, args.n)) } end)
  await(function() return outcome end, math.huge)
  if not outcome[1] then error(outcome[2], 0) end
  return outcome[2]
end

function commands.tell(_, id, what)
  table.insert(tells[id], what)
end

-- --- recipes ---

function commands.queue_add(scope, path, item, priority)
  must(c:queue(path):add(item, { scope = scope, priority = priority }))
end

function commands.queue_add_once(scope, path, id, item, options)
  options.id, options.scope = id, scope
  local name <const>, added <const> = c:queue(path):add(item, options)
  if not name then error(added, 0) end
  return added
end

function commands.queue_dead(scope, path)
  local rows <const> = {}
  for i, letter in ipairs((must(c:queue(path):dead_letters { scope = scope }))) do
    rows[i] = list(letter.id, binary(letter.value), letter.attempts, letter.error)
  end
  return list(table.unpack(rows))
end

for _, method in ipairs { "requeue", "remove" } do
  commands["queue_" .. method] = function(scope, path, id)
    local queue <const> = c:queue(path)
    local found <const>, err <const> = queue[method](queue, id, { scope = scope })
    if err then error(err, 0) end
    return found
  end
end

function commands.queue_size(scope, path)
  return (must(c:queue(path):size { scope = scope }))
end

function commands.queue_take(scope, path, wait_ms)
  return binary((must(c:queue(path):take { scope = scope, wait_ms = wait_ms })))
end

function commands.config_put(scope, path, data, version)
  return must(c:config(path):put(data, { scope = scope, version = version })).version
end

function commands.config_get(scope, path)
  local found <const> = must(c:config(path):get(nil, { scope = scope }))
  return list(binary(found.data), found.version)
end

function commands.counter_add(scope, path, by)
  return (must(c:counter(path):add(by, { scope = scope })))
end

-- Only a blocking client has this method.
function commands.put_recipes(_, directory)
  local blocking <close> = must(tidelock.connect(connection))
  return (must(blocking:put_recipes(directory)))
end

function commands.counter_get(scope, path)
  return (must(c:counter(path):get { scope = scope }))
end

local function rows_of(members)
  local rows <const> = {}
  for i, member in ipairs(members) do rows[i] = list(member.id, member.data, member.state) end
  return list(table.unpack(rows))
end

function commands.members(scope, path)
  return rows_of((must(c:registry(path):members { scope = scope })))
end

function commands.register(_, path, member)
  streams[path] = { registration = must(c:registry(path):register(member.id, member.data)) }
end

function commands.register_update(_, path, data, state)
  must(streams[path].registration:update { data = data, state = state })
end

-- --- streams ---

-- Runs `produce(emit, options)` until the stream is stopped or fails.
local function start_stream(key, produce)
  local stream <const> = { scope = c:scope() }
  streams[key] = stream
  spawn(function()
    local ran <const>, err <const> =
      pcall(produce, function(...) table.insert(stream, list(...)) end, { scope = stream.scope })
    stream.ended, stream.error = true, not ran and err or nil
  end)
end

function commands.watch(_, path, recursive)
  local watch <const> = must(c:watch(path, { recursive = recursive, snapshot = true, value = true }))
  start_stream(path, function(emit, options)
    local _ <close> = watch
    while true do
      local event <const> = must(watch:next(nil, options))
      if event.kind ~= "armed" then emit(event.kind, event.path, binary(event.data)) end
    end
  end)
end

function commands.follow(_, path)
  start_stream(path, function(emit, options)
    for v in c:config(path):follow(nil, { scope = options.scope, deletions = true }) do
      if v.deleted then
        emit("deleted", path)
      else
        emit("version", path, binary(v.data), v.version, v.skipped == true, v.anew == true)
      end
    end
  end)
end

function commands.follow_members(_, path)
  start_stream(path, function(emit, options)
    for members in c:registry(path):follow(options) do emit("members", rows_of(members)) end
  end)
end

function commands.while_leading(_, path, value, call)
  start_stream(path, function(emit, options)
    must(c:election(path, call and { call = call, args = { zone = "far" } }):while_leading(value, function(term)
      grants[path] = term
      emit("elected", path, term.token)
      emit("deposed", path, loss_name((term:wait_lost(nil, options))))
    end, options))
  end)
end

function commands.next(_, key, wait_ms)
  local stream <const> = streams[key]
  await(function() return stream[1] or stream.ended end, wait_ms)
  return (must(table.remove(stream, 1), stream.error))
end

function commands.stop(_, key)
  local stream <const> = streams[key]
  if stream.registration then return stream.registration:close() and nil end
  stream.scope:cancel()
  await(function() return stream.ended end, math.huge)
  streams[key] = nil
end

-- --- the loop ---

-- The module raises a string for a value that it cannot encode, and for an invalid guard.
local function describe(err)
  if type(err) == "string" then
    return list((err:find("arguments must not") or err:find("UNGUARDED")) and "bad_params" or "driver_error", err)
  end
  return list(err.code, err.message, type(err.details) == "table" and err.details.code or nil)
end

local function run(line)
  local words <const> = wire.decode(line)
  local number <const>, timed <const> = words[1], words[2] == "within"
  local at <const> = timed and 4 or 2
  local command <const> = commands[words[at]] or function() error({ code = "unknown_order", message = words[at] }) end
  scopes[number] = c and c:scope(timed and words[3] or nil)
  spawn(function()
    local done <const>, result <const> = pcall(command, scopes[number], table.unpack(words, at + 1, at + 6))
    scopes[number] = nil
    if done then respond(number, nil, result) else respond(number, describe(result), nil) end
  end)
end

local input <const>, pending = uv.new_pipe(), ""
input:open(0)
input:read_start(function(_, chunk)
  if not chunk then os.exit(0) end
  pending = pending .. chunk
  while pending:find("\n", 1, true) do
    local at <const> = pending:find("\n", 1, true)
    local line <const> = pending:sub(1, at - 1)
    pending = pending:sub(at + 1)
    run(line)
  end
end)
uv.run()
