// Steps through pages of rows or of text.
import { count } from "../text/format";

interface PagerProps {
    /** Counted from 0. */
    page: number;
    size: number;
    total: number;
    unit?: string;
    onPage: (page: number) => void;
}

export function Pager({ page, size, total, unit, onPage }: PagerProps) {
    if (total <= size) return null;
    const step = (label: string, target: number) => {
        const exists = target >= 0 && target * size < total;
        // A disabled button would lose the focus on the last page.
        return (
            <button type="button" class="small" aria-disabled={!exists} onClick={() => exists && onPage(target)}>
                {label}
            </button>
        );
    };
    return (
        <div class="pager">
            <span class="muted">
                {count(page * size + 1)}–{count(Math.min(total, (page + 1) * size))} of {count(total)} {unit}
            </span>
            {step("Previous", page - 1)}
            {step("Next", page + 1)}
        </div>
    );
}
