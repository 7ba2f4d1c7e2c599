-- config_test.lua -- groups and differences of config.lua. Its other rules are in
-- tests/unit/recipes/t_config_recipe.c.

local function put(t, path, data)
  return t:call("config.put", { path = path, data = data }).version
end

test("several values are stored, all or none", function(t)
  put(t, "/a", "1")
  local items <const> = { { path = "/a", data = "2", version = 1 },
                          { path = "/b", data = "1" } }
  local stored <const> = t:call("config.put_all", { items = items })
  t:equal({ stored[1].version, stored[2].version }, { 2, 1 })
  t:equal(stored[1].zxid, stored[2].zxid)
  local late <const> = { { path = "/b", data = "no" },
                         { path = "/a", data = "no", version = 1 } }
  t:refused(t:start("config.put_all", { items = late }), "conflict: the latest version is 2, but the call expected 1")
  t:equal(t:call("config.get", { path = "/b" }).data, "1")
end)

test("several values are read as of one moment", function(t)
  put(t, "/a", "1")
  put(t, "/a", "2")
  local found <const> = t:query("config.get_all", { items = {
    { path = "/a" }, { path = "/none" }, { path = "/a", version = 1 } } })
  t:refused({ error = function() return found.error end, name = "" }, "/a is listed twice")
  local two <const> = t:query("config.get_all", { items = { { path = "/a" },
                                                           { path = "/none" } } }).value
  t:equal({ two[1].data, two[2] }, { "2", null })
end)

test("what changed is told line by line", function(t)
  put(t, "/a", "one\ntwo\nthree\nfour")
  put(t, "/a", "one\n2\nthree\nfour\nfive\n")
  t:equal(t:call("config.diff", { path = "/a", from = 1 }).lines,
          { "  one", "- two", "+ 2", "  three", "  four", "+ five" })
  t:equal(t:call("config.diff", { path = "/a", from = 2, to = 1 }).lines,
          { "  one", "- 2", "+ two", "  three", "  four", "- five" })
  t:equal(t:call("config.diff", { path = "/a", from = 1, to = 1 }).lines,
          { "  one", "  two", "  three", "  four" })
  t:refused(t:start("config.diff", { path = "/a", from = 7 }), "version 7 is not in the history")
end)

-- `count` lines, and those of `changes` in the place of some.
local function lines(count, changes)
  local text <const> = {}
  for i = 1, count do text[i] = changes[i] or "key" .. i .. " = " .. i end
  return table.concat(text, "\n")
end

local function every(step, count)
  local changes <const> = {}
  for i = step, count, step do changes[i] = "another" end
  return changes
end

