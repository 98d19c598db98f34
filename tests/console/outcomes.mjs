// Changes that succeed only in part say so: promotions, deletions and undeletions. Restoring from a time.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { inTab } from "./browser.mjs";
import { eventually, lazy, startCluster } from "./cluster.mjs";
import { lines } from "./world.mjs";

const confirmed = (name) => ({ "Type the name to confirm": name });

async function deletedAtSource(tab, cluster) {
    const source = await startCluster();
    tab.expected = /status of 409/;
    await source.run("topic create orders payments refunds -p 1");
    for (const [link, topics] of Object.entries({ some: "orders payments", all: "refunds" })) {
        writeFileSync(join(cluster.home, `.local/links/${link}.properties`), `bootstrap.servers=${source.bootstrap}\n`);
        await cluster.run(`mirror add ${link} ${topics}`);
    }
    await cluster.run("mirror status --wait");
    await source.run("topic delete payments refunds --yes");

    await tab.go("mirrors/some");
    await tab.see("Deleted at the source", tab.row("payments"));
    await tab.page.reload();
    await tab.press("Promote");
    await tab.see("This makes 1 mirror writable", tab.dialog);
    await tab.inspect("outcomes-promote");
    await tab.submit("Promote");
    await tab.toast("The source has deleted 1 topic", "warn");

    await tab.go("mirrors");
    await tab.see("Deleted at the source", tab.row(/^all/));
    await tab.go("mirrors/all");
    await tab.press("Promote");
    await tab.press("Promote", tab.dialog);
    await tab.see("Nothing was promoted", tab.dialog);
}

const tiered = lazy(() => startCluster("--tiered"));

async function backedUp(cluster, topic) {
    await cluster.run(`topic create ${topic} -p 1 -c remote.backup.enable=true`);
    await cluster.run(`produce ${topic}`, lines(100, String));
    await cluster.run("store backup");
}

async function restoreFromTime(tab, cluster) {
    await backedUp(cluster, "journal");
    const second = Math.ceil(Date.now() / 1000) * 1000;
    await eventually(() => assert.ok(Date.now() > second));
    await cluster.run("produce journal", lines(50, String));
    await cluster.run("store backup");
    await tab.go("topics/journal/backups");
    await tab.see("Kept until");
    await tab.inspect("outcomes-backups");
    await tab.press("Restore from a time");
    await tab.fill({
        "Before (UTC)": new Date(second).toISOString().slice(0, 19).replace(/:00$/, ""),
        Name: "earlier",
    });
    await tab.inspect("outcomes-restore-time");
    await tab.press("Find backup");
    await tab.see("A new topic gets the 100 offsets", tab.dialog);
    await tab.submit("Restore");
    await cluster.run("status --wait");
    assert.equal(await cluster.run("consume earlier -e"), lines(100, String));
}

/** A tiered topic has no backups, so the store cannot return its messages. */
async function emptyWithWarning(tab, cluster) {
    await cluster.run("topic create drafts -p 1 -c remote.storage.enable=true");
    await cluster.run("produce drafts", lines(100, String));
    await tab.go("topics/drafts");
    await tab.press("Empty");
    await tab.submit("Empty topic", confirmed("drafts"));
    await tab.toast("The store may lack some of its messages", "warn");
}

async function undeleteWithoutLastBackup(tab, cluster) {
    await backedUp(cluster, "notes");
    await cluster.run("topic set notes remote.backup.enable=false");
    await cluster.run("produce notes", lines(100, String));
    await cluster.run("topic delete notes --yes");
    await tab.go("deleted-topics");
    await tab.press("Undelete notes");
    await tab.inspect("outcomes-undelete");
    await tab.press("Undelete", tab.dialog);
    await tab.toast("backup before the deletion of notes was not complete");
}

/** The controller's file has the default interval of an hour. */
const briefBackups = () => startCluster("--tiered --set remote.backup.topic.interval.ms=60000");

async function keptUntil(tab, cluster) {
    await backedUp(cluster, "brief");
    await cluster.run("topic set brief remote.backup.retention.ms=0");
    await cluster.run("produce brief", "later\n");
    await cluster.run("store backup");
    await tab.go("topics/brief/backups");
    const cells = tab.main.getByRole("row").filter({ has: tab.page.getByRole("cell", { name: "100", exact: true }) });
    const until = Date.parse(await cells.first().getByRole("cell").nth(4).textContent());
    assert.ok(until <= Date.now() + 60_000, `kept until ${new Date(until).toISOString()}`);
}

export const outcomeTests = {
    "a backup is promised only as long as the nodes keep it": inTab(briefBackups, keptUntil),
    "a promotion names the topics that the source has deleted": inTab(
        () => startCluster("--set mirror.topics.interval.ms=500"),
        deletedAtSource,
    ),
    "a topic is restored from a time": inTab(tiered, restoreFromTime),
    "emptying with a warning closes its dialog": inTab(tiered, emptyWithWarning),
    "an undeletion warns of an incomplete backup": inTab(tiered, undeleteWithoutLastBackup),
};
