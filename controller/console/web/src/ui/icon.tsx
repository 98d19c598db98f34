// Line icons on a grid of 16. They only accompany words, so screen readers skip them.

const CIRCLE = "M8 1.75a6.25 6.25 0 1 0 0 12.5 6.25 6.25 0 0 0 0-12.5Z";

const PATHS = {
    good: `${CIRCLE}M5.3 8.2l1.9 1.9 3.5-4`,
    warn: "M8 2 1.5 13.5h13ZM8 6.5v3M8 11.5v.1",
    bad: "M5.4 1.75h5.2l3.65 3.65v5.2l-3.65 3.65H5.4L1.75 10.6V5.4ZM6 6l4 4M10 6l-4 4",
    info: `${CIRCLE}M8 7.5V11M8 5v.1`,
    idle: `${CIRCLE}M5.5 8h5`,
    busy: `${CIRCLE}M8 4.5V8l2.3 1.5`,
    home: "M2.5 7 8 2.3 13.5 7v6.5h-3.75v-4h-3.5v4H2.5Z",
    topics: "M8 2l6 3-6 3-6-3ZM2 8l6 3 6-3M2 11l6 3 6-3",
    groups: "M2 8h4M6 8l3-4.5h2M6 8h5M6 8l3 4.5h2M13.5 3.5h.1M13.5 8h.1M13.5 12.5h.1",
    queues: "M2 4v8M5 4v8M8 4v8M10.5 8h4l-2-2M14.5 8l-2 2",
    schemas: "M3.5 2h6l3 3v9h-9ZM6 8h4M6 11h4",
    mirrors: "M5.5 5.5H14V14H5.5ZM10.5 5.5V2H2v8.5h3.5",
    transactions: "M4.5 2.5h-2v11h2M11.5 2.5h2v11h-2M5.5 8.2l1.8 1.8 3.2-3.8",
    nodes: "M2 2.5h12V7H2ZM2 9h12v4.5H2ZM4.5 4.75h.1M4.5 11.25h.1",
    disks: "M2.5 4c0-2.7 11-2.7 11 0s-11 2.7-11 0v8c0 2.7 11 2.7 11 0V4M2.5 8c0 2.7 11 2.7 11 0",
    reassignments: "M2.5 5h11L11 2.5M13.5 11h-11L5 13.5",
    balancer: "M8 2v11.5M5 13.5h6M2.5 4h11M3.5 4l-2 5h4ZM12.5 4l-2 5h4Z",
    quorum: "M6 2h4v4H6ZM1.5 10h4v4h-4ZM10.5 10h4v4h-4ZM6.5 6l-2.5 4M9.5 6l2.5 4M5.5 12h5",
    events: "M1.5 8h3l2-5 3 10 2-5h3",
    users: "M8 2a2.75 2.75 0 1 0 0 5.5A2.75 2.75 0 0 0 8 2ZM2.5 14c0-5.5 11-5.5 11 0",
    acls: "M8 1.75 2.5 3.75V8c0 3 2.5 5.2 5.5 6.25C11 13.2 13.5 11 13.5 8V3.75Z",
    quotas: "M3.2 13a6.25 6.25 0 1 1 9.6 0ZM8 9.5l2.5-3",
    clients: "M6 1.5v3M10 1.5v3M3.5 4.5h9V7a4.5 4.5 0 0 1-9 0ZM8 11.5v3",
    lock: "M3.5 7h9v6.5h-9ZM5.5 7V4.75a2.5 2.5 0 0 1 5 0V7",
    theme: "M13.5 9.5A6 6 0 1 1 6.5 2.5a5.2 5.2 0 0 0 7 7Z",
    logout: "M6.5 2.5h-4v11h4M6.5 8H14l-3-3M14 8l-3 3",
    menu: "M2.5 4h11M2.5 8h11M2.5 12h11",
    close: "M4 4l8 8M12 4l-8 8",
    asc: "M8 13V3M4.5 6.5 8 3l3.5 3.5",
    desc: "M8 3v10M4.5 9.5 8 13l3.5-3.5",
};

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }) {
    return (
        <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
            <path d={PATHS[name]} />
        </svg>
    );
}
