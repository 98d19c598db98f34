// The table of all screens. It shows the rows that it is given; list.tsx gets them from the server.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Icon } from "./icon";
import { Pager } from "./pager";
import { NOTHING } from "./text";

export const PAGE_ROWS = 50;

export interface Column<Row, Sort = never> {
    title: string;
    /** Null shows a dash. */
    cell: (row: Row) => ComponentChildren;
    /** The API's name for sorting by this column. */
    sort?: Sort;
    /** A number is aligned right and sorts largest first. `wrap` may take several lines. */
    kind?: "number" | "wrap" | "actions";
    hint?: string;
}

export interface Sorting<Sort> {
    sort: Sort;
    order: "asc" | "desc";
}

/** A sortable column that shows one numeric field. */
export function numeric<Row, Field extends keyof Row>(
    title: string,
    field: Field,
    format: (value: NonNullable<Row[Field]>) => ComponentChildren,
    hint?: string,
): Column<Row, Field> {
    const cell = (row: Row) => {
        const value = row[field];
        if (value === null || value === undefined) return null;
        return value === 0 ? <span class="muted">{format(value)}</span> : format(value);
    };
    return { title, cell, sort: field, kind: "number", hint };
}

interface Sortable<Sort> {
    sorting?: Sorting<Sort>;
    onSort?: (sorting: Sorting<Sort>) => void;
}

function Heading<Row, Sort>({ column, sorting, onSort }: { column: Column<Row, Sort> } & Sortable<Sort>) {
    const { title, sort, kind, hint } = column;
    const order = sort !== undefined && sort === sorting?.sort ? sorting.order : undefined;
    const next = order === "asc" || (!order && kind === "number") ? "desc" : "asc";
    return (
        <th scope="col" class={kind} title={hint} aria-sort={order && (order === "asc" ? "ascending" : "descending")}>
            {sort !== undefined && onSort ? (
                <button type="button" onClick={() => onSort({ sort, order: next })}>
                    {title}
                    {order && <Icon name={order} />}
                </button>
            ) : (
                <span class={kind === "actions" ? "unseen" : undefined}>{title}</span>
            )}
        </th>
    );
}

interface TableProps<Row, Sort> extends Sortable<Sort> {
    label: string;
    columns: Column<Row, Sort>[];
    rows: Row[];
    /** Identifies a row, so that the focus follows it when the rows are reloaded. */
    rowKey: (row: Row) => string | number;
    busy?: boolean;
}

export function Table<Row, Sort>({ label, columns, rows, rowKey, busy, ...sortable }: TableProps<Row, Sort>) {
    return (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll a wide table
        <section class="table" aria-label={label} tabIndex={0} aria-busy={busy}>
            <table>
                <thead>
                    <tr>
                        {columns.map((column) => (
                            <Heading key={column.title} column={column} {...sortable} />
                        ))}
                    </tr>
                </thead>
                <tbody>
                    {rows.map((row) => (
                        <tr key={rowKey(row)}>
                            {columns.map(({ title, kind, cell }) => (
                                <td key={title} class={kind} data-title={title}>
                                    {cell(row) ?? NOTHING}
                                </td>
                            ))}
                        </tr>
                    ))}
                </tbody>
            </table>
        </section>
    );
}

/** A table for rows that arrive in one response, such as a group's members. */
export function PagedTable<Row>({ rows, ...table }: TableProps<Row, never>) {
    const [chosen, setPage] = useState(0);
    const page = chosen * PAGE_ROWS < rows.length ? chosen : 0;
    return (
        <>
            <Table {...table} rows={rows.slice(page * PAGE_ROWS, (page + 1) * PAGE_ROWS)} />
            <Pager page={page} size={PAGE_ROWS} total={rows.length} onPage={setPage} />
        </>
    );
}
