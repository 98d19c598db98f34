// The plots of a group, a queue, a topic and a disk: their values, gaps, bounds, and who may see them.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { inTab } from "./browser.mjs";
import { eventually, lazy, startCluster } from "./cluster.mjs";
import { whileStopped } from "./stale.mjs";
import { lines } from "./world.mjs";

const SERIES_MAX = 4096;

const small = lazy(() => startCluster());
const plot = (tab, title) =>
    tab.main.locator("section", { has: tab.page.getByRole("img", { name: `Plot: ${title}` }) });

async function fourPages(tab, cluster) {
    await cluster.run("topic create parcels -p 1");
    await cluster.run("produce parcels", lines(50, String));
    await cluster.run("consume parcels -G couriers -c 8");
    await cluster.run("queue create mails -p 1");
    await cluster.run("produce mails", lines(3, String));
    await cluster.run("produce mails --delay 1d", "reminder\n");
    await tab.go("group?id=couriers");
    await tab.see(/^42$/, plot(tab, "Lag"));
    await cluster.run("produce parcels", lines(100, String));
    await tab.see(/^142$/, plot(tab, "Lag"));
    await tab.inspect("group-history");

    await tab.go("queue?id=mails");
    await tab.see(/^4$/, plot(tab, "Unfinished jobs"));
    await tab.inspect("queue-history");

    const { stdin } = cluster.start("produce parcels");
    const timer = setInterval(() => stdin.write(lines(10, String)), 200).unref();
    await tab.go("topics/parcels");
    await tab.see(/^[1-9][\d.]+\/s$/, plot(tab, "Traffic"));
    await tab.inspect("topic-history");
    clearInterval(timer);

    // A node needs minutes for a forecast.
    await tab.page.route(/api\/v1\/disks\?/, async (route) => {
        const json = await (await route.fetch()).json();
        await route.fulfill({ json: { ...json, items: json.items.map((disk) => ({ ...disk, full_in_ms: 90_000 })) } });
    });
    await tab.go("disks");
    await tab.see("1 min 30 s", tab.row("Node 1"));
    await tab.inspect("disks-forecast");
    await tab.row("Node 1").getByRole("link", { name: "node-1" }).click();
    for (const text of [/^[\d.]+ [MGT]iB$/, "full in 1 min 30 s"]) await tab.see(text, plot(tab, "Free space"));
    await tab.inspect("disk-history");
    await tab.page.unrouteAll({ behavior: "ignoreErrors" });
}

/** Runs in the page. Counts the separate pieces of the first line, by the columns of pixels that have its colour. */
function countPieces(canvas) {
    const { data, width } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
    const drawn = new Set();
    for (let at = 0; at < data.length; at += 4) {
        if (data[at] < 40 && data[at + 2] > 110 && data[at + 3] > 60) drawn.add((at / 4) % width);
    }
    return [...drawn].filter((x) => !drawn.has(x - 1)).length;
}

async function gapInPlot(tab, cluster) {
    tab.expected = /willReadFrequently/;
    const pieces = () => plot(tab, "Messages").locator("canvas").evaluate(countPieces);
    await tab.go("");
    await eventually(async () => assert.ok((await cluster.get("series")).time.length > 5));
    assert.equal(await pieces(), 1);
    await whileStopped(cluster, () => sleep(7000));
    await eventually(async () => assert.equal(await pieces(), 2));
    await tab.inspect("plot-gap");
}

async function manySubjects(tab, cluster) {
    const names = Array.from({ length: SERIES_MAX + 4 }, (_, i) => `t${10_000 + i}`);
    await cluster.run(["topic", "create", ...names, "-p", "1"]);
    const points = async (name) => (await cluster.get(`topics/${name}/history`)).time.length;
    await eventually(async () => assert.ok((await points(names[0])) > 1));
    assert.equal(await points(names.at(-1)), 0);
    await tab.go(`topics/${names.at(-1)}`);
    await tab.see("0/s", plot(tab, "Traffic"));
    assert.ok((await points(names[0])) > 2);
}

async function rights(tab, cluster) {
    const headers = { Authorization: `Basic ${btoa("ana:her-password")}` };
    const get = (path) => fetch(new URL(`api/v1/${path}`, cluster.url), { headers });
    const lags = async () => (await (await get("group/history?id=shop.billing")).json()).values;
    await cluster.run("user create ana", "her-password\n");
    await cluster.run("acl add ana team topic:shop.*");
    await cluster.run("topic create shop.orders salaries -p 1");
    await cluster.run("produce shop.orders", lines(8, String));
    await cluster.run("produce salaries", lines(101, String));
    await cluster.run("consume shop.orders -G shop.billing -c 1");
    await tab.go("group?id=shop.billing");
    await tab.fill({ User: "ana", Password: "her-password" }, tab.main);
    await tab.press("Log in");
    await tab.see(/^7$/, plot(tab, "Lag"));
    for (const path of ["topics/salaries/history", "group/history?id=hr", "disks/history?node=1&path=x"])
        assert.equal((await get(path)).status, 403, path);

    await cluster.run("consume salaries -G shop.billing -c 1");
    await eventually(async () => assert.deepEqual(await lags(), []));
    await tab.see("The lag leaves out the topics that you may not describe");
    await cluster.run("group delete-offsets shop.billing salaries --yes");
    await eventually(async () => assert.deepEqual([...new Set(await lags())], [7]));
}

export const historyTests = {
    "the pages of a group, a queue, a topic and a disk have a plot": inTab(small, fourPages),
    "a time without samples is a gap": inTab(startCluster, gapInPlot),
    "beyond the bound, a topic gets its series when it is viewed": inTab(startCluster, manySubjects),
    "a user sees no values of hidden topics": inTab(() => startCluster("--secure"), rights),
};
