// The rules that the console shares with the command: names, warnings, and what a form sends.
import assert from "node:assert/strict";
import { inTab } from "./browser.mjs";
import { eventually, lazy, startCluster } from "./cluster.mjs";
import { idle } from "./messages.mjs";

const PASSWORD = "correct horse battery";

const secured = lazy(async () => {
    const cluster = await startCluster("--secure");
    for (const user of ["admin", "alice", "alice2"]) await cluster.run(`user create ${user}`, `${PASSWORD}\n`);
    await cluster.run("acl add admin All cluster topic:* group:*");
    await cluster.run("acl add alice Read topic:*");
    await cluster.run("acl add alice Read topic:hr.salaries --deny");
    await cluster.run("acl add alice2 Write topic:shop.*");
    return cluster;
});

const asAdmin = (test) =>
    inTab(secured, async (tab, cluster) => {
        await tab.go("topics");
        await tab.fill({ User: "admin", Password: PASSWORD }, tab.main);
        await tab.press("Log in");
        await tab.button("Create topic").waitFor();
        await test(tab, cluster);
    });

async function testOfPattern(tab, cluster) {
    const refusal = "one resource, not All, any or a pattern";
    tab.expected = /status of 400/;
    await assert.rejects(cluster.run("acl test alice Read topic:*"), new RegExp(refusal));
    for (const name of ["*", "hr.*"]) {
        await tab.go(`acls/test?user=alice&name=${name}`);
        await tab.page.reload();
        await tab.see(refusal);
    }
    await tab.inspect("rules-test-pattern");
}

async function ownAcls(tab) {
    await tab.go("users");
    await tab
        .row(/alice(?!2)/)
        .getByRole("link", { name: "ACLs" })
        .click();
    await tab.row("hr.salaries").waitFor();
    assert.equal(await tab.row("alice2").count(), 0);
    await tab.inspect("rules-own-acls");
}

async function warningsOfNames(tab) {
    await tab.go("acls");
    for (const [User, warning] of [
        ["alice,al", "one name with a comma"],
        ["alicia", "no SCRAM user alicia"],
    ]) {
        await tab.press("Add ACL");
        await tab.fill({ Rule: "deny" });
        await tab.submit("Add ACL", { User, "Resource name": "orders" });
        await tab.toast(warning, "warn");
    }
    await tab.inspect("rules-acl-warning");
    await tab.go("users");
    for (const [Name, warning] of [
        ["*", "does not stand for this user alone"],
        ["bob ", "ends with a space"],
    ]) {
        await tab.press("Create user");
        await tab.submit("Save user", { Name, Password: PASSWORD, "Password again": PASSWORD });
        await tab.toast(warning, "warn");
    }
}

async function searches(tab, cluster) {
    await cluster.run("topic create shop.orders workshop.tools");
    await cluster.run("quota set user:q1 produce=1MiB/s");
    await tab.go("topics?search=shop.*");
    await tab.row("shop.orders").waitFor();
    assert.equal(await tab.row("workshop").count(), 0);
    await tab.go("acls?search=shop.*");
    await tab.row("alice2").waitFor();
    await tab.go("quotas?search=user%20q1");
    await tab.row("user q1").waitFor();
}

const quotasOf = async (cluster, user) => JSON.parse(await cluster.run(`quota ls user:${user} -o json`)).quotas[0];

async function quotaEdits(tab, cluster) {
    tab.expected = /status of 409/;
    await cluster.run("quota set user:erin produce=1000");
    await tab.go("quotas");
    await tab.press("Edit user erin");
    await cluster.run("quota set user:erin fetch=2000");
    await tab.submit("Save quota", { Produce: "3000" });
    await tab.see("2.9 KiB/s", tab.row("erin"));
    assert.equal((await quotasOf(cluster, "erin")).consumer_byte_rate, 2000);

    await tab.press("Edit user erin");
    await cluster.run("quota set user:erin produce=4000");
    await tab.fill({ Produce: "5000" });
    await tab.press("Save quota");
    await tab.see("somebody has changed producer_byte_rate", tab.dialog);
    await tab.inspect("rules-quota-changed");
    assert.equal((await quotasOf(cluster, "erin")).producer_byte_rate, 4000);
}

async function quotaNames(tab, cluster) {
    await tab.go("quotas");
    for (const [User, name] of [
        ["User:fay", "fay"],
        ["gus ", "gus"],
    ]) {
        await tab.press("Set quota");
        await tab.submit("Save quota", { User, Produce: "1000" });
        await tab.toast("without surrounding spaces", "warn");
        await eventually(async () => assert.equal((await quotasOf(cluster, name)).producer_byte_rate, 1000));
        await tab.page.reload(); // the next toast has the same text, so it could not be told from this one
    }
    await cluster.run(["quota", "set", "user:User:hal ", "produce=1000"]);
    assert.equal((await quotasOf(cluster, "hal")).producer_byte_rate, 1000);
}

