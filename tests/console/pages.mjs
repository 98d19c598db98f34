// Pages of messages from many partitions: how many fetches they need, and that a time range is exact.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { inTab } from "./browser.mjs";
import { eventually, lazy, startCluster } from "./cluster.mjs";
import { idle, search } from "./messages.mjs";
import { exported } from "./records.mjs";
import { lines } from "./world.mjs";

const NOON = Date.UTC(2024, 4, 1, 12);

/** Its node has no follower and no other client, so all fetches are the console's. */
const alone = lazy(startCluster);

async function fetches(cluster) {
    const [, port] = /^http\.port=(\d+)/m.exec(readFileSync(join(cluster.home, ".local/node-1.properties"), "utf8"));
    const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    return Number(/requests_total{request="Fetch"} (\d+)/.exec(metrics)?.[1] ?? 0);
}

const exportedValues = async (tab) =>
    (await exported(tab, {}))
        .trim()
        .split("\n")
        .map((line) => Number(JSON.parse(line).payload))
        .sort((a, b) => a - b);

async function fewFetches(tab, cluster) {
    const all = Array.from({ length: 900 }, (_, n) => n);
    await cluster.run("topic create wide -p 60");
    await cluster.run(
        "produce wide -K :",
        lines(all.length, (n) => `key-${n}:${n}`),
    );
    for (const from of ["oldest", "newest"]) {
        const before = await fetches(cluster);
        await tab.go(`topics/wide?from=${from}`);
        await tab.page.reload();
        await tab.page.locator(".messages a .value").first().waitFor();
        assert.deepEqual(await exportedValues(tab), all);
        const made = (await fetches(cluster)) - before;
        assert.ok(made > 0 && made < 30, `${made} fetches from the ${from}`);
    }
}

/** Record n has the time NOON + n s. Each producer takes every fourth, in two runs that start in the middle. */
async function timeRange(tab, cluster) {
    const [total, since, until] = [2000, 700, 1300];
    const record = (n) => JSON.stringify({ key: `order-${n}`, value: `${n}`, timestamp: NOON + n * 1000 });
    const produce = (producer) =>
        cluster.run(
            "produce overlapping -J -X linger.ms=100 -X batch.size=2048",
            lines(total / 4, (i) => record((4 * i + producer + 400 * (producer + 1)) % total)),
        );
    await cluster.run("topic create overlapping -p 3 -c retention.ms=-1");
    await Promise.all([0, 1, 2, 3].map(produce));
    await tab.go("topics/overlapping");
    await search(tab, {
        "Start at": "time",
        "Time (UTC)": "2024-05-01T12:11:40",
        "Before (UTC)": "2024-05-01T12:21:40",
    });
    await eventually(async () => {
        const shown = (await tab.page.locator(".messages a .value").allTextContents()).map(Number);
        assert.ok(shown.length > 0 && shown.every((n) => n >= since && n < until), `${shown}`);
    });
    assert.deepEqual(
        await exportedValues(tab),
        Array.from({ length: until - since }, (_, i) => since + i),
    );
}

export const pageTests = {
    "a page fetches all partitions of a leader at once": inTab(alone, fewFetches),
    "a time range is exact with four producers out of order": inTab(idle, timeRange),
};
