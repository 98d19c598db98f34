// One whole message, in a drawer next to the list. It loads by its position, so its address works on its own.
import { useEffect, useState } from "preact/hooks";
import { type ApiError, changed } from "../../api/client";
import type { Resource } from "../../api/poll";
import type { Schema } from "../../api/types";
import { hrefWith, navigate, oneOf, useAddress } from "../../shell/address";
import { bytes, count, dateTime, type Int } from "../../text/format";
import { bytesOf } from "../../text/records";
import { Action } from "../../ui/action";
import { type Closable, Dialog } from "../../ui/dialog";
import { download } from "../../ui/download";
import { Empty, Loaded, Notice } from "../../ui/states";
import { Text } from "../../ui/text";
import { DataBlock, FORMATS, type Format, Preview, readable } from "./data";
import { DeadLetterActions } from "./dead_letter";
import { Produce } from "./produce";
import { BYTES_MAX, isWhole, type Reader, readPage, type ScanQuery } from "./read";

type Message = Schema<"Message">;

interface Position {
    reader: Reader;
    partition: number;
    offset: Int;
}

const HEADERS_SHOWN = 200;

/** The message, or null if its offset no longer has one. */
function useMessage({ reader, partition, offset }: Position): Resource<Message | null> {
    const [state, setState] = useState<Resource<Message | null>>({ loading: true });
    useEffect(() => {
        const abort = new AbortController();
        const query: ScanQuery = { from: "offset", partition, offset, limit: 1, max_bytes: BYTES_MAX };
        readPage(reader, query, abort.signal)
            .then(({ items, unavailable: [failure] }) => {
                if (failure) throw new Error(`The partition is unavailable: ${failure.error}.`);
                setState({ loading: false, data: items.find((item) => item.offset === offset) ?? null });
            })
            .catch((error: ApiError) => setState({ loading: false, error }));
        return () => abort.abort();
    }, []);
    return state;
}

const TRANSACTIONS = {
    committed: "in a committed transaction",
    aborted: "in an aborted transaction",
    open: "in a transaction that is open, or follows one that is",
};

/** Marks the messages that a consumer of committed records does not get. */
export function TransactionTag({ message: { transaction } }: { message: Message }) {
    if (!transaction || transaction === "committed") return null;
    return <span class={transaction === "open" ? "tag info" : "tag warn"}>{transaction}</span>;
}

function origin(decoded?: Schema<"Decoded">): string {
    const schema = decoded?.schema_id ?? decoded?.schema_guid;
    const facts = [decoded?.format, schema !== undefined && schema !== null && `schema ${schema}`, decoded?.name];
    return facts.map((fact) => (fact ? ` · ${fact}` : "")).join("");
}

interface PartProps {
    title: string;
    data: Schema<"Data">;
    decoded?: Schema<"Decoded">;
    format: Format;
    file: string;
}

function Part({ title, data, decoded, format, file }: PartProps) {
    return (
        <section aria-label={title}>
            <div class="caption">
                <h3>
                    {title}{" "}
                    <span class="muted">
                        {data && <Text value={`· ${bytes(data.size)}${origin(decoded)}`} max={200} />}
                    </span>
                </h3>
                {data && data.size > 0 && !data.truncated && (
                    <button
                        type="button"
                        class="small"
                        onClick={() => download([bytesOf(data)], `${file}.${title.toLowerCase()}`)}
                    >
                        Download
                    </button>
                )}
            </div>
            {decoded?.error && (
                <Notice tone="warn">
                    Not decoded: <Text value={decoded.error} />
                </Notice>
            )}
            {decoded?.doubt && (
                <Notice tone="warn">
                    Ambiguous: <Text value={decoded.doubt} />
                </Notice>
            )}
            {decoded?.unverified && (
                <Notice tone="info">Decoded with your file, which may differ from the schema that wrote it.</Notice>
            )}
            <DataBlock data={format === "json" ? readable(data, decoded) : data} format={format} />
        </section>
    );
}

function Headers({ message: { headers, header_count } }: { message: Message }) {
    const shown = headers.slice(0, HEADERS_SHOWN);
    return (
        <section aria-label="Headers">
            <h3>
                Headers{" "}
                <span class="muted">
                    · {shown.length < header_count && `first ${count(shown.length)} of `}
                    {header_count ? count(header_count) : "none"}
                </span>
            </h3>
            <dl class="facts headers">
                {shown.map((header) => (
                    <>
                        <dt>
                            <Preview data={header.key} max={200} />
                        </dt>
                        <dd>
                            <Preview data={header.value} max={1000} />
                        </dd>
                    </>
                ))}
            </dl>
        </section>
    );
}

function Details({ message, file }: { message: Message; file: string }) {
    const format = oneOf(useAddress().params.format, Object.keys(FORMATS) as Format[]) ?? "json";
    return (
        <>
            <div class="caption">
                <p class="muted">
                    {dateTime(message.timestamp, true)} ·{" "}
                    {message.compression === "none" ? "not compressed" : message.compression}
                    {message.transaction && ` · ${TRANSACTIONS[message.transaction]}`}
                </p>
                <div class="segments">
                    {Object.entries(FORMATS).map(([name, label]) => (
                        <button
                            key={name}
                            type="button"
                            aria-pressed={name === format}
                            onClick={() => navigate(hrefWith({ format: name }), true)}
                        >
                            {label}
                        </button>
                    ))}
                </div>
            </div>
            <Part title="Key" data={message.key} decoded={message.key_decoded} {...{ format, file }} />
            <Headers message={message} />
            <Part title="Value" data={message.value} decoded={message.value_decoded} {...{ format, file }} />
        </>
    );
}

export interface Refusals {
    produceRefusal?: string;
    deleteRefusal?: string;
}

interface ViewProps extends Position, Refusals, Closable {
    topic: Schema<"Topic">;
}

export function MessageView({ topic, produceRefusal, deleteRefusal, onClose, ...position }: ViewProps) {
    const { reader, partition, offset } = position;
    useEffect(() => changed.listen(onClose), []); // the drawer would hide the report that a copy was sent
    const editRefusal = (message: Message) =>
        isWhole(message) ? undefined : "The console has only a part of this message.";
    return (
        <Dialog kind="drawer" title={`Partition ${partition}, offset ${offset}`} onClose={onClose}>
            <Loaded resource={useMessage(position)}>
                {(message) =>
                    message ? (
                        <>
                            {message.dead_letter ? (
                                <DeadLetterActions
                                    {...{ topic, message }}
                                    letter={message.dead_letter}
                                    files={reader.files}
                                    refusal={deleteRefusal}
                                    editRefusal={editRefusal(message)}
                                />
                            ) : (
                                <div class="buttons">
                                    <Action
                                        label="Edit and send again"
                                        refusal={produceRefusal ?? editRefusal(message)}
                                    >
                                        {(close) => (
                                            <Produce
                                                topic={topic}
                                                original={message}
                                                files={reader.files}
                                                onClose={close}
                                            />
                                        )}
                                    </Action>
                                </div>
                            )}
                            <Details message={message} file={`${topic.name}-${partition}-${offset}`} />
                        </>
                    ) : (
                        <Empty title="No message at this offset">
                            It is a transaction marker, or retention or compaction has removed it.
                        </Empty>
                    )
                }
            </Loaded>
        </Dialog>
    );
}
