--- Who offers a service, where, and in what state; a group of members.
-- @module registry

-- Tree      <path>/members/<id>  ephemeral; state, a blank, data: "up 10.0.0.5:8080"
--           <path>/.changes      touched with each change that is not a coming or going
--           <path>/.changes/<zxid>-<number>
--                                the newest changes, numbered from 0 on: "left web-1",
--                                "joined web-1/up 10.0.0.5:8080", "changed ..."
--           <path>/.known        touched when all who went are among the changes
--           <path>/.known/<share>
--                                a share of those whose coming is among the changes and
--                                whose going is not: how many, and who: "2/web-1/web-7/"
--           <path>/.known/<share>/<id>
--                                ephemeral; it goes with the member
--           <path>/.health       when the group's timer is due, by tx:clock()
--           <path>/.health/<id>  ephemeral; of a member with a health timeout: the timeout and its
--                                deadline, "5000 81234". After the deadline, the timeout and the
--                                state that the next heartbeat restores: "5000 up"
--           A group without members is deleted with its changes, unless a user created <path>.
-- Invariant G1  A member is there while its session lives and it has not left.
--           G2  Of an id there is one member. Who comes with an id that another session has
--               is refused, unless it says that it takes over.
--           G3  `version` of an answer rises with every change of the group.
--           G4  Each change is recorded once, and those of a member in their order. When a
--               session ends nobody records that; the next call that joins, leaves or asks
--               for changes does. It finds who went by the shares that miss somebody.
--           G5  A member is marked down only after its deadline. While a member has a deadline, the
--               group has a timer that is due by then, or within CHECK_GAP_MS of it.
--           G6  A follower with a cursor is sent every member that has joined or changed since, or else
--               the full list. Its list is therefore exact if it has the right length.
-- Liveness  Who follows the group waits for <path>/members and <path>/.changes only,
--           however many members there are.

local registry <const> = {}
registry.about = { _declarations = 1, _doc = "Service discovery and group membership, with health timeouts." }

local STATES <const> = { up = true, draining = true, down = true }
local DATA_BYTES_MAX <const> = 4096 -- so that a page of members fits an answer
local PAGE_MAX <const> = 200
local PAGE_BYTES_MAX <const>, CHANGE_BYTES <const> = 1000000, 64 -- of a page of changes; of each beside its text
local FUEL_KEPT <const> = 500000 -- for the rest of a call, after it has looked for members that are gone
local LOOK_AGAIN_MS <const> = 10
local LOOKED_MAX <const> = 1000 -- members that one call looks at
local CHANGES_MAX <const> = 1000 -- that are kept
local GONE_MAX <const> = 100 -- members whose going one call records
local SHARES <const> = 64
-- One call must be able to read all shares. Only in a small group may some of them be larger.
local SHARE_BYTES_MAX <const>, SMALL_GROUP_MAX <const> = 380000, 2000
local UNRECORDED_MAX <const>, UNRECORDED_BYTES_MAX <const> = 2000, 50000 -- IDs that one call of a follower looks at
local BESIDE_UNRECORDED_MAX <const> = 190 -- members that always fit into one result with those IDs
local JOINS_MASK <const> = 0x7fffffff -- a node's cversion has 32 bits
local TIMEOUT_MS_MIN <const>, TIMEOUT_MS_MAX <const> = 100, 24 * 3600000
local CHECK_GAP_MS <const> = 50 -- between two checks of a group
local TIMER_MS_MAX <const> = 60000 -- so that the timer of a group that is gone does not stay long
local CHECKED_MAX <const>, MARKED_MAX <const> = 500, 50 -- members, in one step of a check
local SHARED <const> = { shared = true }
-- A restore advances the zxid by more than this. Without a restore, such a gap after a version
-- that is not among the changes is rare, and costs its follower one needless list.
local RESTORE_GAP <const> = 1 << 20
local ATTACHED <const> = { parents = true, attached = true }
local TRANSIENT <const> = { transient = true }
local EPHEMERAL <const> = { ephemeral = true, parents = true, transient = true }

local STATE_NAMES <const> = { "up", "draining", "down" }
local MEMBER <const> = { id = "string", state = "string", data = "bytes", session = "integer", token = "integer",
                         since = "integer" }
