// Chromium, and the checks that every view must pass: no console error, no foreign request, no finding of axe-core.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import axe from "axe-core";
import { chromium } from "playwright-core";
import { eventually, lazy, ROOT, TIMEOUT_MS } from "./cluster.mjs";

export const SHOTS = join(ROOT, "build/console");
export const WIDE = { width: 1280, height: 800 };
export const NARROW = { width: 400, height: 800 };

const option = (name) => process.argv.includes(name);
let launched;

// The full browser renders its own toolbars for every test, even when it is headless, which doubles the CPU time.
const browser = lazy(async () => {
    const onPath = process.env.PATH.split(delimiter).map((folder) => join(folder, "chromium-headless-shell"));
    const executablePath = process.env.CHROMIUM ?? onPath.find((path) => existsSync(path));
    assert.ok(executablePath, "chromium-headless-shell is missing: deploy/packages.sh extended installs it");
    launched = await chromium.launch({ executablePath, args: ["--disable-gpu", "--disable-quic"] });
    return launched;
});

export const closeBrowser = () => launched?.close();

/** A browser tab on one cluster's console. */
class Tab {
    problems = [];
    /** The toasts that have appeared and that `toast` has not yet found, oldest first. */
    toasts = [];
    /** Matches the console errors that the test provokes: Chromium logs every response that is an error. */
    expected = /^$/;

    constructor(page, cluster) {
        Object.assign(this, { page, cluster, main: page.locator("main"), dialog: page.getByRole("dialog") });
        page.on("console", (message) => {
            if (!["error", "warning"].includes(message.type()) || this.expected.test(message.text())) return;
            this.problems.push(`${message.text()} ${message.location().url}`);
        });
        page.on("pageerror", (error) => this.problems.push(error.stack));
        page.on("dialog", (dialog) => {
            this.problems.push(`a script opened a dialog: ${dialog.message()}`);
            dialog.dismiss();
        });
        page.on("request", (request) => {
            if (new URL(request.url()).origin !== new URL(cluster.url).origin) this.problems.push(request.url());
        });
    }

    go = (address) => this.page.goto(new URL(`#/${address}`, this.cluster.url).href);
    /** Waits for visible text outside a toast; a string may be part of an element's text. */
    see = (text, within = this.page) =>
        within
            .getByText(text)
            .and(this.page.locator(":not(.toast, .toast *)"))
            .filter({ visible: true })
            .first()
            .waitFor();
    button = (name, within = this.page) => within.getByRole("button", { name, exact: true }).first();
    press = (name, within) => this.button(name, within).click();
    row = (text) => this.main.locator("tbody tr").filter({ hasText: text });

    /**
     * Waits for a toast that contains `text`, and drops it and the earlier ones from the list. The page itself reports
     * each toast, because on a busy machine one can expire before the test looks for it.
     */
    toast = (text, tone) =>
        eventually(() => {
            const index = this.toasts.findIndex((one) => one.text.includes(text) && (!tone || one.tone === tone));
            assert.ok(index >= 0, `no toast says "${text}"; there were ${JSON.stringify(this.toasts)}`);
            this.toasts.splice(0, index + 1);
        });

    /**
     * Opens `address` with the page's clock paused, and advances the clock until `locator` is visible. A test of a
     * duration uses that clock, so its result does not depend on the speed of the machine.
     */
    async goPaused(address, locator) {
        const { clock } = this.page;
        await clock.install({ time: 0 });
        await clock.pauseAt(Date.now());
        await this.go(address);
        await eventually(async () => {
            await clock.runFor(50);
            assert.ok(await locator.isVisible(), `${locator} is not visible`);
        });
    }

    async fill(fields, within = this.dialog) {
        for (const [label, value] of Object.entries(fields)) {
            const field = within.getByLabel(label, { exact: true });
            if (await field.evaluate((element) => element.tagName === "SELECT")) await field.selectOption(value);
            else await field.fill(value);
        }
    }

    /** Fills the open dialog, submits it, and waits until it has closed. */
    async submit(verb, fields = {}) {
        await this.fill(fields);
        await this.press(verb, this.dialog);
        await this.dialog.waitFor({ state: "detached" });
    }

