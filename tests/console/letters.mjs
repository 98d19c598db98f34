// Dead letters in a topic that two queues share, and on a standby.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { inTab } from "./browser.mjs";
import { eventually, lazy, startCluster } from "./cluster.mjs";

const small = lazy(() => startCluster());

async function reject(cluster, queue, value) {
    const total = async () => (await cluster.run("consume dlq.mails -e")).length;
    const before = await total();
    await cluster.run(`produce ${queue}`, `${value}\n`);
    await cluster.run(`consume ${queue} --queue -c 1 --ack reject`);
    await eventually(async () => assert.ok((await total()) > before));
}

async function sharedTopic(tab, cluster) {
    for (const queue of ["mails", "faxes"]) await cluster.run(`queue create ${queue} -p 1`);
    await cluster.run("config set group faxes errors.deadletterqueue.topic.name=dlq.mails");
    for (const value of ["faxes-1", "mails-1", "faxes-2", "faxes-3", "mails-2"])
        await reject(cluster, value.split("-")[0], value);
    const discard = new URL("api/v1/queue/dead-letter?id=faxes&partition=0&offset=2", cluster.url);
    assert.ok((await fetch(discard, { method: "DELETE" })).ok);
    const dead = (queue) => tab.row(queue).locator("td").nth(5).innerText();
    const expectDead = (...counts) =>
        eventually(async () => assert.deepEqual([await dead("mails"), await dead("faxes")], counts));

    await tab.go("queues");
    await expectDead("2", "2");
    await tab.see(/^2 rejected$/, tab.row("mails"));
    await tab.inspect("queues-shared");
    await tab.press("Return the dead letters of mails");
    await tab.submit("Return");
    await tab.toast("Returned 2 dead letters, 0 remaining.");
    await expectDead("0", "2");
    assert.equal(await cluster.run("consume mails -e"), "mails-1\nmails-2\nmails-1\nmails-2\n");

    await tab.go("queue?id=faxes");
    await tab.see(/^2$/, tab.main.locator(".figures div", { hasText: "Dead letters" }));
    await tab.press("Return the dead letters of faxes");
    await tab.submit("Return");
    assert.equal(await cluster.run("consume faxes -e"), "faxes-1\nfaxes-2\nfaxes-3\nfaxes-1\nfaxes-3\n");
}

const standby = lazy(async () => {
    const [source, cluster] = [await startCluster(), await startCluster()];
    await source.run("queue create mails -p 1");
    await reject(source, "mails", "hello");
    writeFileSync(join(cluster.home, ".local/links/old.properties"), `bootstrap.servers=${source.bootstrap}\n`);
    await cluster.run("mirror add old mails dlq.mails");
    await cluster.run("mirror status --wait");
    return cluster;
});

async function noReturnOnStandby(tab) {
    const expectRefused = async (label) =>
        assert.match((await tab.button(label).getAttribute("title")) ?? "", /read-only mirror/);
    await tab.go("queues");
    await expectRefused("Return the dead letters of mails");
    await tab.go("topics/dlq.mails?message=0-0");
    for (const label of ["Discard", "Edit and return"]) await expectRefused(label);
}

export const letterTests = {
    "queues that share a dead-letter topic count and return their own letters": inTab(small, sharedTopic),
    "a standby returns no dead letters": inTab(standby, noReturnOnStandby),
};
