import multiprocessing
import os
import socket
import subprocess
import sys
import textwrap
import urllib.request

import pytest

import tidelock

inherited = {}


def use_inherited(path):
    client, lock = inherited["client"], inherited["lock"]
    assert not lock.held and lock.lost.wait(0)
    lock.release()
    try:
        with client.lock(path + "-child"):
            return client.session_id
    finally:
        client.close()


@pytest.mark.parametrize("reopen", [False, True])
def test_a_child_never_uses_the_session_of_its_parent(server, path, reopen):
    with server.client(reopen_after_fork=reopen) as client, client.lock(path) as lock:
        inherited.update(client=client, lock=lock)
        with multiprocessing.get_context("fork").Pool(1) as pool:
            result = pool.apply_async(use_inherited, [path])
            if reopen:
                assert result.get(20) not in (None, client.session_id)
            else:
                with pytest.raises(tidelock.Forked):
                    result.get(20)
        client.create(path + "-parent", guard=lock)


def test_a_child_does_not_keep_the_connection_open(client):
    with multiprocessing.get_context("fork").Pool(1) as pool:
        channel, = client._driver.channels.values()
        link = pool.apply(os.readlink, [f"/proc/self/fd/{channel.socket.fileno()}"])
    assert link == os.devnull


def test_the_blocking_client_loads_neither_asyncio_nor_ssl(server, path):
    program = """
        import sys, tidelock
        with tidelock.Client(sys.argv[1]) as client, client.mutex(sys.argv[2]):
            client.lock(sys.argv[2] + "-inner").release()
        assert not {"asyncio", "ssl"} & set(sys.modules)
        assert all(hasattr(tidelock, name) and name in dir(tidelock) for name in tidelock.__all__)
        assert not hasattr(tidelock, "AsyncNothing")
    """
    subprocess.run([sys.executable, "-c", textwrap.dedent(program), server.address, path],
                   check=True, timeout=60)


def test_gevent_runs_several_clients_and_forks(server, path):
    pytest.importorskip("gevent")
    program = """
        from gevent import monkey; monkey.patch_all()
        import gevent, os, sys, tidelock
        path, clients, inside = sys.argv[2], [tidelock.Client(sys.argv[1]) for _ in "ab"], []

        def work(client):
            with client.lock(path) as lock:
                inside.append(lock.token)
                gevent.sleep(0)
                assert inside[-1] == lock.token

        gevent.joinall([gevent.spawn(work, client) for client in clients * 10], raise_error=True)
        with clients[0].lock(path) as lock, clients[0].watch(path + "-done") as watch:
            with gevent.Timeout(0.02, False):
                clients[1].lock(path)
            if os.fork() == 0:
                gevent.sleep(0.05)
                with tidelock.Client(sys.argv[1]) as own:
                    own.create(path + "-done", str(lock.held))
                os._exit(0)
            print(next(event.data for event in watch if event.data))
            os.wait()
        clients[0].lock(path, wait=10)
        for client in clients:
            client.close()
    """
    done = subprocess.run([sys.executable, "-c", textwrap.dedent(program), server.address, path],
                          capture_output=True, text=True, timeout=60)
    assert (done.stdout, done.stderr, done.returncode) == ("b'False'\n", "", 0)


@pytest.mark.parametrize("worker", ["sync", "gevent"])
def test_gunicorn_with_preload_serves_requests(pki, secured, path, tmp_path, worker):
    pytest.importorskip("gunicorn")
    pytest.importorskip("gevent")
    (tmp_path / "web.access").write_text(pki["web.crt"] + pki["web.key"] + pki["ca.crt"])
    (tmp_path / "app.py").write_text(textwrap.dedent(f"""
        import tidelock
        client = tidelock.Client({secured.address!r}, access="web.access", reopen_after_fork=True)

        def application(environment, start_response):
            with client.lock("{path}-lock") as lock:
                count = client.counter("{path}").add(guard=lock)
            start_response("200 OK", [])
            return [b"%d" % count]
    """))
    with socket.create_server(("127.0.0.1", 0)) as listener:
        web = subprocess.Popen([sys.executable, "-m", "gunicorn", "--preload", "--workers", "2",
                                "--worker-class", worker, "--bind", f"fd://{listener.fileno()}",
                                "app"], cwd=tmp_path, pass_fds=[listener.fileno()])
        try:
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            for count in range(1, 7):
                with opener.open("http://127.0.0.1:%d" % listener.getsockname()[1],
                                 timeout=30) as response:
                    assert int(response.read()) == count
        finally:
            web.terminate()
            web.wait()
