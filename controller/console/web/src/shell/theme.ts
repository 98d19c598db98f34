// Light or dark: the system's choice, until the user picks the other one.

const KEY = "millrace-theme";
const root = document.documentElement;

export function restoreTheme(): void {
    try {
        root.dataset.theme = localStorage.getItem(KEY) ?? "";
    } catch {
        // The browser blocks storage, so the system's choice applies.
    }
}

export function toggleTheme(): void {
    const system = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
    const next = (root.dataset.theme || system) === "dark" ? "light" : "dark";
    root.dataset.theme = next === system ? "" : next;
    try {
        localStorage.setItem(KEY, root.dataset.theme);
    } catch {
        // The browser blocks storage, so the choice lasts until the page is loaded again.
    }
}
