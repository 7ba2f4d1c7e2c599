"""shell.py -- `tidelock shell` in a real terminal and from a pipe, completion, manual pages.

Method: one server. The test sends keys to a tmux terminal and waits for the screen's content. The
commands and flags come from --help, so none can be missed.
"""
import os
import pty
import re
import select
import shlex
import shutil
import socket
import subprocess
import sys
from collections.abc import Callable

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (  # noqa: E402
    BIN, TIDELOCK, Cluster, Skip, begin, make_folder, rule, run, same, wait_for)

NOT_FOUND = 4

begin(90)
cluster = Cluster(1)
folder = make_folder()
variables = dict(os.environ, TIDELOCK_SERVERS=cluster.servers, HOME=folder, TERM="xterm",
                 PATH=BIN + os.pathsep + os.environ["PATH"], LC_ALL="C.UTF-8")


def execute(*words: str, data: str = "") -> tuple[int, str, str]:
    done = subprocess.run(words, env=variables, input=data, capture_output=True, text=True,
                          timeout=30, check=False)
    return done.returncode, done.stdout, done.stderr


def cli(*words: str) -> str:
    status, out, err = execute(TIDELOCK, *words)
    same((status, err), (0, ""), " ".join(words))
    return out


def completed(*words: str) -> list[str]:
    """Returns the completions of the last word."""
    lines = cli("completion", "fish", "--", *words).split("\n")
    return [line.split("\t")[0] for line in lines[1:-1]]


def found(*words: str) -> list[str]:
    """Returns completions from the cluster. There are none if it takes over 0.7 s to respond."""
    return list(wait_for(lambda: completed(*words), "completions of %s" % (words,), 20))


for path in ("/app/limits/upload", "/app/limits/down load", "/apple", "/bär"):
    cli("create", path, "10MB", "--parents")
topics = {title: [line[2:18].strip() for line in lines.splitlines()] for title, lines in
          re.findall(r"^(\S.*):\n((?:  [a-z].*\n)+)", cli("help", "all"), re.M)}
commands = [command for listed in topics.values() for command in listed]


@rule
def help_lists_each_command_once_under_its_topic() -> None:
    same(len(set(commands)), len(commands), "distinct commands")
    assert "txn" in topics["nodes"] and "call" in topics["recipes"], topics
    same(re.findall(r"^(\S.*):$", cli("recipe", "--help"), re.M), ["recipes", "global flags"],
         "the sections in the help of one group")


@rule
def the_first_help_has_twenty_commands_and_names_the_full_list() -> None:
    text = cli("--help")
    same(len(re.findall(r"^  [a-z]", text, re.M)), 20, text)
    assert "`tidelock help all`" in text, text


@rule
def the_examples_in_help_can_be_pasted_into_a_shell() -> None:
    for command, path, data in (("lock", "/report", "done"), ("elect", "/mail", "sent"),
                                ("txn", "/green", "on")):
        example = re.findall(r"^Example.*:\n((?:  .*\n)+)", cli(command, "--help"), re.M)[0]
        subprocess.run(["sh", "-c", example], env=variables, check=True, timeout=30,
                       stdout=subprocess.DEVNULL)
        same(cli("get", path), data, command)
        cli("delete", path)
    for parent in ("/locks", "/leaders"):
        cli("delete", parent, "--recursive")


@rule
def every_command_and_flag_is_completed_and_has_its_place_in_a_manual_page() -> None:
    assert len(commands) > 60 and "config put" in commands, commands
    cli("man", "--dir", folder + "/man")
    overview = open(folder + "/man/tidelock.1", encoding="utf-8").read().replace("\\", "")
    groups = {command.split()[0] for command in commands if " " in command}
    same(sorted(completed("")), sorted(groups | {c for c in commands if " " not in c}), "names")
    for group in groups:
        same([group + " " + one for one in completed(group, "")],
             [c for c in commands if c.startswith(group + " ")], group)
    for command in commands:
        words = command.split()
        assert "fB%sfR" % command in overview, command
        name = folder + "/man/tidelock-%s.1" % "-".join(words)
        page = open(name, encoding="utf-8").read().replace("\\", "")
        flags = re.findall(r"^  (--\S+)", cli(*words, "--help"), re.M)
        same([flag for flag in flags if "fB%sfR" % flag not in page], [], command)
        same(sorted(completed(*words, "--")), sorted(flags), command)


