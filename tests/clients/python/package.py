"""The package installs from a wheel and from a git URL, and works without the checkout."""
import glob
import re
import shutil
import sys
import zipfile

from support import report, workspace

USER_TEST = """
import sys
import tidelock

def test_lock(tidelock_server, tidelock_client):
    assert tidelock.__file__.startswith(sys.prefix)
    lock = tidelock_client.lock("/lock")
    tidelock_client.create("/done", guard=lock)
    tidelock_server.expire_session(tidelock_client)
    assert not lock.held
"""


def the_wheel_has_every_module_and_its_types():
    space.run(sys.executable, "-m", "pip", "wheel", "--no-deps", "./checkout/clients/python")
    wheel, = glob.glob(space.directory + "/*.whl")
    source = space.checkout + "/clients/python/"
    wanted = {path[len(source):] for path in glob.glob(source + "tidelock/**/*.*", recursive=True)}
    packed = {name for name in zipfile.ZipFile(wheel).namelist() if ".dist-info/" not in name}
    assert packed == wanted and "tidelock/py.typed" in packed, packed ^ wanted
    release = re.search(r"\d+\.\d+\.\d+", space.run("tidelockd", "--version"))[0]
    assert f"tidelock-{release}-py3-none-any" in wheel, f"{wheel} is not version {release}"


def the_wheel_provides_the_client_and_the_fixtures():
    python = space.virtualenv("from-wheel")
    space.run(python, "-m", "pip", "install", *glob.glob(space.directory + "/*.whl"))
    space.run(python, "-m", "pytest", "-q", space.write("test_user.py", USER_TEST))


def a_git_url_can_be_installed():
    for command in ("init", "add clients", "-c user.name=t -c user.email=t@localhost commit -m t"):
        space.run("git", *command.split(), cwd=space.checkout)
    python = space.virtualenv("from-git")
    space.run(python, "-m", "pip", "install",
              f"tidelock @ git+file://localhost{space.checkout}#subdirectory=clients/python")
    shutil.rmtree(space.checkout)
    space.run(python, "-m", "pytest", "-q", space.write("test_user.py", USER_TEST))


with workspace() as space:
    sys.exit(report([(test.__name__, test) for test in (
        the_wheel_has_every_module_and_its_types, the_wheel_provides_the_client_and_the_fixtures,
        a_git_url_can_be_installed)]))
