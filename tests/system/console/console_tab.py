"""The console in a tab of Chromium, worked with the keyboard alone."""

import base64
import json
import os
import pathlib
import time

from chromium import Chromium

MARKUP = '<img src=x onerror="window.ran=1"></td><script>window.ran=1</script>\'\\/?#%&'
PATIENCE_S = 90
SCREENS = [(390, 844, "dark"), (390, 844, "light"), (1280, 800, "dark"), (1280, 800, "light")]
# What a key can reach: the open dialog, or else the page.
SCOPE = "(document.querySelector('dialog') ?? document.body)"


class ConsoleTab(Chromium):
    def until(self, condition, what, seconds=PATIENCE_S):
        deadline = time.monotonic() + seconds
        while not (result := condition()):
            assert time.monotonic() < deadline, f"waited in vain for {what} in:\n{self.text()[:3000]}"
            time.sleep(0.1)
        return result

    def text(self):
        return (self.js("document.body?.innerText") or "").replace("\u00a0", " ")

    def sees(self, *texts, seconds=PATIENCE_S):
        self.until(lambda: all(map(self.text().__contains__, texts)), texts, seconds)

    def misses(self, text):
        self.until(lambda: not self.js("Boolean(document.querySelector('[aria-busy]'))") and text not in self.text(), f"no {text!r}")

    def visit(self, url, *texts):
        """Loads the page anew, as a link from elsewhere does."""
        self.call("Page.navigate", url="about:blank")
        self.until(lambda: not self.text(), "an empty tab")
        self.call("Page.navigate", url=url)
        self.sees(*texts)

    def focus(self, finder, what):
        script = f"(e => (e?.focus(), Boolean(e) && e === document.activeElement && e.tabIndex >= 0))({finder})"
        self.until(lambda: self.js(script), f"the focus on {what!r}")

    def activate(self, title, row=""):
        """Presses Enter on the last link or button with this title, in a row with that text."""
        fits = f"e.innerText.trim() === {json.dumps(title)} && (e.closest('tr')?.innerText ?? '').includes({json.dumps(row)})"
        self.focus(f"[...{SCOPE}.querySelectorAll('a, button, summary')].findLast((e) => {fits})", title)
        self.press("Enter")

    def fill(self, **values):
        """Types into inputs, chooses in lists, and ticks boxes for True."""
        for name, value in values.items():
            self.focus(f"{SCOPE}.querySelector('[name={json.dumps(name)}]')", name)
            if value is True:
                self.press(" ")
            elif self.js("document.activeElement.tagName") == "SELECT":
                index = self.js(f"[...document.activeElement.options].findIndex((each) => each.value === {json.dumps(value)})")
                assert index >= 0, f"{name} has no {value}"
                self.press("Home", *["ArrowDown"] * index)
            else:
                self.js("document.activeElement.select()")
                self.press("Backspace", str(value))

    def submit(self, opener, button, *texts, row="", **values):
        """Opens a dialog, fills it in and sends it."""
        self.activate(opener, row)
        self.until(lambda: self.js("Boolean(document.querySelector('dialog'))"), "a dialog")
        self.fill(**values)
        self.activate(button)
        self.sees(*texts)

    def insist(self, button):
        """Sends a record in spite of the dialog's warning."""
        self.fill(anyway=True)
        self.activate(button)

    def is_refused(self, title, words, row=""):
        """The button says that it may not be used, and why when it is pressed."""
        fits = f"e.innerText.trim() === {json.dumps(title)} && e.title.includes({json.dumps(words)})"
        self.until(lambda: self.js(f"[...document.querySelectorAll('[aria-disabled=true]')].some((e) => {fits})"), f"a refusal of {title}")
        self.activate(title, row)
        self.sees(words)

    def close_dialog(self):
        self.press("Escape")
        self.until(lambda: not self.js("Boolean(document.querySelector('dialog'))"), "the dialog to close")

    def check_screens(self, name):
        """Nothing is wider than the screen, the colours follow the system, and no text of a client has become an element."""
        folder = os.environ.get("SCREENSHOTS")
        self.until(lambda: not self.js("Boolean(document.querySelector('[aria-busy]'))"), "the answers")
        for width, height, scheme in SCREENS if folder else SCREENS[::3]:
            self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=width < 500)
            self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
            if folder:
                self.js("document.querySelector('dialog [role=alert]')?.scrollIntoView()")
                is_whole = not self.js("Boolean(document.querySelector('dialog'))")
                picture = self.call("Page.captureScreenshot", captureBeyondViewport=is_whole)["data"]
                pathlib.Path(folder, f"{name}-{width}-{scheme}.png").write_bytes(base64.b64decode(picture))
            is_cut = "e.parentElement.closest('.line > code, .tree summary')"  # these end in an ellipsis
            is_wide = f"e.getBoundingClientRect().right > {width} && e.checkVisibility() && !{is_cut}"
            wide = f"[...document.querySelectorAll('body *')].filter((e) => {is_wide})"
            assert not (found := self.js(wide + ".map((e) => e.tagName + '.' + e.className)")), f"{name} at {width} px: {found[:9]}"
            assert self.js(r"getComputedStyle(document.body).backgroundColor.match(/\d+/)[0] < 128") == (scheme == "dark")
        assert self.js("[window.ran, document.querySelector(':is(main, dialog, #toast, #account) :is(img, script)')]") == [None, None]
