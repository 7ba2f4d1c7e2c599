"""recipe_costs.py -- what a recipe makes the host do outside its function is bounded too.

Method: one server for each rule. The rules check fuel and resident memory, but no elapsed time.
"""
import contextlib
import os
import resource
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (Connection, Refused, Server, begin, free_port, make_folder,  # noqa: E402
                      memory_kb, refusal, rule, run, same, wait_for)

begin(120)


@contextlib.contextmanager
def serving(recipes):
    address = "127.0.0.1:%d" % free_port()
    server = Server("--id", "1", "--data", make_folder(), "--client", address, "--admin", "off")
    server.wait_serving(address)
    with Connection(address, timeout=60) as c:
        for name, source in recipes.items():
            path = "/tidelock/recipes/" + name
            wait_for(lambda: refusal(c, "create", path, source, parents=True) != "over_budget",
                     "the recipe loads in time")
            c.call("stat", path)
        yield c, server.pid
    server.end()


@rule
def large_states_whose_run_is_rejected_do_not_pile_up():
    large = """local s, kept = ("x"):rep(1000):rep(500), {}
        for i = 1, 9 do kept[i] = s .. i end
        return { f = function() return #kept end }"""
    outer = """return { f = function(tx, name)
        while tx:fuel() > 5000 do local s = ("x"):rep(1000):rep(10) end
        return tx:call(name .. ".f", {}) end }"""
    recipes = {"large%d" % i: large for i in range(40)}
    with serving(dict(recipes, outer=outer)) as (c, pid):
        before = memory_kb(pid)
        for name in recipes:
            same(refusal(c, "query", "outer.f", name), "over_budget")
        assert memory_kb(pid) - before < 64 << 10, memory_kb(pid) - before
        same(c.call("query", "large0.f", {})["value"], 9)


@rule
def nested_recipes_run_under_a_low_soft_limit_on_the_stack():
    source = """return { f = function(tx)
        local n = 0
        local function nest() n = n + 1 if n < 150 then ("a"):gsub(".", nest) else %s end end
        nest()
        return n end }"""
    recipes = {"r%d" % i: source % ('tx:call("r%d.f")' % (i - 1) if i else "") for i in range(8)}
    limits = resource.getrlimit(resource.RLIMIT_STACK)
    with contextlib.ExitStack() as cleanup:
        cleanup.callback(resource.setrlimit, resource.RLIMIT_STACK, limits)
        resource.setrlimit(resource.RLIMIT_STACK, (1 << 20, limits[1]))
        with serving(recipes) as (c, _):
            same(c.call("call", "r7.f", {})["value"], 150)


@rule
def an_explained_step_shortens_a_huge_argument():
    source = 'return { f = function(tx) pcall(tx.create, tx, ("x"):rep(1000):rep(1000)) end }'
    with serving({"long": source}) as (c, _):
        assert 4096 < len(str(c.call("query", "long.f", {}, explain=True))) < 256 << 10


@rule
def cached_states_keep_no_large_buffers():
    source = 'return { f = function() return #json.encode(("x"):rep(1000):rep(900)) end }'
    recipes = {"encodes%d" % i: source for i in range(150)}
    with serving(recipes) as (c, pid):
        before = memory_kb(pid)
        for name in recipes:
            same(c.call("query", name + ".f", {})["value"], 900002)
        assert memory_kb(pid) - before < 64 << 10, memory_kb(pid) - before


@rule
def a_few_large_states_do_not_exceed_the_cache():
    source = """local s = ("x"):rep(1000):rep(500)
        for i = 1, 30 do local garbage = s .. i end
        return { f = function() end }"""
    recipes = {"litters%d" % i: source for i in range(32)}
    with serving(recipes) as (c, pid):
        for name in recipes:
            wait_for(lambda: refusal(c, "query", name + ".f", {}) == "ok", "it loads in time")
        with open("/proc/%d/maps" % pid, encoding="utf-8") as maps:
            # A second view of a file takes no further memory.
            files = {line.split()[4]: line.split()[0] for line in maps if "memfd:" in line}
        spans = [span.split("-") for span in files.values()]
        mapped_mib = sum(int(end, 16) - int(start, 16) for start, end in spans) >> 20
        assert 100 < mapped_mib <= 256, mapped_mib


@rule
def converting_an_error_costs_fuel():
    """Each conversion takes longer than the free time that a pause between two runs restores."""
    source = """local t = {} for i = 1, 3000 do t[i] = 1 / (i + 0.3) end
        t[#t + 1] = type
        return { f = function() error(t) end }"""
    with serving({"fails": source}) as (c, _):
        for number in [c.send("call", "fails.f", {}) for _ in range(60)]:
            with contextlib.suppress(Refused):
                c.answer(number)
        stats, = c.call("recipe.stats")["functions"]
        assert stats["fuel"] // stats["runs"] > 2000, stats


@rule
def a_stored_trigger_with_a_long_function_name_is_rejected_and_not_recorded():
    source = 'return { _t = function() end, on = { { path = "/a", react = "_t" } } }'
    with serving({"t": source}) as (c, _):
        bindings = c.call("get", "/tidelock/events/t")["data"]
        assert bindings.endswith(b"\x03_t"), bindings
        c.call("set", "/tidelock/events/t", bindings[:-3] + b"\xe9\x07" + b"f" * 1000)
        same(refusal(c, "create", "/a", b""), "no_function")
        same([f["name"] for f in c.call("recipe.stats")["functions"] if len(f["name"]) > 129], [])


run()
