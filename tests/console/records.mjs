// Daily work with records: decoding, finding, transactions, exports, editing, and emptying a topic.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { inTab } from "./browser.mjs";
import { eventually } from "./cluster.mjs";
import { idle, search, shows } from "./messages.mjs";
import { lines } from "./world.mjs";

const NOON = Date.UTC(2024, 4, 1, 12);
const CITY = JSON.stringify({
    type: "record",
    name: "City",
    fields: [
        { name: "name", type: "string" },
        { name: "id", type: "long" },
    ],
});
/** 2^53 + 1, and its Avro encoding. */
const [ID, ID_BYTES] = ["9007199254740993", [0x82, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x20]];
const MARKUP = "<img src=x onerror=alert(1)>";

const binary = (...parts) => ({ base64: Buffer.concat(parts.map((part) => Buffer.from(part))).toString("base64") });
const city = (prefix, name) => binary(prefix, [2 * Buffer.byteLength(name)], name, ID_BYTES);
const cityJson = (name) => `{"name":"${name}","id":${ID}}`;

export async function fill(cluster, topic, records, partitions = 1) {
    await cluster.run(`topic create ${topic} -p ${partitions} -c retention.ms=-1`);
    await cluster.run(
        `produce ${topic} -J`,
        lines(records.length, (n) => JSON.stringify(records[n])),
    );
}

/** What a copy of a record must keep. */
async function stored(cluster, topic) {
    const records = (await cluster.run(`consume ${topic} -e -J`)).trim().split("\n").map(JSON.parse);
    return records.map(({ key, payload, headers }) => ({ key, payload, headers }));
}

export async function exported(tab, fields) {
    await tab.press("Export");
    const download = tab.page.waitForEvent("download");
    await tab.submit("Export", fields);
    return readFileSync(await (await download).path(), "utf8");
}

async function sendAgain(tab, address, fields, screenshot) {
    await tab.go(address);
    await tab.press("Edit and send again");
    const form = tab.page.getByRole("dialog", { name: /^Produce to/ });
    await tab.fill(fields, form);
    if (screenshot) await tab.inspect(screenshot);
    await tab.press("Produce", form);
    await tab.page.locator("dialog").first().waitFor({ state: "detached" }); // the form, and the message's drawer
}

async function decoding(tab, cluster) {
    const key = { keytype: "SCHEMA", subject: "cities-value", version: 1, magic: 1 };
    const value = { subject: "cities-value", version: 1, id: 1, schema: CITY, deleted: false };
    await fill(cluster, "_schemas", [{ key: JSON.stringify(key), value: JSON.stringify(value) }]);
    const byName = { subject: "City", id: 20 };
    await cluster.run(
        "produce _schemas -J",
        JSON.stringify({ key: { ...key, subject: "City" }, value: { ...value, ...byName } }),
    );
    await fill(cluster, "hamlets", [{ value: binary([0, 0, 0, 0, 20, 2], "A", [2]) }]);
    await tab.go("topics/hamlets");
    await exported(tab, {});
    await tab.toast("1 message can be decoded in more than one way");
    await tab.go("topics/hamlets?message=0-0");
    await tab.see("it may also be an integer", tab.dialog);
    await tab.inspect("records-ambiguous");
    await fill(cluster, "cities", [
        { key: binary([0, 0, 0, 0, 0, 0, 0, 42]), value: city([0, 0, 0, 0, 1], "Zürich") },
        { value: city([0, 0, 0, 0, 1], MARKUP) },
        { value: city([0, 0, 0, 0, 9], "Bern") },
    ]);
    await tab.go("topics/cities");
    await tab.see(cityJson(MARKUP));
    assert.equal(await tab.page.locator("main img").count(), 0);
    await tab.see("not decoded");
    await tab.inspect("records-decoded");
    await search(tab, { Where: `name = "Zürich" and id = ${ID} and key = 42` });
    await shows(tab, [cityJson("Zürich")]);
    await search(tab, { Where: 'name = "Zürich"' });
    await tab.see(/1 record could not be decoded.*schema 9/);
    assert.ok((await exported(tab, {})).includes(`"key_decoded":42,"value_decoded":${cityJson("Zürich")}}\n`));
    await tab.page.getByText(cityJson("Zürich")).click();
    await tab.see("AVRO · schema 1 · City", tab.dialog);
    await tab.see(ID, tab.dialog);
    await tab.inspect("records-message");
    await sendAgain(tab, "topics/cities?message=0-0", { Value: cityJson("Oslo") }, "records-edit");
    await tab.go("topics/cities");
    await tab.press("Produce");
    await tab.see("The newest message has the value schema 1", tab.dialog);
    await tab.inspect("records-produce");
    await tab.dialog.getByText("Encode JSON with a schema").click();
    await tab.submit("Produce", { Value: cityJson("Rome"), "Value schema": "cities-value" });
    const [first, , , edited, created] = await stored(cluster, "cities");
    assert.deepEqual(edited, { ...first, payload: city([0, 0, 0, 0, 1], "Oslo") });
    assert.deepEqual(created.payload, city([0, 0, 0, 0, 1], "Rome"));
    await tab.go("topics/cities?message=0-2");
    await tab.see(/Not decoded: .*schema 9/, tab.dialog);
    tab.expected = /status of 400/;
    await tab.go("topics/cities?where=id%20%3E");
    await tab.see("Cannot search");
}