-- find_named() requires `id` and rejects other arguments if there is no token.
local MEMBER_ARGS <const> = {
  path = "path",
  id = { "string?", doc = "The member's ID. Required unless you pass `token`." },
  token = { "integer?", doc = "The token from `registry.join`. An old token does not affect a member that has " ..
                              "joined again." },
  ["..."] = "any",
}

local function member_of(path, id)
  return path .. "/members/" .. id
end

local function check_id(tx, id)
  if id == "" or id:find("/") then
    tx:fail("the member's `id` must not be empty, and must not contain a slash",
            { code = "bad_argument", argument = "id" })
  end
end

local function write(state, data)
  return state .. " " .. data
end

local function read(text)
  local blank <const> = text and text:find(" ", 1, true)
  if not blank then return "up", text or "" end -- a member that was created by hand
  return text:sub(1, blank - 1), text:sub(blank + 1)
end

local function put(tx, node, text)
  if tx:exists(node) then tx:set(node, text, TRANSIENT) else tx:create(node, text, ATTACHED) end
end

-- --- the record of changes ---

-- Changes that were imported from a cluster with higher zxids would stay behind all new ones, so they are dropped.
-- The timer must not do this, because no permissions limit it.
local function drop_imported(tx, path)
  local directory <const> = path .. "/.changes"
  local newest <const> = tx:last(directory)
  local zxid <const> = newest and tonumber(newest:sub(#directory + 2, #directory + 21))
  if not zxid or zxid <= tx:stat(newest).czxid then return end
  tx:delete_tree(directory)
  put(tx, directory)
end

-- The kind of a change, its member's ID, and the member's text. A pattern would cost fuel for each byte.
local function read_change(text)
  local kind <const>, slash <const> = text:match("^%l+"), text:find("/", 1, true) or #text + 1
  return kind, text:sub(#kind + 2, slash - 1), text:sub(slash + 1)
end

local function record(tx, path, change)
  local directory <const> = path .. "/.changes"
  local newest <const> = tx:last(directory)
  local number <const> = newest and tonumber(newest:match("%d+$", -20)) + 1 or 0
  local name <const> = string.format("/%020d-%010d", tx.zxid, number)
  if not newest then put(tx, directory) end
  tx:create(directory .. name, change, ATTACHED)
  if tx:count(directory) > CHANGES_MAX then tx:delete(tx:first(directory)) end
end

local function share_of(path, id)
  local h = 0
  for i = 1, #id do h = (h * 31 + id:byte(i)) & 0xffffff end
  return string.format("%s/.known/%02d", path, h % SHARES)
end

-- How many are known in this share, and their ids, each with a slash behind it. Returns nothing if
-- they are as many as `present`.
local function read_share(tx, share, present)
  local text <const> = tx:get(share) or "0/"
  local count <const> = text:match("^%d+")
  if tonumber(count) == present then return end
  return tonumber(count), text:sub(#count + 2)
end

-- Records who is known in this share and gone, `most` of them. Returns how many they were, how many
-- members it looked at, and whether it stopped early. The next call begins with the IDs that it left.
local function record_gone(tx, path, share, most)
  local count <const>, ids <const> = read_share(tx, share, tx:count(share))
  local gone, twice, seen <const>, here <const>, rest = 0, 0, {}, {}, ""
  if not count then return 0, 0 end
  for id, after in ids:gmatch("([^/]+)/?()") do
    if seen[id] then -- version 0.3.0 could list a member twice
      twice = twice + 1
    elseif tx:exists(share .. "/" .. id) then
      here[#here + 1] = id .. "/"
    else
      record(tx, path, "left " .. id)
      gone = gone + 1
    end
    seen[id] = true
    if gone == most or tx:fuel() < FUEL_KEPT then
      rest = ids:sub(after)
      break
    end
  end
  local known <const> = rest == "" and #here or math.max(count - gone - twice, 0)
  tx:set(share, known .. "/" .. rest .. table.concat(here), TRANSIENT)
  return gone, count, rest ~= ""
end

-- The zxid of the newest coming or going, or 0. An empty <path>/members is deleted after a while,
-- also where the rest of the group stays.
local function last_turnover(tx, path)
  local stat <const> = tx:stat(path .. "/members") or tx:exists(path .. "/.known") and tx:stat(path)
  return stat and stat.pzxid or 0
end

-- Has a member come or gone since <path>/.known was touched?
local function is_open(tx, path)
  local known <const> = tx:stat(path .. "/.known")
  return last_turnover(tx, path) > (known and known.mzxid or 0)
end

-- Records all who went, as far as one call can. What it leaves open the next one does.
local function settle(tx, path)
  drop_imported(tx, path)
  local share, gone, looked = is_open(tx, path) and tx:first(path .. "/.known") or nil, 0, 0
  while share and gone < GONE_MAX and looked < LOOKED_MAX do
    local more <const>, all <const>, stopped <const> = record_gone(tx, path, share, GONE_MAX - gone)
    if stopped then return end
    gone, looked, share = gone + more, looked + all, tx:next(share)
  end
  if not share and gone < GONE_MAX then put(tx, path .. "/.known") end
end

-- --- health timeouts ---

local function health_of(path, id)
  return path .. "/.health/" .. id
end

-- The timeout and the deadline. For a member that has timed out: the timeout, nil and its state.
local function read_health(text)
  local timeout <const>, rest <const> = (text or ""):match("^(%d+) (%w+)$")
  if not timeout then return nil end
  return tonumber(timeout), tonumber(rest), STATES[rest] and rest or nil
end

-- G5. A group has one valid timer, however many heartbeats arrive. A timer that is long overdue has
-- been deleted by an administrator.
local function check_by(tx, path, deadline)
  local now <const>, pending <const> = tx:clock(), tonumber(tx:get(path .. "/.health") or "")
  local due <const> = math.min(math.max(deadline, now + CHECK_GAP_MS), now + TIMER_MS_MAX)
  if pending and pending <= due and pending > now - TIMER_MS_MAX then return end
  tx:set(path .. "/.health", tostring(due), TRANSIENT)
  tx:later(due - now, "_check_health", { path = path, due = due })
end

local function set_deadline(tx, path, id, timeout, options)
  local node <const>, deadline <const> = health_of(path, id), tx:clock() + timeout
  local text <const> = timeout .. " " .. deadline
  if tx:exists(node) then tx:set(node, text, options) else tx:create(node, text, EPHEMERAL) end
  check_by(tx, path, deadline)
end

local function drop_health(tx, path, id)
  if tx:exists(health_of(path, id)) then tx:delete(health_of(path, id)) end
end

-- --- members ---

local function record_left(tx, path, share, id)
  local count <const>, ids <const> = read_share(tx, share)
  local at <const> = ("/" .. ids):find("/" .. id .. "/", 1, true)
  if tx:exists(share .. "/" .. id) then tx:delete(share .. "/" .. id) end
  if not at then return end
  tx:set(share, math.max(count - 1, 0) .. "/" .. ids:sub(1, at - 1) .. ids:sub(at + #id + 1), TRANSIENT)
  record(tx, path, "left " .. id)
end

local function add(tx, path, id, text)
  local share <const> = share_of(path, id)
  record_left(tx, path, share, id) -- if an earlier member's departure is not recorded yet
  local count <const>, ids <const> = read_share(tx, share)
  if #ids + #id > SHARE_BYTES_MAX and (tx:count(path .. "/members") or 0) > SMALL_GROUP_MAX then
    tx:fail("the IDs of a registry's members are limited to about 20 MB: use shorter IDs or several registries",
            { code = "bad_argument", argument = "id" })
  end
  tx:create(member_of(path, id), text, EPHEMERAL)
  put(tx, share, count + 1 .. "/" .. ids .. id .. "/")
  tx:create(share .. "/" .. id, nil, EPHEMERAL)
  record(tx, path, "joined " .. id .. "/" .. text)
end

local function remove(tx, path, id)
  local share <const> = share_of(path, id)
  tx:delete(member_of(path, id))
  drop_health(tx, path, id)
  if not tx:exists(share .. "/" .. id) then return end -- it was made by hand
  record_left(tx, path, share, id)
end

-- Any user may change a member's state, for health checks. Its data belongs to its own user.
local function change(tx, path, id, text)
  local node <const> = member_of(path, id)
  local old <const> = tx:get(node) or ""
  local same_data <const> = old:find(" ", 1, true) ~= nil and select(2, read(text)) == select(2, read(old))
  tx:set(node, text, { shared = same_data })
  record(tx, path, "changed " .. id .. "/" .. text)
  tx:set(path .. "/.changes", nil, TRANSIENT)
end

local function describe(tx, path, id)
  local node <const> = member_of(path, id)
  local stat <const> = tx:stat(node)
  local state <const>, data <const> = read(tx:get(node))
  return { id = id, state = state, data = data, session = stat.ephemeralOwner,
           token = stat.czxid, since = stat.ctime }
end

-- G3: the newest coming, going or change.
local function version_of(tx, path)
  local changes <const> = tx:stat(path .. "/.changes")
  return math.max(last_turnover(tx, path), changes and changes.mzxid or 0)
end

registry.about.join = {
  doc = "Registers a member for the lifetime of the session. Joining again in that session updates the member's " ..
        "state and data.",
  grant = { release = "leave" },
  args = {
    path = "path",
    id = "string",
    data = { "bytes?", max = DATA_BYTES_MAX, doc = "Data to publish with the member, such as its address." },
    state = { "string?", one_of = STATE_NAMES, doc = "Default: `up`." },
    take_over = { "boolean?",
                  doc = "If true, the call replaces a member that another session has registered with the " ..
                        "same ID." },
    health_timeout = { "natural?", min = TIMEOUT_MS_MIN, max = TIMEOUT_MS_MAX, unit = "milliseconds",
                       doc = "The member is marked as `down` after this many milliseconds without a " ..
                             "heartbeat." },
  },
  result = { path = "path", token = "integer", version = "natural" },
  errors = {
    taken = { doc = "Another session has registered this ID.", fields = { session = "integer" } },
    no_session = "The caller has no session.",
  },
}
function registry.join(tx, args)
  local timeout <const> = args.health_timeout
  tx:check_kind(args.path, "registry")
  check_id(tx, args.id)
  if tx.session == 0 then tx:fail("a client needs a session to join a registry", { code = "no_session" }) end
  tx:reserve(args.path)
  settle(tx, args.path)
  local node <const> = member_of(args.path, args.id)
  local text <const> = write(args.state or "up", args.data or "")
  local stat = tx:stat(node)

  if stat and stat.ephemeralOwner ~= tx.session then
    if not args.take_over then
      tx:fail(("the member %s is registered by another session"):format(args.id),
              { code = "taken", session = stat.ephemeralOwner })
    end
    remove(tx, args.path, args.id)
    stat = nil
  end
  local keep <const> = stat and change or add
  keep(tx, args.path, args.id, text)
  drop_health(tx, args.path, args.id)
  if timeout then set_deadline(tx, args.path, args.id, timeout) end
  return { path = node, token = stat and stat.czxid or tx.zxid, version = tx.zxid }
end

registry.about.update = {
  doc = "Changes a member's state or data.",
  args = {
    path = "path",
    id = "string",
    data = { "bytes?", max = DATA_BYTES_MAX },
    state = { "string?", one_of = STATE_NAMES },
  },
  result = { version = "natural" },
  errors = { not_found = "The member does not exist." },
}
function registry.update(tx, args)
  if not args.data then tx:overdraft() end
  tx:check_kind(args.path, "registry")
  check_id(tx, args.id)
  local text <const> = tx:get(member_of(args.path, args.id))
  if not text then tx:fail("there is no member " .. args.id, { code = "not_found" }) end
  local state <const>, data <const> = read(text)
  change(tx, args.path, args.id, write(args.state or state, args.data or data))
  -- An explicit state replaces the state that the next heartbeat would restore.
  local timeout <const>, _, before <const> = read_health(tx:get(health_of(args.path, args.id)))
  if args.state and before then set_deadline(tx, args.path, args.id, timeout, SHARED) end
  return { version = tx.zxid }
end

-- The group and the id of a member whose token is given: by its own path, or by the group's
-- and, if given, its id. nil: it is none (any more).
local function find_granted(tx, args)
  tx:check_kind(args.path, "registry", args.token)
  if args.id then check_id(tx, args.id) end
  local name <const> = member_of("", args.id or "")
  if not args.id or args.path:sub(-#name) == name then
    local node <const> = tx:granted(args.path, args.token, "members") or ""
    return node:match("^(.+)/members/([^/]+)$")
  end
  local stat <const> = tx:stat(member_of(args.path, args.id))
  if stat and stat.czxid == args.token then return args.path, args.id end
end

local function find_named(tx, args)
  tx:check(args, { path = "path", id = "string" })
  tx:check_kind(args.path, "registry")
  check_id(tx, args.id)
  if tx:exists(member_of(args.path, args.id)) then return args.path, args.id end
end

registry.about.leave = {
  doc = "Removes a member from the registry.",
  args = MEMBER_ARGS,
  result = {
    left = { "boolean", doc = "False if there was no such member." },
    released = { "boolean", doc = "The same as `left`." },
  },
}
function registry.leave(tx, args)
  tx:overdraft()
  local find <const> = args.token and find_granted or find_named
  local path <const>, id <const> = find(tx, args)
  if path then
    settle(tx, path)
    remove(tx, path, id)
  end
  return { left = path ~= nil, released = path ~= nil }
end

local function set_state(tx, path, id, state)
  local old <const>, data <const> = read(tx:get(member_of(path, id)))
  if old ~= state then change(tx, path, id, write(state, data)) end
  return old
end

registry.about.heartbeat = {
  doc = "Reports that a member is healthy.",
  args = MEMBER_ARGS,
  result = { member = { "boolean", doc = "False if there is no such member." } },
}
function registry.heartbeat(tx, args)
  tx:overdraft()
  local find <const> = args.token and find_granted or find_named
  local path <const>, id <const> = find(tx, args)
  if not path then return { member = false } end
  local timeout <const>, _, before <const> = read_health(tx:get(health_of(path, id)))
  if timeout then set_deadline(tx, path, id, timeout) end
  if before then set_state(tx, path, id, before) end
  return { member = true }
end

-- No permissions limit the timer, and users can forge a deadline. So the timer changes only nodes that a join could
-- have made, whose data is among the group's changes anyway. Returns the size of a member that it has marked.
local function mark_down(tx, path, id, timeout)
  local node <const>, member <const> = health_of(path, id), tx:stat(member_of(path, id))
  local health <const> = tx:stat(node)
  if health.ephemeralOwner == 0 then return end
  -- The member's node may have been deleted without registry.leave.
  if not member or member.ephemeralOwner ~= health.ephemeralOwner then return tx:delete(node) end
  if member.dataLength > PAGE_BYTES_MAX then return tx:delete(node) end -- its change would not fit into a node
  local state <const> = (tx:get(member_of(path, id)) or ""):sub(1, #"draining "):match("^(%l+) ")
  if not STATES[state] and member.czxid ~= health.czxid then return tx:delete(node) end
  local before <const> = set_state(tx, path, id, "down")
  tx:set(node, timeout .. " " .. before, SHARED) -- in a copy of this recipe, the timer is one member's
  return member.dataLength
end

-- The group's timer. A large group takes several steps, each of which continues `after` a member.
function registry._check_health(tx, args)
  tx:overdraft()
  local directory <const> = args.path .. "/.health"
  if not args.after then
    if tx:get(directory) ~= tostring(args.due) then return end -- an earlier timer has replaced it
    tx:set(directory, null, TRANSIENT)
  end
  local now <const>, checked, marked, earliest = tx:clock(), 0, 0, nil
  for id, text in tx:each(directory, args.after) do
    local timeout <const>, deadline <const> = read_health(text)
    if deadline and deadline <= now then
      marked = marked + 1 + (mark_down(tx, args.path, id, timeout) or 0) // (2 * DATA_BYTES_MAX)
    elseif deadline then
      earliest = math.min(earliest or deadline, deadline)
    end
    checked = checked + 1
    if checked == CHECKED_MAX or marked >= MARKED_MAX then
      tx:later(0, "_check_health", { path = args.path, after = id })
      break
    end
  end
  if earliest then check_by(tx, args.path, earliest) end
end

registry.about.get = {
  doc = "Returns one member of the registry.",
  args = { path = "path", id = "string" },
  result = { "record?", fields = MEMBER, doc = "Nil if there is no such member." },
}
function registry.get(tx, args)
  tx:check_kind(args.path, "registry")
  check_id(tx, args.id)
  if not tx:exists(member_of(args.path, args.id)) then return nil end
  return describe(tx, args.path, args.id)
end

registry.about.state = {
  doc = "Returns a summary of the registry.",
  args = { path = "path" },
  result = { "record?", doc = "Nil if there is no registry at the path.", fields = {
    members = "natural", version = "natural",
  } },
}
function registry.state(tx, args)
  tx:check_kind(args.path, "registry")
  if not tx:exists(args.path) then return nil end
  return { members = tx:count(args.path .. "/members"), version = version_of(tx, args.path) }
end

-- The members that follow the ID `after`, and the last ID that it looked at if there are more.
local function read_page(tx, path, after, limit, state)
  local found <const>, looked, one = array {}, 0, nil
  local at = after and member_of(path, after)
  at = at and tx:next(at) or not at and tx:first(path .. "/members") or nil
  while at and #found < limit and looked < LOOKED_MAX do
    one = describe(tx, path, at:sub(#path + #"/members/" + 1))
    if not state or one.state == state then found[#found + 1] = one end
    at, looked = tx:next(at), looked + 1
  end
  return found, at and one.id
end

-- --- cursors ---

-- A cursor describes the group as its follower last saw it:
--   version  the group's version
--   born     the czxid of <path>/members
--   joins    how many nodes had been created in <path>/members
--   change   the name of the newest change, or ""
--   after    while the follower reads the full list: the last ID that it has
--   share    while it looks for unrecorded departures: the number of the next share, and in
--   began    the group's version when that search began
local function cursor_now(tx, path)
  local stat <const> = tx:stat(path .. "/members") or { czxid = 0, cversion = 0, numChildren = 0 }
  return { version = version_of(tx, path), born = stat.czxid,
           joins = (stat.cversion + stat.numChildren) // 2 & JOINS_MASK,
           change = (tx:last(path .. "/.changes") or ""):match("/(%d+%-%d+)$", -42) or "" }
end

local function encode_cursor(cursor)
  local position <const> = cursor.share and ("/%02d/%d"):format(cursor.share, cursor.began) or cursor.after or ""
  return ("%d:%d:%d:%s:%s"):format(cursor.version, cursor.born, cursor.joins, cursor.change, position)
end

local function decode_cursor(text)
  local version, born, joins, change, position = text:match("^(%d+):(%d+):(%d+):([%d-]*):(.*)$")
  if not version or #version > 19 or #born > 19 or #joins > 10 or #change > 41 then return nil end
  local share <const>, began <const> = position:match("^/(%d%d)/(%d+)$")
  if position:find("/", 1, true) and not (began and math.tointeger(tonumber(began))) then return nil end
  return { version = tonumber(version), born = tonumber(born), joins = tonumber(joins), change = change,
           after = not share and position ~= "" and position or nil,
           share = share and tonumber(share), began = began and tonumber(began) }
end

-- Adds a member's current record to the result, or its ID to `left`. Each ID is reported once.
local function report(tx, path, id, result, reported)
  if reported[id] then return end
  reported[id] = true
  if tx:exists(member_of(path, id)) then
    table.insert(result.members, describe(tx, path, id))
  else
    table.insert(result.left, id)
  end
end

-- Reports the members of up to `limit` recorded changes and advances the cursor over them.
local function report_recorded(tx, path, cursor, limit, result, reported)
  local directory <const> = path .. "/.changes/"
  local node = tx:next(directory .. cursor.change)
  for _ = 1, limit do
    if not node then break end
    local kind <const>, id <const> = read_change(tx:get(node))
    if kind == "joined" then cursor.joins = cursor.joins + 1 & JOINS_MASK end
    report(tx, path, id, result, reported)
    cursor.change, node = node:sub(#directory + 1), tx:next(node)
  end
  result.more = node ~= nil
end

-- Reports the members whose session has ended and whom no call has recorded yet (G4). Returns the number
-- of the share at which the next call continues, or false if one share alone is too much for a call.
local function report_unrecorded(tx, path, cursor, result, reported)
  local directory <const>, looked, bytes = path .. "/.known", 0, 0
  local share = cursor.share and ("%s/%02d"):format(directory, cursor.share) or tx:first(directory)
  while share do
    local stat <const> = tx:stat(share)
    if stat and stat.pzxid > cursor.version then
      local count <const>, ids <const> = read_share(tx, share, stat.numChildren)
      if count then
        looked, bytes = looked + count, bytes + #ids
        if looked > UNRECORDED_MAX or bytes > UNRECORDED_BYTES_MAX then
          return bytes > #ids and tonumber(share:match("/(%d%d)$")) or false
        end
        for id in ids:gmatch("[^/]+") do
          if not tx:exists(member_of(path, id)) then report(tx, path, id, result, reported) end
        end
      end
    end
    share = tx:next(share)
  end
end

-- G6. Returns the changes since the cursor, and the next cursor; nil if the follower needs the full list.
local function changes_since(tx, path, cursor, now, limit)
  if cursor.born ~= now.born or cursor.change == "" then return nil end
  if not tx:exists(path .. "/.changes/" .. cursor.change) then return nil end
  local result <const>, reported <const> = { members = array {}, left = array {}, reset = false }, {}
  report_recorded(tx, path, cursor, limit, result, reported)
  result.more = result.more or #result.members > BESIDE_UNRECORDED_MAX
  if result.more then return result, cursor end
  if cursor.joins ~= now.joins then return nil end -- a member was created without registry.join
  local began <const> = cursor.began or now.version
  local share <const> = report_unrecorded(tx, path, cursor, result, reported)
  if share == false then return nil end
  result.more = share ~= nil or began ~= now.version -- the shares that it has passed may have changed since
  cursor.version, cursor.share, cursor.began = share and cursor.version or began, share, began
  return result, cursor
end

-- Returns a page of the full list, and the next cursor. The changes during the listing follow its last page.
local function page_from(tx, path, cursor, now, limit)
  local members <const>, after <const> = read_page(tx, path, cursor.after, limit)
  local result <const> = { members = members, left = array {}, reset = cursor.after == nil,
                           more = after ~= nil or cursor.version ~= now.version }
  cursor.after = after
  return result, cursor
end

local function follow(tx, args)
  if args.state or args.after or args.version then
    tx:fail("`cursor` cannot be combined with `state`, `after` or `version`",
            { code = "bad_argument", argument = "cursor" })
  end
  local path <const>, limit <const> = args.path, args.limit or PAGE_MAX
  local now <const>, cursor <const> = cursor_now(tx, path), decode_cursor(args.cursor)
  local result, following
  if cursor and cursor.after then
    result, following = page_from(tx, path, cursor, now, limit)
  elseif cursor and cursor.version == now.version then
    return tx:wait(path .. "/members", path .. "/.changes")
  elseif cursor then
    result, following = changes_since(tx, path, cursor, now, limit)
  end
  if not result then result, following = page_from(tx, path, now, now, limit) end
  result.cursor, result.version, result.count = encode_cursor(following), now.version, tx:count(path .. "/members")
  return result
end

registry.about.list = {
  doc = "Returns a page of the registry's members, or with `cursor` the members that have changed.",
  waits = true,
  args = {
    path = "path",
    version = { "natural?", doc = "To wait for a change, pass the `version` field of the previous result." },
    state = { "string?", one_of = STATE_NAMES,
              doc = "Returns only the members in this state. Such a page can be short or empty, so always check " ..
                    "`more`." },
    after = { "string?", doc = "The `after` of the previous page." },
    limit = { "natural?", min = 1, max = PAGE_MAX, doc = "The maximum number of members to return (default 200)." },
    cursor = { "string?", doc = "To follow the registry, pass `\"\"` and then the `cursor` field of each result. " ..
                                "The call waits until something has changed." },
  },
  result = {
    members = { "list", of = MEMBER }, version = "natural", more = "boolean", after = "string?", cursor = "string?",
    reset = { "boolean?", doc = "With `cursor`: if true, discard your list before you apply this result." },
    left = { "list?", of = "string", doc = "With `cursor`: the IDs to remove from your list." },
    count = { "natural?", doc = "With `cursor`: the number of members. If `more` is false and your list has another " ..
                                "length, start again with `\"\"`." },
  },
}
function registry.list(tx, args)
  tx:check_kind(args.path, "registry")
  if args.cursor then return follow(tx, args) end
  local version <const> = version_of(tx, args.path)
  if args.version == version then return tx:wait(args.path .. "/members", args.path .. "/.changes") end
  local members <const>, after <const> = read_page(tx, args.path, args.after, args.limit or PAGE_MAX, args.state)
  return { members = members, version = version, more = after ~= nil, after = after }
end

-- Is there a change behind this version that is not kept? The first of a group is number 0;
-- a group that was deleted and made again knows nothing of the one before.
local function is_lost(tx, directory, after)
  local oldest <const> = tx:first(directory)
  if oldest then
    local zxid <const>, number <const> = oldest:match("(%d+)%-(%d+)$", -41)
    if tonumber(number) > 0 then return after < tonumber(zxid) end
  end
  return after > 0 and tx:exists(directory) and after < tx:stat(directory).czxid
end

-- Is this version from a history that no longer exists? The group may have been deleted, or the
-- cluster restored from a backup that is older than the version.
local function is_foreign(tx, path, after)
  local directory <const>, version <const> = path .. "/.changes", version_of(tx, path)
  if after == 0 or after == version then return false end
  if not tx:exists(directory) then return after > version end
  local name <const> = string.format("%020d", after)
  if tx:find(directory, name) then return false end
  local following <const> = tx:next(directory .. "/" .. name)
  return (following and tx:stat(following).czxid or tx.zxid) - after > RESTORE_GAP
end

local function describe_change(tx, node)
  local kind <const>, id <const>, text <const> = read_change(tx:get(node))
  local change <const> = { kind = kind, id = id, zxid = tx:stat(node).czxid }
  if kind ~= "left" then change.state, change.data = read(text) end
  return change
end

registry.about.changes = {
  doc = "Waits for changes that follow the registry version `after`, and returns them, the oldest first.",
  waits = true,
  args = { path = "path", after = "natural" },
  result = {
    changes = { "list", of = { kind = { "string", one_of = { "joined", "changed", "left" } }, id = "string",
                               state = "string?", data = "bytes?", zxid = "integer" } },
    version = "natural",
    lost = "boolean",
  },
}
function registry.changes(tx, args)
  tx:overdraft()
  tx:check_kind(args.path, "registry")
  local directory <const>, found <const> = args.path .. "/.changes", array {}
  if is_open(tx, args.path) then settle(tx, args.path) else drop_imported(tx, args.path) end
  if is_lost(tx, directory, args.after) or is_foreign(tx, args.path, args.after) then
    local newest <const> = tx:last(directory)
    return { changes = found, version = newest and tx:stat(newest).czxid or 0, lost = true }
  end

  local node, version, bytes = tx:next(string.format("%s/%020d~", directory, args.after)), 0, 0
  local whole = 0 -- changes of earlier transactions
  while node and (#found < PAGE_MAX or tx:stat(node).czxid == version) do
    local one <const> = describe_change(tx, node)
    if one.zxid ~= version then whole = #found end
    bytes = bytes + CHANGE_BYTES + #one.id + #(one.data or "")
    if bytes > PAGE_BYTES_MAX and whole > 0 then
      return { changes = table.move(found, 1, whole, 1, array {}), version = found[whole].zxid, lost = false }
    end
    found[#found + 1] = one
    node, version = tx:next(node), one.zxid
  end
  if #found > 0 then return { changes = found, version = version, lost = false } end
  return tx:wait(args.path .. "/members", directory, { within = is_open(tx, args.path) and LOOK_AGAIN_MS or nil })
end

return registry