    /**
     * Checks that the present view fits when it is wide and light, and when it is narrow and dark. A scan by axe-core
     * is expensive, so the view's name selects one of the two for it, unless all looks were asked for.
     */
    async inspect(name) {
        const looks = [
            [WIDE, "light"],
            [NARROW, "dark"],
        ];
        if (option("--both-themes")) looks.push([WIDE, "dark"], [NARROW, "light"]);
        await this.page.locator(".loading").waitFor({ state: "detached" });
        if (!(await this.page.evaluate("'axe' in window"))) await this.page.evaluate(axe.source);
        for (const [index, [size, colorScheme]] of looks.entries()) {
            const expectNone = async (find) => {
                const findings = await this.page.evaluate(find);
                assert.deepEqual(findings, [], `${name} at ${size.width} px, ${colorScheme}: ${findings.join("\n")}`);
            };
            await this.look(size, colorScheme);
            // The plots take their new width some frames after the window.
            await eventually(() => expectNone(findOverflows));
            if (option("--both-themes") || index === name.length % 2) await expectNone(findViolations);
            await this.screenshot(`${name}-${size.width}-${colorScheme}`, (await this.dialog.count()) === 0);
        }
        await this.look(WIDE, "light");
    }

    async look(size, colorScheme) {
        await this.page.setViewportSize(size);
        await this.page.emulateMedia({ colorScheme });
    }

    /** Saves a screenshot if screenshots were asked for. */
    async screenshot(name, fullPage) {
        if (option("--screenshots") || option("--readme")) await this.saveScreenshot(name, fullPage);
    }

    // Hiding the caret would inject a style sheet, which the content security policy reports as an error.
    saveScreenshot = (name, fullPage) =>
        this.page.screenshot({ path: join(SHOTS, `${name}.png`), fullPage, caret: "initial" });
}

/** Runs in the page. Findings of any impact count, not only serious ones. */
async function findViolations() {
    const { violations } = await window.axe.run({ resultTypes: ["violations"] });
    return violations.map(({ id, nodes: [first] }) => `${id}: ${first.html} ${first.failureSummary}`);
}

/** Runs in the page, before its scripts. */
function watchToasts() {
    let previous;
    new MutationObserver(() => {
        const toast = document.querySelector(".toast");
        const shown = toast && { text: toast.textContent, tone: toast.classList[1] };
        if (shown && JSON.stringify(shown) !== JSON.stringify(previous)) window.reportToast(shown);
        previous = shown;
    }).observe(document, { subtree: true, childList: true, characterData: true });
}

/** Runs in the page. */
const findOverflows = () =>
    [document.documentElement, ...document.querySelectorAll("dialog, .card")]
        .filter((element) => element.scrollWidth > element.clientWidth)
        .map((element) => `${element.tagName}.${element.className} overflows`);

/** A test that gets a fresh tab, with no cookie, on the cluster that `getCluster` returns. */
export const inTab = (getCluster, test) => async () => {
    const cluster = await getCluster();
    const context = await (await browser()).newContext({ viewport: WIDE, timezoneId: "UTC", locale: "en-US" });
    context.setDefaultTimeout(TIMEOUT_MS);
    if (option("--local-bundle")) {
        const file = (route) => join(ROOT, "controller/console/web/dist", new URL(route.request().url()).pathname);
        await context.route(/\/console\.(js|css)$/, (route) => route.fulfill({ path: file(route) }));
    }
    const tab = new Tab(await context.newPage(), cluster);
    await tab.page.exposeFunction("reportToast", (toast) => void tab.toasts.push(toast));
    await tab.page.addInitScript(watchToasts);
    try {
        await test(tab, cluster);
        assert.deepEqual(tab.problems, []);
    } catch (error) {
        await tab.saveScreenshot(`failed-${Date.now()}`);
        error.stack += tab.problems.map((problem) => `\nin the browser: ${problem}`).join("");
        throw error;
    } finally {
        await context.close();
    }
};
