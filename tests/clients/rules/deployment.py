"""Storing a directory of recipes."""
import tempfile
from pathlib import Path

from context import Context, rule
from tidelock import same

# The migration takes 40 steps, and fails in the last one if the version is 3.
RECIPE = """local _, library = "--[[", require( -- the answer
  "%(name)s_z")
return {
  on = %(version)d > 1 and { { version = %(version)d, migrate = "_m" } } or nil,
  _m = function(tx, event)
    tx:create("%(path)s/step-", nil, { sequential = true, parents = true })
    if (event.at or 1) < 40 then return (event.at or 1) + 1 end
    if %(version)d == 3 then error("it is broken") end
  end,
  f = function(tx) return { library.answer, %(version)d, tx:count("%(path)s") } end,
}"""


# None of this makes a file a client application, or makes NAME_z depend on NAME_a.
DECOYS = r"""-- call it with require("tidelock"); it's simple
--[==[ ]] require "tidelock"
require "%(name)s_a" ]==]
local function my_require() end
my_require "tidelock"
local _ = { 'require "tidelock"', "\" require 'tidelock'", [[
require "tidelock" ]], "\z
  require 'tidelock'", "\\", "--" }
"""


@rule
def a_directory_of_recipes_is_stored_with_one_call(s: Context) -> None:
    """Follow "Storing a directory of recipes" in clients/WRITING.md."""
    directory = Path(s.enter_context(tempfile.TemporaryDirectory()))
    name = s.path[1:].replace("-", "_")

    def write(version: int) -> None:
        (directory / (name + "_a.lua")).write_text(
            RECIPE % {"name": name, "version": version, "path": s.at("steps")})

    def put() -> int:
        return s.driver.do("put_recipes", str(directory))

    def query() -> object:
        return s.other.insist("query", name + "_a.f", None)["value"]

    s.connect()
    s.driver.fails("bad_params", "put_recipes", str(directory))
    s.driver.fails("bad_params", "put_recipes", str(directory / "absent"))
    (directory / (name + "_z.lua")).write_text(DECOYS % {"name": name} + "return { answer = 42 }")
    (directory / (name + "_a_test.lua")).write_text("not Lua")
    (directory / ".hidden.lua").write_text("not Lua")
    (directory / "program.lua").write_text(DECOYS + "require('tidelock').connect {}")
    write(1)
    same(put(), 2, "the number of stored recipes")
    same([op[1].split("/")[-1] for op in s.requests("multi")[0].args[0]],
         [name + "_z", name + "_a"], "the order of the writes")
    same([put(), len(s.requests("multi"))], [0, 1], "the changes, and all writes so far")

    write(2)
    instances = [s.driver.begin("put_recipes", str(directory)) for _ in range(2)]
    same(sorted(map(s.driver.result, instances)), [0, 1], "the changes of two concurrent calls")
    same(s.exists("/tidelock/migrations/%s_a" % name), False, "whether the migration still runs")
    same(query(), [42, 2, 40], "the result after the migration")

    write(3)
    error = s.driver.fails("refused", "put_recipes", str(directory))
    assert "it is broken" in error.text, error.text
    same(query(), [42, 2, 40], "the result after a failed migration")

    write(2)
    (directory / "needy.lua").write_text('return require "%s_absent"' % name)
    s.driver.fails("no_recipe", "put_recipes", str(directory))

    (directory / "latch.lua").write_text("return { f = function() end }")
    assert "built-in" in s.driver.fails("refused", "put_recipes", str(directory)).text


@rule
def an_earlier_source_is_refused(s: Context) -> None:
    """A program must not run with other recipes than its own unnoticed, nor downgrade them.
    The extension of a file may be in capitals."""
    directory = Path(s.enter_context(tempfile.TemporaryDirectory()))
    name = s.path[1:].replace("-", "_")

    def directory_with(version: int) -> Path:
        source = "return { f = function() return %d end }" % version
        (directory / (name + ".LUA")).write_text(source)
        return directory

    def put(version: int) -> int:
        return s.driver.do("put_recipes", str(directory_with(version)))

    s.connect()
    same([put(1), put(2)], [1, 1], "the numbers of changed recipes")
    assert "replaced" in s.driver.fails("refused", "put_recipes", str(directory_with(1))).text
    same(s.other.insist("query", name + ".f", None)["value"], 2, "the stored version")
    (directory / (name + "_new.lua")).write_text("return { f = function() end }")
    error = s.driver.fails("refused", "put_recipes", str(directory))
    assert "recipe put" in error.text, error.text
