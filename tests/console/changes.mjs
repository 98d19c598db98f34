// Changes made in the console, each confirmed by the command line.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { inTab } from "./browser.mjs";
import { eventually, startCluster } from "./cluster.mjs";
import { lines, world } from "./world.mjs";

/** For this long after a preview, the form does not apply it. */
const READING_MS = 500;

const says = (cluster, command, pattern) => eventually(async () => assert.match(await cluster.run(command), pattern));
const omits = (cluster, command, pattern) =>
    eventually(async () => assert.doesNotMatch(await cluster.run(command), pattern));

async function topicLife(tab, cluster) {
    tab.expected = /status of 40[049]/;
    await tab.go("topics");
    await tab.press("Create topic");
    await tab.fill({ Name: "orders" });
    await tab.press("Create topic", tab.dialog);
    await tab.see("TOPIC_ALREADY_EXISTS", tab.dialog);
    await tab.inspect("create-topic");
    await tab.submit("Create topic", { Name: "scratch", Partitions: "2", Settings: "retention.ms=3600000" });
    await tab.see("Produce one to see it here");
    await says(cluster, "config get topic scratch", /retention\.ms +topic +3600000/);

    await tab.press("Add partitions");
    await tab.submit("Add partitions", { "New total": "4" });
    await eventually(() => cluster.run("consume scratch -p 3 -e"));

    await tab.go("topics/scratch/settings");
    await tab.press("Edit retention.ms");
    await tab.submit("Save", { "retention.ms": "9007199254740993" });
    await says(cluster, "config get topic scratch", /9007199254740993/);
    await tab.press("Reset retention.ms");
    await tab.press("Reset", tab.dialog);
    await tab.see(/-> 7 days \(default\)\. Records older than 7 days will be deleted/, tab.dialog);
    await tab.inspect("reset-retention");
    await says(cluster, "config get topic scratch", /9007199254740993/);
    await tab.submit("Reset and delete records");
    await omits(cluster, "config get topic scratch", /9007199254740993/);

    await tab.press("Delete");
    await tab.see("Delete topic scratch?");
    await tab.fill({ "Type the name to confirm": "scratc" });
    assert.ok(await tab.button("Delete topic", tab.dialog).isDisabled());
    await tab.inspect("delete-topic");
    await tab.submit("Delete topic", { "Type the name to confirm": "scratch" });
    await tab.row("orders").waitFor();
    await omits(cluster, "topic ls", /scratch/);
}

async function produce(tab, cluster) {
    await tab.go("topics/customers");
    await tab.press("Produce");
    await tab.fill({ Key: "ada", Value: '{"name": "Ada"}', Headers: "origin=console\nx=a=b", Partition: "2" });
    await tab.inspect("produce");
    await tab.submit("Produce");
    await tab.toast("Produced to partition 2 at offset 0");
    await tab.see('{"name": "Ada"}', tab.main);
    await tab.press("Produce");
    await tab.dialog.getByLabel("Null value").check();
    await tab.submit("Produce", { Key: "YWRh", Encoding: "base64", Partition: "2" });
    const read = await cluster.run(["consume", "customers", "-p", "2", "-e", "-Z", "-f", "%k|%s|%h\n"]);
    assert.equal(read, 'ada|{"name": "Ada"}|origin=console,x=a=b\nada|NULL|\n');
}

/** A toast appears within a frame of the moment at which the previous one expires. */
async function toastStays(tab) {
    const { clock } = tab.page;
    await tab.goPaused("topics/customers", tab.button("Empty"));
    const toast = tab.page.locator(".toast");
    const show = () => tab.button("Empty").dispatchEvent("click");
    await show();
    const lifeMs = 4000 + 40 * (await toast.textContent()).length;
    for (const laterMs of [-1, 4, 8, 12, 16]) {
        await clock.runFor(lifeMs + laterMs);
        await show();
        await clock.runFor(lifeMs - 1);
        assert.equal(await toast.count(), 1);
        await clock.runFor(100);
        assert.equal(await toast.count(), 0);
        await show();
    }
}

