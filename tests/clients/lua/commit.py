"""commit.py -- c:multi with the option `release` in Lua, and with that in the C library."""
import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, ".."), os.path.join(HERE, "../../lib")]
from lua_process import Lua  # noqa: E402
from proxy import Proxy  # noqa: E402
from tidelock import Cluster, begin, rule, run, same, wait_for  # noqa: E402

begin(150)
cluster = Cluster(1)
proxy = Proxy(cluster.addresses)
holder, other = Lua(proxy.servers), Lua(cluster.servers)
for process in holder, other:
    process.do("""
        c = assert(tidelock.connect { session = 60000, timeout_ms = 60000 })
        function create(path, grant, options)
          options = options or {}
          options.release = grant
          local results, err = c:multi({ { "create", path } }, options)
          return results and results[1].path or err.code
        end""")


def exists(path):
    return other.do(f"return c:stat('{path}') ~= nil") == "true"


@rule
def the_write_lands_the_lock_is_free_and_its_block_succeeds():
    same(holder.do("""
        local lock <close> = assert(c:lock("/a"))
        local results, zxid = assert(c:multi({ { "create", "/lands" } }, { release = lock }))
        assert(not lock:held() and not c:stat(lock.path) and zxid == c:stat("/lands").czxid)
        assert(c:set("/lands", "unguarded"))
        return results[1].path"""), "/lands")


@rule
def a_failed_transaction_reports_its_error_and_the_lock_is_free():
    for path, code in ("/missing/child", "no_node"), ("relative", "bad_path"):
        same(holder.do(f"lock = assert(c:lock('/b')) return create('{path}', lock)"), code)
        assert not exists("/b/holder")
        same(holder.do("return select(2, c:create('/fallback')).code"), "guard_failed")
        holder.do("assert(lock:release())")
    holder.do("lock = assert(c:lock('/b'))")
    assert "op 1" in holder.do("return select(2, pcall(create, 7, lock))")
    assert not exists("/b/holder")
    holder.do("assert(lock:release()) assert(c:create('/fallback'))")


@rule
def a_block_cannot_write_after_its_last_transaction():
    same(holder.do("""
        local code
        assert(assert(c:lock("/b")):use(function(lock)
          assert(create("/last", lock) == "/last")
          code = select(2, c:set("/last", "late")).code
        end))
        assert(c:set("/last", "unguarded"))
        return code"""), "guard_failed")


@rule
def nothing_is_written_after_a_loss_and_the_block_fails():
    for is_known in True, False:
        token = int(holder.do(f"lock = assert(c:lock('/c-{is_known}')) return lock.token"))
        proxy.hidden = [] if is_known else ["ephemeral_deleted"]
        wait_for(lambda: any(r.method == "grant.watch" and r.done and token in r.args
                             for r in proxy.requests), "the lock is watched")
        other.do(f"assert(c:delete('/c-{is_known}/holder'))")
        if is_known:
            wait_for(lambda: holder.do("return lock:__lost()") == "true", "the loss is known")
        same(holder.do("return create('/lost', lock, { guard = tidelock.UNGUARDED })"),
             "guard_failed")
        same(holder.do("return select(2, c:create('/lost')).code"), "guard_failed")
        proxy.hidden = []
        same(holder.do("return select(2, pcall(function() local _ <close> = lock end)).code"),
             "no_node")
    assert not exists("/lost")


@rule
def a_reentrant_lock_loses_one_hold_which_cannot_commit_again():
    same(holder.do("""
        outer = assert(c:lock("/d", { reentrant = true }))
        local inner <close> = assert(c:lock("/d", { reentrant = true }))
        return create("/once", inner) .. " " .. create("/again", inner)"""), "/once guard_failed")
    assert exists("/d/holder")
    same(holder.do("return create('/again', outer)"), "/again")
    assert not exists("/d/holder")


@rule
def a_declared_grant_with_several_nodes_is_released():
    recipe = os.path.join(HERE, "../../recipes/declared.lua")
    same(holder.do(f"""
        local source = assert(io.open("{recipe}")):read("a")
        assert(c:create("/tidelock/recipes/declared", source, {{ parents = true }}))
        return create("/own", assert(c:acquire("declared.both")))"""), "/own")
    assert not exists("/first") and not exists("/second")


@rule
def only_a_grant_of_this_client_and_no_claim_can_be_released():
    same(holder.do("""
        local second <close> = assert(tidelock.connect {})
        local foreign <close> = assert(second:lock("/e"))
        assert(c:queue("/jobs"):add("job"))
        local claim = assert(c:queue("/jobs"):claim())
        local codes = { create("/no", foreign), create("/no", claim), create("/no", false) }
        assert(foreign:held() and claim:done())
        return table.concat(codes, " ")"""), "bad_params bad_params bad_params")


def commit_before_a_waiter(name):
    holder.do(f"lock = assert(c:lock('/{name}-lock'))")
    other.begin(f"local _ <close> = assert(c:lock('/{name}-lock')) return c:stat('/{name}') ~= nil")
    wait_for(lambda: holder.do(
        f"return c:query('lock.state', {{ path = '/{name}-lock' }}).waiting") == "1", "it waits")
    same(holder.do(f"return create('/{name}', lock)"), f"/{name}")
    same(other.answer(), "true", "what the waiter saw")


@rule
def the_release_does_not_overtake_a_transaction_that_is_retried():
    proxy.rejections = [("multi", "busy")] * 2
    commit_before_a_waiter("busy")
    same(proxy.rejections, [])
    proxy.losing = "multi"
    commit_before_a_waiter("cut")
    same(proxy.losing, "")


@rule
def the_result_waits_for_a_release_that_is_retried():
    holder.do("lock = assert(c:lock('/f'))")
    proxy.rejections = [("call", "busy")] * 2
    same(holder.do("return create('/slow', lock)"), "/slow")
    assert not proxy.rejections and not exists("/f/holder")


@rule
def a_rejected_release_does_not_change_the_result_and_the_block_repeats_it():
    holder.do("""assert(c:create("/tidelock/recipes/picky", [[return {
        acquire = function(tx) tx:create("/obstacle", "") return tx:grant("/picky", nil, {}) end,
        release = function(tx, args)
          tx:delete(args.path) tx:create("/obstacle", "") tx:delete("/obstacle")
        end
      }]], { parents = true }))""")
    for path, outcome in ("/landed", "/landed"), ("/missing/child", "no_node"):
        same(holder.do(f"""
            local seen
            local grant = assert(c:acquire("picky.acquire", nil, {{ release = "picky.release" }}))
            assert(grant:use(function()
              seen = create("{path}", grant) .. " " .. select(2, c:create("/fenced")).code
              assert(c:stat("/picky"))
              assert(c:delete("/obstacle", {{ guard = tidelock.UNGUARDED }}))
            end))
            return seen"""), f"{outcome} guard_failed")
        assert not exists("/picky")


@rule
def a_rejected_release_can_be_repeated():
    holder.do("lock = assert(c:lock('/g'))")
    proxy.unknown = "ack"  # the server rejects both requests
    same(holder.do("return create('/rejected', lock)"), "bad_option")
    proxy.unknown = ""
    assert exists("/g/holder")
    holder.do("lock:release()")
    assert not exists("/g/holder")


@rule
def both_requests_continue_after_a_timeout():
    holder.do("lock = assert(c:lock('/h'))")
    with proxy.delaying("requests"):
        same(holder.do("return create('/late', lock, { timeout_ms = 1500 })"), "pending")
    wait_for(lambda: not exists("/h/holder"), "the lock is free")
    assert exists("/late")
    holder.do("assert(lock:release())")


run()
