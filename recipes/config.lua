--- Values with numbered versions, a history, and watchers that miss nothing.
-- @module config

-- Tree      <path>                       the current value, for plain gets and watches
--           <path>/.versions             how many versions to keep; null: 20
--           <path>/.versions/0000000042  a kept version's value; czxid and ctime say when
--           <path>/.authors/0000000042   the session that stored it; none if not known
--           <path>/.authors/0000000042u  likewise the user. Release 0.4.0 ignores it
-- Invariant F1  Once there is a history, after each call the newest version is kept and has the
--               value of <path>.
--           F2  Versions are numbered without gap, and are never changed.
--           F3  At most `keep` versions can be read: the newest. Who stores one drops others
--               in the same transaction, but no more than a call can: of large values some
--               stand there until the next ones are stored.
--           F4  A plain write of <path>, past this recipe, becomes a version, without an
--               author, in the next call (at once, if somebody watches). A query cannot do
--               that: it is refused with read_only, and a call then does.
--           F5  Who deletes <path> with all below it ends the history, and the next value
--               is version 1 of another. A version is of the history at hand when it is
--               not older than <path>.
--           F6  A restore from a backup takes versions back, and their numbers are used again.
--               A watcher that has such a version gets the newest one next, with anew.
--           F7  Only a put or a rollback begins a history, so reading a plain node writes nothing.
--               The value of such a node is its only version, numbered by the writes of the node.
-- Liveness  A watcher waits for <path> only, and asks for the version after the one it has,
--           so it gets each version while it is not more than `keep` of them behind.

local config <const> = {}
config.about = { _declarations = 1, _doc = "Versioned configuration values with history and rollback." }

local KEEP_DEFAULT <const>, KEEP_MAX <const> = 20, 400 -- all of them can go in one call
local DATA_BYTES_MAX <const> = 1000000 -- so that an answer with a value fits a message
local PAGE_BYTES <const> = 500000 -- of values in one answer of history, or one value
local PASS_BYTES <const> = 4000000 -- of values that one call reads to tell of them, or drops
local PAGE_MAX <const> = 200
local GROUP_MAX <const> = 50
local COMPARED_BYTES_MAX <const> = 16384 -- so that a call can compare a whole group
local LINES_MAX <const> = 6000 -- of a version that is compared
local DIFF_MAX <const> = 150 -- lines that differ: the work grows with their square
local ANSWER_BYTES <const> = 1040000 -- of lines
local PARENTS <const> = { parents = true }

-- The fields that describe a version, and others. `session` and `user` are missing if unknown.
local function version_with(fields)
  fields.version, fields.zxid, fields.time = "natural", "integer", "integer"
  fields.size, fields.session, fields.user = fields.size or "natural", "integer?", "string?"
  return fields
end

local VALUE <const> = version_with { data = "bytes?" }
local STORED <const> = { version = "natural", zxid = "integer" }
local GET_ARGS <const> = { path = "path", version = { "natural?", doc = "The version to read (default: the latest)." } }
local PUT_ARGS <const> = {
  path = "path",
  data = { "bytes", max = DATA_BYTES_MAX },
  version = { "natural?", doc = "Write only if this is the latest version, or with 0 only if no value is stored." },
  keep = { "natural?", min = 1, max = KEEP_MAX, doc = "The number of versions to keep from now on (initially 20)." },
}
local FOLLOW_ARGS <const> = {
  path = "path",
  after = { "natural", doc = "The last version that you have received, or 0 on the first call." },
  zxid = { "natural?", doc = "The `zxid` of the last version that you received. It lets the call detect that the " ..
                             "version numbers have restarted." },
}
-- check_group() checks these lists, so that an error can identify the item.
local PUT_ALL_ARGS <const> = { items = { "list", of = PUT_ARGS, min = 1, max = GROUP_MAX, check = false } }
local GET_ALL_ARGS <const> = { items = { "list", of = GET_ARGS, min = 1, max = GROUP_MAX, check = false } }
local VALUES <const> = { "list", of = { "record?", fields = VALUE } }
local CONFLICT <const> = { doc = "The `version` argument does not match the latest stored " ..
                                 "version.", fields = { version = "natural" } }
