// What a view shows instead of its content, or above it: loading, empty, refused, failed, out of date.
import { type ComponentChildren, createContext } from "preact";
import { useContext } from "preact/hooks";
import type { ApiError } from "../api/client";
import type { Resource } from "../api/poll";
import { capitalize, recentTime } from "../text/format";
import { Icon, type IconName } from "./icon";
import type { Tone } from "./status";
import { Text } from "./text";

export const Loading = () => (
    <div class="empty loading" role="status">
        Loading…
    </div>
);

export function Empty({ title, icon, children }: { title: string; icon?: IconName; children?: ComponentChildren }) {
    return (
        <div class="empty">
            {icon && <Icon name={icon} />}
            <p class="title">{title}</p>
            {children && <p>{children}</p>}
        </div>
    );
}

export const Refused = ({ reason }: { reason: string }) => (
    <Empty icon="lock" title="You do not have access to this">
        <Text value={reason} />
    </Empty>
);

/** With `stale`, the style sheet takes the colour out of the page's numbers and good states. */
export function Notice({ tone, stale, children }: { tone: Tone; stale?: boolean; children: ComponentChildren }) {
    return (
        <div class={`notice ${tone}${stale ? " stale" : ""}`} role={tone === "bad" ? "alert" : undefined}>
            <Icon name={tone} />
            <p>{children}</p>
        </div>
    );
}

export function ErrorText({ error }: { error: Error & { code?: string } }) {
    return (
        <>
            <Text value={capitalize(error.message)} /> {error.code && <code>{error.code}</code>}
        </>
    );
}

export function Failure({ error }: { error: ApiError }) {
    if (error.status === 403) return <Refused reason={error.message} />;
    return (
        <div role="alert">
            <Empty icon="warn" title={error.status === 404 ? "Not found" : "This could not be loaded"}>
                <ErrorText error={error} />
            </Empty>
        </div>
    );
}

/** Whether the frame says that the controller is silent, which then goes for all of its views. */
export const ControllerSilent = createContext(false);

/** The content of a resource once it has loaded, with a warning while it is out of date. */
export function Loaded<T>({ resource, children }: { resource: Resource<T>; children: (data: T) => ComponentChildren }) {
    const { data, error, stale, time = 0 } = resource;
    const silent = useContext(ControllerSilent);
    if (data === undefined) return error ? <Failure error={error} /> : <Loading />;
    return (
        <>
            {stale && !silent && (
                <Notice tone={error ? "bad" : "warn"} stale>
                    {error ? <ErrorText error={error} /> : "The response is late."} This is the state of{" "}
                    {recentTime(time)}. {error && "Retrying…"}
                </Notice>
            )}
            {children(data)}
        </>
    );
}
