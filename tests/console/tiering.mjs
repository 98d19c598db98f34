// A tiered topic: its figures, what its deletion promises, and the list of deleted topics. The copies of another.
import assert from "node:assert/strict";
import { inTab } from "./browser.mjs";
import { eventually, lazy, startCluster } from "./cluster.mjs";
import { lines } from "./world.mjs";

const tiered = lazy(async () => {
    const cluster = await startCluster("--tiered");
    await cluster.run("topic create orders -p 2 --config remote.storage.enable=true");
    await cluster.run("produce orders", lines(300, String));
    await eventually(async () => {
        const { topic } = await cluster.get("topics/orders");
        assert.deepEqual([topic.messages, topic.pending_bytes], [300, 0]);
    });
    return cluster;
});

const confirmed = (name) => ({ "Type the name to confirm": name });

async function deleteAndUndelete(tab, cluster) {
    tab.expected = /status of 404/; // a topic's page may reload just after the deletion
    await tab.go("");
    await tab.see("In the store");
    await tab.inspect("tiering-home");
    await tab.go("topics/orders/partitions");
    await tab.see("Pending");
    await tab.inspect("tiering-topic");
    await tab.press("Delete");
    await tab.see("It can be undeleted for", tab.dialog);
    await tab.inspect("tiering-delete");
    await tab.submit("Delete topic", confirmed("orders"));
    await tab.main.getByRole("link", { name: "1 deleted topic" }).click();
    await tab.see("300", tab.row("orders"));
    await tab.inspect("tiering-deleted");
    await tab.press("Undelete orders");
    await tab.submit("Undelete", { Name: "again" });
    await tab.toast("Undeleted topic again");
    assert.equal((await cluster.run("consume again --from beginning --exit")).trim().split("\n").length, 300);
    await tab.press("Delete");
    await tab.dialog.getByLabel("Erase it from the store at once").check();
    await tab.see("It cannot be undone", tab.dialog);
    await tab.submit("Delete topic", confirmed("again"));
    assert.ok((await cluster.get("deleted-topics")).items.every((topic) => topic.erasing));
}

async function emptyAndRestore(tab, cluster) {
    await cluster.run("topic create ledger -p 2 -c remote.backup.enable=true -c remote.backup.retention.ms=1d");
    await cluster.run("produce ledger", lines(70, String));
    await cluster.run("store backup"); // a partition without messages has no backup before the first interval ends
    await tab.go("topics/ledger");
    await tab.see("Last backup");
    await tab.press("Empty");
    await tab.see("They can be restored", tab.dialog);
    await tab.submit("Empty topic", confirmed("ledger"));
    await tab.toast("To get the messages back");
    await tab.go("topics/ledger/backups");
    const row = tab.main.getByRole("row").filter({ hasText: "empty-" });
    await row.first().waitFor();
    await tab.inspect("tiering-backups");
    await row.first().getByRole("button").click();
    await tab.see("A new topic gets the 70 offsets of empty-", tab.dialog);
    await tab.submit("Restore");
    await tab.toast("Topic ledger-old is being restored.");
    await cluster.run("status --wait");
    assert.equal((await cluster.run("consume ledger-old --from beginning --exit")).trim().split("\n").length, 70);
}

export const tieringTests = {
    "a topic is deleted, undeleted and erased": inTab(tiered, deleteAndUndelete),
    "an emptied topic is restored from the removal that its page lists": inTab(tiered, emptyAndRestore),
};
