"""The generic `acquire`. Nothing in this recipe has the name of a built-in function or field."""
from typing import Any, Dict, List

from context import Context, rule
from tidelock import same, wait_for

from .cancellation import cancel
from .deadlines import STALE

GATE = b"""
local gate = { about = { _declarations = 1 } }
local ARGS = { path = "path", limit = "natural?" }

local function take(tx, args, ...)
  local is_mine, wait = tx:take_turn(args.path, args.path .. "/left")
  if not is_mine then return wait end
  local options = { delay = 0, max_hold = args.limit }
  local grant = tx:grant(args.path .. "/left", nil, options)
  if ... then grant.paths = { grant.path, tx:grant(args.path .. "/right", nil, options).path } end
  grant.width = 7
  return grant
end

gate.about.enter = { grant = {}, waits = true, args = ARGS }
function gate.enter(tx, args) return take(tx, args) end

gate.about.enter_both = { grant = { release = "exit" }, waits = true, args = ARGS }
function gate.enter_both(tx, args) return take(tx, args, "both") end

gate.about.exit = { args = { ["..."] = "any" } }
function gate.exit(tx, args)
  local all = true
  for _, path in ipairs(args.paths or { args.path }) do
    local stat = tx:stat(path)
    if stat and stat.czxid == args.token then tx:delete(path) else all = false end
  end
  return all
end

gate.about.jammed = { grant = { release = "jam" }, waits = true, args = ARGS }
function gate.jammed(tx, args) return take(tx, args, "both") end
function gate.jam(tx) tx:fail("jammed", "the gate is jammed") end

gate.about.undeclared = { args = ARGS }
function gate.undeclared(tx, args)
  return { path = tx:create(args.path .. "/left", nil, { ephemeral = true, parents = true }),
           token = tx.zxid }
end

gate.about.evict = { args = { path = "path", grace = "natural" } }
function gate.evict(tx, args) return tx:revoke(args.path, { grace = args.grace }) end

gate.about.campaign = { grant = {}, waits = true,
                        args = { path = "path", zone = "name", value = "string" } }
function gate.campaign(tx, args)
  return tx:grant(args.path .. "/left", args.value .. " " .. args.zone)
end

return gate
"""
FUNCTIONS = ("enter", "enter_both")


def install(s: Context, **options: Any) -> None:
    s.other.write("create", "/tidelock/recipes/" + function_of(s, "")[:-1], GATE, parents=True)
    s.connect(**options)


def function_of(s: Context, name: str) -> str:
    return "gate_%s.%s" % (s.path.rpartition("-")[2], name)


def acquire(s: Context, name: str, limit: Any = None, **options: Any) -> List[Any]:
    """The command. The gate and its key are named after the function."""
    args = {"path": s.at(name), **({"limit": limit} if limit else {})}
    return ["acquire", function_of(s, name), s.at(name), {"args": args, **options}]


def occupy(s: Context, name: str, **args: Any) -> Dict[str, Any]:
    return s.call(function_of(s, "enter"), name, **args)


def leave(s: Context, grant: Dict[str, Any]) -> None:
    s.other.write("call", grant["release_with"], {"path": grant["path"], "token": grant["token"]})


def nodes(s: Context, name: str) -> List[str]:
    return [path for path in (s.at(name + "/left"), s.at(name + "/right")) if s.exists(path)]


@rule
def a_declared_grant_is_acquired_and_released(s: Context) -> None:
    """Call the result's `release` function with `path`, `token` and any `paths`. Expose the whole
    result. The `try` form adds `try` to the arguments."""
    install(s)
    for name, count in zip(FUNCTIONS, (1, 2)):
        taken = occupy(s, name)
        same(s.driver.do(*acquire(s, name, **{"try": True})), None, "the result of a failed try")
        s.driver.fails("timeout", *acquire(s, name, wait_ms=20))
        waiting = s.driver.begin(*acquire(s, name))
        leave(s, taken)
        same(s.driver.result(waiting)[0], s.at(name + "/left"), "the grant's path")
        same([len(nodes(s, name)), s.driver.do("field", s.at(name), "width")], [count, 7],
             "the number of nodes, and the recipe's own field")
        s.proxy.rejections += [("call", "persistent busy")]  # a release is never abandoned
        s.driver.do("release", s.at(name))
        same(nodes(s, name), [], "the nodes after the release")
        assert s.driver.do(*acquire(s, name, **{"try": True})), "a try of a free gate failed"


