// Every screen, on a cluster under load with a node killed.
import assert from "node:assert/strict";
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { inTab, SHOTS } from "./browser.mjs";
import { eventually, ROOT } from "./cluster.mjs";
import { movingWorld, troubledWorld, world } from "./world.mjs";

/** By name: the address, and text that shows that the screen has the cluster's real state. */
const SCREENS = {
    topics: ["topics", "page-views", "Under-replicated", "compacted", "30 d"],
    messages: ["topics/orders", "customer-", "Paused after 50"],
    message: ["topics/orders?message=0-0", "Partition 0, offset 0", '"currency"'],
    partitions: ["topics/orders/partitions", "not preferred", "6 partitions"],
    "hot-keys": ["topics/page-views/keys", "session-", "web-frontend"],
    "topic-groups": ["topics/orders/groups", "billing", "2 groups"],
    "topic-settings": ["topics/payments/settings", "This topic", "2592000000"],
    groups: ["groups", "fraud-check", "Stable", "Empty"],
    group: ["group?id=fraud-check", "orders", "Committed"],
    members: ["group?id=billing&tab=members", "billing-1", "orders: 0, 1, 2, 3, 4, 5"],
    queues: ["queues", "invoices", "1 queue"],
    queue: ["queue?id=invoices", "Dead letters", /^Offset \d$/],
    "queue-members": ["queue?id=invoices&tab=members", "invoicing-1", "invoices: 0, 1"],
    transactions: ["transactions", "shipping-1", "Ongoing", "shipments"],
    nodes: ["nodes", "Fenced", "Unsafe"],
    node: ["nodes/1", "1 disk", "Last scrub"],
    "node-down": ["nodes/3", "Node 3 is fenced"],
    "node-settings": ["nodes/2/settings?search=replication", "This node", "50000"],
    disks: ["disks", "Node 2", "Online"],
    quorum: ["quorum", "Controller 103", "Leader", "3 / 3"],
    events: ["events?search=node%203", /node 3/i],
    users: ["users", "alice", "SCRAM-SHA-512"],
    "acls-off": ["acls", "ACLs are off"],
    quotas: ["quotas", "user alice", "10.0 MiB/s", "25%"],
    clients: ["clients", "web-frontend"],
};
const REASSIGNMENTS = ["reassignments", "archive-0", /of 2\d\.\d MiB/, /^\d+ (h|min|s)/];

const visit = (name, [address, ...texts], getCluster = troubledWorld) =>
    inTab(getCluster, async (tab) => {
        await tab.go(address);
        for (const text of texts) await tab.see(text, tab.main);
        await tab.inspect(name);
    });

const PLOT_HISTORY_MS = 90_000;

const portrait = inTab(world, async (tab) => {
    await tab.go("");
    await tab.page.waitForTimeout(PLOT_HISTORY_MS);
    await tab.see("Healthy", tab.page.getByRole("heading", { level: 1 }));
    await tab.screenshot("readme");
    copyFileSync(join(SHOTS, "readme.png"), join(ROOT, "docs/images/console.png"));
});

export const screenTests = Object.fromEntries([
    ...(process.argv.includes("--readme") ? [["the picture for the manual", portrait]] : []),
    ...Object.entries(SCREENS).map(([name, screen]) => [name, visit(name, screen)]),
    ["reassignments", visit("reassignments", REASSIGNMENTS, movingWorld)],
]);

export const homeTests = {
    "the verdict names the dead node, and the plots move": inTab(movingWorld, async (tab) => {
        await tab.go("");
        await tab.see(/node 3 is fenced/i, tab.page.getByRole("heading", { level: 1 }));
        for (const text of ["2 / 3", "Work in progress", "page-views-", "fraud-check", "web-frontend"])
            await tab.see(text);
        const plot = () =>
            tab.page
                .locator("canvas")
                .first()
                .evaluate((canvas) => canvas.toDataURL());
        await tab.see(/[1-9][\d.]* KiB\/s/, tab.page.locator(".legend").first());
        const before = await plot();
        await eventually(async () => assert.ok((await plot()) !== before));
        await tab.inspect("home");
        await tab.page
            .getByRole("heading", { level: 1 })
            .getByRole("link", { name: /node 3/i })
            .click();
        await tab.see("Its disks are shown when it runs again");
    }),
};