test("long values are compared, as long as not too much differs", function(t)
  put(t, "/a", lines(2000, {}))
  put(t, "/a", lines(2000, { [1000] = "new" }))
  t:equal(t:call("config.diff", { path = "/a", context = 1 }).lines,
          { "...", "  key999 = 999", "- key1000 = 1000", "+ new", "  key1001 = 1001", "..." })
  t:equal(#t:call("config.diff", { path = "/a" }).lines, 2001)
  t:equal(t:call("config.diff", { path = "/a", from = 2, context = 1 }).lines, {})
  put(t, "/a", lines(2000, every(27, 2000)))
  t:equal(#t:call("config.diff", { path = "/a", from = 1, context = 0 }).lines, 3 * 74 + 1)
  put(t, "/a", lines(2000, every(26, 2000)))
  t:refused(t:start("config.diff", { path = "/a", from = 1 }), "more than 150 lines differ")
  put(t, "/a", lines(6001, {}))
  t:refused(t:start("config.diff", { path = "/a", to = 1, from = 5 }), "more than 6000 lines")
end)

-- Is what is told the shortest that turns one into the other?
test("a difference leads from one version to the other", function(t)
  local function some() -- 0 to 11 lines of three kinds
    local text <const> = {}
    for i = 1, t:random(12) - 1 do text[i] = ("abc"):sub(t:random(3)):sub(1, 1) end
    return table.concat(text, "\n")
  end
  for _ = 1, 100 do
    local from <const>, to <const> = some(), some()
    put(t, "/a", from)
    put(t, "/a", to)
    local old <const>, new <const> = {}, {}
    for _, line in ipairs(t:call("config.diff", { path = "/a" }).lines) do
      if line:sub(1, 1) ~= "+" then old[#old + 1] = line:sub(3) end
      if line:sub(1, 1) ~= "-" then new[#new + 1] = line:sub(3) end
    end
    t:equal(table.concat(old, "\n"), from)
    t:equal(table.concat(new, "\n"), to)
  end
end)

-- Follows /a until nothing is left; the values in order, with a star where it began anew.
local function follow(t, have)
  local told <const> = {}
  while true do
    local call <const> = t:session():start("config.watch", { path = "/a", after = have.version,
                                                             zxid = have.zxid })
    if call:waits() then return table.concat(told, " "), have end
    have = call:value()
    told[#told + 1] = have.data .. (have.anew and "*" or "")
  end
end

local WIPE <const> = "return { all = function(tx, path) return tx:delete_tree(path) end }"

local function remake(t, count)
  if not t:exists("/tidelock/recipes/wipe") then
    t:create("/tidelock/recipes/wipe", WIPE, { parents = true })
  end
  t:call("wipe.all", "/a")
  for i = 1, count do put(t, "/a", "new" .. i) end
end

test("who watches misses nothing when a configuration is deleted and made again", function(t)
  for i = 1, 3 do put(t, "/a", "v" .. i) end
  local told, have = follow(t, { version = 0 })
  t:equal(told, "v1 v2 v3")
  remake(t, 4)
  t:equal(t:call("config.history", { path = "/a", after = 3, zxid = have.zxid }).anew, true)
  told, have = follow(t, have)
  t:equal(told, "new1* new2 new3 new4")
  remake(t, 2)
  t:equal(follow(t, { version = have.version }), "new1* new2") -- the number alone tells, too
end)

test("who waits when a configuration is deleted gets the first of the next", function(t)
  put(t, "/a", "v1")
  local _, have <const> = follow(t, { version = 0 })
  local call <const> = t:session():start("config.watch", { path = "/a", after = 1,
                                                           zxid = have.zxid })
  remake(t, 1)
  t:equal(call:value().data, "new1")
end)

test("reading a plain node writes nothing", function(t)
  t:create("/a", "one")
  t:set("/a", "two")
  local path <const> = { path = "/a" }
  local after <const> = { path = "/a", after = 0 }
  t:equal(t:call("config.get", path).data, "two")
  t:equal(t:call("config.state", path).oldest, 2)
  t:equal(#t:call("config.versions", path), 1)
  t:equal(t:call("config.list", path).versions[1].version, 2)
  t:equal(t:call("config.history", after).versions[1].data, "two")
  t:equal(t:call("config.watch", after).data, "two")
  t:equal(t:call("config.await", after).version, 2)
  t:equal(t:call("config.diff", { path = "/a", from = 2 }).lines, { "  two" })
  t:equal(t:call("rollout.get", { path = "/a", member = "m" }).data, "two")
  t:refused(t:start("config.get", { path = "/a", version = 3 }), "holds versions 2 to 2")
  t:equal(t:children("/a"), {})
end)

test("a put that expects an overwritten value of a plain node is a conflict", function(t)
  t:create("/a", "one")
  local seen <const> = t:call("config.get", { path = "/a" }).version
  t:set("/a", "two")
  t:refused(t:start("config.put", { path = "/a", data = "mine", version = seen }), "conflict")
end)

test("a watcher follows a plain node into its history", function(t)
  t:create("/a", "one")
  local _, have = follow(t, { version = 0 })
  t:set("/a", "two")
  local told
  told, have = follow(t, have)
  t:equal(told, "two")
  t:equal(put(t, "/a", "three"), 3)
  t:equal(follow(t, have), "three")
  t:equal(t:call("config.get", { path = "/a", version = 2 }).data, "two")
end)

test("groups that make no sense are refused", function(t)
  t:refused(t:start("config.put_all", { items = {} }), "items must be an array of 1 to 50")
  t:refused(t:start("config.put_all", { items = { { path = "/a" } } }), "data is missing")
end)

-- `count` versions of so many bytes.
local function fill(t, count, size)
  for i = 1, count do
    t:call("config.put", { path = "/a", data = string.format("%07d", i) .. ("x"):rep(size - 7),
                           keep = 400 })
  end
end

test("a history as large as it may be is listed by pages, and all at once", function(t)
  fill(t, 60, 1000000)
  local after, pages, found = 0, 0, {}
  repeat
    local page <const> = t:query("config.list", { path = "/a", after = after }).value
    for _, one in ipairs(page.versions) do found[#found + 1] = one end
    pages, after = pages + 1, found[#found].version
  until not page.more
  t:equal({ #found, found[1].size, found[60].version, pages }, { 60, 1000000, 60, 15 })
  local all <const> = t:query("config.versions", { path = "/a" }).value
  t:equal({ #all, all[1].version, all[60].size }, { 60, 1, 1000000 })
end)

test("of a large history fewer are kept at once, and the rest goes by and by", function(t)
  fill(t, 60, 1000000)
  t:call("config.put", { path = "/a", data = "small", keep = 2 })
  t:equal(#t:query("config.versions", { path = "/a" }).value, 2)
  t:equal(#t:query("config.list", { path = "/a" }).value.versions, 2)
  t:refused(t:start("config.get", { path = "/a", version = 59 }), "which holds versions 60 to 61")
  t:equal(t:query("config.history", { path = "/a", after = 0 }).value.skipped, true)
  t:equal(t:session():call("config.watch", { path = "/a", after = 3 }).version, 61)
  for i = 1, 15 do put(t, "/a", "more " .. i) end
  t:equal(#t:children("/a/.versions"), 2)
  t:equal(#t:children("/a/.authors"), 0)
end)

test("a version names its user, and the name goes with the version", function(t)
  local ann <const> = t:session { user = "ann", rules = "allow config /a" }
  t:create("/a", "by hand")
  ann:call("config.put", { path = "/a", data = "one", keep = 2 })
  local versions <const> = ann:call("config.versions", { path = "/a" })
  t:equal({ versions[1].user, versions[2].user, versions[2].session }, { nil, "ann", ann.id })
  t:equal(t:get("/a/.authors/0000000002"), tostring(ann.id)) -- as release 0.4.0 reads it
  t:create("/a/.authors/0000000000u", "bob") -- as release 0.4.0 leaves it behind
  for _ = 1, 2 do ann:call("config.put", { path = "/a", data = "more" }) end
  t:equal(t:children("/a/.authors"), { "0000000003", "0000000003u", "0000000004", "0000000004u" })
end)

test("a user's name fits wherever a version does", function(t)
  local path <const> = "/" .. ("x"):rep(1023 - #"/.versions/0000000001")
  local ann <const> = t:session { user = "ann", rules = "allow config /" }
  ann:call("config.put", { path = path, data = "one" })
  t:equal(ann:call("config.get", { path = path }).user, "ann")
end)

test("who follows may wait without the value", function(t)
  put(t, "/a", "one")
  local client <const> = t:session()
  local one <const> = client:call("config.await", { path = "/a", after = 0 })
  t:equal({ one.version, one.data }, { 1 })
  local next_one <const> = client:start("config.await", { path = "/a", after = 1, zxid = one.zxid })
  t:ok(next_one:waits())
  put(t, "/a", "two")
  t:equal(next_one:value().version, 2)
  for _ = 1, 30 do put(t, "/a", "more") end
  t:equal(client:call("config.await", { path = "/a", after = 2 }).skipped, true)
end)

test("long lines are compared, and what does not fit an answer is refused", function(t)
  put(t, "/a", ("x"):rep(999999))
  put(t, "/a", ("x"):rep(1000000))
  local call <const> = t:start("config.diff", { path = "/a" })
  t:refused(call, "compare them locally")
  t:equal(call:error().details.code, "too_large")
  local line <const> = ("y"):rep(160) .. "\n"
  put(t, "/a", line:rep(6000))
  put(t, "/a", line:rep(5999) .. "new\n")
  t:equal(t:call("config.diff", { path = "/a", context = 0 }).lines[3], "+ new")
end)

-- --- explorations ---

explore("a watcher gets every version in order", {
  clients = 2, depth = 5, seeds = 100,
  setup = function(t) t.model.values = {} end,
  steps = {
    put = function(c, pick, t)
      local values <const>, expected <const> = t.model.values, pick { false, 1 } or nil
      local call <const> = c:start("config.put", { path = "/c", data = "v" .. #values, version = expected })
      t:equal(c:has(call), not expected or expected == #values, "put succeeded")
      if c:has(call) then table.insert(values, "v" .. #values) end
    end,
    rollback = function(c, _, t)
      if #t.model.values < 2 or #t.model.values > 10 then return false end
      c:call("config.rollback", { path = "/c", version = 1 })
      table.insert(t.model.values, t.model.values[1])
    end,
    watch = function(c, pick)
      c.last = c:start(pick { "config.watch", "config.await" }, { path = "/c", after = c.version or 0 })
    end,
  },
  always = function(t, clients)
    local values <const> = t.model.values
    t:equal(t:get("/c"), values[#values])
    for _, c in ipairs(clients) do
      if c:has(c.last) then
        local found <const> = c.last:value()
        t:equal(found.version, found.skipped and #values > 20 and #values or (c.version or 0) + 1)
        t:equal(found.data or values[found.version], values[found.version])
        c.version = found.version
      end
      if not c:waits() then c.last = nil end
    end
  end,
  keeps = { "/c/.versions/*", "/c/.authors/*" },
})
