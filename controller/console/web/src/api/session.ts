// The user's session, and what it permits. The server decides; the console only avoids offering what would fail.
import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { Operation, Schema } from "./types";

export type Session = Schema<"Session">;

export const SessionContext = createContext<Session | null>(null);

export const useSession = () => useContext(SessionContext) as Session;

export const allows = (operations: Operation[], operation: Operation) =>
    operations.includes(operation) || operations.includes("All");

/** Why the ACLs forbid the operation, or undefined if they allow it. */
export function aclRefusal(operations: Operation[], operation: Operation, resource: string): string | undefined {
    return allows(operations, operation) ? undefined : `This needs the right ${operation} on ${resource}.`;
}

export const clusterRefusal = (session: Session, operation: Operation) =>
    aclRefusal(session.cluster_operations, operation, "the cluster");

/** Why the user cannot see details that need this operation on the cluster, or undefined if the user can. */
export function viewRefusal(session: Session, operation?: Operation): string | undefined {
    if (session.access === "metrics") return session.access_note ?? "This listener shows metrics only.";
    return operation && clusterRefusal(session, operation);
}
