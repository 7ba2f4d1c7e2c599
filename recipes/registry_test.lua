-- registry_test.lua -- the rules of registry.lua.

local function join(client, id, more)
  local args <const> = { path = "/g", id = id }
  for key, value in pairs(more or {}) do args[key] = value end
  return client:call("registry.join", args)
end

local function ids(t, more)
  local args <const> = { path = "/g" }
  for key, value in pairs(more or {}) do args[key] = value end
  local found <const> = {}
  for i, member in ipairs(t:call("registry.list", args).members) do found[i] = member.id end
  return found
end

test("a member is there while its session lives", function(t)
  local a <const>, b <const> = t:session(2000), t:session()
  join(a, "a", { data = "10.0.0.1:80" })
  join(b, "b")
  t:equal(ids(t), { "a", "b" })
  local one <const> = t:query("registry.get", { path = "/g", id = "a" }).value
  t:equal(one.data, "10.0.0.1:80")
  t:equal(one.state, "up")
  t:equal(one.session, a.id)
  a:vanish()
  t:advance(4000)
  t:equal(ids(t), { "b" })
  t:equal(t:call("registry.leave", { path = "/g", id = "b" }), { left = true, released = true })
  t:equal(t:call("registry.leave", { path = "/g", id = "b" }), { left = false, released = false })
end)

test("an id is one session's, until another takes it over", function(t)
  local a <const>, b <const> = t:session(), t:session()
  local first <const> = join(a, "x")
  t:equal(join(a, "x", { data = "new" }).token, first.token)
  local call <const> = b:start("registry.join", { path = "/g", id = "x" })
  t:refused(call, "x is registered by another session")
  t:equal(call:error().details, { session = a.id })
  local second <const> = join(b, "x", { take_over = true })
  t:ok(second.token > first.token)
  t:equal(t:call("registry.leave", { path = "/g", id = "x", token = first.token }),
          { left = false, released = false })
  t:equal(ids(t), { "x" })
end)

test("a member that was made by hand is one, and can be put out", function(t)
  t:session():create("/g/members/x", "up 1", { ephemeral = true, parents = true })
  t:equal(ids(t), { "x" })
  t:equal(t:call("registry.leave", { path = "/g", id = "x" }), { left = true, released = true })
  t:equal(ids(t), {})
end)

test("a member whose node was deleted can join again", function(t)
  local s <const> = t:session()
  s:delete(join(s, "x").path)
  join(s, "x")
  local kinds <const> = {}
  for i, change in ipairs(t:call("registry.changes", { path = "/g", after = 0 }).changes) do
    kinds[i] = change.kind
  end
  t:equal(kinds, { "joined", "left", "joined" })
end)

test("states are told and asked for", function(t)
  local s <const> = t:session()
  for _, id in ipairs { "a", "b", "c" } do join(s, id, { data = id }) end
  t:call("registry.update", { path = "/g", id = "b", state = "draining" })
  t:equal(ids(t, { state = "up" }), { "a", "c" })
  t:equal(t:call("registry.get", { path = "/g", id = "b" }).data, "b")
  t:refused(t:start("registry.update", { path = "/g", id = "b", state = "ill" }),
            "state must be up, draining or down")
  t:refused(t:start("registry.update", { path = "/g", id = "z" }), "there is no member z")
end)

test("who follows the group hears of each change, and of nothing else", function(t)
  local s <const>, dying <const> = t:session(), t:session()
  local list = t:call("registry.list", { path = "/g" })
  local function next_change(change)
    local call <const> = s:start("registry.list", { path = "/g", version = list.version })
    t:ok(call:waits())
    change()
    local found <const> = call:value()
    t:ok(found.version > list.version)
    list = found
    return #found.members
  end
  t:equal(next_change(function() join(s, "a") end), 1)
  t:equal(next_change(function() join(dying, "b") end), 2)
  t:equal(next_change(function() join(s, "a", { data = "2" }) end), 2)
  t:equal(next_change(function()
    t:call("registry.update", { path = "/g", id = "b", state = "down" })
  end), 2)
  t:equal(next_change(function() dying:close() end), 1)
  t:equal(next_change(function()
    t:call("registry.leave", { path = "/g", id = "a" })
  end), 0)
end)

