// The list of transactions, the warning before a queue is deleted, and what must fit on the screen.
import assert from "node:assert/strict";
import { inTab, NARROW } from "./browser.mjs";
import { eventually, lazy, startCluster } from "./cluster.mjs";
import { lines } from "./world.mjs";

const small = lazy(async () => {
    const cluster = await startCluster();
    await cluster.run("topic create parcels -p 3");
    await cluster.run("queue create mails -p 1");
    return cluster;
});

async function transactions(tab, cluster) {
    for (const [i, id] of ["older", "newer"].entries()) {
        // kcat commits when its input ends, and reads that input in blocks.
        const options = `-X transactional.id=${id} -X client.id=sorter-${i} -X transaction.timeout.ms=600000`;
        const producer = cluster.start(`-b ${cluster.bootstrap} -P -t parcels -p ${i} ${options}`, "kcat");
        producer.stdin.write(lines(100, (n) => `${n}`.padEnd(100, ".")));
        await eventually(async () => assert.match(await cluster.run("txn ls"), new RegExp(`${id} +Ongoing`)));
    }
    await tab.go("transactions");
    for (const text of ["sorter-1", "parcels/1"]) await tab.see(text, tab.row("newer"));
    const heading = tab.main.getByRole("columnheader", { name: "Open for" });
    for (const [order, first] of Object.entries({ descending: "older", ascending: "newer" })) {
        await eventually(async () => assert.equal(await heading.getAttribute("aria-sort"), order));
        await tab.see(first, tab.row("").first());
        await tab.press("Open for");
    }
    await tab.inspect("transactions-clients");
}

async function deleteQueue(tab) {
    await tab.go("queue?id=mails");
    await tab.press("Delete");
    await tab.see("finished jobs run again", tab.dialog);
    await tab.inspect("queue-delete");
}

/** Runs in the page. How much narrower a field is than its content needs. */
function missingWidth(input) {
    const given = input.offsetWidth;
    input.style.width = input.style.minWidth = "max-content";
    const missing = input.offsetWidth - given;
    input.style.width = input.style.minWidth = "";
    return Math.max(0, missing);
}

async function timeFields(tab) {
    await tab.go("topics/parcels?from=time&time=1700000000000&until=1700040000000");
    for (const label of ["Time (UTC)", "Before (UTC)"])
        assert.equal(await tab.main.getByLabel(label).evaluate(missingWidth), 0, label);
    await tab.inspect("time-fields");
}

async function phone(tab, cluster) {
    await cluster.run("quota set user:alice produce=10MiB/s");
    await cluster.run("produce mails", "hello\n");
    await cluster.run("consume mails --queue -c 1 --ack reject");
    const parts = {
        quotas: "td button",
        queues: "td button",
        "topics/parcels/partitions": "td button",
        "topics/parcels/settings?search=retention": "td button",
        events: "td .event",
    };
    for (const [address, selector] of Object.entries(parts)) {
        await tab.go(address);
        await tab.page.reload();
        await tab.look(NARROW, "light");
        const { x, width } = await tab.main.locator(selector).last().boundingBox();
        assert.ok(x + width <= NARROW.width - 12, `${address}: it ends at ${x + width} px`);
        await tab.inspect(`phone-${address.match(/(\w+)(\?|$)/)[1]}`);
    }
}

export const detailTests = {
    "transactions have their client and partitions, and sort by age": inTab(small, transactions),
    "deleting a queue warns that jobs run again": inTab(small, deleteQueue),
    "a field for a time shows AM or PM": inTab(small, timeFields),
    "a phone shows the buttons of rows, and events": inTab(small, phone),
};