@rule
def paths_recipes_and_values_are_completed() -> None:
    top = [path for path in found("get", "") if path != "/tidelock"]  # a closed cluster has it
    same(top, ["/app", "/apple", "/bär"], "the top")
    same(found("get", "/ap"), ["/app", "/apple"], "two")
    same(found("get", "/b"), ["/bär"], "one")
    same(found("set", "/app/limits", "x", "--guard", "/app/"), ["/app/limits"], "of a flag")
    same(found("get", "/app/limits"), ["/app/limits/down load", "/app/limits/upload"],
         "a whole one goes on")
    same(completed("get", "/none/"), [], "below a node that is not there")
    same(completed("get", "app"), [], "no path")
    same(found("call", "lock.rel"), ["lock.release"], "a function")
    assert "lock" in found("recipe", "show", "l"), "a recipe"
    same(completed("get", "/app", "--output="), ["--output=json", "--output=plain"], "a value")
    same(cli("completion", "fish", "--", "lock", "/l", "--", "s"), "programs\n", "a program")
    same(cli("completion", "fish", "--", "set", "/a", "--file", ""), "files\n", "a file")


@rule
def nothing_is_said_when_no_server_answers() -> None:
    with socket.socket() as silent:
        silent.bind(("127.0.0.1", 0))
        silent.listen()
        for port in (silent.getsockname()[1], 1):
            flags = "--servers", "127.0.0.1:%d" % port, "--timeout", "10m"  # not for completions
            same(completed(*flags, "get", "/"), [], "candidates")


def in_bash(*words: str) -> str:
    line = shlex.join(words)
    return execute("bash", "--norc", "-c", """
        source <(tidelock completion bash)
        compopt() { :; }
        COMP_LINE=%s COMP_POINT=${#COMP_LINE} COMP_WORDS=(%s) COMP_CWORD=%d
        _tidelock; printf '%%s|' "${COMPREPLY[@]}"
        """ % (shlex.quote(" ".join(words)), line, len(words) - 1))[1]


def with_path(complete: Callable[..., object], *words: str) -> object:
    """The first result for which the cluster has responded in time, as in found()."""
    return wait_for(lambda: "/app" in str(got := complete(*words)) and got, "a path", 20)


@rule
def bash_zsh_and_fish_understand_it() -> None:
    for word, want in (("/ap", "/app|/apple|"), ("/app/limits/d", "/app/limits/down\\ load|")):
        same(with_path(in_bash, "tidelock", "get", word), want, "bash")
    if not (shutil.which("fish") and shutil.which("zsh")):
        raise Skip("fish or zsh is not installed: sh .ci/packages ci")
    same(with_path(execute, "fish", "--no-config", "-c", "tidelock completion fish | source; "
                   "complete -C 'tidelock get /ap'"), (0, "/app\n/apple\n", ""), "fish")
    same(with_path(execute, "zsh", "-f", "-c", "compdef() { }; source <(tidelock completion zsh); "
                   "compadd() { print -l $found }; words=(tidelock get /ap); CURRENT=3; "
                   "PREFIX=/ap; _tidelock"), (0, "/app\n/apple\n", ""), "zsh")


@rule
def lines_from_a_pipe_are_obeyed() -> None:
    status, out, err = execute(TIDELOCK, "shell", data="""
        # paths are below where one stands
        cd app/limits
        pwd
        ls
        create "up and away/" 'two words' --parents --sequential
        get "./up and away/0000000000"
        cd ..
        txn 'check limits --version 0' "set 'limits/down load' 5MB" 'get "limits/down load"'
        lua c:get("/app/limits/upload")
        lua for i = 1, 2 do
            print("line", i)
        end
        lua return {1, {a = "x"}}, nil
    """)
    same((status, err), (0, ""), out)
    lines = out.split("\n")
    same(lines[:5], ["/app/limits", "down load", "upload", "/app/limits/up and away/0000000000",
                     "two words5MB"], "commands")
    assert lines[5].startswith("10MB\t{"), lines[5]
    same(lines[6:], ["line\t1", "line\t2", '{1, {a = "x"}}\tnil', ""], "Lua")


@rule
def a_script_stops_at_the_first_failure() -> None:
    for line, part in (("get 'x", "a single quote is not closed"),
                       ("frob", "unknown command 'frob'"),
                       ("cd /none", "node does not exist"), ("cd a b", "one path"),
                       ("get /none", "node does not exist"), ("lua x y", "syntax error"),
                       ("lua error('oh')", "oh"), ("shell", "already in the tidelock shell"),
                       ("lua c:delete('/none')", "no_node"), ("exit now", "status from 0"),
                       ("set /apple -", "has no standard input"), ("txn", "has no standard input"),
                       ("create /a\u00a0b", "no-break space"),
                       ("lua for i = 1, 2 do", "middle of a statement"),
                       ("get " + 5000 * "x", "the limit is 1024")):
        status, out, err = execute(TIDELOCK, "shell", data=line)
        assert status != 0 and part in err and out == "", "%s: %r" % (line[:40], (status, out, err))
        if "for" not in line:
            same(execute(TIDELOCK, "shell", data=line + "\npwd")[:2], (status, ""), line[:40])
    status, _, err = execute(TIDELOCK, "shell", data="\ncd /ap\ndelete apple")
    same((status, "line 2 failed" in err, cli("get", "/apple")), (NOT_FOUND, True, "10MB"), err)
    same(execute(TIDELOCK, "shell", data="exit 9\npwd"), (9, "", ""), "exit")


