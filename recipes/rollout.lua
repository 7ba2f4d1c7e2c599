--- A new value for some of those who use a configuration, then for all.
-- @module rollout

-- Tree      <path>           the value of all others, as config.lua keeps it
--           <path>/.rollout  while a value is rolled out: for how many of a hundred, a
--                            blank, the value: "20 colour = red"
-- Invariant O1  Of a member everybody says the same: it is chosen by a hash of its name and
--               the path, so that more percent only adds members.
--           O2  When it is finished, the new value is a version of the configuration.
--           O3  What a write of <path> would be refused for is not rolled out either.
-- Liveness  Who follows waits for <path> and <path>/.rollout only. A new percentage wakes only the
--           members that it adds or removes.

local rollout <const> = {}
rollout.about = { _declarations = 1, _doc = "Gradual rollout of a configuration value." }

local DATA_BYTES_MAX <const> = 1000000 -- as of a version, which it is to become

local PERCENT <const> = { "natural", max = 100, doc = "The percentage of members that get the new value." }

-- FNV-1a of 32 bits; its low bits depend on all bytes once the high ones are folded in.
local function hash(text)
  local h = 2166136261
  for i = 1, #text do h = ((h ~ text:byte(i)) * 16777619) & 0xffffffff end
  return h ~ (h >> 15)
end

-- The lowest percentage that includes the member.
local function threshold_of(path, member)
  return hash(member .. "\0" .. path) % 100 + 1
end

local function staged(path) return path .. "/.rollout" end

local function write(percent, data) return percent .. " " .. data end

-- For how many percent, and the value; nil when nothing is rolled out.
local function read(tx, path)
  local text <const> = tx:get(staged(path))
  if not text then return nil end
  local blank <const> = select(2, text:find("^%d+ ")) or
    tx:fail(("the node %s does not contain a valid rollout: delete that node"):format(staged(path)),
            { code = "wrong_kind" })
  return tonumber(text:sub(1, blank - 1)), text:sub(blank + 1)
end

local function read_open(tx, path)
  local percent <const>, data <const> = read(tx, path)
  if not percent then
    tx:fail("no rollout is in progress at " .. path, { code = "not_found" })
  end
  return percent, data
end

rollout.about.start = {
  doc = "Gives a new value to a percentage of the members. The others keep the current value, which must exist. The " ..
        "new value must pass any [validating triggers](../recipes/triggers.md#validating-configuration-values) of " ..
        "the configuration.",
  args = { path = "path", data = { "bytes", max = DATA_BYTES_MAX }, percent = PERCENT },
  result = { percent = "natural" },
  errors = {
    in_progress = { doc = "Another rollout is in progress.", fields = { percent = "natural" } },
    not_found = "The configuration does not exist.",
  },
}
function rollout.start(tx, args)
  tx:check_kind(args.path, "config")
  if not tx:exists(args.path) then
    tx:fail("there is no configuration at " .. args.path, { code = "not_found" })
  end
  local percent <const> = read(tx, args.path)
  if percent then
    tx:fail("a rollout is already in progress: call rollout.finish or rollout.stop first",
            { code = "in_progress", percent = percent })
  end
  tx:validate(args.path, args.data)
  tx:create(staged(args.path), write(args.percent, args.data))
  return { percent = args.percent }
end

rollout.about.widen = {
  doc = "Raises or lowers the percentage of members that get the new value.",
  args = { path = "path", percent = PERCENT },
  result = { percent = "natural", before = "natural" },
  errors = { not_found = "No rollout is in progress." },
}
function rollout.widen(tx, args)
  tx:check_kind(args.path, "config")
  local before <const>, data <const> = read_open(tx, args.path)
  tx:set(staged(args.path), write(args.percent, data))
  return { percent = args.percent, before = before }
end

