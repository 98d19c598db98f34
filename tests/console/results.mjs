// Working with what a search finds: the newest of all partitions, fields as columns, and single dead letters.
import assert from "node:assert/strict";
import { inTab, NARROW } from "./browser.mjs";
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
    for (const [offset, outcome] of Object.entries({ 1: "returned", 4: "discarded" })) {
        await tab.go(`topics/dlq.faxes?message=0-${offset}`);
        await tab.see(`This dead letter was ${outcome}.`);
    }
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
    const entries = async () => (await cluster.run("config get group faxes -o json")).match(/:0+:\d:/g);
    await eventually(async () => assert.deepEqual([...new Set(await entries())], [":00:5:"]));
}

async function manyColumns(tab, cluster) {
    const order = (n) => ({
        id: 100_000 + n,
        status: "SHIPPED",
        total: 1234.5,
        currency: "EUR",
        placed: "2024-05-01",
        customer: { name: "Ada Lovelace", city: "Winterthur", email: `ada${n}@example.com` },
    });
    await fill(
        cluster,
        "purchases",
        Array.from({ length: 6 }, (_, n) => ({ key: `customer-${n}`, value: order(n) })),
    );
    await tab.go("topics/purchases");
    await search(tab, { Columns: "id, status, total, currency, placed, customer.name, customer.city, customer.email" });
    await tab.see("customer.email", tab.page.locator(".messages"));
    await tab.inspect("results-wide");
    await tab.look({ width: 1440, height: 800 }, "light");
    await tab.screenshot("results-wide-1440-light");
    const unreadable = await tab.page
        .locator(".messages :is(.key, .cell)")
        .evaluateAll((cells) =>
            cells
                .filter(
                    (cell) =>
                        cell.scrollWidth > cell.clientWidth ||
                        cell.getBoundingClientRect().right > cell.closest("ol").getBoundingClientRect().right,
                )
                .map((cell) => cell.textContent),
        );
    assert.deepEqual(unreadable, []);
    assert.ok((await tab.page.locator(".messages a .time").first().boundingBox()).width < 144);
}

async function counts(tab, cluster) {
    const record = (n) => ({
        partition: n % 6,
        timestamp: NOON + n,
        value: { hit: n % 163, word: n ? "late" : "first", ...(n && { added: 1 }) },
    });
    await fill(
        cluster,
        "readings",
        Array.from({ length: 30_000 }, (_, n) => record(n)),
        6,
    );
    const where = encodeURIComponent("hit = 0 and word in (first, late, Late) and added != 2");
    for (const from of ["newest", "oldest"]) {
        await tab.go(`topics/readings?from=${from}&where=${where}`);
        for (const matched of [50, 100, 150]) {
            await tab.see(new RegExp(`Paused after.*Matched ${matched},`));
            const text = (await tab.page.locator(".scan").textContent()).replaceAll(",", "");
            const [, scanned, left] = text.match(/scanned (\d+) .* (\d+) left/);
            assert.equal(Number(scanned) + Number(left), 30_000, text);
            await tab.press("Continue");
        }
        await tab.see("Matched 185, scanned 30,000 records");
        await tab.see('No value of word equalled the text "Late".');
        await tab.see("Some records lack the field added.");
    }
}

async function reasonsAndBrokenJson(tab, cluster) {
    await cluster.run("queue create telegrams -p 1 --attempts 2 --backoff 1ms");
    for (const [n, acks] of [["reject"], ["release", "release"]].entries()) {
        await cluster.run("produce telegrams", '{"to": "ann"}');
        for (const ack of acks) await cluster.run(`consume telegrams --queue -c 1 --ack ${ack}`);
        await eventually(async () => assert.equal((await cluster.get("queue?id=telegrams")).dead, n + 1));
    }
    await tab.go("topics/dlq.telegrams");
    await lists(tab, ".reason", ["Reason", "out of attempts", "rejected"]);
    await tab.inspect("results-reasons");
    await tab.go("topics/dlq.telegrams?message=0-0");
    await tab.press("Edit and return");
    const form = tab.page.getByRole("dialog", { name: /^Return/ });
    for (const Value of ['"to": "bob"}', '{"to": "bob"']) {
        await tab.fill({ Value }, form);
        await tab.press("Return", form);
        await tab.see("The value is not valid JSON", form);
    }
    await tab.inspect("results-broken-json");
    await tab.press("Return anyway", form);
    await tab.toast("Returned to telegrams, partition 0, offset 2.");
}

async function unusualKeys(tab, cluster) {
    await cluster.run("topic create members -p 12");
    await cluster.run(
        "produce members -K : -X partitioner=consistent_random",
        lines(60, (n) => `member-${n}:x`),
    );
    tab.expected = /status of 409/;
    await tab.go("topics/members");
    const warned = async (Key, warning, more) => {
        await tab.press("Produce");
        await tab.fill({ ...more, Key });
        await tab.look(NARROW, "dark");
        await tab.page.keyboard.press("Enter");
        await tab.see(warning, tab.dialog);
        const { y, height } = await tab.dialog.getByRole("alert").boundingBox();
        assert.ok(y + height < NARROW.height);
        await tab.screenshot("results-unusual-key-revealed");
    };
    await warned("foobar", "follow the partitioner consistent_random", { Partitioner: "murmur2_random" });
    await tab.inspect("results-unusual-key");
    await tab.submit("Produce", { Partitioner: "consistent_random" });
    assert.equal(await cluster.run("consume members -e -k foobar -f %p"), "5");
    await tab.press("Produce");
    await tab.submit("Produce", { Key: "foobar" });
    assert.equal(await cluster.run("consume members -e -k foobar -f %p"), "55");
    await warned('"foobar"', "instead of plain text");
    await tab.submit("Produce anyway");
    assert.equal(await cluster.run('consume members -e -k "foobar" -f x'), "x");
}

export const resultTests = {
    "eight columns are readable": inTab(idle, manyColumns),
    "the counts and warnings of a search hold across its pages": inTab(idle, counts),
    "dead letters show their reasons, and broken JSON needs consent": inTab(idle, reasonsAndBrokenJson),
    "a key that is placed or encoded unlike the others needs consent": inTab(idle, unusualKeys),
    "an old timestamp hides no partition from the newest messages": inTab(idle, newest),
    "fields are columns in the list, in the export and in the command's CSV": inTab(idle, columns),
    "one dead letter is corrected or discarded, and no redrive returns it": inTab(idle, deadLetters),
};
