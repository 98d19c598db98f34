// Requests to the HTTP API, typed by its OpenAPI document.
import { percentEncode, type Query, queryString } from "../text/bytes";
import { parseExact, stringifyExact } from "../text/json";
import { Emitter } from "./emitter";
import type { Input, Method, Path, Result, Schema } from "./types";

const TIMEOUT_MS = 45_000;

/** A failed request. The status is 0 if there was no response. */
export class ApiError extends Error {
    constructor(
        readonly status: number,
        readonly code: string,
        message: string,
    ) {
        super(message);
    }
}

/** Emits after each change that succeeded, so that views load again. */
export const changed = new Emitter();
/** Emits when the server no longer accepts the session. */
export const loggedOut = new Emitter();

/** The URL of a GET request, which carries the type of its response. */
export type Source<T> = string & { readonly result?: T };

// The URL is relative so that the console also works below a proxy's path prefix.
function url(path: string, input: { path?: Query; query?: Query } = {}): string {
    const filled = path.replace(/{(\w+)}/g, (_all, name) => percentEncode(String(input.path?.[name])));
    return `api/v1${filled}${queryString(input.query ?? {})}`;
}

export function source<P extends Path<"get">>(path: P, input: Input<"get", P>): Source<Result<"get", P>> {
    return url(path, input as object);
}

async function exchange(address: string, init: RequestInit): Promise<unknown> {
    const timeout = AbortSignal.timeout(TIMEOUT_MS);
    let response: Response;
    let body: unknown;
    try {
        response = await fetch(address, { ...init, signal: AbortSignal.any([timeout, init.signal ?? timeout]) });
        body = parseExact(await response.text());
    } catch (cause) {
        const problem = cause instanceof SyntaxError ? "sent a response that is not JSON" : "does not respond";
        throw new ApiError(0, "", `The controller ${problem}.`);
    }
    if (response.ok) return body;
    // The controller explains every error, so these texts are for those of a proxy.
    const unexplained =
        response.status === 401
            ? "Your login has ended. Reload the page to log in again."
            : `The request failed with status ${response.status}.`;
    const { error = "", message = unexplained } = (body ?? {}) as Partial<Schema<"Error">>;
    if (error === "LOGIN_REQUIRED") loggedOut.emit();
    throw new ApiError(response.status, error, message);
}

/** Throws ApiError, also when `signal` aborts the request. */
export const load = <T>(address: Source<T>, signal?: AbortSignal) => exchange(address, { signal }) as Promise<T>;

/** Whether the request changes the cluster, unlike a login, a search and a preview. */
function isChange(path: string, input: { body?: object; query?: object }): boolean {
    const { validate_only, apply } = { ...input.query, ...input.body } as Record<string, unknown>;
    return path !== "/session" && path !== "/topics/{topic}/search" && !validate_only && apply !== false;
}

/** No response has arrived, or only a proxy's. The controller says itself if a server has not responded to it. */
const isLost = ({ status, code }: ApiError) => status === 0 || (status >= 500 && !code);

/** Requests a change. Throws ApiError. */
export async function send<M extends Exclude<Method, "get">, P extends Path<M>>(
    method: M,
    path: P,
    input: Input<M, P>,
    signal?: AbortSignal,
): Promise<Result<M, P>> {
    const { body } = input as { body?: unknown };
    const content = body ? { body: stringifyExact(body), headers: { "Content-Type": "application/json" } } : {};
    const init = { method: method.toUpperCase(), signal, ...content };
    try {
        return (await exchange(url(path, input as object), init)) as Result<M, P>;
    } catch (thrown) {
        const error = thrown as ApiError;
        if (!isLost(error) || !isChange(path, input as object)) throw error;
        const produces = method === "post" && path === "/topics/{topic}/messages";
        const doubt = produces ? "The message may have been sent" : "The change may have been made";
        throw new ApiError(error.status, error.code, `${error.message} ${doubt}: check before you repeat it.`);
    }
}
