// The login, ACLs, and listeners that show less.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { inTab } from "./browser.mjs";
import { eventually, lazy, startCluster } from "./cluster.mjs";

const PASSWORD = "correct horse battery";
/** For this long after a failed login, the server refuses the next. */
const LOGIN_BLOCK_MS = 1000;
const SCREENS =
    "topics groups mirrors transactions nodes nodes/1 disks reassignments quorum events acls " +
    "users acls/test quotas clients";

const secure = lazy(async () => {
    const cluster = await startCluster("--secure --set-controller cluster.name=eu-prod");
    await cluster.run("topic create orders payroll prices -p 1");
    await cluster.run("produce payroll", "the salary\n");
    await cluster.run("produce orders", "an order\n");
    await cluster.run("produce prices", "a price\n");
    await cluster.run("consume payroll -G payday -e");
    for (const user of ["admin", "alice"]) await cluster.run(`user create ${user}`, `${PASSWORD}\n`);
    await cluster.run("acl add admin All cluster topic:* group:*");
    await cluster.run("acl add alice Read topic:orders");
    await cluster.run("acl add alice Describe topic:prices");
    return cluster;
});

const limited = (access) => async () => {
    const cluster = await startCluster(`--set-controller console.anonymous.access=${access}`);
    await cluster.run("topic create orders -p 1");
    await cluster.run("produce orders", "an order\n");
    return cluster;
};

async function logIn(tab, User, Password = PASSWORD) {
    await tab.fill({ User, Password }, tab.main);
    await tab.press("Log in");
}

/** Visits every screen, and returns all their text. The tab notices any request that the server refuses. */
async function textOfAllScreens(tab) {
    let text = "";
    for (const address of ["", ...SCREENS.split(" ")]) {
        const previous = await tab.page.title();
        await tab.go(address);
        await eventually(async () => assert.notEqual(await tab.page.title(), previous));
        await tab.main.locator("h1").waitFor();
        await tab.page.locator(".loading").waitFor({ state: "detached" });
        text += await tab.main.textContent();
    }
    return text;
}

async function login(tab) {
    tab.expected = /status of 401/;
    await tab.go("topics/orders");
    await logIn(tab, "alice", "wrong");
    await tab.see("LOGIN_FAILED");
    await sleep(LOGIN_BLOCK_MS);
    await tab.inspect("login");
    await logIn(tab, "alice");
    await tab.see("an order");
    await tab.page.context().clearCookies(); // as if the session had expired
    await logIn(tab, "alice");
    await tab.press("Log out alice");
    await tab.see("Log in to eu-prod");
    await tab.page.reload();
    await tab.see("Log in to eu-prod");
}

async function clusterName(tab) {
    await tab.go("topics/orders");
    await logIn(tab, "admin");
    await tab.see("eu-prod", tab.page.locator(".brand"));
    await eventually(async () => assert.equal(await tab.page.title(), "orders · eu-prod · Millrace"));
    await tab.press("Delete");
    await tab.see("Cluster: eu-prod", tab.dialog);
    await tab.inspect("cluster-name");
}

async function withoutRights(tab) {
    await tab.go("topics");
    await logIn(tab, "alice");
    await tab.see("2 topics");
    assert.doesNotMatch(await textOfAllScreens(tab), /payroll|payday|admin\b/);
    await tab.go("topics/prices");
    await tab.see("This needs the right Read on this topic");
    await tab.button("Delete").click({ force: true });
    await tab.toast("This needs the right Delete on this topic");
    assert.equal(await tab.dialog.count(), 0);
    await tab.inspect("refused");
    tab.expected = /status of 40[34]/;
    await tab.go("topics/payroll?message=0-0");
    await tab.see(/You do not have access|Not found/);
    assert.doesNotMatch(await tab.page.content(), /salary/);
    const status = (topic) =>
        tab.page.evaluate(async (name) => (await fetch(`api/v1/topics/${name}/messages`)).status, topic);
    assert.deepEqual([await status("orders"), await status("prices"), await status("payroll")], [200, 403, 403]);
}

async function administer(tab, cluster) {
    await tab.go("users");
    await logIn(tab, "admin");
    await tab.press("Create user");
    await tab.submit("Save user", { Name: "bob", Password: PASSWORD, "Password again": PASSWORD });
    await tab.row("bob").waitFor();

    await tab.go("acls/test");
    await tab.fill({ User: "bob", Operation: "Read", "Resource name": "payroll" }, tab.main);
    await tab.press("Test");
    await tab.see("Denied: User:bob Read on topic payroll");
    await tab.press("Add ACL");
    await tab.fill({ User: "bob", Rule: "consumer", Topic: "pay*", Group: "payday" });
    await tab.inspect("add-acl");
    await tab.submit("Add ACL");
    await tab.see("Allowed: User:bob Read on topic payroll");
    await tab.see("The ACL: Allow User:bob Read on topics that begin with pay");
    await tab.inspect("acl-tester");
    await eventually(() => cluster.run("acl test bob Read group:payday"));

    await tab.go("acls");
    await tab.see("Topics that begin with pay", tab.main);
    await tab.inspect("acls");
    await tab.press("Delete Allow User:bob Read on topics that begin with pay");
    await tab.submit("Delete ACL");
    await eventually(() => assert.rejects(cluster.run("acl test bob Read topic:payroll"), /ended with 3/));
    await tab.go("users");
    await tab.press("Delete bob");
    await tab.submit("Delete user");
    await eventually(async () => assert.doesNotMatch(await cluster.run("user ls"), /bob/));
}

async function readOnly(tab) {
    await tab.go("topics/orders");
    await tab.see("an order");
    await tab.see("Read-only");
    await tab.button("Produce").click({ force: true });
    await tab.toast("console.anonymous.access");
    assert.equal(await tab.dialog.count(), 0);
}

async function metricsOnly(tab) {
    await tab.go("topics/orders");
    await tab.see("You do not have access");
    await tab.see("console.anonymous.access");
    assert.match(await textOfAllScreens(tab), /The cluster is healthy.*orders/);
    await tab.go("");
    await tab.see("Plots and hot spots are hidden");
    await tab.inspect("metrics-only");
}

export const accessTests = {
    "log in, lose the session, log out": inTab(secure, login),
    "pages and confirmations name the cluster": inTab(secure, clusterName),
    "a user without a right sees neither the topic nor its messages": inTab(secure, withoutRights),
    "users, ACLs and the tester": inTab(secure, administer),
    "a read-only listener": inTab(limited("read"), readOnly),
    "a listener that shows metrics only": inTab(limited("metrics"), metricsOnly),
};
