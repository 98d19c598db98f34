// Logins with a token, files of ACLs, the list of clients, and the balancer.
import assert from "node:assert/strict";
import { generateKeyPairSync, sign } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { inTab, SHOTS } from "./browser.mjs";
import { eventually, lazy, startCluster } from "./cluster.mjs";

const keys = lazy(() => generateKeyPairSync("ec", { namedCurve: "P-256" }));

function token(sub, seconds = 3600) {
    const now = Math.floor(Date.now() / 1000);
    const claims = { iss: "idp", aud: "millrace", sub, iat: now - 7200, exp: now + seconds };
    const text = [{ alg: "ES256" }, claims]
        .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
        .join(".");
    const signature = sign("sha256", Buffer.from(text), { key: keys().privateKey, dsaEncoding: "ieee-p1363" });
    return `${text}.${signature.toString("base64url")}`;
}

/** Only the HTTP listener accepts tokens, and no user has a password. */
const administered = lazy(async () => {
    const path = join(SHOTS, "keys.json");
    mkdirSync(SHOTS, { recursive: true });
    writeFileSync(path, JSON.stringify({ keys: [keys().publicKey.export({ format: "jwk" })] }));
    const settings = [
        "listener.name.http.sasl.enabled.mechanisms=OAUTHBEARER",
        `sasl.oauthbearer.jwks.endpoint.url=file:${encodeURI(path)}`,
        "sasl.oauthbearer.expected.issuer=idp",
        "sasl.oauthbearer.expected.audience=millrace",
        "balance.heal.delay.ms=1s",
    ].map((setting) => `--set-controller ${setting}`);
    const cluster = await startCluster(`--secure --controllers 1 --nodes 3 ${settings.join(" ")}`);
    await cluster.run("topic create orders payroll -p 2 -r 3");
    await cluster.run("acl add olivia All cluster topic:*");
    await cluster.run("acl add victor Describe cluster topic:orders");
    return cluster;
});

async function logIn(tab, address, Token) {
    await tab.go(address);
    await tab.press("Use an OAuth token");
    await tab.fill({ Token }, tab.main);
    await tab.press("Log in");
}

async function tokenLogin(tab) {
    tab.expected = /status of 401/;
    await logIn(tab, "topics", token("victor", -600));
    await tab.see("the token has expired");
    await tab.inspect("login-token");
    await tab.fill({ Token: `Bearer ${token("victor")} ` }, tab.main);
    await tab.press("Log in");
    await tab.row("orders").waitFor();
    assert.equal(await tab.row("payroll").count(), 0);
    await tab.press("Log out victor");
    await tab.see("Log in to Millrace");
}

async function proxyLogin(tab) {
    await tab.page.setExtraHTTPHeaders({ Authorization: `Bearer ${token("victor")}` });
    await tab.go("topics");
    await tab.see("Logged in as victor");
    assert.equal(await tab.page.getByRole("button", { name: "Log out" }).count(), 0);
    tab.expected = /status of 401/;
    await tab.page.route("**/api/**", (route) => route.fulfill({ status: 401, json: {} }));
    await tab.see("Reload the page to log in again");
}

async function chooseFile(tab, text) {
    const file = { name: "acls.json", mimeType: "application/json", buffer: Buffer.from(text) };
    await tab.dialog.getByLabel("File", { exact: true }).setInputFiles(file);
    await tab.press("Preview", tab.dialog);
}

async function aclFiles(tab, cluster) {
    await cluster.run("acl add bob Read topic:orders group:<b>billing");
    await logIn(tab, "acls", token("olivia"));
    await tab.row("<b>billing").waitFor();
    await tab.inspect("acls-with-files");
    const [download] = await Promise.all([tab.page.waitForEvent("download"), tab.press("Export")]);
    const exported = readFileSync(await download.path(), "utf8");
    assert.equal(download.suggestedFilename(), "acls.json");
    assert.equal(exported, await cluster.run("acl export"));

    tab.expected = /status of 40[09]/;
    await tab.press("Import");
    await chooseFile(tab, exported.replace('"Read"', '"Reed"'));
    await tab.see('ACL 1: "operation" must be one of');
    await tab.dialog.getByLabel("Remove the ACLs that the file does not have").check();
    const edited = exported.replace("User:bob", "Group:staff").replace("User:bob", "User:carol");
    await chooseFile(tab, edited);
    await tab.see("2 ACLs to add (1 warning), 2 to remove, 4 unchanged");
    await tab.inspect("import-acls");
    await cluster.run("acl add dave Read topic:orders");
    await tab.press("Import", tab.dialog);
    await tab.see("The ACLs have changed since the preview");
    await tab.press("Preview", tab.dialog);
    await tab.see("3 to remove");
    await tab.submit("Import");
    await tab.row("User:carol").waitFor();
    await eventually(async () => assert.equal(await cluster.run("acl export"), edited));
}

async function clients(tab, cluster) {
    // A client that claims the id of a replica is no cluster member, and so stays in the list.
    cluster.start("consume orders -X client.id=replica");
    await logIn(tab, "clients", token("olivia"));
    await tab.row("User:client").filter({ hasText: "replica" }).first().waitFor();
    assert.equal(await tab.row("a server of this cluster").filter({ hasText: "replica" }).count(), 0);
    await tab.inspect("clients-without-servers");
    const table = async (options) => (await cluster.run(`client ls ${options}`)).split("\n");
    const isFollower = (line) => line.includes(" replica ") && !line.includes("User:client ");
    assert.deepEqual((await table("")).filter(isFollower), []);
    assert.ok((await table("--internal")).some(isFollower));
    await tab.main.getByLabel("The cluster's own connections").check();
    await tab.row("a server of this cluster").filter({ hasText: "replica" }).first().waitFor();
}

async function balancer(tab, cluster) {
    const status = async () => JSON.parse(await cluster.run("balance status -o json"));
    await cluster.run("topic create single -p 3 -r 1");
    await cluster.run("dev kill node 3");
    await logIn(tab, "balancer", token("victor"));
    await tab.see("5 partitions cannot be healed now");
    assert.equal((await status()).unhealed[0].reason, "no_leader");
    await tab.see("Every available node has a replica already", tab.row("orders-1").filter({ hasText: "Node 3" }));
    assert.equal(await tab.row("payroll").count(), 0);
    assert.match(await cluster.run("balance status"), /^payroll +1 +3 +every available node/m);
    await tab.button("Pause").click({ force: true });
    await tab.toast("This needs the right AlterConfigs on the cluster");
    tab.expected = /status of 401/; // the screen may poll once more after the logout
    await tab.press("Log out victor");

    await logIn(tab, "balancer", token("olivia"));
    await tab.row("payroll-0").waitFor();
    await tab.inspect("balancer-blocked");
    await tab.press("Pause");
    await tab.submit("Pause");
    const { state, unhealed_total } = await status();
    assert.deepEqual([state, unhealed_total], ["paused", null]);
    await tab.press("Resume");
    await tab.submit("Resume");
    await eventually(async () => assert.equal((await status()).unhealed.length, 5));
}

export const administrationTests = {
    "log in with an OAuth token": inTab(administered, tokenLogin),
    "a login by a proxy offers no logout": inTab(administered, proxyLogin),
    "export and import ACLs": inTab(administered, aclFiles),
    "the cluster's own connections are hidden": inTab(administered, clients),
    "the balancer names what it cannot heal, and pauses": inTab(administered, balancer),
};
