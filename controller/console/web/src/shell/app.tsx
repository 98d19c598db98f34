// The frame around all screens: the session, the navigation, and the keyboard shortcuts.
import { useEffect, useRef } from "preact/hooks";
import { changed, loggedOut, source } from "../api/client";
import { type Resource, useResource } from "../api/poll";
import { type Session, SessionContext } from "../api/session";
import { ActionDialog } from "../ui/action";
import { ControllerSilent, Failure, Loading, Notice } from "../ui/states";
import { Toasts } from "../ui/toast";
import { useAddress } from "./address";
import { Login } from "./login";
import { Screen } from "./routes";
import { Sidebar } from "./sidebar";
import { Silence } from "./silence";

function focusSearch(event: KeyboardEvent) {
    const typing = (event.target as Element).closest("input, textarea, select, dialog");
    const search = document.querySelector<HTMLElement>("main input[type=search]");
    if (event.key !== "/" || event.ctrlKey || event.metaKey || typing || !search) return;
    event.preventDefault();
    search.focus();
}

function Frame({ session, heartbeat }: { session: Session; heartbeat: Resource<Session> }) {
    const address = useAddress();
    const main = useRef<HTMLElement>(null);
    // Tabs are the third part of a path, and keep the focus. Another object or screen starts at its top.
    const subject = address.path.slice(0, 2).join("/");
    const shown = useRef(subject);
    useEffect(() => {
        if (shown.current === subject) return;
        shown.current = subject;
        main.current?.focus({ preventScroll: true });
        scrollTo(0, 0);
    }, [subject]);
    useEffect(() => {
        addEventListener("keydown", focusSearch);
        return () => removeEventListener("keydown", focusSearch);
    }, []);
    return (
        <SessionContext.Provider value={session}>
            <div class="frame">
                <Sidebar address={address} onSkip={() => main.current?.focus()} />
                <main ref={main} tabIndex={-1}>
                    <Silence heartbeat={heartbeat} />
                    {session.no_quorum && subject !== "" && (
                        <Notice tone="bad">
                            No controller is active. The states of nodes and partitions are the last that were recorded.
                        </Notice>
                    )}
                    <ControllerSilent.Provider value={!!heartbeat.stale}>
                        <Screen key={subject} address={address} />
                    </ControllerSilent.Provider>
                </main>
            </div>
            <ActionDialog key={subject} />
            <Toasts />
        </SessionContext.Provider>
    );
}

export function App() {
    // This request waits for no other server, so its silence is that of the controller.
    const heartbeat = useResource(source("/session", {}));
    const { data: session, error } = heartbeat;
    // The login form replaces the views, which stops their requests; until then each of them may report the loss.
    useEffect(() => {
        let reported = false;
        return loggedOut.listen(() => {
            if (!reported && session) changed.emit();
            reported = true;
        });
    }, [session]);
    if (!session) return <main class="centered">{error ? <Failure error={error} /> : <Loading />}</main>;
    return session.access === "none" ? (
        <Login session={session} />
    ) : (
        <Frame key={session.user} {...{ session, heartbeat }} />
    );
}
