// The cluster that most tests share: a small shop with steady, light load, and later a node that is killed.
// On a busy machine the tests use it for half an hour, so its retries and its transaction last a day.
import assert from "node:assert/strict";
import { eventually, lazy, startCluster } from "./cluster.mjs";

const TICK_MS = 250;
const DAY_MS = 86_400_000;
const PRODUCTS = ["kettle", "lamp", "notebook", "umbrella", "teapot"];

export const lines = (count, line) => Array.from({ length: count }, (_, i) => `${line(i)}\n`).join("");

function order(n) {
    const items = [{ product: PRODUCTS[n % 5], quantity: 1 + (n % 3) }];
    const value = { order: 100_000 + n, total: ((n * 731) % 20_000) / 100, currency: "EUR", paid: n % 4 > 0, items };
    return `customer-${(n * 37) % 200}|${JSON.stringify(value)}`;
}

const view = (n) => `session-${n % 11}|${JSON.stringify({ path: `/products/${PRODUCTS[n % 5]}`, ms: n % 300 })}`;

/** About `rate` records a second, in waves. Nothing is queued while the producer is blocked. */
function produceSteadily(cluster, topic, client, rate, line) {
    const { stdin } = cluster.start(`produce ${topic} -K | -H source=shop -X client.id=${client}`);
    let sent = 0;
    const tick = () => {
        const wave = 1 + 0.3 * Math.sin(Date.now() / 9000 + rate) + 0.12 * Math.sin(Date.now() / 2300);
        if (!stdin.writableNeedDrain)
            stdin.write(lines(Math.round((rate * wave * TICK_MS) / 1000), () => line(sent++)));
    };
    setInterval(tick, TICK_MS).unref();
}

/** A topic on node 1. It is filled before the plots begin, because the burst would flatten the rest of them. */
async function createArchive(cluster) {
    await cluster.run("topic create archive -p 1 -r 1 -c min.insync.replicas=1");
    await moveTo(cluster, "archive", [1]);
    await eventually(async () => assert.doesNotMatch(await cluster.run("move status"), /archive/));
    await cluster.run(
        "produce archive -X batch.size=16384",
        lines(24_000, (n) => `${n}`.padEnd(1000, ".")),
    );
}

/** A queue with two dead letters, a scheduled record, and a key whose first record waits for a retry. */
async function createQueue(cluster) {
    await cluster.run("queue create invoices -p 2 -r 3 --ordered --backoff 1d --max-backoff 1d");
    await cluster.run("produce invoices -K |", lines(2, order));
    await cluster.run("consume invoices --queue -c 2 --ack reject");
    await cluster.run("produce invoices -k customer-7 -p 0", lines(4, String));
    await cluster.run("consume invoices --queue -c 1 --ack release");
    await cluster.run("produce invoices --delay 1d", "reminder\n");
    cluster.start("consume invoices --queue -X client.id=invoicing-1");
}

export const world = lazy(async () => {
    const cluster = await startCluster(`--controllers 3 --nodes 3 --set transaction.max.timeout.ms=${DAY_MS}`);
    await createArchive(cluster);
    await cluster.run("topic create orders page-views -p 6 -r 3");
    await cluster.run("topic create payments shipments -p 3 -r 3 -c retention.ms=2592000000");
    await cluster.run("topic create customers -p 3 -r 3 -c cleanup.policy=compact");
    await cluster.run("produce orders -K |", lines(600, order));
    await cluster.run("produce payments -K |", lines(300, order));
    await cluster.run("consume orders -G fraud-check -c 100");
    await cluster.run("consume payments -G accounting -c 100");
    await createQueue(cluster);
    produceSteadily(cluster, "orders", "checkout", 60, order);
    produceSteadily(cluster, "page-views", "web-frontend", 200, view);
    cluster.start("consume orders -G billing -X client.id=billing-1");
    cluster.start("consume page-views -G analytics -X client.id=analytics-1");
    await cluster.run("user create alice", "a password of alice\n");
    await cluster.run("quota set user:alice produce=10MiB/s fetch=50MiB/s");
    await cluster.run("quota set client-id:backfill request=25%");
    await cluster.get("overview"); // starts the sampling for the plots
    return cluster;
});

function moveTo(cluster, topic, replicas) {
    return cluster.run("move apply -", JSON.stringify({ version: 1, partitions: [{ topic, partition: 0, replicas }] }));
}

/** The same cluster with a throttle, a transaction in progress, and node 3 killed. */
export const troubledWorld = lazy(async () => {
    const cluster = await world();
    await cluster.run("config set node 2 follower.replication.throttled.rate=50000");
    // kcat commits when its input ends, and reads that input in blocks.
    const transaction = `-X transactional.id=shipping-1 -X transaction.timeout.ms=${DAY_MS}`;
    cluster.start(`-b ${cluster.bootstrap} -P -t shipments ${transaction}`, "kcat").stdin.write(lines(100, order));
    await eventually(async () => assert.equal((await cluster.get("transactions")).items[0].state, "Ongoing"));
    await cluster.run("dev kill node 3");
    await eventually(async () => assert.equal((await cluster.get("nodes")).items[2].state, "down"));
    return cluster;
});

/** The troubled cluster with a reassignment, which ends after eight minutes. Its tests must follow each other. */
export const movingWorld = lazy(async () => {
    const cluster = await troubledWorld();
    await cluster.run("config set topic archive follower.replication.throttled.replicas=*");
    await moveTo(cluster, "archive", [2]);
    return cluster;
});
