// What all screens share: lists and their addresses, the keyboard, the theme, the menu, and a controller that is lost.
import assert from "node:assert/strict";
import { inTab, NARROW } from "./browser.mjs";
import { eventually, lazy, startCluster } from "./cluster.mjs";

const manyTopics = lazy(async () => {
    const cluster = await startCluster();
    await cluster.run(["topic", "create", ...Array.from({ length: 60 }, (_, i) => `topic-${100 + i}`), "-p", "1"]);
    await cluster.run("topic grow topic-142 --partitions 5");
    return cluster;
});

const firstRow = (tab, text) => tab.see(text, tab.main.locator("tbody tr").first());
const focused = (tab) => tab.page.evaluate(() => document.activeElement.textContent);

async function lists(tab) {
    await tab.go("topics");
    await tab.see("1–50 of 60");
    await tab.press("Next");
    await firstRow(tab, "topic-150");
    await tab.press("Partitions");
    await firstRow(tab, "topic-142");
    await tab.page.getByRole("searchbox").fill("TOPIC-14");
    await tab.see("10 topics");
    assert.equal(new URL(tab.page.url()).hash, "#/topics?sort=partitions&order=desc&search=TOPIC-14");
    await tab.page.reload();
    await firstRow(tab, "topic-142");
    assert.equal(await tab.page.getByRole("searchbox").inputValue(), "TOPIC-14");
    await tab.go("topics?page=99&sort=nonsense&order=%");
    await tab.see("51–60 of 60");
    await tab.go("constructor");
    await tab.see("There is no view at this address");
    tab.expected = /status of 404/;
    await tab.go("topics/absent");
    await tab.see("UNKNOWN_TOPIC_OR_PARTITION");
}

async function keyboard(tab) {
    const { keyboard: keys } = tab.page;
    await tab.go("topics");
    await firstRow(tab, "topic-100");
    await keys.press("Tab");
    assert.equal(await focused(tab), "Skip to content");
    for (const key of ["Enter", "Tab", "Enter"]) await keys.press(key);
    await tab.dialog.waitFor();
    await keys.type("abc");
    assert.equal(await tab.dialog.getByLabel("Name").inputValue(), "abc");
    await keys.press("Escape");
    await tab.dialog.waitFor({ state: "detached" });
    assert.equal(await focused(tab), "Create topic");
    await keys.type("/133");
    await tab.see("1 topic");
    for (let i = 0; i < 20 && (await focused(tab)) !== "topic-133"; i++) await keys.press("Tab");
    await keys.press("Enter");
    await tab.see("No messages");
    assert.equal(await tab.page.title(), "topic-133 · Millrace");
}

async function themeAndMenu(tab) {
    const background = () => tab.page.evaluate(() => getComputedStyle(document.body).backgroundColor);
    await tab.go("");
    await tab.see("The cluster is healthy");
    const light = await background();
    await tab.press("Switch theme");
    const dark = await background();
    assert.notEqual(dark, light);
    await tab.page.reload();
    await tab.see("The cluster is healthy");
    assert.equal(await background(), dark);
    await tab.look(NARROW, "light");
    await tab.press("Menu");
    await tab.screenshot("menu");
    await tab.page.getByRole("link", { name: "Groups" }).click();
    await tab.see("No groups");
    assert.ok(await tab.page.getByRole("link", { name: "Quorum" }).isHidden());
}

async function lostController(tab, cluster) {
    tab.expected = /net::ERR_|status of 503/;
    await tab.go("topics");
    await firstRow(tab, "topic-100");
    await cluster.run("dev kill controller 101");
    await tab.see(/Controller 101, which serves this page, does not respond.*This is the state of/);
    await firstRow(tab, "topic-100");
    await tab.screenshot("stale");
    await cluster.run("dev restart controller 101");
    await eventually(async () => assert.equal(await tab.page.getByRole("alert").count(), 0));
}

export const usageTests = {
    "a list's page, order and search are in its address": inTab(manyTopics, lists),
    "the keyboard alone": inTab(manyTopics, keyboard),
    "the theme is kept, and a narrow screen has a menu": inTab(manyTopics, themeAndMenu),
    "old data is marked while the controller is away": inTab(manyTopics, lostController),
};