@rule
def a_declared_grant_guards_with_all_its_nodes(s: Context) -> None:
    """The loss of any of its `paths` is signalled, interrupts its block and fails its writes. The
    release then frees the other nodes."""
    name = "enter_both"
    install(s)
    _, token = s.driver.do(*acquire(s, name))
    block = s.driver.begin("block", 1, s.at(name))
    s.expect_event("entered", 1)
    write = ["set", s.path, b"", None, s.at(name)] if s.language == "c" \
        else ["inside", 1, "set", s.path, b"", None, None]
    s.driver.do(*write)
    same(s.guards("set"), [(path, token) for path in nodes(s, name)], "the guards")
    s.other.write("delete", s.at(name + "/right"))
    s.expect_loss(name, "no_node")
    s.expect_event("interrupted", 1)
    s.driver.fails("guard_failed", *write)
    s.driver.do("tell", 1, "return")
    same(s.driver.error(block).name, "lock_lost", "the block's error")
    wait_for(lambda: not nodes(s, name), "the release frees the remaining node")


@rule
def the_release_of_a_declared_grant_can_show_its_loss(s: Context) -> None:
    """The result `false`, or a record with `released = false`, fails the block."""
    install(s, hidden=["ephemeral_deleted"])
    for number, (name, watches) in enumerate(zip(FUNCTIONS, (1, 3)), 1):
        path, _ = s.driver.do(*acquire(s, name))
        block = s.driver.begin("block", number, s.at(name))
        s.expect_event("entered", number)
        s.wait_for_grant_watches(watches)
        s.other.write("delete", path)
        s.driver.do("tell", number, "return")
        same(s.driver.error(block).name, "lock_lost", "the error of the block of " + name)


@rule
def a_declared_grant_ends_at_its_deadline_without_a_server(s: Context) -> None:
    """Signal the loss `remaining` milliseconds after the call was sent. If the acquisition has
    waited, count from a call of FUNCTION._remaining instead."""
    install(s)
    occupy(s, "enter", limit=2500)
    s.driver.do(*acquire(s, "enter", limit=2500))
    same(s.driver.do("held", s.at("enter")), True, "`held` after a wait above the time limit")
    with s.proxy.delaying("requests", "responses"):
        occupy(s, "enter")
        same(s.driver.do("held", s.at("enter")), False, "`held` when another client has the gate")
        s.expect_loss("enter", "no_node")


@rule
def a_declared_grant_that_expired_on_its_way_is_not_returned(s: Context) -> None:
    """Never count the time limit from the arrival of a response."""
    install(s)
    s.proxy.hold_responses()
    late = s.driver.begin(*acquire(s, "enter", limit=500, **{"try": True}))
    s.wait_for_result("call")
    occupy(s, "enter")
    s.proxy.deliver()
    same(s.driver.error(late).name in STALE + ("timeout",), True, "whether it reports a loss")


@rule
def a_late_declared_grant_is_given_back(s: Context) -> None:
    """That applies to `acquire` and to the generic `call`, if the result has `path`, `token` and
    `release`."""
    install(s)
    with s.proxy.delaying("responses"):
        late = {name: s.driver.begin(*acquire(s, name)) for name in FUNCTIONS}
        late["call"] = s.driver.begin("call", function_of(s, "enter_both"), {"path": s.at("call")})
        wait_for(lambda: all(nodes(s, name) for name in late), "the servers grant the gates")
        cancel(s, late)
    wait_for(lambda: not any(nodes(s, name) for name in late), "the client releases them")


