"""What an operator does on the pages of devices, jobs and files."""

from __future__ import annotations

import json
import pathlib
import tempfile

from tests.admin.dashboard.data_pages import DataPages
from tests.admin.dashboard.pages import TEXTS

FILE_LISTENER = ("devices.files.enable=true", "devices.files.bind=127.0.0.1:0")
DEVICE_LINKS = "main tbody a.name"


class DevicePages(DataPages):
    def setUp(self) -> None:
        super().setUp()
        self.reconnect_api()

    def reconnect_api(self) -> None:
        """The broker closes a connection that was idle during long work in the browser."""
        self.api.connection.close()

    def use_language(self, language: str) -> None:
        self.texts = TEXTS[language]
        self.browser.run(f"localStorage.setItem('troupe.language', '{language}')")
        self.browser.open(self.address)

    def expect(self, selector: str, texts: list[str]) -> None:
        """Waits until the elements have exactly these texts, in any order."""
        self.browser.wait_for(
            f"JSON.stringify([...document.querySelectorAll({json.dumps(selector)})]"
            ".map(x => x.innerText.replace(/\\s+/g, ' ').trim()).sort())"
            f" === JSON.stringify({json.dumps(texts)}.sort())")

    def expect_row(self, *cells: str) -> None:
        """Waits for a row of a table that has all these texts."""
        self.browser.wait_for(
            "[...document.querySelectorAll('main tbody tr')]"
            f".some(row => {json.dumps(cells)}.every(x => row.innerText.includes(x)))")

    def expect_facts(self, facts: dict[str, str]) -> None:
        """Waits until each fact, given by the key of its name, has its value."""
        for key, value in facts.items():
            self.browser.wait_for(
                "[...document.querySelectorAll('main .facts div')]"
                f".some(x => x.firstChild.innerText === {json.dumps(self.texts[key])}"
                f" && x.lastChild.innerText === {json.dumps(value)})")

    def expect_state(self, state: str) -> None:
        """Waits for a badge beside the heading of a device, a job or an import."""
        self.read("main .head .badge", self.texts[f"state.{state}"])

    def fill_in(self, **fields: object) -> None:
        for name, value in fields.items():
            selector = f"dialog [name={name}]"
            if self.browser.wait_for(f"{self.element(selector)}?.tagName") == "SELECT":
                self.choose(selector, str(value))
            elif value == "":
                self.browser.run(f"{self.element(selector)}.value = ''")
            else:
                self.browser.fill(selector, str(value))

    def send_form(self, **fields: object) -> None:
        self.fill_in(**fields)
        self.browser.click_element(self.element("dialog [type=submit]:enabled"))

    def submit(self, **fields: object) -> None:
        self.send_form(**fields)
        self.done()

    def count_target(self, devices: int, **fields: object) -> None:
        """Sends the form of a new job, which then asks for confirmation."""
        self.send_form(**fields)
        self.read("dialog [role=status]", self.texts["job.reach"].format(n=f"{devices:,}"))
        self.browser.wait_for(f"!!{self.element('dialog [type=submit]:enabled')}")

    def expect_refusal(self, text: str, **fields: object) -> None:
        """Sends the open form, which stays open and shows the text."""
        self.send_form(**fields)
        self.read("dialog [role=alert]", text)

    def choose_file(self, name: str, content: bytes) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-test-"))
        file = pathlib.Path(folder) / name
        file.write_bytes(content)
        self.browser.choose_file("input[type=file]", file)

    def saved_by(self, label: str, row: str = "") -> str:
        """Presses a button, and returns the text of the file that it saves."""
        self.browser.run("delete window.saved;"
                         " URL.createObjectURL = x => { window.saved = x; return '#'; }")
        self.click(label, row=row)
        self.browser.wait_for("!!window.saved")
        return str(self.browser.run("window.saved.text()"))

    def open_group(self, path: str) -> None:
        """Clicks through the tree."""
        names = path.split("/")
        for level, name in enumerate(names, 1):
            self.browser.click(name, f".tree{' > ul > li' * level} > a > span")
            self.expect(".split h2", ["/".join(names[:level])])

    def filter_by_status(self, status: str) -> None:
        self.browser.click_element(self.element(f".summary [name={status}]"))
        self.browser.wait_for(f"!!{self.element(f'.summary [name={status}][aria-pressed=true]')}")

    def run_import(self, dry_run: bool, offer: str = "") -> None:
        """Sends the chosen file, and waits for the end of its import.

        `offer` is the refusal after which the file is read as GB18030."""
        before = self.browser.run("location.hash")
        self.browser.wait_for(f"!!{self.element('fieldset:enabled')}")
        self.click("import.dry_run" if dry_run else "import.start")
        if offer:
            self.read("form [role=alert]", offer)
            self.click("encoding.gb18030")
        self.browser.wait_for(f"location.hash !== {json.dumps(before)}")
        self.expect(".report h2", [self.texts["import.dry_report" if dry_run else "import.report"]])
        self.browser.wait_for(f"!!{self.element('.report .head .badge')}", patience=300)
        self.expect(".report .head .badge", [self.texts["state.done"]])
        self.reconnect_api()

    def change_desired(self, document: str) -> None:
        self.click("shadow.edit")
        self.submit(desired=document)

    def upload_file(self, name: str, content: bytes) -> None:
        self.see("files", "files.title")
        self.click("file.upload")
        self.choose_file(name, content)
        self.browser.wait_for(f"!!{self.element('dialog [name=name]')}.value")
        self.submit()
