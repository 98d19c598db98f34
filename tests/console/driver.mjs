// Runs the browser tests for test_console.py, which passes a socket as the standard input. Each message is a line of
// JSON. The driver first sends the names of its tests, then answers each name with null or the error of that test.
import { mkdirSync } from "node:fs";
import { Socket } from "node:net";
import { createInterface } from "node:readline";
import { accessTests } from "./access.mjs";
import { administrationTests } from "./administration.mjs";
import { closeBrowser, SHOTS } from "./browser.mjs";
import { changeTests } from "./changes.mjs";
import { detailTests } from "./details.mjs";
import { groupTests } from "./groups.mjs";
import { historyTests } from "./histories.mjs";
import { hostileTests } from "./hostile.mjs";
import { letterTests } from "./letters.mjs";
import { messageTests } from "./messages.mjs";
import { mirrorTests } from "./mirrors.mjs";
import { outcomeTests } from "./outcomes.mjs";
import { pageTests } from "./pages.mjs";
import { proxyTests } from "./proxies.mjs";
import { recordTests } from "./records.mjs";
import { resultTests } from "./results.mjs";
import { ruleTests } from "./rules.mjs";
import { schemaTests } from "./schemas.mjs";
import { homeTests, screenTests } from "./screens.mjs";
import { staleTests } from "./stale.mjs";
import { textTests } from "./text.mjs";
import { tieringTests } from "./tiering.mjs";
import { totalTests } from "./totals.mjs";
import { usageTests } from "./usage.mjs";

// The home page comes late so that its plots have a history.
const SUITES = {
    text: textTests,
    changes: changeTests,
    groups: groupTests,
    messages: messageTests,
    records: recordTests,
    results: resultTests,
    hostile: hostileTests,
    usage: usageTests,
    screens: screenTests,
    home: homeTests,
    access: accessTests,
    administration: administrationTests,
    proxies: proxyTests,
    schemas: schemaTests,
    mirrors: mirrorTests,
    tiering: tieringTests,
    stale: staleTests,
    details: detailTests,
    histories: historyTests,
    letters: letterTests,
    totals: totalTests,
    pages: pageTests,
    rules: ruleTests,
    outcomes: outcomeTests,
};

const tests = new Map();
for (const [suite, members] of Object.entries(SUITES)) {
    for (const [title, test] of Object.entries(members)) tests.set(`${suite}: ${title}`, test);
}
const channel = new Socket({ fd: 0 });
const send = (message) => channel.write(`${JSON.stringify(message)}\n`);
mkdirSync(SHOTS, { recursive: true });
send([...tests.keys()]);
for await (const line of createInterface({ input: channel })) {
    try {
        await tests.get(JSON.parse(line))();
        send(null);
    } catch (error) {
        send(String(error?.stack ?? error));
    }
}
await closeBrowser();
process.exit(0);
