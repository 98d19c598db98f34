// A link from a second cluster: its screens, a promotion, and a failover after the source is gone.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { inTab } from "./browser.mjs";
import { lazy, startCluster } from "./cluster.mjs";
import { lines } from "./world.mjs";

const mirrored = lazy(async () => {
    const [source, cluster] = [await startCluster(), await startCluster()];
    await source.run("topic create orders payments -p 2");
    await source.run("produce orders", lines(300, String));
    writeFileSync(join(cluster.home, ".local/links/old.properties"), `bootstrap.servers=${source.bootstrap}\n`);
    await cluster.run("mirror add old orders payments");
    await cluster.run("mirror status --wait");
    return Object.assign(cluster, { source });
});

async function mirrorIsMarked(tab) {
    await tab.go("topics");
    await tab.see("mirror", tab.row("orders"));
    await tab.go("topics/orders/settings?search=retention.ms");
    await tab.see("Follows the source");
    for (const label of ["Produce", "Add partitions"])
        assert.equal(await tab.button(label).getAttribute("aria-disabled"), "true");
    await tab.inspect("mirror-topic");
}

async function promoteOneTopic(tab, cluster) {
    await tab.go("mirrors/old?topic=payments");
    await tab.see("2 partitions");
    await tab.press("Promote");
    await tab.submit("Promote");
    await tab.toast("Promoted topic payments");
    await cluster.run("produce payments", "written here\n");
}

async function cutOver(tab, cluster) {
    await mirrorIsMarked(tab);
    await tab.go("mirrors");
    await tab.see("Caught up", tab.row("old"));
    await tab.inspect("mirrors");
    await tab.main.getByRole("link", { name: "old" }).click();
    for (const [verb, state] of Object.entries({ Pause: "Paused", Resume: "Caught up" })) {
        await tab.press(verb);
        await tab.submit(verb);
        await tab.see(state, tab.row("orders"));
    }
    await promoteOneTopic(tab, cluster);
    await cluster.source.run("produce payments -p 0", "forgotten\n");
    await cluster.run("mirror set old --rate none"); // a change of the link starts a comparison
    await tab.go("mirrors/old");
    await tab.see("stranded:payments-0");
    await tab.inspect("mirror-differences");
    await cluster.source.run("dev down");
    await tab.go("mirrors/old/partitions");
    await tab.see(/not mirroring/);
    await tab.inspect("mirror-stalled");
    assert.ok(!(await tab.main.textContent()).includes(cluster.source.bootstrap.split(":")[1]), "the source's port");
    await tab.press("Fail over");
    await tab.see("0 known records", tab.dialog);
    await tab.see("stranded:payments-0", tab.dialog);
    await tab.inspect("mirror-failover");
    await tab.submit("Fail over", { "Type the name to confirm": "old" });
    await cluster.run("produce orders", "written here\n");
    await tab.go("mirrors/old/settings");
    await tab.see("the link is sealed");
    await tab.inspect("mirror-settings");
}

export const mirrorTests = { "a link is paused, promoted in part and failed over": inTab(mirrored, cutOver) };
