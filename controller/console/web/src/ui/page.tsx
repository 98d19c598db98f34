// The parts of a screen: heading, tabs, key numbers and cards.
import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import { type Session, useSession } from "../api/session";
import { sliceText, visible } from "../text/visible";
import { Icon } from "./icon";
import type { Tone } from "./status";
import { NOTHING, Text } from "./text";

export const windowTitle = (title: string, session: Session) =>
    [sliceText(title, 0, 100), session.cluster_name, "Millrace"]
        .flatMap((part) => (part ? visible(part) : []))
        .join(" · ");

export function useTitle(title: string): void {
    const text = windowTitle(title, useSession());
    useEffect(() => {
        document.title = text;
    }, [text]);
}

interface PageProps {
    title: string;
    /** The list that the page's object belongs to. */
    parent?: { title: string; href: string };
    status?: ComponentChildren;
    actions?: ComponentChildren;
    children: ComponentChildren;
}

export function Page({ title, parent, status, actions, children }: PageProps) {
    useTitle(title);
    return (
        <>
            <div class="heading">
                <div class="subject">
                    {parent && (
                        <a class="parent" href={parent.href}>
                            {parent.title}
                        </a>
                    )}
                    <h1>
                        <Text value={title || '""'} max={250} />
                    </h1>
                    {status}
                </div>
                <div class="buttons">{actions}</div>
            </div>
            {children}
        </>
    );
}

export function Tabs<T extends string>(props: { tabs: Record<T, string>; current: T; href: (tab: T) => string }) {
    return (
        <nav class="tabs" aria-label="Tabs">
            {(Object.keys(props.tabs) as T[]).map((tab) => (
                <a key={tab} href={props.href(tab)} aria-current={tab === props.current ? "page" : undefined}>
                    {props.tabs[tab]}
                </a>
            ))}
        </nav>
    );
}

export const Figures = ({ children }: { children: ComponentChildren }) => <dl class="figures">{children}</dl>;

interface FigureProps {
    label: string;
    /** Null if it is unknown. */
    children: ComponentChildren;
    tone?: Tone | false;
    note?: string;
}

export function Figure({ label, children, tone, note }: FigureProps) {
    return (
        <div>
            <dt>{label}</dt>
            <dd class={tone || undefined}>
                {tone && <Icon name={tone} />}
                {children ?? NOTHING}
                {note && <small>{note}</small>}
            </dd>
        </div>
    );
}

export function Card({ title, more, children }: { title: string; more?: string; children: ComponentChildren }) {
    return (
        <section class="card panel">
            <div class="caption">
                <h2>{title}</h2>
                {more && (
                    <a href={more} aria-label={`All: ${title}`}>
                        All
                    </a>
                )}
            </div>
            {children}
        </section>
    );
}

/** The formatted value, or null if the value is unknown. */
export const known = <T, R>(value: T | null | undefined, format: (value: T) => R) =>
    value === null || value === undefined ? null : format(value);
