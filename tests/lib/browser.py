"""browser.py -- one tab of a headless Chromium, controlled through the DevTools protocol.

The protocol runs over a pipe, and the browser can resolve no host name, so it reaches only the
loopback addresses that a test opens. Set TIDELOCK_TEST_SCREENSHOTS to a directory to keep a
picture of each layout that check_layouts() examines.
"""
import atexit
import base64
import json
import os
import shutil
import subprocess
import sys
from typing import Any, Optional

from tidelock import make_folder, wait_for

SCREENS = {"phone": (375, 740), "desktop": (1280, 800)}
# The elements that extend beyond the right edge of the screen.
OFF_SCREEN = """[...document.querySelectorAll('header *, main *')]
    .filter(e => e.getBoundingClientRect().right > document.documentElement.clientWidth + 1)
    .map(e => e.tagName + ' ' + e.textContent.slice(0, 40))"""


def skip_without_browser() -> None:
    if not shutil.which("chromium"):
        print("1..0 # SKIP chromium is not installed: sh .ci/packages ci")
        sys.exit(0)


class Browser:
    def __init__(self, *more_flags: str) -> None:
        flags = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run",
                 "--disable-background-networking", "--disable-component-update", "--disable-sync",
                 "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
                 "--remote-debugging-pipe", "--user-data-dir=" + make_folder(), *more_flags]
        if os.geteuid() == 0:
            flags.append("--no-sandbox")  # it does not start as root otherwise
        self.process = subprocess.Popen(
            ["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1', "sh", "chromium",
             *flags, "about:blank"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        atexit.register(self.close)
        self.buffer, self.number = b"", 0
        self.session: Optional[str] = None
        tab = self.call("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.call("Target.attachToTarget", targetId=tab, flatten=True)["sessionId"]
        self.resize("desktop")

    def close(self) -> None:
        """The browser exits when its pipe closes."""
        self.process.stdin.close()
        try:
            self.process.wait(20)
        except subprocess.TimeoutExpired:
            self.process.kill()

    def receive(self) -> Any:
        while b"\0" not in self.buffer:
            got = self.process.stdout.read(1 << 16)
            assert got, "the browser has exited"
            self.buffer += got
        message, self.buffer = self.buffer.split(b"\0", 1)
        return json.loads(message)

    def call(self, method: str, **params: Any) -> Any:
        self.number += 1
        request = {"id": self.number, "method": method, "params": params}
        if self.session:
            request["sessionId"] = self.session
        self.process.stdin.write(json.dumps(request).encode() + b"\0")
        while True:
            message = self.receive()
            if message.get("id") == self.number:
                assert "error" not in message, message
                return message["result"]

    def evaluate(self, expression: str) -> Any:
        result = self.call("Runtime.evaluate", expression=expression, returnByValue=True,
                           awaitPromise=True)
        assert "exceptionDetails" not in result, result
        return result["result"].get("value")

    def open(self, url: str) -> None:
        self.call("Page.navigate", url=url)

    def text(self) -> str:
        """The visible text after a short pause, with single spaces between its words."""
        return " ".join(self.evaluate(
            "new Promise(done => setTimeout(() => done(document.body?.innerText ?? ''), 100))"
        ).split())

    def wait_for(self, *parts: str) -> str:
        """The text, once it contains all parts. The page refreshes itself."""
        text = ""

        def shows_all() -> bool:
            nonlocal text
            text = self.text()
            return all(part in text for part in parts)
        try:
            wait_for(shows_all, "the page shows %r" % (parts,), 40)
        except AssertionError as error:
            raise AssertionError("%s; it shows: %s" % (error, text)) from None
        return text

    def submit(self, field: str, value: str) -> None:
        self.evaluate("{ const input = document.querySelector('[name=%s]'); input.value = %s;"
                      " input.form.requestSubmit(); }" % (field, json.dumps(value)))

    def resize(self, screen: str) -> None:
        width, height = SCREENS[screen]
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height,
                  deviceScaleFactor=1, mobile=screen == "phone")

    def check_layouts(self, name: str) -> None:
        """Fails if anything is off the screen of a phone or a desktop."""
        directory = os.environ.get("TIDELOCK_TEST_SCREENSHOTS")
        for screen in SCREENS:
            self.resize(screen)
            hidden = self.evaluate(OFF_SCREEN)
            if directory:
                picture = self.call("Page.captureScreenshot", captureBeyondViewport=True)["data"]
                with open(os.path.join(directory, "%s-%s.png" % (name, screen)), "wb") as file:
                    file.write(base64.b64decode(picture))
            assert not hidden, "off the screen of a %s: %s" % (screen, hidden)
