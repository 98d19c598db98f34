// The login form. The address stays as it is, so a link leads to its view after the login.
import { useEffect, useState } from "preact/hooks";
import { changed, load, send, source } from "../api/client";
import type { Session } from "../api/session";
import { Field, useSubmit } from "../ui/form";
import { windowTitle } from "../ui/page";
import { Notice } from "../ui/states";
import { Text } from "../ui/text";

const SESSION_LOST =
    "The login succeeded, but the next request had no session. The browser must accept cookies, and a proxy must " +
    "pass them on, over HTTPS if the controller uses it. Controllers share sessions only while they have a quorum, " +
    "and after millrace upgrade.";

export function Login({ session }: { session: Session }) {
    const [byToken, setByToken] = useState(false);
    const { onSubmit, busy, failure } = useSubmit(async (value) => {
        const token = value("token")
            .trim()
            .replace(/^Bearer +/i, "");
        const body = byToken ? { token } : { user: value("user"), password: value("password") };
        await send("post", "/session", { body });
        if ((await load(source("/session", {}))).access === "none") throw new Error(SESSION_LOST);
        changed.emit();
    });
    useEffect(() => {
        document.title = windowTitle("Log in", session);
        document.querySelector("input")?.focus();
    }, [byToken, session.cluster_name]);
    return (
        <main class="centered">
            <form class="card login" onSubmit={onSubmit}>
                <img src="icon.svg" alt="" width="40" height="40" />
                <h1 class="cluster-name">
                    Log in to <Text value={session.cluster_name ?? "Millrace"} max={128} />
                </h1>
                <p class="muted">
                    {byToken
                        ? "Paste an access token of this cluster's OAuth provider. The session ends when it expires."
                        : "Use the name and password of a user of this cluster."}
                </p>
                {session.access_note && (
                    <Notice tone="info">
                        <Text value={session.access_note} />
                    </Notice>
                )}
                {byToken ? (
                    <Field label="Token" name="token" type="password" required />
                ) : (
                    <>
                        <Field label="User" name="user" autocomplete="username" required />
                        <Field
                            label="Password"
                            name="password"
                            type="password"
                            autocomplete="current-password"
                            required
                        />
                    </>
                )}
                {failure}
                <button type="submit" class="primary" aria-busy={busy}>
                    Log in
                </button>
                {session.token_login && (
                    <button type="button" onClick={() => setByToken(!byToken)}>
                        {byToken ? "Use a password" : "Use an OAuth token"}
                    </button>
                )}
            </form>
        </main>
    );
}
