// A time series of one or two lines. The legend has the latest values, or those under the pointer.
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { clock, recentTime } from "../text/format";
import { type Columns, withForecast, withGaps } from "../text/points";
import { known } from "./page";

export interface PlotProps {
    title: string;
    /** Milliseconds since 1970. */
    time: number[];
    lines: { label: string; values: (number | null)[] }[];
    format: (value: number) => string;
    /** Labels the vertical axis. */
    tick?: (value: number) => string;
    /** The vertical axis ends at a power of two. */
    binary?: boolean;
    /** Continues a single line to the time when it reaches zero, which is null if it is unknown. */
    forecast?: { zeroInMs: number | null; text: string | null };
}

const HEIGHT = 116;
const SPAN_MIN_MS = 60_000;
const compact = new Intl.NumberFormat("en-US", { notation: "compact", maximumSignificantDigits: 3 });

/** A round number that is at least `max`, and whose half is round too. */
function axisEnd(max: number, binary = false): number {
    if (binary) return 2 ** Math.ceil(Math.log2(Math.max(max, 1024)));
    const power = 10 ** Math.floor(Math.log10(Math.max(max, 1)));
    return power * ([1, 2, 3, 4, 6, 8].find((step) => step * power >= max) ?? 10);
}

function options(element: HTMLElement, props: PlotProps, onPoint: (index: number | null) => void): uPlot.Options {
    // A canvas cannot use the style sheet's variables, so they are assigned to properties that the browser resolves.
    const style = getComputedStyle(element);
    const tick = props.tick ?? compact.format;
    const axis = { stroke: () => style.color, font: `11px ${style.fontFamily}`, ticks: { show: false }, gap: 4 };
    const first = { stroke: () => style.borderLeftColor, fill: () => style.borderBottomColor };
    const lines = props.forecast ? 2 : props.lines.length;
    const second = { stroke: () => style.borderRightColor, dash: [4, 3] };
    return {
        width: element.clientWidth,
        height: HEIGHT,
        ms: 1,
        padding: [8, 4, 0, 0],
        legend: { show: false },
        cursor: { y: false, drag: { x: false, y: false }, points: { show: false } },
        hooks: { setCursor: [(plot) => onPoint(plot.cursor.idx ?? null)] },
        scales: {
            x: { range: (plot) => timeRange(plot.data[0]) },
            y: { range: (_plot, _min, max) => [0, axisEnd(max, props.binary)] },
        },
        axes: [
            { ...axis, size: 20, space: 70, grid: { show: false }, values: timeLabels },
            {
                ...axis,
                size: props.binary ? 54 : 38,
                grid: { stroke: () => style.borderTopColor, width: 1 },
                splits: (_plot, _axis, _min, max) => [0, max / 2, max],
                values: (_plot, values) => values.map((value) => (value ? tick(value).replace(".0 ", " ") : "0")),
            },
        ],
        series: [
            {},
            ...Array.from({ length: lines }, (_line, i) => ({
                ...(i ? second : first),
                width: 1.5,
                points: { show: false },
            })),
        ],
    };
}

function timeRange(times: ArrayLike<number>): [number, number] {
    const end = times[times.length - 1] ?? Date.now();
    return [Math.min(times[0] ?? end, end - SPAN_MIN_MS), end];
}

/** A label that the right edge would cut is left out. */
function timeLabels(plot: uPlot, times: number[]): string[] {
    const wholeMinutes = times.every((time) => time % 60_000 === 0);
    const right = plot.bbox.width / devicePixelRatio - (wholeMinutes ? 12 : 22);
    return times.map((time) => (plot.valToPos(time, "x") > right ? "" : clock(time).slice(0, wholeMinutes ? 5 : 8)));
}

export function Plot(props: PlotProps) {
    const { title, time, lines, format, forecast } = props;
    const data = useMemo((): Columns => {
        const samples = withGaps([time, ...lines.map((line) => line.values)]);
        return forecast ? withForecast(samples, forecast.zeroInMs) : samples;
    }, [time, forecast?.zeroInMs]);
    const box = useRef<HTMLDivElement>(null);
    const plot = useRef<uPlot | undefined>(undefined);
    const [pointed, setPointed] = useState<number | null>(null);
    useEffect(() => {
        const element = box.current as HTMLElement;
        const made = new uPlot(options(element, props, setPointed), data, element);
        const observer = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height: HEIGHT }));
        observer.observe(element);
        // A canvas keeps the former theme's colours until it is drawn again.
        const redraw = () => made.redraw(false);
        const scheme = matchMedia("(prefers-color-scheme: dark)");
        const theme = new MutationObserver(redraw);
        scheme.addEventListener("change", redraw);
        theme.observe(document.documentElement, { attributeFilter: ["data-theme"] });
        plot.current = made;
        return () => {
            scheme.removeEventListener("change", redraw);
            theme.disconnect();
            observer.disconnect();
            made.destroy();
        };
    }, []);
    useEffect(() => plot.current?.setData(data), [data]);
    return (
        <section class="card panel">
            <div class="caption">
                <h2>{title}</h2>
                <span class="muted">{pointed !== null && known(data[0][pointed], recentTime)}</span>
            </div>
            <dl class="legend">
                {lines.map(({ label, values }, i) => (
                    <div key={label}>
                        <dt>{label}</dt>
                        <dd>{known(pointed === null ? values.at(-1) : data[i + 1]?.[pointed], format) ?? "–"}</dd>
                    </div>
                ))}
                {forecast && (
                    <div>
                        <dt>Forecast</dt>
                        <dd>{forecast.text ?? "–"}</dd>
                    </div>
                )}
            </dl>
            <div ref={box} class="plot" role="img" aria-label={`Plot: ${title}`} />
        </section>
    );
}
