// The difference between two texts, by lines.

export interface DiffLine {
    kind: "same" | "added" | "removed" | "skipped";
    text: string;
}

/** Bounds time and memory. */
const EDITS_MAX = 2000;
const CONTEXT_LINES = 5;

/**
 * Myers's algorithm. Row d has, for each number of removals among d edits, how many lines of `old` they can cover.
 * Null if more than EDITS_MAX lines differ.
 */
export function diffLines(old: string[], next: string[]): DiffLine[] | null {
    const rows: Int32Array[] = [];
    const step = (edits: number, removals: number) => {
        const byAdding = rows[edits - 1]?.[removals] ?? -1;
        const byRemoving = (rows[edits - 1]?.[removals - 1] ?? -2) + 1;
        return { adds: byAdding >= byRemoving, from: Math.max(0, byAdding, byRemoving) };
    };
    const trace = (total: number, removed: number) => {
        const lines: DiffLine[] = [];
        for (let edits = total, removals = removed; edits >= 0; edits--) {
            const { adds, from } = step(edits, removals);
            for (const text of old.slice(from, rows[edits]?.[removals]).reverse()) lines.push({ kind: "same", text });
            const text = (adds ? next[from + edits - 2 * removals - 1] : old[from - 1]) ?? "";
            if (edits > 0) lines.push({ kind: adds ? "added" : "removed", text });
            if (!adds) removals--;
        }
        return lines.reverse();
    };
    for (let edits = 0; edits <= EDITS_MAX; edits++) {
        const row = new Int32Array(edits + 1);
        rows.push(row);
        for (let removals = 0; removals <= edits; removals++) {
            const shift = edits - 2 * removals;
            let at = step(edits, removals).from;
            while (at < old.length && old[at] === next[at + shift]) at++;
            row[removals] = at;
            if (at === old.length && at + shift === next.length) return trace(edits, removals);
        }
    }
    return null;
}

/** Replaces each run of lines that are far from any change by one `skipped` line. */
export function foldLines(lines: DiffLine[]): DiffLine[] {
    const folded: DiffLine[] = [];
    for (const [i, line] of lines.entries()) {
        const around = lines.slice(Math.max(0, i - CONTEXT_LINES), i + CONTEXT_LINES + 1);
        if (around.some(({ kind }) => kind !== "same")) folded.push(line);
        else if (folded.at(-1)?.kind !== "skipped") folded.push({ kind: "skipped", text: "… unchanged lines" });
    }
    return folded;
}