rollout.about.finish = {
  doc = "Completes the rollout: stores the new value as the latest version, so that all members get it.",
  args = {
    path = "path",
    version = { "natural?",
                doc = "To overwrite a change that was made during the rollout, pass the configuration's latest " ..
                      "version." },
  },
  result = { version = "natural", zxid = "integer" },
  errors = {
    conflict = { doc = "The configuration was changed during the rollout, or `version` is not the latest.",
                 fields = { version = "natural" } },
    not_found = "No rollout is in progress.",
  },
}
function rollout.finish(tx, args)
  tx:check_kind(args.path, "config")
  local _, data <const> = read_open(tx, args.path)
  if not args.version and tx:stat(args.path).mzxid > tx:stat(staged(args.path)).czxid then
    local newest <const> = (tx:call("config.state", { path = args.path }) or {}).version or 0
    tx:fail(("the configuration was changed to version %s after the rollout began. To keep that change, call " ..
             "rollout.stop. To overwrite it, pass version = %s"):format(newest, newest),
            { code = "conflict", version = newest })
  end
  tx:delete(staged(args.path))
  return tx:call("config.put", { path = args.path, data = data, version = args.version })
end

rollout.about.stop = {
  doc = "Cancels the rollout, so that all members get the old value.",
  args = { path = "path" },
  result = { stopped = { "boolean", doc = "False if no rollout was in progress." } },
}
function rollout.stop(tx, args)
  tx:check_kind(args.path, "config")
  local found <const> = tx:exists(staged(args.path))
  if found then tx:delete(staged(args.path)) end
  return { stopped = found }
end

rollout.about.state = {
  doc = "Describes the rollout in progress.",
  args = { path = "path" },
  result = { "record?", doc = "Nil if no rollout is in progress.", fields = {
    percent = "natural", size = "natural", zxid = "integer", time = "integer",
  } },
}
function rollout.state(tx, args)
  tx:check_kind(args.path, "config")
  local percent <const>, data <const> = read(tx, args.path)
  if not percent then return nil end
  local stat <const> = tx:stat(staged(args.path))
  return { percent = percent, size = #data, zxid = stat.czxid, time = stat.ctime }
end

-- `after` is odd for a value that is rolled out: one transaction may finish it and begin
-- the next. Only its creation counts, so that a wider rollout is no news to who has it.
local function staged_value(tx, path, data)
  local stat <const> = tx:stat(staged(path))
  return { data = data, new = true, zxid = stat.czxid, time = stat.ctime, size = #data,
           after = 2 * stat.czxid + 1 }
end

local function value_for(tx, path, threshold)
  local percent <const>, data <const> = read(tx, path)
  if percent and percent >= threshold then
    return staged_value(tx, path, data)
  end
  local found <const> = tx:call("config.get", { path = path }) or {}
  found.new, found.after = false, 2 * (found.zxid or 0)
  return found
end

rollout.about.get = {
  doc = "Returns the value that a member should use, like `config.get`. The new value has no `version` until the " ..
        "rollout finishes.",
  waits = true,
  args = {
    path = "path",
    member = { "bytes", doc = "Any name that identifies the member, such as a host name or a customer ID." },
    after = { "natural?",
              doc = "Makes the call wait until the member's value changes. Pass the previous result's `after`, or 0 " ..
                    "to wait for the first value." },
  },
  result = {
    new = { "boolean", doc = "True if the member gets the new value." },
    after = "natural",
    data = "bytes?",
    version = "natural?",
    zxid = "integer?",
    time = "integer?",
    size = "natural?",
    session = "integer?",
    user = "string?",
  },
}
function rollout.get(tx, args)
  tx:check_kind(args.path, "config")
  local threshold <const> = threshold_of(args.path, args.member)
  local found <const> = value_for(tx, args.path, threshold)
  if args.after and (found.after == 0 or found.after == args.after) then
    return tx:wait(args.path, { number = staged(args.path), [found.new and "below" or "at_least"] = threshold })
  end
  return found
end

return rollout
