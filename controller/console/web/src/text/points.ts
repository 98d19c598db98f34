// What a plot draws besides its samples: gaps and a forecast.

/** The times, and then the values of each line. */
export type Columns = [number[], ...(number | null)[][]];

/** A pause of so many usual steps is a gap. The step depends on the plot and on the size of the cluster. */
const GAP_STEPS = 4;
const GAP_MIN_MS = 4000;
const FORECAST_MIN_MS = 30_000;

/** Adds a point without values to each time without samples, so that no line is drawn across it. */
export function withGaps([time, ...lines]: Columns): Columns {
    const steps = time.map((each, i) => each - (time[i - 1] ?? each));
    const median = steps.toSorted((a, b) => a - b)[steps.length >> 1] ?? 0;
    const afterGap = (i: number) => (steps[i] ?? 0) > Math.max(GAP_STEPS * median, GAP_MIN_MS);
    return [
        time.flatMap((each, i) => (afterGap(i) ? [each - 1, each] : [each])),
        ...lines.map((values) => values.flatMap((value, i) => (afterGap(i) ? [null, value] : [value]))),
    ];
}

/** Adds a line that falls from the last value to zero in `zeroInMs`. It takes about a third of the plot at most. */
export function withForecast([time, values = []]: Columns, zeroInMs: number | null): Columns {
    const [begin = 0, end = 0, last = null] = [time[0], time.at(-1), values.at(-1)];
    const nothing = values.map(() => null);
    if (last === null || !zeroInMs) return [time, values, nothing];
    const ahead = Math.min(zeroInMs, Math.max((end - begin) / 2, FORECAST_MIN_MS));
    return [
        [...time, end + ahead],
        [...values, null],
        [...nothing.slice(1), last, last * (1 - ahead / zeroInMs)],
    ];
}