async function queueLife(tab, cluster) {
    await cluster.run("queue create chores -p 1");
    await cluster.run("produce chores", lines(10, String));
    await cluster.run("consume chores --queue -c 3 --ack reject");
    await tab.go("groups");
    await tab.row("chores").getByRole("link").first().click();
    const figure = (label) => tab.page.locator(".figures > div", { hasText: label });
    await tab.see(/^7$/, figure("Waiting"));
    await tab.see(/^3$/, figure("Dead letters"));
    await tab.page.getByRole("link", { name: "Settings" }).click();
    await tab.see("dlq.chores", tab.row("errors.deadletterqueue.topic.name"));
    await tab.press("Reset offsets");
    await tab.press("Preview");
    await tab.see("read 3 records again");
    await sleep(READING_MS);
    await tab.submit("Reset offsets");
    await tab.see(/^10$/, figure("Waiting"));
    await says(cluster, "group lag chores", /chores +0 +0 +10 +10/);

    tab.expected = /status of 404/;
    await tab.press("Delete");
    await tab.submit("Delete group");
    await omits(cluster, "queue ls", /chores/);
    await cluster.run("topic delete chores dlq.chores --yes");
}

/** The move rate is so low that the steps outlast the test. */
async function balancerSteps(tab, cluster) {
    await cluster.run("topic create spread -p 4 -r 1");
    await cluster.run(
        "produce spread -K |",
        lines(16_000, (n) => `${n}|${".".repeat(1000)}`),
    );
    await tab.go("balancer");
    await tab.see("No steps");
    await cluster.run("config set cluster balance.mode=full balance.move.rate=16");
    await cluster.run("dev add node");
    await tab.see("Balancing");
    await tab.see(/^The node/, tab.row("spread-").first());
    await tab.inspect("balancer");
    await cluster.run("balance pause");
    await tab.see("Paused");
}

const quickBalancer = () =>
    startCluster(
        ["interval.ms=500", "load.window.ms=500", "heal.delay.ms=1s", "disk.max.percent=100"]
            .map((setting) => `--set-controller balance.${setting}`)
            .join(" "),
    );

async function resetAppliesItsPreview(tab, cluster) {
    await cluster.run("topic create bound -p 2");
    await cluster.run("produce bound -p 0", lines(10, String));
    await cluster.run("group seek binder bound --offsets 0=5 --yes");
    const committed = async () => (await cluster.get("group/offsets?id=binder")).items[0].committed;
    const preview = async (text) => {
        await tab.press("Preview");
        await tab.see(text);
        await sleep(READING_MS);
    };
    await tab.go("group?id=binder");
    await tab.press("Reset offsets");
    await tab.fill({ "Reset to": "latest", Topic: "bound" });
    await preview(/skip (at least )?5 records/);
    await cluster.run("group seek binder bound --offsets 0=7 --yes");
    tab.expected = /status of 409/;
    await tab.button("Reset offsets", tab.dialog).click();
    await tab.see("have changed since the preview", tab.dialog);
    await preview(/skip (at least )?3 records/);
    await cluster.run("produce bound -p 0", lines(1000, String));
    await tab.submit("Reset offsets");
    assert.equal(await committed(), 10);
    await tab.go("topics");
    await cluster.run("group delete binder --yes");
    await cluster.run("topic delete bound --yes");
}

async function resetAndDelete(tab, cluster) {
    await cluster.run("topic create replay -p 1");
    await cluster.run("produce replay", lines(100, String));
    await cluster.run("consume replay -G replayer -e");
    const committed = async () => (await cluster.get("group/offsets?id=replayer")).items[0].committed;
    await tab.go("group?id=replayer");
    await tab.press("Reset offsets");
    await tab.press("Preview");
    await tab.see("read 100 records again and skip 0");
    await tab.fill({ "Reset to": "offset", Offset: "5000" });
    await tab.press("Preview");
    await tab.see("In 1 partition the offset is beyond the end of the log");
    await tab.fill({ "Reset to": "shift", Records: "-30" });
    assert.equal(await tab.button("Reset offsets", tab.dialog).count(), 0, "a changed form needs a new preview");
    await tab.press("Preview");
    await tab.see("read 30 records again and skip 0");
    await tab.inspect("reset");
    assert.equal(await committed(), 100);
    await sleep(READING_MS);
    await tab.submit("Reset offsets");
    await tab.page.evaluate(() => localStorage.clear());
    await tab.page.reload();
    await tab.press("Undo the reset");
    await tab.see("read 0 records again and skip 30", tab.dialog);
    await tab.inspect("undo-reset");
    await tab.submit("Return to them");
    assert.equal(await committed(), 100);
    await cluster.run("group seek --offsets 0=70 replayer replay --yes");
    assert.equal(
        await cluster.run("consume replay -G replayer -e"),
        lines(30, (n) => 70 + n),
    );

    tab.expected = /status of 404/;
    await tab.page.locator("button:not([aria-disabled])", { hasText: /^Delete$/ }).click();
    await tab.see("Delete group replayer?");
    await tab.submit("Delete group");
    await omits(cluster, "group ls", /replayer/);
    await tab.go("events?search=replayer");
    await tab.see("was reset in partition 0 of replay from offset 100 to offset 70");
    await tab.row("offset 100 to offset 70").getByText("Details").first().click();
    await tab.see("partition: 0, offset: 70, former offset: 100");
    await tab.inspect("events-of-a-group");
    await cluster.run("topic delete replay --yes");
}

