// Where the message browser starts and what it looks for. All of it is in the address.
import type { ComponentChildren, TargetedSubmitEvent } from "preact";
import { useState } from "preact/hooks";
import { oneOf, type Params } from "../../shell/address";
import { dateTime, type Int, parseInteger, parseNumber, ZONE_NAME } from "../../text/format";
import { Check, DIGITS, Field, readForm, Select } from "../../ui/form";
import type { ScanQuery } from "./read";

const STARTS = { newest: "Newest", oldest: "Oldest", offset: "Offset", time: "Time" };
type Start = keyof typeof STARTS | "end";

export function scanQuery(params: Params): ScanQuery & { from: Start } {
    const from = oneOf(params.from, [...Object.keys(STARTS), "end"] as Start[]) ?? "newest";
    return {
        from,
        offset: from === "offset" ? (parseInteger(params.offset) ?? 0) : undefined,
        time: from === "time" ? (parseInteger(params.time) ?? 0) : undefined,
        partition: parseNumber(params.partition),
        until: from === "end" ? undefined : parseInteger(params.until),
        exact_key: params.exact_key || undefined,
        where: params.where || undefined,
        columns: params.columns ?? "",
        key: params.key || undefined,
        value: params.value || undefined,
        header: params.header || undefined,
        isolation: oneOf(params.isolation, ["read_committed"]),
    };
}

interface FiltersProps {
    query: ReturnType<typeof scanQuery>;
    partitions: number;
    onApply: (params: Params) => void;
    /** Further buttons. */
    children: ComponentChildren;
}

const localTime = (time: Int) => dateTime(time, false, false).replace(" ", "T");
const timeParameter = (text: string) => String(Math.max(0, Date.parse(text)));

export function Filters({ query, partitions, onApply, children }: FiltersProps) {
    const [from, setFrom] = useState(query.from === "end" ? "newest" : query.from);
    const [committed, setCommitted] = useState(query.isolation !== undefined);
    const [time] = useState(localTime(query.time ?? Date.now() - 3600_000));
    const onSubmit = (event: TargetedSubmitEvent<HTMLFormElement>) => {
        event.preventDefault();
        const value = readForm(event.currentTarget);
        const start = (event.submitter as HTMLButtonElement | null)?.value || from;
        const names = ["partition", "exact_key", "key", "value", "header", "where", "columns"];
        const texts = names.map((name) => [name, value(name) || undefined]);
        onApply({
            from: start === "newest" ? undefined : start,
            offset: start === "offset" ? value("offset") : undefined,
            time: start === "time" ? timeParameter(value("time")) : undefined,
            until: start !== "end" && value("until") ? timeParameter(value("until")) : undefined,
            ...Object.fromEntries(texts),
            isolation: committed ? "read_committed" : undefined,
        });
    };
    const contains = (label: string, name: "key" | "value" | "header", placeholder?: string) => (
        <Field
            label={`${label} contains`}
            type="search"
            maxLength={250}
            defaultValue={query[name]}
            {...{ name, placeholder }}
        />
    );
    return (
        <form class="filters" onSubmit={onSubmit}>
            <Select label="Start at" options={STARTS} value={from} onChange={setFrom} />
            {from === "offset" && (
                <Field label="Offset" name="offset" required defaultValue={query.offset?.toString()} {...DIGITS} />
            )}
            {from === "time" && (
                <Field
                    label={`Time (${ZONE_NAME})`}
                    name="time"
                    type="datetime-local"
                    step={1}
                    required
                    defaultValue={time}
                />
            )}
            <Field
                label={`Before (${ZONE_NAME})`}
                name="until"
                type="datetime-local"
                step={1}
                defaultValue={query.until === undefined ? undefined : localTime(query.until)}
            />
            <Field
                label="Partition"
                name="partition"
                type="number"
                min={0}
                max={partitions - 1}
                placeholder="All"
                defaultValue={query.partition?.toString()}
            />
            <Field label="Key is" name="exact_key" type="search" maxLength={1000} defaultValue={query.exact_key} />
            {contains("Key", "key")}
            {contains("Value", "value")}
            {contains("Header", "header", "name=value")}
            <Field
                label="Where"
                name="where"
                type="search"
                maxLength={1000}
                placeholder='total > 100 and (city = "Köln" or not paid = true)'
                defaultValue={query.where}
            />
            <Field
                label="Columns"
                name="columns"
                type="search"
                maxLength={1000}
                placeholder="total, customer.city"
                title="Fields, separated by commas. If empty, those of Where."
                defaultValue={query.columns}
            />
            <Check label="Committed only" checked={committed} onChange={setCommitted} />
            <div class="buttons">
                <button type="submit" class="primary">
                    Search
                </button>
                <button type="submit" value="end" formNoValidate>
                    Live tail
                </button>
                {children}
            </div>
        </form>
    );
}
