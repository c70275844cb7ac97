"""A headless Chromium that a test drives: pages, clicks, keys, pictures.

It listens nowhere: the DevTools protocol goes through two pipes.
"""

from __future__ import annotations

import base64
import itertools
import json
import os
import pathlib
import select
import signal
import subprocess
import tempfile
import time
from typing import Any

PATIENCE = 60.0
Message = dict[str, Any]
#: False from a change of the address until the dashboard has replaced the previous page.
SHOWS_ADDRESS = ("(document.querySelector('main')?.dataset.route ?? location.hash)"
                 " === location.hash")


class Browser:
    """Chromium with a current tab, and what its tabs complained about."""

    def __init__(self, width: int = 1280, height: int = 800) -> None:
        self._profile = tempfile.TemporaryDirectory(
            prefix="troupe-test-", ignore_cleanup_errors=True)
        to_browser, self._out = os.pipe()
        self._in, from_browser = os.pipe()

        def place_pipes() -> None:
            # It reads file 3 and writes file 4. Both ends are moved away first,
            # as one may be where the other belongs.
            ends = os.dup(to_browser), os.dup(from_browser)
            high = [os.dup2(x, 100 + n) for n, x in enumerate(ends)]
            os.dup2(high[0], 3)
            os.dup2(high[1], 4)

        self._process = subprocess.Popen(
            ["chromium", "--headless", "--remote-debugging-pipe",
             "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
             "--no-first-run", "--no-proxy-server", "--hide-scrollbars",
             "--disable-background-networking",
             f"--user-data-dir={self._profile.name}", "about:blank"],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL, close_fds=False,
            preexec_fn=place_pipes, start_new_session=True)
        os.close(to_browser)
        os.close(from_browser)
        self._numbers = itertools.count(1)
        self._rest = b""
        self.tab = ""
        self._targets: dict[str, str] = {}  # by tab
        self._loaded: set[str] = set()  # the loaders of complete documents
        #: Errors and warnings of the console, uncaught exceptions, violations of
        #: the content security policy, files that could not be loaded.
        self.complaints: list[str] = []
        #: Bytes that came over the network, by address.
        self.received: dict[str, int] = {}
        #: How often a page has made the browser ask before it is left. The answer is yes.
        self.questions = 0
        self._addresses: dict[str, str] = {}
        tabs = self.send("Target.getTargets")["targetInfos"]
        page = next(x["targetId"] for x in tabs if x["type"] == "page")
        self._attach(page)
        self.resize(width, height)

    def _attach(self, target: str) -> None:
        self.tab = self.send("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        self._targets[self.tab] = target
        for part in ("Page", "Runtime", "Log", "Network"):
            self.send(f"{part}.enable")
        self.send("Page.setLifecycleEventsEnabled", enabled=True)

    def new_tab(self) -> str:
        """Opens an empty tab, to which further commands go. @returns its name for `use_tab`"""
        self.tab = ""
        self._attach(self.send("Target.createTarget", url="about:blank")["targetId"])
        return self.tab

    def use_tab(self, tab: str) -> None:
        self.tab = tab
        self.send("Page.bringToFront")

    def close_other_tabs(self) -> None:
        for tab in set(self._targets) - {self.tab}:
            self.send("Target.closeTarget", targetId=self._targets.pop(tab))

    def resize(self, width: int, height: int, phone: bool = False) -> None:
        self.send("Emulation.setDeviceMetricsOverride", width=width,
                  height=height, deviceScaleFactor=2 if phone else 1,
                  mobile=phone)

    def prefer(self, colours: str) -> None:
        """@param colours  "dark" or "light", as the system is set."""
        self.send("Emulation.setEmulatedMedia", features=[
            {"name": "prefers-color-scheme", "value": colours}])

    def _post(self, method: str, **parameters: Any) -> int:
        number = next(self._numbers)
        message: Message = {"id": number, "method": method,
                            "params": parameters}
        if self.tab:
            message["sessionId"] = self.tab
        os.write(self._out, json.dumps(message).encode() + b"\0")
        return number

    def send(self, method: str, **parameters: Any) -> Message:
        number = self._post(method, **parameters)
        until = time.monotonic() + PATIENCE
        while True:
            answer = self._receive(until - time.monotonic())
            if answer is None:
                raise AssertionError(f"the browser does not answer {method}")
            if answer.get("id") == number:
                assert "error" not in answer, (method, answer["error"])
                result: Message = answer["result"]
                return result

    def _receive(self, seconds: float) -> Message | None:
        while b"\0" not in self._rest:
            if not select.select([self._in], [], [], max(0.0, seconds))[0]:
                return None
            part = os.read(self._in, 1 << 20)
            assert part, "the browser has ended"
            self._rest += part
        text, self._rest = self._rest.split(b"\0", 1)
        message: Message = json.loads(text)
        self._note(message.get("method", ""), message.get("params", {}))
        return message

    def _note(self, event: str, of: Message) -> None:
        if event == "Page.lifecycleEvent" and of["name"] == "load":
            self._loaded.add(of["loaderId"])
        elif event == "Page.javascriptDialogOpening" and of["type"] == "beforeunload":
            self.questions += 1
            self._post("Page.handleJavaScriptDialog", accept=True)
        elif event == "Runtime.consoleAPICalled" and of["type"] in (
                "error", "warning", "assert"):
            words = [str(x.get("value", x.get("description")))
                     for x in of["args"]]
            self.complaints.append(" ".join(words))
        elif event == "Runtime.exceptionThrown":
            details = of["exceptionDetails"]
            self.complaints.append(details.get("exception", {}).get(
                "description", details["text"]))
        elif event == "Log.entryAdded" and of["entry"]["level"] in (
                "error", "warning"):
            entry = of["entry"]
            self.complaints.append(f"{entry['text']} {entry.get('url', '')}")
        elif event == "Network.responseReceived":
            self._addresses[of["requestId"]] = of["response"]["url"]
        elif event == "Network.loadingFinished":
            address = self._addresses.get(of["requestId"], "")
            self.received[address] = (self.received.get(address, 0)
                                      + int(of["encodedDataLength"]))

    def open(self, address: str) -> None:
        """Loads a document anew."""
        loader = self.send("Page.navigate", url=address)["loaderId"]
        until = time.monotonic() + PATIENCE
        while loader not in self._loaded:
            assert self._receive(until - time.monotonic()), (
                f"{address} is not loaded")

    def run(self, script: str) -> Any:
        """@returns the value of an expression, which may be a promise."""
        got = self.send("Runtime.evaluate", expression=script,
                        awaitPromise=True, returnByValue=True)
        assert "exceptionDetails" not in got, (script, got["exceptionDetails"])
        return got["result"].get("value")

    def wait_for(self, condition: str, patience: float = PATIENCE) -> Any:
        """Until an expression is true on the page that the address names.
        @returns its value."""
        until = time.monotonic() + patience
        while not (value := self.run(f"{SHOWS_ADDRESS} && ({condition})")):
            assert time.monotonic() < until, (
                f"in vain: {condition}\non the page:\n{self.text()}\n"
                + "\n".join(self.complaints))
            time.sleep(0.02)
        return value

    def text(self) -> str:
        return str(self.run("document.body?.innerText ?? ''"))

    def wait_for_text(self, text: str) -> None:
        self.wait_for("(document.body?.innerText ?? '')"
                      f".includes({json.dumps(text)})")

    def click(self, text: str, among: str = "a, button", row: str = "") -> None:
        """Clicks what is shown with exactly this text.

        @param row  what else the row of a table has, if it is in one
        """
        found = (f"[...document.querySelectorAll({json.dumps(among)})]"
                 ".filter(x => x.offsetParent !== null && !x.disabled)"
                 f".filter(x => !{json.dumps(row)} || (x.closest('tr')"
                 f" ?? x).innerText.includes({json.dumps(row)}))"
                 f".find(x => x.innerText.trim() === {json.dumps(text)})")
        self.click_element(found)

    def click_element(self, expression: str) -> None:
        """Waits for an element and clicks it in one step, as a poll may redraw the page."""
        self.wait_for(f"(x => (x?.click(), !!x))({expression})")

    def press_mouse(self, selector: str, count: int = 1) -> None:
        """@param count  2 for the second half of a double click"""
        x, y = self.wait_for(
            "(x => x && (x.scrollIntoView({block: 'center'}), (box => [box.x + 5, box.y + 5])"
            f"(x.getBoundingClientRect())))(document.querySelector({json.dumps(selector)}))")
        for half in ("mousePressed", "mouseReleased"):
            self.send("Input.dispatchMouseEvent", type=half, x=x, y=y, button="left",
                      clickCount=count)

    def focus(self, selector: str) -> None:
        """Waits until an element takes the focus. A field's text is selected."""
        self.wait_for("(x => (x?.select?.(), x?.focus(), x && x === document.activeElement))"
                      f"(document.querySelector({json.dumps(selector)}))")

    def fill(self, selector: str, text: str) -> None:
        """Types into a field, as a person does."""
        self.focus(selector)
        self.send("Input.insertText", text=text)

    def choose(self, selector: str, value: str) -> None:
        """Waits until a list offers the value, and chooses it in one step."""
        self.wait_for("((list, value) => [...list?.options ?? []].some(x => x.value === value)"
                      " && (list.value = value, list.dispatchEvent(new Event('change')), true))"
                      f"(document.querySelector({json.dumps(selector)}), {json.dumps(value)})")

    def choose_file(self, selector: str, file: pathlib.Path) -> None:
        """Waits for a file field, and chooses the file in it."""
        field = f"document.querySelector({json.dumps(selector)})"
        self.wait_for(f"!!{field}")
        found = self.send("Runtime.evaluate", expression=field)["result"]["objectId"]
        self.send("DOM.setFileInputFiles", objectId=found, files=[str(file)])

    def press(self, key: str) -> None:
        codes = {"Enter": 13, "Escape": 27, "Tab": 9}
        more: Message = {"windowsVirtualKeyCode": codes.get(key, ord(key[0]))}
        if key == "Enter":
            more["text"] = "\r"
        elif key not in codes:
            more["text"] = key
        self.send("Input.dispatchKeyEvent", type="keyDown", key=key, **more)
        self.send("Input.dispatchKeyEvent", type="keyUp", key=key)

    def picture(self, file: pathlib.Path) -> None:
        data = self.send("Page.captureScreenshot", format="png")["data"]
        file.write_bytes(base64.b64decode(data))

    def close(self) -> None:
        os.killpg(self._process.pid, signal.SIGKILL)  # its helpers, too
        self._process.wait()
        os.close(self._out)
        os.close(self._in)
        self._profile.cleanup()

    def __enter__(self) -> Browser:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
