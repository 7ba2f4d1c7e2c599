"""page.py -- runs the code blocks of docs/clients/go.md. Start it through `run`.

package: both ways to install the module, each followed by the first program.
docs: the other examples, compiled into one test binary.
"""
import os
import re
import shutil
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from tidelock import Cluster, begin, make_folder, rule, run, same  # noqa: E402

ROOT = os.path.realpath(os.path.join(HERE, "../../.."))
with open(os.path.join(ROOT, "docs/clients/go.md"), encoding="utf-8") as page:
    BLOCKS = re.findall(r"^```(\w*)\n(.*?)^```$", page.read(), re.M | re.S)
assert {language for language, _ in BLOCKS} == {"go", "sh"}, "a block would not be run"
BY_PATH, BY_URL = [text for language, text in BLOCKS if language == "sh"]
PROGRAM, *BODIES, TEST = [text for language, text in BLOCKS if language == "go"]
with open(os.path.join(ROOT, "clients/go/go.mod"), encoding="utf-8") as definition:
    MODULE = definition.readline().split()[1]

# An example that blocks is cancelled after two seconds. They run concurrently.
HARNESS = """package main

import ("context"; "errors"; "fmt"; "net/http"; "testing"; "time")
import (tidelock "%s"; "%s/tidelockhttp")

func check(t *testing.T, example func(context.Context, *tidelock.Client) error, blocks bool) {
    t.Parallel()
    client, err := tidelock.Connect(context.Background(), tidelock.Options{})
    if err != nil { t.Fatal(err) }
    defer client.Close()
    ctx, cancel := context.WithCancel(context.Background())
    defer cancel()
    var want error
    if blocks { time.AfterFunc(2*time.Second, cancel); want = context.Canceled }
    if err := example(ctx, client); err != want { t.Fatalf("got %%v, want %%v", err, want) }
}
""" % (MODULE, MODULE)
EXAMPLE = """
func TestBlock%d(t *testing.T) {
    check(t, func(ctx context.Context, client *tidelock.Client) error {
%s    }, %s)
}
"""

begin(600)
cluster = Cluster(1)


def shell(script: str, folder: str, **variables: str) -> str:
    done = subprocess.run(["sh", "-ec", script], cwd=folder, text=True, check=False,
                          env=dict(os.environ, TIDELOCK_SERVERS=cluster.servers, **variables),
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT)
    assert done.returncode == 0, done.stdout
    return done.stdout


def project(**sources: str) -> str:
    folder = make_folder()
    for name, text in sources.items():
        with open(os.path.join(folder, name + ".go"), "w", encoding="utf-8") as file:
            file.write(text)
    return folder


def takes_the_lock(output: str) -> None:
    assert re.search(r"^holding the lock with token \d+$", output, re.M), output


def the_module_installs_by_path() -> None:
    takes_the_lock(shell(BY_PATH.replace("/path/to/tidelock", ROOT), project(main=PROGRAM)))


def the_module_installs_from_a_git_url() -> None:
    repository = make_folder()
    shutil.copytree(os.path.join(ROOT, "clients/go"), os.path.join(repository, "clients/go"))
    settings = {"GIT_CONFIG_GLOBAL": os.path.join(make_folder(), "config")}
    shell("git init -q; git add .; git -c user.name=test -c user.email=test@example.invalid "
          "commit -qm module", repository, **settings)
    script = BY_URL.replace("GIT_URL", "file://" + repository)
    takes_the_lock(shell(script, project(main=PROGRAM), **settings))


def the_examples_and_the_test_run() -> None:
    examples = HARNESS
    for number, body in enumerate(BODIES):
        blocks = re.search(r"\.(Follow|Observe|WhileLeading|Work)\(|^for \{", body, re.M)
        examples += EXAMPLE % (number, body, "true" if blocks else "false")
    script = BY_PATH.replace("/path/to/tidelock", ROOT).replace(
        "go run .", "go test -vet=off -count=1 -timeout=300s -parallel=32 -v .")
    output = shell(script, project(main=PROGRAM, main_test=TEST, examples_test=examples))
    same(output.count("--- PASS"), len(BODIES) + 1, "the number of blocks that passed")


if sys.argv[1] == "package":
    rule(the_module_installs_by_path)
    rule(the_module_installs_from_a_git_url)
else:
    rule(the_examples_and_the_test_run)
run()
