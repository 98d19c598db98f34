// Logging in behind a reverse proxy that offers the console under a path, and alternates between the controllers.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, request } from "node:http";
import { join } from "node:path";
import { inTab } from "./browser.mjs";
import { eventually, lazy, startCluster } from "./cluster.mjs";

const PREFIX = "/tools/millrace";

const secured = lazy(async () => {
    const cluster = await startCluster("--secure --controllers 3 --nodes 1");
    await cluster.run("user create ana", "her-password\n");
    await cluster.run("acl add ana team topic:shop.*");
    await cluster.run("topic create shop.orders");
    const file = (id) => readFileSync(join(cluster.home, `.local/controller-${id}.properties`), "utf8");
    const ports = [101, 102, 103].map((id) => Number(file(id).match(/^http\.port=(\d+)/m)[1]));
    const headers = { Authorization: `Basic ${btoa("ana:her-password")}` };
    for (const port of ports) {
        await eventually(async () =>
            assert.ok((await fetch(`http://127.0.0.1:${port}/api/v1/topics`, { headers })).ok),
        );
    }
    return ports;
});

/** Like the manual's nginx, it strips the prefix and keeps the headers, except those in `replaced`. */
const behindProxy = (replaced) => async () => {
    const ports = await secured();
    const seen = { turns: 0, withCookie: new Set() };
    const proxy = createServer((incoming, outgoing) => {
        if (!incoming.url.startsWith(`${PREFIX}/`)) return outgoing.writeHead(404).end();
        const port = ports[seen.turns++ % ports.length];
        const target = { host: "127.0.0.1", port, path: incoming.url.slice(PREFIX.length), agent: false };
        const options = { ...target, method: incoming.method, headers: { ...incoming.headers, ...replaced } };
        const upstream = request(options, (reply) => reply.pipe(outgoing.writeHead(reply.statusCode, reply.headers)));
        if (incoming.headers.cookie) seen.withCookie.add(port);
        incoming.pipe(upstream.on("error", () => outgoing.destroy()));
    });
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    return { url: `http://127.0.0.1:${proxy.address().port}${PREFIX}/`, seen };
};

async function logIn(tab) {
    await tab.go("topics");
    await tab.fill({ User: "ana", Password: "her-password" }, tab.main);
    await tab.press("Log in");
}

async function sharedSession(tab, { seen }) {
    await logIn(tab);
    await tab.row("shop.orders").waitFor();
    await tab.page.reload();
    await tab.row("shop.orders").waitFor();
    await eventually(() => assert.equal(seen.withCookie.size, 3));
    await tab.inspect("behind-proxy");
    assert.deepEqual(tab.problems, []);
    tab.expected = /status of 401/;
    await tab.press("Log out ana");
    await tab.see("Log in to Millrace");
    assert.deepEqual(await tab.page.context().cookies(), []);
}

async function lostCookie(tab) {
    await logIn(tab);
    await tab.see("the next request had no session");
    await tab.inspect("login-without-cookie");
}

async function replacedHost(tab) {
    tab.expected = /status of 403/;
    await logIn(tab);
    await tab.see("proxy_set_header Host");
}

export const proxyTests = {
    "a login holds under a path and on every controller": inTab(behindProxy({}), sharedSession),
    "a lost cookie is explained": inTab(behindProxy({ cookie: "" }), lostCookie),
    "a replaced Host header is explained": inTab(behindProxy({ host: "localhost" }), replacedHost),
};
