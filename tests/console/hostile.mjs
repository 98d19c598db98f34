// Names, keys, values and headers with markup, control characters and invalid UTF-8 stay text; size does no harm.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { inTab } from "./browser.mjs";
import { eventually, lazy, startCluster } from "./cluster.mjs";

const MARKUP = "<img src=x onerror=alert(1)><script>alert(2)</script>";
const TEXT = `${MARKUP}\x1b[31m\u202egpj.exe/?#&%2F`;
const TEXT_SHOWN = `${MARKUP}\\x1B[31m\\u{202E}gpj.exe/?#&%2F`;
const BYTES = Buffer.concat([Buffer.from(TEXT), Buffer.from([0xff, 0xc0, 0xaf])]);
const BYTES_SHOWN = `${TEXT_SHOWN}\\xFF\\xC0\\xAF`;

const hostileWorld = lazy(async () => {
    const cluster = await startCluster();
    await cluster.run("topic create odd huge -p 1 -c max.message.bytes=8000000");
    const header = Buffer.concat([Buffer.from("<script>\xff\n=", "latin1"), BYTES]);
    await cluster.run(["produce", "odd", "-w", "-k", BYTES, "-H", header], Buffer.concat([BYTES, Buffer.from([0])]));
    await cluster.run("produce odd", JSON.stringify({ [TEXT]: "javascript:alert(3)" }));
    return cluster;
});

async function assertInert(tab) {
    assert.equal(await tab.page.locator("body script, main img, dialog img, [href^=javascript]").count(), 0);
    const text = await tab.page.evaluate(() => document.title + document.body.outerHTML);
    assert.ok(!text.includes("\u202e") && !text.includes("\x1b"), "a control character reached the page");
}

async function records(tab) {
    await tab.go("topics/odd");
    await tab.page.getByText(`${BYTES_SHOWN}\\x00`).click();
    const part = (name, selector) => tab.dialog.getByRole("region", { name }).locator(selector).textContent();
    assert.equal(await part("Key", "pre"), BYTES_SHOWN);
    assert.equal(await part("Value", "pre"), `${BYTES_SHOWN}\\x00`);
    assert.equal(await part("Headers", "dt"), "<script>\\xFF\\n");
    assert.equal(await part("Headers", "dd"), BYTES_SHOWN);
    await assertInert(tab);
    await tab.inspect("hostile-message");
    await tab.press("Hex");
    await tab.see("000000  3C 69 6D 67");
    const downloaded = tab.page.waitForEvent("download");
    await tab.press("Download", tab.dialog.getByRole("region", { name: "Key" }));
    assert.deepEqual(readFileSync(await (await downloaded).path()), BYTES);
    await tab.go("topics/odd?message=0-1");
    await tab.see('"javascript:alert(3)"', tab.dialog);
    await assertInert(tab);
}

async function names(tab, cluster) {
    await cluster.run(["consume", "odd", "-G", BYTES, "-c", "1"]);
    await cluster.run(["user", "create", TEXT], "a long password\n");
    await cluster.run(["quota", "set", `client-id:${TEXT}`, "produce=1MB/s"]);
    cluster.start("consume odd -G live -X client.id=<b>\u202ebold</b>");
    const views = {
        users: TEXT_SHOWN,
        quotas: TEXT_SHOWN,
        clients: "<b>\\u{202E}bold</b>",
        "group?id=live&tab=members": "<b>\\u{202E}bold</b>",
        "": TEXT_SHOWN,
        [`topics?search=${encodeURIComponent(TEXT)}%FF`]: "Nothing matches",
        groups: TEXT_SHOWN,
    };
    tab.expected = /status of 404/; // until the group "live" exists
    for (const [address, text] of Object.entries(views)) {
        await tab.go(address);
        await tab.see(text);
        await assertInert(tab);
    }
    await tab.page.getByText(TEXT_SHOWN).click();
    await tab.row("odd").waitFor();
    assert.equal(await tab.page.locator("h1").textContent(), BYTES_SHOWN);
    await tab.inspect("hostile-group");
    await tab.press("Delete");
    await assertInert(tab);
    await tab.submit("Delete group");
    await eventually(async () => assert.doesNotMatch(await cluster.run("group ls"), /onerror/));
}

async function hugeValues(tab, cluster) {
    const values = [
        Buffer.alloc(5 << 20, Buffer.from([0xff, 0x41])),
        `${"[".repeat(300_000)}${"]".repeat(300_000)}`,
        JSON.stringify(Array.from({ length: 100_000 }, (_, i) => i)),
    ];
    const produce = "produce huge -w -X max.request.size=8000000";
    for (const value of values) await cluster.run(produce, value);
    const pages = [/first 4\.0 MiB of 5\.0 MiB/, "1–16,000 of 600,000 characters", /1–16,000 of 8\d\d,\d+ characters/];
    for (const [offset, text] of pages.entries()) {
        await tab.go(`topics/huge?message=0-${offset}`);
        await tab.see(text, tab.dialog);
        await tab.press("Next");
        await tab.see("16,001–32,000");
        assert.ok(await tab.page.evaluate(() => document.body.textContent.length < 100_000));
    }
}

export const hostileTests = {
    "keys, values and headers": inTab(hostileWorld, records),
    "names of groups, users and clients": inTab(hostileWorld, names),
    "huge and deeply nested values": inTab(hostileWorld, hugeValues),
};
