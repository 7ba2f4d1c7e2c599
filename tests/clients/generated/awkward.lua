-- A recipe with every type, and with names and texts that mean something in the generated languages.

local awkward <const> = {}

local TEXT <const> = 'Ends """ and \'\'\' and */ and /* @ts-ignore @deprecated <b> & ' ..
                     '\\u000a \\N{x} C:\\users\\ $doc %s\n\n' ..
                     '+build ignore\n\n//go:generate false\n\n# mypy: ignore-errors\n\n' ..
                     '\0\27[2J\r\u{2028}\u{feff}\u{202e} caf\u{e9} \u{1f512} ${x} `y` "\\'
local ODD <const> = 'a "b"\\u0022\n\u{1f512}'

local EVERYTHING <const> = {
  big = { "integer", doc = TEXT },
  raw = "bytes",
  text = "string",
  ratio = "number",
  items = { "list", of = { id = "name", tags = { "list?", of = "bytes" } } },
  by_name = { "map?", of = { "list", of = "integer?" } },
  inner = { "record?", fields = { flag = "boolean?" } },
  color = { "string?", one_of = { "red", ODD } },
  small = { "natural?", max = 9 },
  anything = "any?",
}

local NAMES <const> = { [ODD] = "string?", ["1st"] = "integer?", ["1"] = "integer?", ["\u{e9}"] = "integer?" }
for name in ("class def self int bytes list type func wait options args fields value from hashCode"):gmatch("%S+") do
  NAMES[name] = "integer?"
end

awkward.about = {
  _declarations = 1,
  _doc = TEXT,
  _secret = "not for callers",
  echo = { doc = TEXT, role = "tester", args = EVERYTHING, result = EVERYTHING },
  class = { args = NAMES, result = NAMES },
  wait = { waits = true, args = { path = "path", try = "boolean?" }, result = { "bytes?", doc = TEXT } },
  ["fill-up"] = { args = {}, result = "nil", errors = { full = TEXT, ["1"] = { fields = { size = "natural" } } } },
  empty = { args = {}, result = { list = { "list", of = "string" }, record = {} } },
  lie = { args = {}, result = "integer" },
  seat = { grant = { exclusive = true }, waits = true, args = { path = "path", row = "any?" },
           result = { row = "integer" } },
  stand = { grant = {} },
}

local function echo(_, args) return args end

awkward.echo, awkward.class = echo, echo
for name in ("then constructor as_query read_byte new"):gmatch("%S+") do awkward[name] = echo end

function awkward.wait(tx, args)
  return tx:get(args.path) or not args.try and tx:wait(args.path) or nil
end

awkward["fill-up"] = function(tx) tx:fail("full", "no space") end

function awkward.empty() return { list = {}, record = array {} } end

function awkward.lie() return "text" end

function awkward.seat(tx, args)
  if tx:exists(args.path) then return tx:wait(args.path) end
  return { path = tx:create(args.path, "", { ephemeral = true }), token = tx.zxid, row = args.row }
end

awkward.stand = awkward.seat

return awkward