test("a large group is listed page by page", function(t)
  local s <const>, seen <const> = t:session(), {}
  for i = 1, 25 do join(s, string.format("m%02d", i)) end
  local after, more = nil, true
  while more do
    local page <const> = t:call("registry.list", { path = "/g", after = after, limit = 10 })
    for _, member in ipairs(page.members) do seen[#seen + 1] = member.id end
    after, more = seen[#seen], page.more
  end
  t:equal(#seen, 25)
  t:equal(seen[25], "m25")
end)

test("what cannot be a member is refused", function(t)
  local s <const> = t:session()
  t:refused(s:start("registry.join", { path = "/g", id = "a/b" }),
            "`id` must not be empty, and must not contain a slash")
  t:refused(s:start("registry.join", { path = "/g", id = "" }),
            "`id` must not be empty, and must not contain a slash")
  t:refused(t:start("registry.join", { path = "/g", id = "a" }), "needs a session to join")
  t:refused(s:start("registry.join", { path = "/g", id = "a", data = ("x"):rep(5000) }),
            "data is longer than")
end)

test("a state that there is not is refused, also when members are looked for", function(t)
  for _, name in ipairs { "registry.join", "registry.update" } do
    t:refused(t:session():start(name, { path = "/g", id = "a", state = "ok" }),
              "state must be up, draining or down")
  end
  t:refused(t:start("registry.list", { path = "/g", state = "ok" }),
            "state must be up, draining or down")
end)

test("members of a rare state are found page by page, however many others there are", function(t)
  local s <const> = t:session()
  for i = 1, 1700 do
    join(s, string.format("m%04d", i), { state = i % 600 == 0 and "down" or "up" })
  end
  local pages <const>, after = {}, nil
  repeat
    local page <const> = t:call("registry.list", { path = "/g", state = "down", after = after })
    pages[#pages + 1], after = #page.members, page.after
    t:equal(page.more, after ~= nil)
  until not page.more
  t:equal(pages, { 1, 1 })
end)

-- Follows the changes of the group behind `version`: a function that tells those since the
-- last time, "+a" joined, "=a" changed, "-a" left; "" when there are none, "lost" as it is.
local function follower(t, version)
  local s <const>, call = t:session(), nil
  local signs <const> = { joined = "+", changed = "=", left = "-" }
  return function()
    local told <const> = {}
    while true do
      call = call or s:start("registry.changes", { path = "/g", after = version })
      if call:waits() then return table.concat(told, " ") end
      local answer <const> = call:value()
      if answer.lost then told[#told + 1] = "lost" end
      for _, change in ipairs(answer.changes) do
        told[#told + 1] = signs[change.kind] .. change.id
      end
      version, call = answer.version, nil
    end
  end
end

test("who follows the changes is told of each, in order, and by other leaders", function(t)
  local s <const>, changes <const> = t:session(), follower(t, 0)
  t:equal(changes(), "")
  join(s, "a", { data = "1/ 2" })
  join(s, "b")
  t:equal(changes(), "+a +b")
  t:call("registry.update", { path = "/g", id = "a", state = "down" })
  t:new_leader()
  t:call("registry.leave", { path = "/g", id = "b" })
  join(s, "b")
  join(t:session(), "b", { take_over = true })
  t:equal(changes(), "=a -b +b -b +b")
  local all <const> = t:call("registry.changes", { path = "/g", after = 0 }).changes
  t:equal({ all[1].state, all[1].data, all[3].state, all[4].state }, { "up", "1/ 2", "down" })
end)

test("who came and went between two calls is told of", function(t)
  join(t:session(), "a")
  local changes <const> = follower(t, t:call("registry.list", { path = "/g" }).version)
  for _ = 1, 2 do
    local brief <const> = t:session()
    join(brief, "brief")
    brief:close()
  end
  t:equal(changes(), "+brief -brief +brief -brief")
  local s <const> = t:session()
  join(s, "c")
  t:equal(changes(), "+c")
  s:close()
  t:equal(changes(), "-c")
  t:equal(changes(), "")
end)

test("when many go at once each is told of, once", function(t)
  local many <const>, changes <const> = t:session(), follower(t, 0)
  for i = 1, 450 do join(many, "m" .. i) end
  changes()
  many:close()
  local told <const>, gone = {}, 0
  for id in changes():gmatch("%-m(%d+)") do
    t:ok(not told[id], id)
    told[id], gone = true, gone + 1
  end
  t:equal(gone, 450)
end)

test("who is too far behind is told to list anew, and goes on", function(t)
  local s <const> = t:session()
  join(s, "a")
  local old <const> = t:call("registry.list", { path = "/g" }).version
  for _ = 1, 999 do join(s, "a") end
  t:equal(#t:children("/g/.changes"), 1000)
  t:equal(t:call("registry.changes", { path = "/g", after = old }).lost, false)
  join(s, "a")
  join(s, "a")
  local late <const> = follower(t, old)
  t:equal(late(), "lost")
  join(s, "b")
  t:equal(late(), "+b")
end)

test("a page of changes is within the budget, however much the members say", function(t)
  local s <const>, data <const> = t:session(), ("x"):rep(4096)
  for i = 1, 201 do join(s, "m" .. i, { data = data }) end
  local page <const> = t:call("registry.changes", { path = "/g", after = 0 })
  t:equal({ #page.changes, page.changes[200].data == data }, { 200, true })
end)

test("a group that was deleted and made again is listed anew", function(t)
  t:create("/tidelock/recipes/wipe", "return { all = function(tx, path) tx:delete_tree(path) end }",
           { parents = true })
  join(t:session(), "a")
  local changes <const> = follower(t, t:call("registry.list", { path = "/g" }).version)
  t:call("wipe.all", "/g")
  join(t:session(), "b")
  t:equal(changes(), "lost")
end)

test("a follower catches up with long IDs while many departures are recorded", function(t)
  local s <const>, dying <const>, versions <const> = t:session(), t:session(), {}
  for i = 1, 500 do versions[i] = join(i % 10 == 0 and dying or s, ("%04d"):format(i) .. ("x"):rep(986)).version end
  dying:close()
  local page <const> = t:call("registry.changes", { path = "/g", after = versions[301] })
  t:equal({ #page.changes >= 199, page.lost }, { true, false })
end)

-- As `tidelock import json` does from a cluster with higher zxids.
local function import_log(t)
  t:create("/g/.changes/00000009000000000000-0000000007", "left old", { parents = true })
end

test("a registry that was imported from another cluster records changes again", function(t)
  local s <const>, dying <const> = t:session(), t:session()
  import_log(t)
  join(s, "a")
  join(dying, "b")
  dying:close()
  join(s, "c")
  t:equal(follower(t, 0)(), "+a +b -b +c")
end)

test("a follower is not sent the changes of another cluster", function(t)
  import_log(t)
  t:equal(follower(t, t:call("registry.list", { path = "/g" }).version)(), "lost")
end)

-- --- cursors ---

-- Applies a result of registry.list with a cursor, as the client libraries do. Returns true if the list is complete.
local function apply(copy, result)
  if result.reset then copy.members = {} end
  for _, member in ipairs(result.members) do copy.members[member.id] = member end
  for _, id in ipairs(result.left) do copy.members[id] = nil end
  copy.cursor = result.cursor
  if result.more then return false end
  local count = 0
  for _ in pairs(copy.members) do count = count + 1 end
  if count ~= result.count then copy.cursor = "" end
  return count == result.count
end

local function all_members(t, path)
  local members <const>, after = {}, nil
  repeat
    local page <const> = t:query("registry.list", { path = path, after = after }).value
    for _, member in ipairs(page.members) do members[member.id] = member end
    after = page.after
  until not page.more
  return members
end

-- Returns a function that brings a copy up to date with queries, which cannot write, and checks it.
-- That function returns how many records and IDs it received, and how many resets.
local function cursor_follower(t, limit)
  local copy <const> = { cursor = "" }
  return function(between_pages)
    local received, resets = 0, 0
    repeat
      local result <const> = t:query("registry.list", { path = "/g", cursor = copy.cursor, limit = limit }).value
      received, resets = received + #result.members + #result.left, resets + (result.reset and 1 or 0)
      if result.more and between_pages then between_pages() end
    until apply(copy, result)
    t:equal(copy.members, all_members(t, "/g"))
    t:ok(t:session():start("registry.list", { path = "/g", cursor = copy.cursor }):waits())
    return { received, resets }
  end
end

test("a follower with a cursor receives only the members that have changed", function(t)
  local s <const>, dying <const>, follow <const> = t:session(), t:session(), cursor_follower(t)
  t:equal(follow(), { 0, 1 })
  for i = 1, 450 do join(s, "m" .. i) end
  t:equal(follow(), { 450, 1 })
  join(dying, "d")
  t:call("registry.update", { path = "/g", id = "m7", state = "down" })
  t:call("registry.leave", { path = "/g", id = "m8" })
  t:equal(follow(), { 3, 0 })
  dying:close()
  t:new_leader()
  t:equal(follow(), { 1, 0 })
  join(t:session(), "m9", { take_over = true })
  t:equal(follow(), { 2, 0 })
  s:close()
  t:equal(follow(), { 448, 0 })
end)

test("a follower does not reload a large group in which sessions end", function(t)
  local s <const>, first <const>, second <const> = t:session(), t:session(), t:session()
  local follow <const>, long <const> = cursor_follower(t), ("x"):rep(400)
  for i = 1, 400 do join(i % 10 == 0 and first or i % 10 == 1 and second or s, long .. i) end
  follow()
  first:close()
  local pages = 0
  local counts <const> = follow(function()
    pages = pages + 1
    if pages == 1 then second:close() end
  end)
  t:ok(pages > 0)
  t:equal(counts[2], 0)
end)

test("a follower that is too far behind receives the full list", function(t)
  local s <const>, follow <const> = t:session(), cursor_follower(t)
  join(s, "a")
  follow()
  join(s, "b")
  for _ = 1, 998 do join(s, "a") end
  t:equal(follow()[2], 0)
  join(s, "c")
  for _ = 1, 1000 do join(s, "a") end
  t:equal(follow(), { 3, 1 })
end)

test("a follower notices members that were created and deleted by hand", function(t)
  local s <const>, follow <const> = t:session(), cursor_follower(t)
  for _, id in ipairs { "a", "b", "c" } do join(s, id) end
  follow()
  s:delete("/g/members/a")
  t:equal(follow()[2], 1)
  s:delete("/g/members/b")
  s:create("/g/members/x", "up 1", { ephemeral = true })
  t:equal(follow()[2], 1)
end)

test("changes between the pages of a list are not lost", function(t)
  local s <const>, changes = t:session(), 0
  for i = 1, 9 do join(s, "m:é" .. i) end
  local counts <const> = cursor_follower(t, 2)(function()
    changes = changes + 1
    if changes > 4 then return end
    t:call("registry.leave", { path = "/g", id = "m:é" .. changes })
    join(s, "a" .. changes)
  end)
  t:equal(counts[2], 1)
end)

test("the largest page of changes leaves the departures to the next page", function(t)
  local s <const>, dying <const>, follow <const> = t:session(), t:session(), cursor_follower(t)
  local function long(i) return ("%04d"):format(i) .. ("x"):rep(986) end
  for i = 1, 45 do join(dying, long(i)) end
  for i = 1, 200 do s:create("/g/members/" .. long(1000 + i), "up ", { ephemeral = true }) end
  follow()
  for i = 1, 200 do t:call("registry.update", { path = "/g", id = long(1000 + i), data = ("d"):rep(4096) }) end
  dying:close()
  t:equal(follow(), { 245, 0 })
end)

test("a damaged cursor gives the full list, and a cursor takes no filter", function(t)
  join(t:session(), "a")
  for _, cursor in ipairs { "x", "1:2:3::", "1:2:3:4-5:", ("9"):rep(30) .. ":1:1::" } do
    t:equal(t:call("registry.list", { path = "/g", cursor = cursor }).reset, true, cursor)
  end
  t:refused(t:start("registry.list", { path = "/g", cursor = "", state = "up" }), "cannot be combined")
end)

-- --- explorations ---

explore("a follower with a cursor only ever completes the exact list", {
  depth = 3, seeds = 200,
  setup = function(t) t.model = { cursor = "" } end,
  times = {},
  faults = { "close", "expire" },
  steps = {
    join = function(c, pick)
      c:start("registry.join", { path = "/group", id = pick { "a", "b", "c" }, take_over = true })
    end,
    drain = function(c) c:start("registry.update", { path = "/group", id = "a", state = "draining" }) end,
    leave = function(c) c:start("registry.leave", { path = "/group", id = "b" }) end,
    follow = function(_, _, t)
      local args <const> = { path = "/group", cursor = t.model.cursor, limit = 1 }
      local call <const> = t:session():start("registry.list", args)
      if call:waits() or apply(t.model, call:value()) then t:equal(t.model.members, all_members(t, "/group")) end
      t:ok(t.model.cursor ~= "", "the follower never has to start again")
    end,
  },
})

explore("a client that follows the changes sees exactly the members", {
  depth = 3, seeds = 300,
  setup = function(t) t.model = { version = 0, seen = {}, follower = t:session() } end,
  times = {},
  faults = { "close", "expire", "new_leader" },
  steps = {
    join = function(c, pick)
      local call <const> = c:start("registry.join", { path = "/group", id = pick { "a", "b" },
                                                      take_over = pick { false, true } })
      if c:has(call) then c.grant = call:value() end
    end,
    drain = function(c) c:start("registry.update", { path = "/group", id = "a", state = "draining" }) end,
    leave = function(c, _, t)
      if not c.grant then return false end
      local is_member <const> = (t:stat(c.grant.path) or {}).czxid == c.grant.token
      t:equal(c:call("registry.leave", { path = c.grant.path, token = c.grant.token }).left, is_member)
      c.grant = nil
    end,
    follow = function(_, _, t)
      local model <const> = t.model
      if model.call then return false end
      model.call = model.follower:start("registry.changes", { path = "/group", after = model.version })
    end,
  },
  always = function(t)
    local model <const> = t.model
    if not model.call then return end
    local is_current <const> = model.call:waits()
    if not is_current then
      local found <const> = model.call:value()
      if found.lost then model.seen = nil end -- the unused group was deleted
      for _, change in ipairs(model.seen and found.changes or {}) do model.seen[change.id] = change.state end
      model.version, model.call = found.version, nil
    end
    local members <const> = {}
    for _, member in ipairs(t:query("registry.list", { path = "/group" }).value.members) do
      members[member.id] = member.state
    end
    model.seen = model.seen or members
    if is_current then t:equal(model.seen, members, "what the follower has seen") end
  end,
})

test("a member that rejoins before its departure is recorded is known once", function(t)
  local old <const>, new <const> = t:session(), t:session()
  for i = 1, 300 do old:call("registry.join", { path = "/group", id = "m" .. i }) end
  old:call("registry.join", { path = "/group", id = "?" }) -- in the last share
  old:close()
  new:call("registry.join", { path = "/group", id = "?" })
  t:equal(select(2, t:get("/group/.known/63"):gsub("%?", "")), 1)
end)

test("a share that lists a member twice is repaired", function(t)
  local s <const> = t:session()
  s:call("registry.join", { path = "/group", id = "?" })
  t:set("/group/.known/63", "2/?/?/")
  local other <const> = t:session()
  other:call("registry.join", { path = "/group", id = "a" })
  other:close()
  s:call("registry.join", { path = "/group", id = "b" })
  t:equal(t:get("/group/.known/63"), "1/?/")
end)

test("a registry whose IDs are at their limit rejects a join, and members can still leave", function(t)
  local s <const>, other <const> = t:session(), t:session()
  join(s, "?") -- in the last share
  join(other, "x")
  for i = 1, 2000 do t:create("/g/members/" .. i, "up ") end
  local filler <const> = ("x"):rep(379990) .. "/"
  for i = 0, 62 do
    local share <const> = ("/g/.known/%02d"):format(i)
    if not t:get(share) then t:create(share, "0/" .. filler) end
  end
  t:set("/g/.known/63", t:get("/g/.known/63") .. filler)
  t:refused(s:start("registry.join", { path = "/g", id = "a longer name" }), "limited to about 20 MB")
  t:equal(s:call("registry.leave", { path = "/g", id = "?" }), { left = true, released = true })
  other:close()
  t:equal(join(s, "?").path, "/g/members/?")
end)
