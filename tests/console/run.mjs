// Tests the web console in Chromium against real clusters. Prints a line per test and ends with `N passed, N failed`.
// See README.md for the options.
import { mkdirSync } from "node:fs";
import { accessTests } from "./access.mjs";
import { administrationTests } from "./administration.mjs";
import { closeBrowser, SHOTS } from "./browser.mjs";
import { changeTests } from "./changes.mjs";
import { groupTests } from "./groups.mjs";
import { hostileTests } from "./hostile.mjs";
import { messageTests } from "./messages.mjs";
import { mirrorTests } from "./mirrors.mjs";
import { proxyTests } from "./proxies.mjs";
import { recordTests } from "./records.mjs";
import { resultTests } from "./results.mjs";
import { schemaTests } from "./schemas.mjs";
import { homeTests, screenTests } from "./screens.mjs";
import { textTests } from "./text.mjs";
import { tieringTests } from "./tiering.mjs";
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
};

const filters = process.argv.slice(2).filter((argument) => !argument.startsWith("--"));
const counts = { passed: 0, failed: 0 };
mkdirSync(SHOTS, { recursive: true });
for (const [suite, tests] of Object.entries(SUITES)) {
    for (const [title, test] of Object.entries(tests)) {
        const name = `${suite}: ${title}`;
        if (filters.length > 0 && !filters.some((filter) => name.includes(filter))) continue;
        const begin = Date.now();
        try {
            await test();
            counts.passed++;
            console.log(`ok    ${name} (${((Date.now() - begin) / 1000).toFixed(1)} s)`);
        } catch (error) {
            counts.failed++;
            console.log(`FAIL  ${name}\n${error.stack}`);
        }
    }
}
await closeBrowser();
console.log(`${counts.passed} passed, ${counts.failed} failed`);
process.exit(counts.failed > 0 || counts.passed === 0 ? 1 : 0);
