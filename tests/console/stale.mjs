// Old data looks old: silent and slow controllers, lost servers, and the remedies of problems.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { inTab } from "./browser.mjs";
import { eventually, lazy, startCluster } from "./cluster.mjs";

/** Five seconds, and one for a busy machine. */
const STALE_WITHIN_MS = 6000;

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

async function stoppedController(tab, cluster) {
    const alert = tab.page.getByRole("alert");
    await tab.go("");
    await tab.see("The cluster is healthy");
    await tab.see("3 / 3");
    await whileStopped(cluster, async () => {
        await alert.getByText("Controller 101, which serves this page, does not").waitFor({ timeout: STALE_WITHIN_MS });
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

/** Counts how often the page turns stale or fresh while each list of topics takes `delayMs`. */
async function changesWhileSlow(tab, delayMs, durationMs) {
    await tab.page.route(/api\/v1\/topics/, (route) => sleep(delayMs).then(() => route.continue().catch(() => {})));
    let changes = 0;
    for (let stale = false, end = Date.now() + durationMs; Date.now() < end; await sleep(50)) {
        const now = await tab.page.getByText("This is the state of").isVisible();
        changes += Number(now !== stale);
        stale = now;
    }
    return changes;
}

async function slowResponses(tab) {
    await tab.go("topics");
    await tab.row("orders").waitFor();
    assert.equal(await changesWhileSlow(tab, 1500, 8000), 0);
    assert.equal(await changesWhileSlow(tab, 6000, 16_000), 1);
    await tab.see("The response is late");
    await tab.inspect("late-response");
    await tab.page.unrouteAll();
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
