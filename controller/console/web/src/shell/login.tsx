// The login form. The address stays as it is, so a link leads to its view after the login.
import { useEffect } from "preact/hooks";
import { changed, send } from "../api/client";
import type { Session } from "../api/session";
import { Field, useSubmit } from "../ui/form";
import { Notice } from "../ui/states";
import { Text } from "../ui/text";

export function Login({ session }: { session: Session }) {
    const { onSubmit, busy, failure } = useSubmit(async (value) => {
        await send("post", "/session", { body: { user: value("user"), password: value("password") } });
        changed.emit();
    });
    useEffect(() => {
        document.title = "Log in · Millrace";
        document.querySelector("input")?.focus();
    }, []);
    return (
        <main class="centered">
            <form class="card login" onSubmit={onSubmit}>
                <img src="icon.svg" alt="" width="40" height="40" />
                <h1>Log in to Millrace</h1>
                <p class="muted">Use the name and password of a user of this cluster.</p>
                {session.access_note && (
                    <Notice tone="info">
                        <Text value={session.access_note} />
                    </Notice>
                )}
                <Field label="User" name="user" autocomplete="username" required />
                <Field label="Password" name="password" type="password" autocomplete="current-password" required />
                {failure}
                <button type="submit" class="primary" aria-busy={busy}>
                    Log in
                </button>
            </form>
        </main>
    );
}