@rule
def a_grant_is_given_back_even_if_its_release_function_fails(s: Context) -> None:
    """After a recipe's error or a persistent `disk_full`, `delete` each node with the grant as its
    guard. Report the recipe's error."""
    install(s)
    s.driver.do(*acquire(s, "jammed"))
    s.driver.fails("refused", "release", s.at("jammed"))
    wait_for(lambda: not nodes(s, "jammed"), "the client deletes the nodes")
    s.driver.do(*acquire(s, "enter_both"))
    s.proxy.rejections += [("call", "persistent disk_full")]
    s.driver.do("release", s.at("enter_both"))
    wait_for(lambda: not nodes(s, "enter_both"), "the client deletes the nodes")


@rule
def an_undeclared_grant_needs_a_release_function(s: Context) -> None:
    """Without one, `acquire` fails with `bad_params`, says how to declare a grant, and writes
    nothing: send the option `grant`."""
    install(s)
    s.driver.do(*acquire(s, "undeclared", release=function_of(s, "exit")))
    s.driver.do("release", s.at("undeclared"))
    same(nodes(s, "undeclared"), [], "the nodes after the release")
    assert "declar" in s.driver.fails("bad_params", *acquire(s, "undeclared")).text
    same(nodes(s, "undeclared"), [], "the nodes after the rejected call")
    s.driver.fails("bad_params", "acquire", "counter.add", "key", {"args": {"path": s.at("c")}})


def evict(s: Context, node: str, grace: int = 3600000) -> None:
    same(s.call(function_of(s, "evict"), node, grace=grace), True, "the result of tx:revoke")


@rule
def a_holder_that_is_asked_to_stop_can_still_write(s: Context) -> None:
    """On `grant_stopping`, raise the stop signal and keep the grant. The server repeats that
    notification for each `grant.watch`, so a reconnection misses no request."""
    install(s)
    for is_missed in (False, True):
        s.driver.do(*acquire(s, "enter"))
        stopping = s.driver.begin("stopping", s.at("enter"))
        if is_missed:
            with s.proxy.outage():
                evict(s, "enter/left")
        else:
            s.wait_for_grant_watches(1)
            evict(s, "enter/left")
        s.driver.result(stopping)
        same(s.driver.do("held", s.at("enter")), True, "`held` after the request")
        s.driver.do("set", s.path, b"", None, s.at("enter"))
        if is_missed:
            evict(s, "enter/left", 1)
            wait_for(lambda: not s.driver.do("held", s.at("enter")), "the grace period ends")
        s.driver.do("release", s.at("enter"))
        same(nodes(s, "enter"), [], "the nodes after the release")


@rule
def a_leader_loop_runs_any_election_and_steps_down_on_request(s: Context) -> None:
    """Interrupt the task, release the term with its declared function, and campaign again."""
    install(s)
    s.driver.do("while_leading", s.at("term"), "me", function_of(s, "campaign"))
    first = s.next(s.at("term"))[2]
    same(s.other.insist("get", s.at("term/left"))["data"], b"me far", "the campaign's arguments")
    evict(s, "term/left")
    same(s.next(s.at("term")), ["deposed", s.at("term"), None], "the end of the term")
    kind, _, token = s.next(s.at("term"))
    assert kind == "elected" and token > first, "the loop has not won another term"
    s.driver.do("stop", s.at("term"))
    wait_for(lambda: not nodes(s, "term"), "the stopped loop resigns")


@rule
def a_lock_with_a_minimum_hold_time_stays_taken(s: Context) -> None:
    """Pass the option as `min_hold`, in milliseconds."""
    s.connect()
    command = ["acquire", "lock", s.at("tick"), {"try": True, "min_hold_ms": 3600000}]
    assert s.driver.do(*command), "a try of a free lock failed"
    s.driver.do("release", s.at("tick"))
    same(s.driver.do(*command), None, "the result of a try after the release")
    ttl = s.other.insist("get", s.at("tick/holder"))["stat"]["ttl"]
    assert 0 < ttl <= 3700000, "the lock stays taken for %d ms" % ttl
