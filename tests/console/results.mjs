// Working with what a search finds: the newest of all partitions, fields as columns, and single dead letters.
import assert from "node:assert/strict";
import { inTab } from "./browser.mjs";
import { eventually } from "./cluster.mjs";
import { idle, search } from "./messages.mjs";
import { exported, fill } from "./records.mjs";
import { lines } from "./world.mjs";

const NOON = Date.UTC(2024, 4, 1, 12);

const texts = (tab, selector) => tab.page.locator(`.messages ${selector}`).allTextContents();
const lists = (tab, selector, expected) =>
    eventually(async () => assert.deepEqual(await texts(tab, selector), expected));

async function newest(tab, cluster) {
    const recent = Array.from({ length: 120 }, (_, n) => ({
        partition: n % 2,
        timestamp: NOON + n,
        value: `scan ${n}`,
    }));
    const old = { partition: 1, timestamp: NOON - 86_400_000, value: "sent again" };
    await fill(cluster, "scans", [...recent, old], 2);
    await tab.go("topics/scans");
    await lists(
        tab,
        "a .value",
        [old, ...recent.slice(-49).reverse()].map(({ value }) => value),
    );

    await cluster.run(
        "produce scans -J",
        lines(100, () => JSON.stringify(old)),
    );
    await tab.press("Search");
    await tab.see("Newer messages lie behind many old ones");
    await tab.inspect("results-newest");
    await tab.page.getByRole("link", { name: "partition 1", exact: true }).click();
    await tab.see("scan 119");
}

async function columns(tab, cluster) {
    const sale = (total, city, zip) => ({
        key: "till-1",
        timestamp: NOON,
        value: JSON.stringify({ note: "long ".repeat(600), total, buyer: { city, zip }, items: [{ n: -1 }, { n: 2 }] }),
    });
    await fill(cluster, "sales", [sale(5, "Bern"), sale(2400.5, "Görlitz", "02826"), sale(3000, "=1+1")]);
    await tab.go("topics/sales");
    await search(tab, { Where: "total > 2000 and total < 9000" });
    await lists(tab, ".cell", ["total", "3000", "2400.5"]);
    const command = (...words) => cluster.run(["consume", "sales", "-e", "--where", "total > 2000", ...words]);
    assert.match(await command("--csv"), /^partition,offset,time,key,value,headers,transaction\r\n/);
    assert.match(await command("--excel"), /^\ufeffpartition,offset,time,key,"total",value,.*\r\n.*,2400\.5,/);

    const chosen = "total, buyer.city, buyer.zip, items.n, items[0].n";
    await search(tab, { Columns: chosen });
    await lists(tab, "li:last-child .cell", ["2400.5", "Görlitz", "02826", "[-1,2]", "-1"]);
    await tab.inspect("results-columns");
    const file = await exported(tab, { Format: "semicolons" });
    assert.ok(file.includes(`;2400,5;"Görlitz";"'02826";"[-1,2]";-1;`) && file.includes(`;3000;"'=1+1";;`));
    const printed = await command("--excel", "--decimal-comma", "--columns", chosen);
    assert.equal(file, printed.replace(/"(2024-[^"]*)"/g, "$1"));

    await search(tab, { Where: "totl > 1 or not total > 9" });
    await tab.see("No record had the field totl");

    const codes = ["1E5", "1-2", "Sept2", "1.5", "1,5", "2026-03-01", "A-1", "May", "12"];
    await fill(
        cluster,
        "codes",
        codes.map((code) => ({ timestamp: NOON, value: JSON.stringify({ code }) })),
    );
    await tab.go("topics/codes");
    await search(tab, { Columns: "code, cdoe" });
    await tab.see("no result has the field cdoe");
    const marked = (await exported(tab, { Format: "semicolons" })).match(/(?<=;"')[^"]*/g);
    assert.deepEqual(marked, codes.slice(0, 4));
}

async function deadLetters(tab, cluster) {
    const described = async () => JSON.parse(await cluster.run("queue describe faxes -o json"));
    const resolve = async (offset, button, verb, fields = {}) => {
        await tab.go(`topics/dlq.faxes?message=0-${offset}`);
        await tab.press(button);
        const form = tab.page.getByRole("dialog", { name: new RegExp(`^${verb}`) });
        await tab.fill(fields, form);
        if (fields.Value) await tab.inspect("results-dead-letter");
        await tab.press(verb, form);
        await tab.page.locator("dialog").first().waitFor({ state: "detached" });
    };
    const post = (path, body) =>
        fetch(new URL(`api/v1/queue/${path}`, cluster.url), {
            method: "POST",
            headers: { "content-type": "application/json" },
            body: JSON.stringify(body),
        });
    await cluster.run("queue create faxes -p 1");
    await cluster.run(
        "produce faxes -H desk=7 --ttl 1d",
        lines(5, (n) => `fax ${n}`),
    );
    await cluster.run("consume faxes --queue -c 5 --ack reject");
    await eventually(async () => assert.equal((await described()).dead, 5));

    await resolve(1, "Edit and return", "Return", { Value: "corrected" });
    await resolve(4, "Discard", "Discard");
    await lists(tab, "a:has(.tag) .offset", ["4", "1"]);
    for (const [query, status] of [
        ["1", 409],
        ["5", 404],
        ["0&topic=dlq.faxes", 400],
    ])
        assert.equal((await post(`dead-letter?id=faxes&partition=0&offset=${query}`, {})).status, status);
    const { dead, reasons } = await cluster.get("queue/dead-letters?id=faxes");
    assert.deepEqual([dead, reasons.rejected, (await cluster.get("queue?id=faxes")).dead], [3, 3, 3]);
    await eventually(async () => assert.equal((await cluster.get("queues?search=faxes")).items[0].dead, 3));
    await eventually(async () => assert.equal((await described()).dead, 3));

    assert.equal((await (await post("redrive?id=faxes", { count: 2 })).json()).remaining, 1);
    const { returned, remaining } = JSON.parse(await cluster.run("queue redrive faxes -o json"));
    assert.deepEqual([returned, remaining, await cluster.run("consume dlq.faxes -e")], [1, 0, ""]);
    const copies = await cluster.run("consume faxes -p 0 --from 5 -e -f %s,%h;");
    assert.equal(copies, "corrected,desk=7;fax 0,desk=7;fax 2,desk=7;fax 3,desk=7;");

    await cluster.run("consume faxes --queue -c 1 --ack reject");
    await eventually(async () => assert.equal((await described()).dead, 1));
    assert.equal((await post("dead-letter?id=faxes&partition=0&offset=5", { value: "again" })).status, 200);
    const entries = async () => (await cluster.run("config get group faxes -o json")).match(/:0:\d:/g);
    await eventually(async () => assert.deepEqual([...new Set(await entries())], [":0:5:"]));
}

export const resultTests = {
    "an old timestamp hides no partition from the newest messages": inTab(idle, newest),
    "fields are columns in the list, in the export and in the command's CSV": inTab(idle, columns),
    "one dead letter is corrected or discarded, and no redrive returns it": inTab(idle, deadLetters),
};