@rule
def no_command_consumes_the_script() -> None:
    script = "lock /consumer -- cat\nlua io.read('a')\n" + "#\n" * 50000 + "pwd"
    same(execute(TIDELOCK, "shell", data=script), (0, "\n/\n", ""), "the output")


@rule
def a_script_may_come_from_any_editor() -> None:
    for end in ("\n", "\r\n", "\r"):
        script = end.join(["\ufeff# don't edit", "cd app", "", "\ufeffpwd"])
        same(execute(TIDELOCK, "shell", data=script), (0, "/app\n", ""), repr(end))


@rule
def without_a_locale_typed_text_is_stored_exactly_or_rejected() -> None:
    ours, theirs = pty.openpty()
    env = {k: v for k, v in variables.items() if not k.startswith(("LC_", "LANG"))}
    shown = b""
    with subprocess.Popen([TIDELOCK, "shell"], stdin=theirs, stdout=theirs, stderr=theirs,
                          env=dict(env, TIDELOCK_HISTORY="")) as shell:
        for count, line in enumerate(("create /typed Zürich-€5\r".encode(),
                                      "set /typed Zürich\r".encode("latin-1"), b"exit\r"), 1):
            while shown.count(b"/> ") < count and select.select([ours], [], [], 30)[0]:
                shown += os.read(ours, 4096)
            os.write(ours, line)
        shell.wait(30)
    same(cli("get", "/typed"), "Zürich-€5", "the value")
    assert b"not valid text in the current locale" in shown, shown


class Terminal:
    """A screen of tmux with a program in it."""

    def __init__(self, command: str) -> None:
        self.tmux = ["tmux", "-S", os.path.join(make_folder(), "socket"), "-f", "/dev/null"]
        subprocess.run([*self.tmux, "new-session", "-d", "-x", "100", "-y", "50", command],
                       env=variables, check=True, timeout=20)

    def screen(self) -> str:
        return subprocess.run([*self.tmux, "capture-pane", "-p"], capture_output=True, text=True,
                              check=False, timeout=20).stdout.rstrip("\n")

    def type(self, *keys: str, shows: str) -> None:
        subprocess.run([*self.tmux, "send-keys", *keys], check=True, timeout=20)
        self.wait(lambda: self.screen().endswith(shows), " ".join(keys) + " shows " + shows)

    def wait(self, condition: Callable[[], bool], what: str) -> None:
        try:
            wait_for(condition, what, 10)
        except AssertionError as e:
            raise AssertionError("%s, but:\n%s" % (e, self.screen())) from e

    def end(self) -> None:
        subprocess.run([*self.tmux, "kill-server"], check=False, timeout=20, capture_output=True)


@rule
def in_a_terminal_lines_are_edited_completed_and_kept() -> None:
    terminal = Terminal("exec %s shell" % TIDELOCK)
    try:
        terminal.type("", shows="/>")
        terminal.type("sta", "Tab", "Tab", shows="stat       print a node's metadata\n"
                      .replace("stat       ", "stat                     ") +
                      "status                   print the servers and their roles\n/> stat")
        terminal.type("C-c", shows="^C\n/>")
        terminal.type("cd app", "Enter", shows="/app>")
        terminal.type("get li", "Tab", shows="get limits")
        terminal.type("Tab", shows="get limits/")
        terminal.type("d", "Tab", shows="get limits/down\\ load")
        terminal.type("Enter", shows="\n5MB\n/app>")
        terminal.type("get /bxr", "Left", "BSpace", "ä", "Enter", shows="\n10MB\n/app>")
        terminal.type("watch limits", "Enter", shows="armed /app/limits")
        terminal.type("C-c", shows="^C\n/app>")
        terminal.type("lua while true do", "Enter", shows="  >>")
        terminal.type("end ", "Enter", shows="end")  # "end" is a key
        terminal.type("C-c", shows="interrupted\n/app>")
        terminal.type("get 'x", "Enter", shows="a single quote is not closed\n/app>")
        terminal.type("Up", "Up", "Up", "Up", shows="/app> watch limits")
        terminal.type("C-c", shows="^C\n/app>")
        terminal.type("lua", "Enter", shows="lua>")
        terminal.type("C-d", shows="/app>")
        kept = os.path.join(folder, ".tidelock_history")
        same(os.stat(kept).st_mode & 0o777, 0o600, "who may read the history")
        same(open(kept, encoding="utf-8").read().split("\n")[:2],
             ["cd app", "get limits/down\\ load "], "what is kept")
        terminal.type("C-d", shows="")
        terminal.wait(lambda: terminal.screen() == "", "the shell ends")
    finally:
        terminal.end()


run(cluster.log_tails)
