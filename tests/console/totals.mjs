// Lists that must cover the whole cluster: a client's traffic to all nodes, and the disks of a node that is down.
import assert from "node:assert/strict";
import { inTab } from "./browser.mjs";
import { eventually, lazy, startCluster } from "./cluster.mjs";
import { lines } from "./world.mjs";

const three = lazy(() => startCluster("--controllers 1 --nodes 3"));

/** Writes about `rate` KiB a second to one partition, until the returned function is called. */
function produce(cluster, client, partition, rate) {
    const { stdin } = cluster.start(`produce spread -p ${partition} -X client.id=${client}`);
    const timer = setInterval(() => stdin.write(lines(rate / 5, () => "x".repeat(1023))), 200).unref();
    return () => {
        clearInterval(timer);
        stdin.end();
    };
}

async function clientTotals(tab, cluster) {
    await cluster.run("topic create spread -p 3 -r 1");
    const stops = [0, 1, 2].map((partition) => produce(cluster, "wide", partition, 100));
    stops.push(produce(cluster, "narrow", 0, 150));
    const leaders = async (rows) => (await rows.allInnerTexts()).slice(0, 2).map((text) => text.split(/\s/)[0]);
    await tab.go("");
    const ranking = tab.main.locator("section", { hasText: "Busiest clients" }).locator("li");
    await eventually(async () => assert.deepEqual(await leaders(ranking), ["wide", "narrow"]));
    await tab.go("clients");
    await eventually(async () => assert.deepEqual(await leaders(tab.row("")), ["wide", "narrow"]));
    await tab.inspect("client-totals");
    await tab.row("wide").getByRole("link").click();
    for (const node of [1, 2, 3]) await tab.see(`Node ${node}`, tab.row("wide"));
    await tab.inspect("client-connections");
    for (const stop of stops) stop();
}

async function fencedDisk(tab, cluster) {
    await tab.go("disks");
    await tab.see("Online", tab.row("Node 3"));
    await cluster.run("dev kill node 3");
    await eventually(async () => assert.equal((await cluster.get("nodes")).items[2].state, "down"));
    for (const text of ["Unknown", "node-3"]) await tab.see(text, tab.row("Node 3"));
    await tab.inspect("disks-unknown");
    // A controller that starts later has never seen the path.
    tab.expected = /net::ERR_|status of 503/;
    await cluster.run("dev restart controller 101");
    await tab.page.reload();
    await tab.see("Unknown", tab.row("Node 3"));
}

export const totalTests = {
    "clients are ranked by all their connections": inTab(three, clientTotals),
    "the disk of a fenced node is unknown": inTab(three, fencedDisk),
};