local NOT_FOUND <const> = "No value was ever stored at the path."
local NOT_KEPT <const> = { doc = "The version is not in the history.",
                           fields = { oldest = "natural", newest = "natural" } }

-- An item of a group, which the declaration does not check.
local function check_put(tx, args)
  tx:check(args, { path = "path", data = "string", version = "natural?",
                   keep = "natural?" })
  tx:check_kind(args.path, "config")
  tx:reserve(args.path)
  if #args.data > DATA_BYTES_MAX then
    tx:fail(("the argument `data` is longer than %s bytes"):format(DATA_BYTES_MAX),
            { code = "bad_argument", argument = "data" })
  end
  if args.keep and (args.keep < 1 or args.keep > KEEP_MAX) then
    tx:fail(("the argument `keep` must be 1 to %s"):format(KEEP_MAX), { code = "bad_argument", argument = "keep" })
  end
end

local function node_of(path, version)
  return path .. string.format("/.versions/%010d", version)
end

local function author_of(path, version)
  return path .. string.format("/.authors/%010d", version)
end

-- It is no longer than the path of a version, so it fits wherever that does.
local function user_of(path, version)
  return author_of(path, version) .. "u"
end

local function number_of(tx, path, node)
  local number <const> = math.tointeger(tonumber(node:sub(#path + #"/.versions/" + 1)))
  return number or tx:fail(("the node %s is in the configuration's version history, but its name is not a version " ..
                            "number: delete that node"):format(node),
                           { code = "wrong_kind" })
end

-- How many versions to keep. What somebody wrote there by hand must not drop them all.
local function keep_of(tx, path)
  local keep <const> = tonumber(tx:get(path .. "/.versions") or "") or KEEP_DEFAULT
  return math.max(1, math.min(keep, KEEP_MAX))
end

-- It lists the authors, because a leader of release 0.4.0 leaves the users of dropped versions behind.
local function drop_authors_below(tx, path, oldest)
  local node, kept <const> = tx:first(path .. "/.authors"), author_of(path, oldest)
  for _ = 1, 2 * KEEP_MAX do
    if not node or node >= kept then break end
    if node:find("/%d+u?$", -12) then tx:delete(node) end
    node = tx:next(node)
  end
end

-- Two at least, so that with each new version there are fewer that are too many.
local function drop_below(tx, path, oldest)
  local node, bytes, dropped = tx:first(path .. "/.versions"), 0, 0
  while node and number_of(tx, path, node) < oldest and (dropped < 2 or bytes < PASS_BYTES) do
    local behind <const> = tx:next(node)
    bytes, dropped = bytes + tx:stat(node).dataLength, dropped + 1
    tx:delete(node)
    node = behind
  end
  if dropped > 0 then drop_authors_below(tx, path, number_of(tx, path, node)) end
end

-- Makes `data`, which <path> holds now, a version.
local function keep_version(tx, path, version, data)
  tx:create(node_of(path, version), data, PARENTS)
  drop_below(tx, path, version - keep_of(tx, path) + 1)
end

-- Has <path> been written since its newest version at `newest` was kept?
local function is_written(tx, path, newest)
  local value <const>, kept <const> = tx:stat(path), tx:stat(newest)
  if value.mzxid ~= kept.czxid then return value.mzxid > kept.czxid end
  -- A copy, a trigger or a calling recipe can write both in one transaction.
  if value.dataLength ~= kept.dataLength then return true end
  return value.dataLength <= COMPARED_BYTES_MAX and tx:get(path) ~= tx:get(newest)
end

-- The number of the newest version, 0 when there is none. F4 is done here.
local function newest_of(tx, path)
  local newest <const> = tx:last(path .. "/.versions")
  if not newest then return tx:get(path) and tx:stat(path).version + 1 or 0 end -- F7
  local version = number_of(tx, path, newest)
  if is_written(tx, path, newest) then
    version = version + 1
    keep_version(tx, path, version, tx:get(path))
  end
  return version
end

local function set_keep(tx, path, keep)
  local directory <const> = path .. "/.versions"
  if tx:exists(directory) then
    tx:set(directory, tostring(keep))
  else
    tx:create(directory, tostring(keep), PARENTS)
  end
end

-- `keep` nil: as many as before.
local function store(tx, path, version, data, keep)
  if version > 1 and not tx:exists(node_of(path, version - 1)) then
    keep_version(tx, path, version - 1, tx:get(path)) -- the value of a plain node
  end
  if tx:exists(path) then tx:set(path, data or null) else tx:create(path, data, PARENTS) end
  if keep then set_keep(tx, path, keep) end
  keep_version(tx, path, version, data)
  local user <const> = tx.caller
  if tx.session ~= 0 then tx:create(author_of(path, version), tostring(tx.session), PARENTS) end
  if user then tx:create(user_of(path, version), user, PARENTS) end
  return { version = version, zxid = tx.zxid }
end

local function describe_plain(tx, path, version)
  local stat <const> = not tx:last(path .. "/.versions") and tx:stat(path)
  if not stat or version ~= stat.version + 1 then return nil end
  return { version = version, zxid = stat.mzxid, time = stat.mtime, size = stat.dataLength }
end

-- nil: it is not kept.
local function describe(tx, path, version)
  local stat <const> = tx:stat(node_of(path, version))
  if not stat then return describe_plain(tx, path, version) end
  local author <const> = tx:get(author_of(path, version))
  return { version = version, zxid = stat.czxid, time = stat.ctime,
           size = stat.dataLength, session = author and tonumber(author), user = tx:get(user_of(path, version)) }
end

-- The oldest version that can be read (F3); 0: there is none.
local function oldest_of(tx, path, newest)
  local first <const> = tx:first(path .. "/.versions")
  return first and math.max(number_of(tx, path, first), newest - keep_of(tx, path) + 1) or newest
end

-- The first version behind `after`, or nil.
local function following(tx, path, after, newest)
  if after >= newest then return nil end
  local node <const> = tx:next(node_of(path, after))
  return node and number_of(tx, path, node) or newest
end

-- The same, but it passes over those that wait to be dropped (F3).
local function find_next(tx, path, after, newest)
  return following(tx, path, math.max(after, oldest_of(tx, path, newest) - 1), newest)
end

-- A version with its value; refused with the range of those that are kept.
local function read(tx, path, version, newest)
  if newest == 0 then
    tx:fail("there is no configuration at " .. path, { code = "not_found" })
  end
  local oldest <const> = oldest_of(tx, path, newest)
  local found <const> = version >= oldest and describe(tx, path, version)
  if not found then
    tx:fail(("version %s is not in the history, which holds versions %s to %s"):format(version, oldest, newest),
            { code = "not_kept", oldest = oldest, newest = newest })
  end
  local node <const> = node_of(path, version)
  found.data = tx:get(tx:exists(node) and node or path)
  return found
end

config.about.put = {
  doc = "Stores `data` as a new version of the configuration value.",
  args = PUT_ARGS,
  result = STORED,
  errors = { conflict = CONFLICT },
}
function config.put(tx, args)
  tx:check_kind(args.path, "config")
  tx:reserve(args.path)
  local newest <const> = newest_of(tx, args.path)
  if args.version and args.version ~= newest then
    tx:fail(("conflict: the latest version is %s, but the call expected %s"):format(newest, args.version),
            { code = "conflict", version = newest })
  end
  return store(tx, args.path, newest + 1, args.data, args.keep)
end

config.about.get = {
  doc = "Returns a version of the value. `session` and `user` identify its author, if known. A node that " ..
        "`config.put` has never written has no history, only its current value.",
  args = GET_ARGS,
  result = { "record?", fields = VALUE, doc = "Nil if no value is stored at the path." },
  errors = { not_found = NOT_FOUND, not_kept = NOT_KEPT },
}
function config.get(tx, args)
  tx:overdraft()
  tx:check_kind(args.path, "config")
  local newest <const> = newest_of(tx, args.path)
  if newest == 0 and not args.version then return nil end
  return read(tx, args.path, args.version or newest, newest)
end

-- The same without a look at the value, which may be large; nil when nobody knows its author.
local function describe_briefly(tx, path, version)
  local author <const> = tx:stat(author_of(path, version))
  return author and { version = version, zxid = author.czxid, time = author.ctime,
                      session = tonumber(tx:get(author_of(path, version))), user = tx:get(user_of(path, version)) }
end

config.about.versions = {
  doc = "Lists all versions in the history, the oldest first. Beyond 4 MB of data, the oldest may lack `size`, " ..
        "unlike in `config.list`.",
  args = { path = "path" },
  result = { "list", of = version_with { size = "natural?" } },
}
function config.versions(tx, args)
  tx:check_kind(args.path, "config")
  local path <const>, found <const>, bytes = args.path, array {}, 0
  local newest <const> = newest_of(tx, path)
  local oldest <const> = oldest_of(tx, path, newest)
  for version = newest, math.max(oldest, 1), -1 do
    local one <const> = bytes > PASS_BYTES and describe_briefly(tx, path, version) or
                        describe(tx, path, version)
    bytes = bytes + (one and one.size or 0)
    found[#found + 1] = one
  end
  table.sort(found, function(a, b) return a.version < b.version end)
  return found
end

config.about.list = {
  doc = "Returns a page of the retained versions, the oldest first.",
  args = { path = "path", after = { "natural?", doc = "The last version of the previous page." } },
  result = { versions = { "list", of = version_with {} }, more = "boolean" },
}
function config.list(tx, args)
  tx:check_kind(args.path, "config")
  local path <const>, found <const>, bytes = args.path, array {}, 0
  local newest <const> = newest_of(tx, path)
  local version = find_next(tx, path, args.after or 0, newest)
  while version and #found < PAGE_MAX and bytes < PASS_BYTES do
    found[#found + 1] = describe(tx, path, version)
    version, bytes = following(tx, path, version, newest), bytes + found[#found].size
  end
  return { versions = found, more = version ~= nil }
end

config.about.state = {
  doc = "Describes the latest version, without its data.",
  args = { path = "path" },
  result = { "record?", fields = version_with { oldest = "natural", keep = "natural" },
             doc = "Nil if no value is stored at the path." },
}
function config.state(tx, args)
  tx:check_kind(args.path, "config")
  local newest <const> = newest_of(tx, args.path)
  local found <const> = newest > 0 and describe(tx, args.path, newest) or nil
  if not found then return nil end
  found.oldest, found.keep = oldest_of(tx, args.path, newest), keep_of(tx, args.path)
  return found
end

config.about.rollback = {
  doc = "Rolls back by storing an old version's data as a new version.",
  args = { path = "path", version = "natural" },
  result = STORED,
  errors = { not_found = NOT_FOUND, not_kept = NOT_KEPT },
}
function config.rollback(tx, args)
  tx:check_kind(args.path, "config")
  tx:reserve(args.path)
  local newest <const> = newest_of(tx, args.path)
  local old <const> = read(tx, args.path, args.version, newest)
  return store(tx, args.path, newest + 1, old.data)
end

-- The first put keeps the value of a plain node, which gives that version another zxid.
local function was_plain(tx, path, version)
  local first_put <const> = tx:stat(node_of(path, version + 1))
  return first_put ~= nil and first_put.czxid == tx:stat(path .. "/.versions").czxid
end

-- The version that the caller has, 0 when that is none of the history at hand (F5); and
-- whether it is so because there was another history. After a restore it is the one before the
-- newest (F6): the watcher must not go through the older values again.
local function reached(tx, args, newest)
  if args.after == 0 or newest == 0 then return args.after, false end
  local anew = args.after > newest
  if args.zxid then anew = args.zxid < tx:stat(args.path).czxid end
  if anew or not args.zxid then return anew and 0 or args.after, anew end
  local same_number <const> = describe(tx, args.path, args.after)
  local undone <const> = args.after > newest or same_number ~= nil and same_number.zxid ~= args.zxid and
                         not was_plain(tx, args.path, args.after)
  return undone and newest - 1 or args.after, undone
end

config.about.watch = {
  doc = "Waits for the version that follows `after`, and returns it.",
  waits = true,
  args = FOLLOW_ARGS,
  result = version_with { data = "bytes?", skipped = "boolean?", anew = "boolean?" },
}
function config.watch(tx, args)
  tx:overdraft()
  tx:check_kind(args.path, "config")
  local newest <const> = newest_of(tx, args.path)
  local after <const>, anew <const> = reached(tx, args, newest)
  if newest <= after then return tx:wait(args.path) end

  local skipped <const> = find_next(tx, args.path, after, newest) ~= after + 1
  local found <const> = read(tx, args.path, skipped and newest or after + 1, newest)
  found.skipped, found.anew = skipped or nil, anew or nil
  return found
end

config.about.await = {
  doc = "Waits like `config.watch`, but omits the data. If many clients watch a large value, fetch it with " ..
        "`config.get` as a query, which any server can run.",
  waits = true,
  args = FOLLOW_ARGS,
  result = version_with { skipped = "boolean?", anew = "boolean?" },
}
function config.await(tx, args)
  tx:overdraft()
  tx:check_kind(args.path, "config")
  local newest <const> = newest_of(tx, args.path)
  local after <const>, anew <const> = reached(tx, args, newest)
  if newest <= after then return tx:wait(args.path) end

  local next_one <const> = after + 1 >= oldest_of(tx, args.path, newest) and
                           describe(tx, args.path, after + 1)
  local found <const> = next_one or describe(tx, args.path, newest)
  found.skipped, found.anew = not next_one or nil, anew or nil
  return found
end

config.about.history = {
  doc = "Returns a page of the versions that follow `after`, without waiting.",
  args = FOLLOW_ARGS,
  result = { versions = { "list", of = VALUE }, skipped = "boolean", anew = "boolean?", more = "boolean" },
}
function config.history(tx, args)
  tx:check_kind(args.path, "config")
  local path <const>, newest <const> = args.path, newest_of(tx, args.path)
  local after <const>, anew <const> = reached(tx, args, newest)
  local found <const>, bytes = array {}, 0
  local version = find_next(tx, path, after, newest)
  local skipped <const> = version ~= nil and version > after + 1

  while version do
    bytes = bytes + (tx:stat(node_of(path, version)) or tx:stat(path)).dataLength
    if bytes > PAGE_BYTES and #found > 0 then break end
    found[#found + 1] = read(tx, path, version, newest)
    version = following(tx, path, version, newest)
  end
  return { versions = found, skipped = skipped, anew = anew or nil, more = version ~= nil }
end

-- --- several at once ---

-- A list of maps, each with the arguments of `check`; each path once.
local function check_group(tx, args, name, check)
  local seen <const> = {}
  local count <const> = #args[name]
  if count < 1 or count > GROUP_MAX then
    tx:fail(("%s must be an array of 1 to %s elements"):format(name, GROUP_MAX),
            { code = "bad_argument", argument = name })
  end
  for i, item in ipairs(args[name]) do
    if type(item) ~= "table" then
      tx:fail(("item %s must be a map, such as {path = ...}"):format(i),
              { code = "bad_argument", argument = name, item = i })
    end
    check(tx, item)
    if seen[item.path] then
      tx:fail(("the path %s is listed twice"):format(item.path), { code = "bad_argument", argument = name, item = i })
    end
    seen[item.path] = true
  end
end

config.about.put_many = {
  doc = "Like `config.put_all`, but returns `{items = ARRAY}`.",
  args = PUT_ALL_ARGS,
  result = { items = { "list", of = STORED } },
  errors = { conflict = CONFLICT },
}
function config.put_many(tx, args)
  return { items = config.put_all(tx, args) }
end

config.about.get_many = {
  doc = "Like `config.get_all`, but returns `{items = ARRAY}`.",
  args = GET_ALL_ARGS,
  result = { items = VALUES },
  errors = { not_found = NOT_FOUND, not_kept = NOT_KEPT },
}
function config.get_many(tx, args)
  tx:overdraft()
  return { items = config.get_all(tx, args) }
end

config.about.put_all = {
  doc = "Stores several values atomically. Each item has the arguments of `config.put`.",
  args = PUT_ALL_ARGS,
  result = { "list", of = STORED },
  errors = { conflict = CONFLICT },
}
function config.put_all(tx, args)
  tx:check(args, { items = "table" })
  check_group(tx, args, "items", check_put)
  local found <const> = array {}
  for i, item in ipairs(args.items) do found[i] = config.put(tx, item) end
  return found
end

config.about.get_all = {
  doc = "Reads several values atomically. Each item has the arguments of `config.get`.",
  args = GET_ALL_ARGS,
  result = VALUES,
  errors = { not_found = NOT_FOUND, not_kept = NOT_KEPT },
}
function config.get_all(tx, args)
  tx:overdraft()
  tx:check(args, { items = "table" })
  check_group(tx, args, "items", function(_, item)
    tx:check(item, { path = "path", version = "natural?" })
  end)
  local found <const> = array {}
  for i, item in ipairs(args.items) do found[i] = config.get(tx, item) or null end
  return found
end

-- --- what changed ---

local function lines_of(tx, text)
  local lines <const>, at = {}, 1
  while at <= #text do
    if #lines == LINES_MAX then
      tx:fail(("a version has more than %s lines, which is too many to compare on the server"):format(LINES_MAX),
              { code = "too_large", lines = LINES_MAX })
    end
    local ending <const> = text:find("\n", at, true) or #text + 1
    lines[#lines + 1] = text:sub(at, ending - 1)
    at = ending + 1
  end
  return lines
end

-- How many lines both have at their start, and then at their end.
local function common_ends(a, b)
  local most <const>, first, last = math.min(#a, #b), 0, 0
  while first < most and a[first + 1] == b[first + 1] do first = first + 1 end
  while last < most - first and a[#a - last] == b[#b - last] do last = last + 1 end
  return first, last
end

-- Does the best way to diagonal k with `edits` edits come from k + 1, by a line of b?
local function comes_by_b(ways, k, edits)
  return k == -edits or (k ~= edits and ways[k - 1] < ways[k + 1])
end

-- Myers, "An O(ND) Difference Algorithm", figure 2. An edit takes a line of a away or puts
-- one of b in. ways[d + 1][k]: how many lines of a are behind the best way with d edits, of
-- which k more took a line away than put one in. nil when more than DIFF_MAX are needed.
local function shortest_ways(a, b)
  local ways <const> = { { [1] = 0 } }
  for edits = 0, DIFF_MAX do
    local before <const>, reached <const> = ways[edits + 1], {}
    for k = -edits, edits, 2 do
      local i = comes_by_b(before, k, edits) and before[k + 1] or before[k - 1] + 1
      while i < #a and a[i + 1] == b[i - k + 1] do i = i + 1 end
      if i >= #a and i - k >= #b then return ways, edits end
      reached[k] = i
    end
    ways[edits + 2] = reached
  end
  return nil
end

-- Which lines of a are gone in b, and which of b are new: two sets of their numbers.
local function changes(a, b)
  local ways <const>, count <const> = shortest_ways(a, b)
  if not ways then return nil end
  local gone <const>, new <const>, k = {}, {}, #a - #b
  for edits = count, 1, -1 do
    local before <const> = ways[edits + 1]
    if comes_by_b(before, k, edits) then
      k = k + 1
      new[before[k] - k + 1] = true
    else
      k = k - 1
      gone[before[k] + 1] = true
    end
  end
  return gone, new
end

local function diff_lines(tx, a, b)
  local first <const>, last <const> = common_ends(a, b)
  local gone <const>, new <const> = changes(table.move(a, first + 1, #a - last, 1, {}),
                                            table.move(b, first + 1, #b - last, 1, {}))
  if not gone then
    tx:fail(("more than %s lines differ, which is too many to compare on the server"):format(DIFF_MAX),
            { code = "too_large", differences = DIFF_MAX })
  end
  local out <const>, i, j = array {}, 1, 1
  while i <= #a or j <= #b do
    if gone[i - first] then
      out[#out + 1] = "- " .. a[i]
      i = i + 1
    elseif new[j - first] then
      out[#out + 1] = "+ " .. b[j]
      j = j + 1
    else
      out[#out + 1] = "  " .. a[i]
      i, j = i + 1, j + 1
    end
  end
  return out
end

-- Without the common lines that are further than `context` from each change.
local function fold(lines, context)
  local near <const>, out <const>, changed = {}, array {}, false
  for i, line in ipairs(lines) do
    if line:sub(1, 1) ~= " " then
      for k = i - context, i + context do near[k] = true end
      changed = true
    end
  end
  for i, line in ipairs(lines) do
    if near[i] then
      out[#out + 1] = line
    elseif changed and (i == 1 or near[i - 1]) then
      out[#out + 1] = "..."
    end
  end
  return out
end

local function check_size(tx, lines)
  local bytes = 0
  for _, line in ipairs(lines) do bytes = bytes + #line + 5 end
  if bytes > ANSWER_BYTES then
    tx:fail(("the diff is too large (%s bytes; the limit is %s): pass a smaller `context`, or get both versions and " ..
             "compare them locally"):format(bytes, ANSWER_BYTES),
            { code = "too_large", bytes = bytes })
  end
end

config.about.diff = {
  doc = "Compares two versions line by line (default: the latest two).",
  args = {
    path = "path",
    from = { "natural?", doc = "The old version in the comparison (default: `to` minus 1)." },
    to = { "natural?", doc = "The new version in the comparison (default: the latest)." },
    context = { "natural?", max = 100, doc = "The number of unchanged lines to show around each change " ..
                                             "(default: all)." },
  },
  result = {
    from = "natural",
    to = "natural",
    lines = { "list", of = "bytes",
              doc = "Each line starts with `-` (removed), `+` (added) or a space, and then a space. The line `...` " ..
                    "stands for omitted unchanged lines." },
  },
  errors = {
    not_found = NOT_FOUND,
    not_kept = NOT_KEPT,
    too_large = { doc = "A version has over 6,000 lines, over 150 lines differ, or the diff does not fit in a " ..
                        "response.",
                  fields = { lines = "natural?", differences = "natural?", bytes = "natural?" } },
  },
}
function config.diff(tx, args)
  tx:check_kind(args.path, "config")
  local newest <const> = newest_of(tx, args.path)
  local to <const> = args.to or newest
  local from <const> = args.from or to - 1
  local a <const> = lines_of(tx, read(tx, args.path, from, newest).data or "")
  local b <const> = lines_of(tx, read(tx, args.path, to, newest).data or "")
  local lines = diff_lines(tx, a, b)
  if args.context then lines = fold(lines, args.context) end
  check_size(tx, lines)
  return { from = from, to = to, lines = lines }
end

return config