async function schemaFile(tab, cluster) {
    const file = (name, text) => ({ name, mimeType: "text/plain", buffer: Buffer.from(text) });
    const choose = (label, ...args) => tab.dialog.getByLabel(label, { exact: true }).setInputFiles(file(...args));
    await fill(cluster, "bare", [{ value: binary([0x0a, 6, 0x0a, 4], "Oslo") }]);
    await tab.go("topics/bare");
    await tab.press("Schema file");
    await choose("Schema", "trip.proto", 'syntax = "proto3"; import "geo/city.proto"; message Trip { City to = 1; }');
    tab.expected = /status of 400/;
    await tab.press("Decode", tab.dialog);
    await tab.see(/cannot be used.*city\.proto/, tab.dialog);
    await tab.inspect("records-schema-file");
    await choose("Files that it refers to", "city.proto", 'syntax = "proto3"; message City { string name = 1; }');
    await tab.submit("Decode");
    await shows(tab, ['{"to":{"name":"Oslo"}}']);
    await sendAgain(tab, "topics/bare?message=0-0", { Value: '{"to": {"name": "Rome"}}' });
    await shows(tab, ['{"to":{"name":"Rome"}}', '{"to":{"name":"Oslo"}}']);
}

async function finding(tab, cluster) {
    const records = Array.from({ length: 30 }, (_, n) => ({
        key: `customer-${n}`,
        value: `{"n":${n},"city":"${n === 7 ? "Z\\u00fcrich" : "Bern"}"}`,
        timestamp: NOON + n * 60_000,
    }));
    const integer = { key: binary([0, 0, 0, 7]), value: "seven", partition: 11 };
    await fill(cluster, "shoppers", [...records, integer], 12);
    await tab.go("topics/shoppers");
    await search(tab, { "Key is": "customer-1" });
    await shows(tab, [records[1].value]);
    await tab.inspect("records-exact-key");
    await tab.see("Matched 1, scanned 31 records");
    await search(tab, { "Key is": "7" });
    await shows(tab, ["seven"]);
    await search(tab, { "Key is": "", "Value contains": "Zürich" });
    await shows(tab, [records[7].value]);
    await search(tab, { "Value contains": "", Where: "n >= 1", "Before (UTC)": "2024-05-01T12:03" });
    await shows(tab, [records[2].value, records[1].value]);
}

