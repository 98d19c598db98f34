// The notice that the controller which serves the page is silent, with links to the other controllers' consoles.
import { source } from "../api/client";
import { type Resource, useResource } from "../api/poll";
import { type Session, useSession, viewRefusal } from "../api/session";
import { recentTime } from "../text/format";
import { ErrorText, Notice } from "../ui/states";

const CONSOLES_INTERVAL_MS = 10_000;

interface SilenceProps {
    heartbeat: Resource<Session>;
    others?: { id: number; console: string | null }[];
}

function SilenceNotice({ heartbeat: { stale, error, time = 0 }, others = [] }: SilenceProps) {
    const { controller_id: id } = useSession();
    if (!stale) return null;
    return (
        <Notice tone="bad" stale>
            {error?.status ? (
                <ErrorText error={error} />
            ) : (
                `Controller ${id}, which serves this page, does not respond.`
            )}{" "}
            This is the state of {recentTime(time)}. Retrying…
            {others.length > 0 && " Or open this page on "}
            {others.map((other, i) => (
                <span key={other.id}>
                    <a href={`${other.console}${location.hash}`}>controller {other.id}</a>
                    {i < others.length - 1 ? " or " : "."}
                </span>
            ))}
        </Notice>
    );
}

/** A silent controller cannot name the others, so they are loaded beforehand. */
function WithConsoles({ heartbeat }: SilenceProps) {
    const { controller_id: id } = useSession();
    const members = useResource(source("/quorum", {}), CONSOLES_INTERVAL_MS).data?.members;
    return <SilenceNotice heartbeat={heartbeat} others={members?.filter((each) => each.console && each.id !== id)} />;
}

export function Silence({ heartbeat }: SilenceProps) {
    const refusal = viewRefusal(useSession(), "Describe");
    return refusal ? <SilenceNotice heartbeat={heartbeat} /> : <WithConsoles heartbeat={heartbeat} />;
}
