// A table that the server pages, sorts and searches. The page, the order and the search text are in the address.
import type { ComponentChildren } from "preact";
import { useEffect, useRef } from "preact/hooks";
import type { Source } from "../api/client";
import { useResource } from "../api/poll";
import type { Path, RowOf, SortOf } from "../api/types";
import { hrefWith, navigate, oneOf, useAddress } from "../shell/address";
import { parseNumber, plural } from "../text/format";
import { Pager } from "./pager";
import { Empty, Loaded, Notice } from "./states";
import { type Column, PAGE_ROWS, type Sorting, Table } from "./table";
import { Text } from "./text";

const PAGE_MAX = 1_000_000;
const TYPING_PAUSE_MS = 200;

export type Columns<P extends Path<"get">> = Column<RowOf<P>, SortOf<P>>[];

function Search({ label, value }: { label: string; value: string }) {
    const input = useRef<HTMLInputElement>(null);
    const timer = useRef<number | undefined>(undefined);
    const sent = useRef<string | undefined>(undefined);
    // Only a change from elsewhere, such as the Back button, replaces what the user may still be typing.
    useEffect(() => {
        if (input.current && value !== sent.current) input.current.value = value;
        sent.current = undefined;
    }, [value]);
    useEffect(() => () => clearTimeout(timer.current), []);
    const apply = () => {
        sent.current = input.current?.value;
        navigate(hrefWith({ search: sent.current || undefined, page: undefined }), true);
    };
    const onInput = () => {
        clearTimeout(timer.current);
        timer.current = setTimeout(apply, TYPING_PAUSE_MS);
    };
    return <input ref={input} type="search" aria-label={label} placeholder={label} maxLength={250} onInput={onInput} />;
}

interface ListProps<Row, Sort> {
    /** What a row is, in the singular. */
    noun: string;
    source: (
        query: Sorting<Sort> & { offset: number; limit: number; search?: string },
    ) => Source<{ items: Row[]; total: number; incomplete: boolean }>;
    columns: Column<Row, Sort>[];
    rowKey: (row: Row) => string | number;
    /** The order until the user chooses one. */
    sort: NoInfer<Sort>;
    order?: "desc";
    /** How rows come to exist, for an empty list. */
    empty?: ComponentChildren;
    /** Controls next to the search field. */
    children?: ComponentChildren;
}

export function List<Row, Sort extends string>(props: ListProps<Row, Sort>) {
    const { noun, columns, rowKey } = props;
    const { params } = useAddress();
    const chosen = columns.find((column) => column.sort && column.sort === params.sort)?.sort;
    const order = (chosen ? oneOf(params.order, ["desc"]) : props.order) ?? "asc";
    const sorting = { sort: chosen ?? props.sort, order } as const;
    const page = Math.min(PAGE_MAX, Math.max(1, parseNumber(params.page) ?? 1)) - 1;
    const search = params.search || undefined;
    const resource = useResource(props.source({ ...sorting, search, offset: page * PAGE_ROWS, limit: PAGE_ROWS }));
    const total = resource.data?.total;
    const onSort = (next: Sorting<Sort>) => navigate(hrefWith({ ...next, page: undefined }), true);
    const onPage = (next: number, replace = false) =>
        navigate(hrefWith({ page: next ? next + 1 : undefined }), replace);
    // Deletions or an old link may leave the address beyond the last page.
    const last = total === undefined || resource.loading ? page : Math.max(0, Math.ceil(total / PAGE_ROWS) - 1);
    useEffect(() => {
        if (page > last) onPage(last, true);
    });
    const nothing = search ? (
        <Empty title="Nothing matches">
            No {noun} contains “<Text value={search} />
            ”.
        </Empty>
    ) : (
        <Empty title={`No ${noun}s`}>{props.empty}</Empty>
    );
    return (
        <div class="card">
            <div class="toolbar">
                <Search label={`Search ${noun}s`} value={search ?? ""} />
                {props.children}
                <span class="muted total">{total ? plural(total, noun) : ""}</span>
            </div>
            <Loaded resource={resource}>
                {({ items: rows, incomplete }) => (
                    <>
                        {incomplete && (
                            <Notice tone="warn">
                                A node does not respond or the list is too long, so some data may be missing.
                            </Notice>
                        )}
                        {rows.length ? (
                            <Table
                                label={`${noun}s`}
                                busy={resource.loading}
                                {...{ columns, rows, rowKey, sorting, onSort }}
                            />
                        ) : (
                            nothing
                        )}
                        <Pager page={Math.min(page, last)} size={PAGE_ROWS} total={total ?? 0} onPage={onPage} />
                    </>
                )}
            </Loaded>
        </div>
    );
}