async function abandonedTopic(tab, cluster) {
    await cluster.run("consume payments -G auditing -c 5");
    const member = cluster.start("consume customers -G auditing");
    await eventually(async () => assert.ok((await cluster.get("group?id=auditing")).members[0].assignment[0]));
    await tab.go("group?id=auditing");
    await tab.press("Delete offsets");
    assert.deepEqual(await tab.dialog.locator("option").allTextContents(), ["payments"]);
    await tab.inspect("delete-offsets");
    await tab.submit("Delete offsets");
    await omits(cluster, "group lag auditing", /payments/);
    member.kill("SIGINT");
    await eventually(() => cluster.run("group delete auditing --yes"));
}

async function activeGroup(tab) {
    await tab.go("group?id=billing");
    await tab.see("Stable");
    await tab.press("Reset offsets");
    await tab.press("Preview");
    await tab.see("It has members: stop its consumers");
    assert.equal(await tab.button("Reset offsets", tab.dialog).count(), 0);
}

const twoNodes = () => startCluster("--controllers 1 --nodes 2");

async function moveAndStop(tab, cluster) {
    await cluster.run("topic create moving -p 1 -r 1 -c min.insync.replicas=1");
    await cluster.run(
        "produce moving -X batch.size=16384",
        lines(4000, (n) => `${n}`.padEnd(1000, ".")),
    );
    await cluster.run("config set topic moving follower.replication.throttled.replicas=*");
    const [{ leader }] = (await cluster.get("topics/moving/partitions")).items;
    const target = 3 - leader;
    await tab.go(`nodes/${target}/settings?search=follower.replication.throttled.rate`);
    await tab.press("Edit follower.replication.throttled.rate");
    await tab.submit("Save", { "follower.replication.throttled.rate": "1000" });
    await says(cluster, `config get node ${target}`, /throttled\.rate .* 1000$/m);

    await tab.go("topics/moving/partitions");
    await tab.press("Move partition 0");
    await tab.submit("Start reassignment", { Replicas: String(target) });
    await says(cluster, "move status", /moving/);
    await tab.go("reassignments");
    await tab.press("Stop moving-0");
    await tab.submit("Stop moving");
    await tab.see("No reassignments");
    await omits(cluster, "move status", /moving/);
}

async function fewerReplicas(tab) {
    await tab.go("topics/orders/partitions");
    await tab.press("Move partition 0");
    await tab.fill({ Replicas: "1" });
    await tab.see("lowers the number of replicas from 3 to 1");
    await tab.button("Remove replicas", tab.dialog).waitFor();
}

async function quotas(tab, cluster) {
    await tab.go("quotas");
    await tab.press("Set quota");
    await tab.fill({ User: "bob", "Client id": "*", Produce: "fast" });
    await tab.press("Save quota");
    await tab.see("is not a positive amount");
    await tab.inspect("set-quota");
    await tab.submit("Save quota", { Produce: "2 MiB" });
    await says(cluster, "quota ls user:bob -o json", /2097152/);
    await tab.press("Edit user bob with each client id");
    await tab.submit("Save quota", { Produce: "", Fetch: "3MB/s" });
    await says(cluster, "quota ls user:bob -o json", /3000000/);
    await omits(cluster, "quota ls user:bob -o json", /2097152/);
    await tab.press("Remove user bob with each client id");
    await tab.submit("Remove quotas");
    await omits(cluster, "quota ls", /bob/);
}

export const changeTests = {
    "create, grow, alter and delete a topic": inTab(world, topicLife),
    "produce a message and a tombstone": inTab(world, produce),
    "a toast outlasts the timer of the previous one": inTab(world, toastStays),
    "reset offsets after a preview, and delete the group": inTab(world, resetAndDelete),
    "a reset applies its preview, or is refused": inTab(world, resetAppliesItsPreview),
    "the balancer shows its steps with their reasons": inTab(quickBalancer, balancerSteps),
    "a queue shows its counts, is reset and deleted": inTab(world, queueLife),
    "delete the offsets of a topic that a running group has left": inTab(world, abandonedTopic),
    "a group with members cannot be reset": inTab(world, activeGroup),
    "throttle a node, move a partition, and stop the move": inTab(twoNodes, moveAndStop),
    "a move to fewer replicas warns": inTab(world, fewerReplicas),
    "set, change and remove a quota": inTab(world, quotas),
};