async function transactions(tab, cluster) {
    const marks = async () => [...new Set(await tab.page.locator(".messages .tag").allTextContents())];
    const words = `-b ${cluster.bootstrap} -P -t ledger -X transactional.id=clerk -X transaction.timeout.ms=600000`;
    const showsMarks = async (mark) => {
        const first = "topics/ledger/messages?from=offset&offset=1&limit=1";
        await eventually(async () => assert.equal((await cluster.get(first)).items[0].transaction, mark));
        await tab.press("Search");
        await eventually(async () => assert.deepEqual(await marks(), [mark]));
    };
    await fill(cluster, "ledger", [{ value: "before" }]);
    // kcat commits when its input ends, and reads that input in blocks.
    cluster.start(words, "kcat").stdin.write(lines(200, (n) => `entry ${n}`.padEnd(100, ".")));
    await tab.go("topics/ledger?from=oldest");
    await showsMarks("open");
    await tab.page.getByLabel("Committed only").check();
    await tab.press("Search");
    await shows(tab, ["before"]);
    await tab.see("Stopped at an open transaction.");
    await tab.inspect("records-withheld");
    await tab.page.getByRole("link", { name: "Show uncommitted records" }).click();
    await showsMarks("open");
    cluster.start(words, "kcat"); // fences the first producer, which aborts its transaction
    await showsMarks("aborted");
    await tab.inspect("records-aborted");
    assert.match(await exported(tab, { Format: "csv", "Messages at most": "2" }), /"before",,\r\n.*,"aborted"\r\n$/);
}

const ODD = [
    { key: "=1+1", value: '@SUM(A1),"x"\r\nnext', headers: ["a=b", "line\nbreak", "none", null, " a", ""] },
    { key: binary([0xff, 0, 10]), value: binary("\u001b[2J\\x41", [0xfe]), headers: ["raw", binary([0x80])] },
    { key: "", value: null },
    { key: null, value: `\u2028${"long ".repeat(20_000)}` },
];

async function exporting(tab, cluster) {
    await fill(cluster, "ledgers", ODD);
    await tab.go("topics/ledgers");
    await tab.press("Export");
    await tab.inspect("records-export");
    await tab.press("Cancel", tab.dialog);
    const json = await exported(tab, {});
    await tab.toast("Exported 4 messages.");
    assert.doesNotMatch(json.replaceAll("\n", ""), /[\p{Cc}\u2028]/u);
    await cluster.run("topic create restored -p 1");
    await cluster.run("produce restored -J", json);
    assert.deepEqual(await stored(cluster, "restored"), await stored(cluster, "ledgers"));
    const csv = await exported(tab, { Format: "csv" });
    assert.match(csv, /^partition,offset,time,key,value,headers,transaction\r\n0,0,20[\d:.T-]+Z,/);
    assert.ok(csv.includes(`,"'=1+1","'@SUM(A1),""x""\r\nnext",`) && csv.includes('"base64:/wAK"'));
    assert.equal((await exported(tab, { "Messages at most": "1" })).split("\n").length, 2);
    await tab.toast("more messages may match");
}

async function editingAndEmptying(tab, cluster) {
    await fill(cluster, "jobs", ODD.slice(0, 3));
    const originals = await stored(cluster, "jobs");
    for (const offset of [0, 1, 2]) await sendAgain(tab, `topics/jobs?message=0-${offset}`, {});
    await sendAgain(tab, "topics/jobs?message=0-1", { Value: "a\\xFF" });
    const edited = { ...originals[1], payload: binary("a", [0xff]) };
    assert.deepEqual(await stored(cluster, "jobs"), [...originals, ...originals, edited]);
    await tab.go("topics/jobs?from=oldest");
    await tab.press("Empty");
    await tab.inspect("records-empty");
    await tab.submit("Empty topic", { "Type the name to confirm": "jobs" });
    await tab.see("No messages");
    assert.equal(await cluster.run("consume jobs -e"), "");
    await cluster.run("topic create balances -p 1 -c cleanup.policy=compact");
    await tab.go("topics/balances");
    await tab.see("compacted");
    assert.equal(await tab.button("Empty").getAttribute("aria-disabled"), "true");
}

export const recordTests = {
    "Avro is shown, filtered, edited and produced as JSON": inTab(idle, decoding),
    "a schema comes from files": inTab(idle, schemaFile),
    "an exact key, a JSON escape, a field and an end time": inTab(idle, finding),
    "open and aborted records are marked": inTab(idle, transactions),
    "an export is text, and restores the records": inTab(idle, exporting),
    "an edit keeps what was not changed; a topic is emptied": inTab(idle, editingAndEmptying),
};
