// Short names for the types that tools/types.mjs generates from the OpenAPI document.
import type { components, paths } from "./schema";

export type Schema<Name extends keyof components["schemas"]> = components["schemas"][Name];
export type Operation = Schema<"Acl">["operation"];

export type Method = "get" | "post" | "put" | "patch" | "delete";

type Paths = { [Full in keyof paths as Full extends `/api/v1${infer Short}` ? Short : never]: paths[Full] };

/** The paths below /api/v1 that have the method. */
export type Path<M extends Method> = {
    [P in keyof Paths]: Paths[P][M] extends { responses: object } ? P : never;
}[keyof Paths];

type Json<T> = { content: { "application/json": T } };
type Route<M extends Method, P> = P extends keyof Paths ? Paths[P][M] : never;

export type Result<M extends Method, P> = Route<M, P> extends { responses: { 200: Json<infer T> } } ? T : never;

export type Input<M extends Method, P> = (Route<M, P> extends { parameters: infer T } ? T : never) &
    (Route<M, P> extends { requestBody: Json<infer T> } ? { body: T } : { body?: never });

/** Give a body or query in a variable its type, or a field that the API does not know goes unnoticed. */
export type BodyOf<M extends Method, P> = Input<M, P>["body"];
export type QueryOf<P extends Path<"get">> = Input<"get", P> extends { query?: infer T } ? NonNullable<T> : never;
export type RowOf<P> = Result<"get", P> extends { items: (infer T)[] } ? T : never;
export type SortOf<P extends Path<"get">> = QueryOf<P> extends { sort?: infer T } ? NonNullable<T> & string : never;
