// Old data looks old: silent and slow controllers, lost servers, and the remedies of problems.
import assert from "node:assert/strict";
import { inTab } from "./browser.mjs";
import { eventually, lazy, startCluster } from "./cluster.mjs";

const STALE_WITHIN_MS = 5000;
/** The tests advance the page's paused clock by this much at a time. */
const STEP_MS = 100;

const three = lazy(async () => {
    const cluster = await startCluster("--controllers 3 --nodes 3");
    await cluster.run("topic create orders -p 3 -r 3");
    await cluster.run("topic create single -p 3 -r 1");
    return cluster;
});

/** Runs `test` while controller 101, which serves the console, is stopped with SIGSTOP. */
export async function whileStopped(cluster, test) {
    const { members } = JSON.parse(await cluster.run("dev status -o json"));
    const { pid } = members.find(({ id }) => id === 101);
    process.kill(pid, "SIGSTOP");
    try {
        await test();
    } finally {
        process.kill(pid, "SIGCONT");
    }
}

/** Advances the page's clock until `notice` is visible, and fails if the last response has become too old before. */
async function expectNoticeInTime(tab, notice) {
    let ageMs = 0;
    tab.page.on("response", () => {
        ageMs = 0;
    });
    for (; !(await notice.isVisible()); ageMs += STEP_MS) {
        assert.ok(ageMs < STALE_WITHIN_MS, `no notice appears within ${ageMs} ms of the last response`);
        await tab.page.clock.runFor(STEP_MS);
    }
}

async function stoppedController(tab, cluster) {
    const alert = tab.page.getByRole("alert");
    const consolesLoaded = tab.page.waitForResponse(/api\/v1\/quorum/);
    await tab.goPaused("", tab.main.getByText("The cluster is healthy"));
    await tab.see("3 / 3");
    await consolesLoaded;
    await whileStopped(cluster, async () => {
        await expectNoticeInTime(tab, alert.getByText("Controller 101, which serves this page, does not"));
        await tab.page.clock.resume();
        await tab.see("The cluster was healthy");
        assert.doesNotMatch(await tab.main.innerText(), /3 \/ 3/);
        assert.deepEqual(await alert.getByRole("link").allInnerTexts(), ["controller 102", "controller 103"]);
        const other = await alert.getByRole("link").first().getAttribute("href");
        assert.equal((await (await fetch(new URL("api/v1/session", other))).json()).controller_id, 102);
        await tab.inspect("stopped-controller");
    });
    await tab.see("The cluster is healthy");
    await alert.waitFor({ state: "detached" });
}

/** Delays the lists of topics on the page's paused clock. Other responses take no time on that clock. */
class SlowTopics {
    #nowMs = 0;
    #delayMs = 0;
    /** The time at which each delayed request is due. */
    #held = new Map();
    #inFlight = [];

    constructor(page) {
        this.page = page;
    }

    start = () =>
        this.page.route(/api\/v1/, (route) => {
            const delayMs = route.request().url().includes("/topics") ? this.#delayMs : 0;
            if (delayMs > 0) this.#held.set(route, this.#nowMs + delayMs);
            else this.#send(route);
        });

    /** Playwright sends the requests that are still held. */
    stop = () => this.page.unrouteAll();

    #send(route) {
        const finished = route.continue().then(async () => (await route.request().response()).finished());
        this.#held.delete(route);
        this.#inFlight.push(finished.catch(() => {})); // the end of the test aborts some
    }

    /** Counts how often the page turns stale or fresh while each list of topics takes `delayMs`. */
    async countChanges(delayMs, durationMs) {
        this.#delayMs = delayMs;
        let changes = 0;
        for (let stale = false, endMs = this.#nowMs + durationMs; this.#nowMs < endMs; this.#nowMs += STEP_MS) {
            for (const [route, dueMs] of this.#held) if (dueMs <= this.#nowMs) this.#send(route);
            await Promise.all(this.#inFlight.splice(0));
            await this.page.clock.runFor(STEP_MS);
            const shown = await this.page.getByText("This is the state of").isVisible();
            changes += Number(shown !== stale);
            stale = shown;
        }
        return changes;
    }
}

async function slowResponses(tab) {
    const slow = new SlowTopics(tab.page);
    await slow.start();
    await tab.goPaused("topics", tab.row("orders"));
    assert.equal(await slow.countChanges(1500, 8000), 0);
    assert.equal(await slow.countChanges(6000, 16_000), 1);
    await tab.see("The response is late");
    await tab.page.clock.resume();
    await tab.inspect("late-response");
    await slow.stop();
    await tab.page.getByText("This is the state of").waitFor({ state: "detached" });
}

async function remedies(tab, cluster) {
    await cluster.run("dev kill node 3");
    await cluster.run("dev kill controller 103");
    await tab.go("");
    await eventually(async () => {
        const { reasons } = await cluster.get("overview");
        assert.ok(reasons.length >= 4);
        const shown = await tab.main.locator(".verdict li").allInnerTexts();
        assert.equal(shown.length, reasons.length);
        for (const [i, { remedy }] of reasons.entries()) assert.ok(shown[i].includes(remedy), shown[i]);
    });
    await tab.inspect("remedies");
}

async function lostQuorum(tab, cluster) {
    await cluster.run("dev kill controller 102");
    await tab.go("quorum");
    await tab.see("No controller is active");
    await tab.see("Online", tab.row("Controller 101"));
    for (const id of [102, 103]) await tab.see("Unreachable", tab.row(`Controller ${id}`));
    await tab.see("1 / 3");
    await tab.inspect("quorum-lost");
}

// Each test leaves the cluster with fewer servers.
export const staleTests = {
    "a stopped controller is named within seconds, with links to the others": inTab(three, stoppedController),
    "slow responses do not make a view flicker": inTab(three, slowResponses),
    "each problem has its remedy beside it": inTab(three, remedies),
    "without a quorum, the controllers that are down are named": inTab(three, lostQuorum),
};
