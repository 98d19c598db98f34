// The schema registry's pages: subjects, versions and their differences, and a registry that is off or read-only.
import assert from "node:assert/strict";
import { inTab } from "./browser.mjs";
import { lazy, startCluster } from "./cluster.mjs";
import { withText } from "./text.mjs";

const MARKUP = "<img src=x onerror=alert(1)>/a?b&c#%2F";
const field = (name, type, more) => ({ name, type, ...more });
const order = (...fields) => JSON.stringify({ type: "record", name: "Order", namespace: "shop", fields });

const registry = lazy(async () => {
    const cluster = await startCluster("--registry");
    const add = (subject, type, text) => cluster.run(["schema", "add", subject, "-", "--type", type], text);
    const common = [field("id", "string"), field("city", "string")];
    await cluster.run("topic create orders");
    await add("orders-value", "avro", order(...common, field("total", "int")));
    await add("orders-value", "avro", order(...common, field("total", "long")));
    await add(
        "orders-value",
        "avro",
        order(...common, field("total", "long"), field("note", "string", { default: "" })),
    );
    await add("shop/money.proto", "protobuf", 'syntax = "proto3"; message Money { int64 cents = 1; }');
    await add(
        "bills-value",
        "protobuf",
        'syntax = "proto3"; import "shop/money.proto"; message Bill { Money sum = 1; }',
    );
    await add(MARKUP, "json", JSON.stringify({ type: "object", title: `${MARKUP}\u202e` }));
    await add("old-value", "avro", '"string"');
    await cluster.run("schema rm old-value --yes");
    await cluster.run("schema level orders-value --set BACKWARD_TRANSITIVE");
    return cluster;
});

const follow = (tab, name) => tab.main.getByRole("link", { name, exact: true }).click();
const marked = async (tab, element) => (await tab.main.locator(element).allTextContents()).map((line) => line.trim());

async function versions(tab) {
    await tab.go("topics/orders");
    await tab.see("Schemas", tab.main);
    await tab.inspect("schemas-topic");
    await follow(tab, "Schemas");
    await tab.see("1 subject");
    await follow(tab, "orders-value");
    await tab.see('"name": "note"');
    await follow(tab, "Changes");
    await tab.see("From version 2 to 3: 5 lines added, 0 lines removed");
    await tab.fill({ "Compared with": "1" }, tab.main);
    await tab.see("From version 1 to 3");
    await tab.inspect("schemas-changes");
    await tab.fill({ Version: "2" }, tab.main);
    await tab.page.reload();
    await tab.see("From version 1 to 2");
    assert.deepEqual([await marked(tab, "del"), await marked(tab, "ins")], [['"type": "int"'], ['"type": "long"']]);
}

async function subjects(tab) {
    await tab.go("schemas");
    await tab.see("4 subjects");
    await tab.main.getByLabel("Deleted subjects").check();
    await tab.see("deleted", tab.row("old-value"));
    await follow(tab, "bills-value");
    await tab.see("Money sum = 1;");
    await tab.inspect("schemas-text");
    await follow(tab, "version 1 of shop/money.proto");
    await tab.see("int64 cents = 1;");
    await follow(tab, "Schemas");
    await follow(tab, MARKUP);
    await tab.see(`"title": "${MARKUP}\\u`);
    tab.expected = /status of 404/;
    await tab.go("schemas?subject=missing");
    await tab.see("Subject 'missing' not found");
}

async function readOnly(tab, cluster) {
    await cluster.run("schema release");
    await tab.go("schemas?deleted=1");
    await tab.see("millrace schema adopt");
    await tab.see("5 subjects");
    await tab.inspect("schemas-read-only");
    await follow(tab, "old-value");
    await tab.see("the mode is READONLY");
    await tab.see('"string"');
}

async function off(tab) {
    await tab.go("schemas");
    await tab.see("The schema registry is off");
    await tab.inspect("schemas-off");
}

function differences({ diffLines }) {
    const texts = Array.from({ length: 63 }, (_, i) => [...(i + 1).toString(2).slice(1)]);
    const common = ([a, ...old], next) => {
        if (a === undefined) return 0;
        return Math.max(common(old, next), next.includes(a) ? 1 + common(old, next.slice(next.indexOf(a) + 1)) : 0);
    };
    for (const [old, next] of texts.flatMap((a) => texts.map((b) => [a, b]))) {
        const lines = diffLines(old, next);
        const without = (kind) => lines.filter((line) => line.kind !== kind).map((line) => line.text);
        assert.deepEqual([without("added"), without("removed")], [old, next]);
        assert.equal(lines.length, old.length + next.length - common(old, next));
    }
    assert.equal(diffLines(Array(5000).fill("a"), Array(5000).fill("b")), null);
}

export const schemaTests = {
    "a difference is complete and as short as possible": withText(differences),
    "a topic leads to its versions and their differences": inTab(registry, versions),
    "references, deleted subjects and names with markup": inTab(registry, subjects),
    "a read-only registry says why": inTab(registry, readOnly),
    "a registry that is off says how to turn it on": inTab(startCluster, off),
};
