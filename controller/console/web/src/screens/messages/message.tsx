// One whole message, in a drawer next to the list. It loads by its position, so its address works on its own.
import { useEffect, useState } from "preact/hooks";
import { type ApiError, load, source } from "../../api/client";
import type { Resource } from "../../api/poll";
import type { Schema } from "../../api/types";
import { hrefWith, navigate, oneOf, useAddress } from "../../shell/address";
import { bytes, count, dateTime, type Int } from "../../text/format";
import { type Closable, Dialog } from "../../ui/dialog";
import { Empty, Loaded } from "../../ui/states";
import { bytesOf, DataBlock, FORMATS, type Format, Preview } from "./data";
import type { ScanQuery } from "./scan";

type Message = Schema<"Message">;

interface Position {
    topic: string;
    partition: number;
    offset: Int;
}

const BYTES_MAX = 4 << 20;
const HEADERS_SHOWN = 200;

/** The message, or null if its offset no longer has one. */
function useMessage({ topic, partition, offset }: Position): Resource<Message | null> {
    const [state, setState] = useState<Resource<Message | null>>({ loading: true });
    useEffect(() => {
        const abort = new AbortController();
        const query: ScanQuery = { from: "offset", partition, offset, limit: 1, max_bytes: BYTES_MAX };
        load(source("/topics/{topic}/messages", { path: { topic }, query }), abort.signal)
            .then(({ items, unavailable: [failure] }) => {
                if (failure) throw new Error(`The partition is unavailable: ${failure.error}.`);
                setState({ loading: false, data: items.find((item) => item.offset === offset) ?? null });
            })
            .catch((error: ApiError) => setState({ loading: false, error }));
        return () => abort.abort();
    }, []);
    return state;
}

function download(data: NonNullable<Schema<"Data">>, name: string) {
    const url = URL.createObjectURL(new Blob([bytesOf(data)], { type: "application/octet-stream" }));
    Object.assign(document.createElement("a"), { href: url, download: name }).click();
    setTimeout(() => URL.revokeObjectURL(url), 10_000);
}

function Part({ title, data, format, file }: { title: string; data: Schema<"Data">; format: Format; file: string }) {
    return (
        <section aria-label={title}>
            <div class="caption">
                <h3>
                    {title} <span class="muted">{data && `· ${bytes(data.size)}`}</span>
                </h3>
                {data && data.size > 0 && !data.truncated && (
                    <button
                        type="button"
                        class="small"
                        onClick={() => download(data, `${file}.${title.toLowerCase()}`)}
                    >
                        Download
                    </button>
                )}
            </div>
            <DataBlock data={data} format={format} />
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
                    {message.transactional && " · transactional (may be open or aborted)"}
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
            <Part title="Key" data={message.key} {...{ format, file }} />
            <Headers message={message} />
            <Part title="Value" data={message.value} {...{ format, file }} />
        </>
    );
}

export function MessageView({ onClose, ...position }: Position & Closable) {
    const { topic, partition, offset } = position;
    return (
        <Dialog kind="drawer" title={`Partition ${partition}, offset ${offset}`} onClose={onClose}>
            <Loaded resource={useMessage(position)}>
                {(message) =>
                    message ? (
                        <Details message={message} file={`${topic}-${partition}-${offset}`} />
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