async function quotaUnits(tab) {
    await tab.go("quotas");
    await tab.press("Set quota");
    await tab.submit("Save quota", { User: "ida", "Request time": "50%", "Partition changes": "20/s" });
    await tab.see("50%", tab.row("ida"));
    await tab.see("20/s", tab.row("ida"));
}

async function nodeSettings(tab, cluster) {
    for (const key of ["remote.old.cluster.gone", "balance.paused"]) {
        await cluster.run(`config set cluster ${key}=false`);
        await tab.go(`nodes/1/settings?search=${key}`);
        await tab.see("Only for the whole cluster", tab.row(key));
        assert.equal(await tab.button(`Edit ${key}`).count(), 0);
        await assert.rejects(cluster.run(`config set node 1 ${key}=true`), /cannot be set per node/);
    }
    await tab.inspect("rules-node-settings");
}

async function lostResponse(tab, cluster) {
    tab.expected = /ERR_FAILED/;
    await cluster.run("topic create unanswered -p 1");
    await tab.page.route(/\/topics\/unanswered\/(messages|partitions)(\?.*)?$/, async (route) => {
        if (route.request().method() === "GET") return route.continue();
        await route.fetch();
        await route.abort();
    });
    await tab.go("topics/unanswered");
    await tab.press("Produce");
    await tab.fill({ Value: "once" });
    await tab.press("Produce", tab.dialog);
    await tab.see("The message may have been sent", tab.dialog);
    await tab.inspect("rules-lost-response");
    assert.equal(await cluster.run("consume unanswered -e"), "once\n");
    await tab.press("Cancel");
    await tab.press("Add partitions");
    await tab.fill({ "New total": "2" });
    await tab.press("Add partitions", tab.dialog);
    await tab.see("The change may have been made", tab.dialog);
}

async function retention(tab, cluster) {
    tab.expected = /status of 400/;
    await tab.go("topics");
    await tab.press("Create topic");
    await tab.fill({ Name: "monthly", Retention: "30 d" });
    await tab.inspect("rules-create-topic");
    await tab.submit("Create topic");
    await eventually(async () => assert.equal((await cluster.get("topics/monthly")).topic.retention_ms, 2_592_000_000));
}

async function nameInError(tab) {
    tab.expected = /status of 400/;
    await tab.go("topics");
    await tab.press("Create topic");
    await tab.fill({ Name: "refused", Settings: "segment.bytes=many" });
    await tab.press("Create topic", tab.dialog);
    assert.match(await tab.dialog.getByRole("alert").textContent(), /^segment\.bytes/);
}

async function moveToFencedNode(tab, cluster) {
    const replicas = async () => (await cluster.get("topics/moved/partitions")).items[0].replicas;
    await cluster.run("topic create moved -p 1 -r 2");
    await cluster.run(
        "move apply -",
        JSON.stringify({ version: 1, partitions: [{ topic: "moved", partition: 0, replicas: [2, 1] }] }),
    );
    await eventually(async () => assert.deepEqual(await replicas(), [2, 1]));
    await cluster.run("dev kill node 3");
    await eventually(async () => assert.equal((await cluster.get("nodes")).items[2].state, "down"));
    await tab.go("topics/moved/partitions");
    await tab.press("Move partition 0");
    await tab.submit("Start reassignment", { Replicas: "3, 1" });
    await tab.toast("Node 3 is fenced", "warn");
    await tab.go("reassignments");
    await tab.press("Stop moved-0");
    await tab.submit("Stop moving");
    await tab.see("No reassignments");
    assert.deepEqual(await replicas(), [2, 1]);
}

async function firstVersion(tab, cluster) {
    for (const type of ['"int"', '"long"']) await cluster.run("schema add counts-value - --type avro", type);
    await tab.go("schemas?subject=counts-value&version=1&tab=changes");
    await tab.see("From version 1 to 2");
    await tab.inspect("rules-first-version");
}

export const ruleTests = {
    "a pattern cannot be tested": asAdmin(testOfPattern),
    "a user's ACLs are that user's": asAdmin(ownAcls),
    "doubtful names get the command's warnings": asAdmin(warningsOfNames),
    "searches find prefixes and quotas": asAdmin(searches),
    "a quota's form sends its edits, unless they are out of date": inTab(idle, quotaEdits),
    "a quota's name is normalised": inTab(idle, quotaNames),
    "a quota's form reads the units of its table": inTab(idle, quotaUnits),
    "a node offers only its own settings": inTab(idle, nodeSettings),
    "a lost response may have been a change": inTab(idle, lostResponse),
    "a topic is created with a retention": inTab(idle, retention),
    "an error keeps the case of a setting": inTab(idle, nameInError),
    "a move to a fenced node warns, and its stop restores the order": inTab(
        () => startCluster("--controllers 1 --nodes 3"),
        moveToFencedNode,
    ),
    "the first version of a schema is compared with the next": inTab(() => startCluster("--registry"), firstVersion),
};
