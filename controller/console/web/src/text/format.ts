// Numbers, sizes and times for people. Times are in the browser's time zone.

/** An integer from the API: a bigint if it is beyond 2^53. */
export type Int = number | bigint;

const whole = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });
const pad = (value: number, width = 2) => String(value).padStart(width, "0");

export const count = (value: Int) => whole.format(value);

export const plural = (value: Int, noun: string) => `${count(value)} ${noun}${value === 1 ? "" : "s"}`;

/** A measurement, with one decimal below 100. */
export function decimal(value: Int): string {
    const number = Number(value);
    return number === 0 || number >= 99.95 ? count(value) : number < 0.05 ? "<0.1" : number.toFixed(1);
}

export const percent = (value: number) => `${Math.round(value)}%`;

export const milliseconds = (value: number) => `${decimal(value)} ms`;

export const BYTE_UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];

export function bytes(value: Int): string {
    let number = Number(value);
    let unit = 0;
    for (; number >= 1024 && unit < BYTE_UNITS.length - 1; unit++) number /= 1024;
    return `${unit ? decimal(number) : count(number)} ${BYTE_UNITS[unit]}`;
}

export const byteRate = (value: Int) => `${bytes(value)}/s`;

/** At most two units, such as `3 h 20 min`. */
export function duration(seconds: number): string {
    if (seconds > 0 && seconds < 0.9995) return `${Math.round(seconds * 1000)} ms`;
    const total = Math.max(0, Math.round(seconds));
    const [big, small, bigUnit, smallUnit] =
        total >= 86400 ? [86400, 3600, "d", "h"] : total >= 3600 ? [3600, 60, "h", "min"] : [60, 1, "min", "s"];
    if (total < big) return `${total} s`;
    const rest = Math.floor((total % big) / small);
    return `${count(Math.floor(total / big))} ${bigUnit}${rest ? ` ${rest} ${smallUnit}` : ""}`;
}

export const durationMs = (value: Int) => duration(Number(value) / 1000);

export function clock(time: number): string {
    const date = new Date(time);
    return `${pad(date.getHours())}:${pad(date.getMinutes())}:${pad(date.getSeconds())}`;
}

/** The offset of the browser's zone at that time, such as `UTC+01:00`. */
export function zone(time: number): string {
    const east = -Math.round(new Date(time).getTimezoneOffset());
    const minutes = Math.abs(east);
    return east ? `UTC${east < 0 ? "-" : "+"}${pad(Math.floor(minutes / 60))}:${pad(minutes % 60)}` : "UTC";
}

/** The name of the browser's zone, in which forms read a time. Its offset depends on the date that is entered. */
export const ZONE_NAME = Intl.DateTimeFormat().resolvedOptions().timeZone;

/** A producer may send any timestamp; one that is negative or after the year 9999 is shown as its number. */
export function dateTime(time: Int, precise = false, zoned = true): string {
    const date = new Date(Number(time));
    if (time < 0 || !(date.getFullYear() <= 9999)) return String(time);
    const day = `${date.getFullYear()}-${pad(date.getMonth() + 1)}-${pad(date.getDate())}`;
    const fraction = precise ? `.${pad(date.getMilliseconds(), 3)}` : "";
    return `${day} ${clock(date.getTime())}${fraction}${zoned ? ` ${zone(date.getTime())}` : ""}`;
}

/** The time alone if it is today. */
export function recentTime(time: number): string {
    return new Date(time).toDateString() === new Date().toDateString()
        ? `${clock(time)} ${zone(time)}`
        : dateTime(time);
}

/** A first word such as `retention.ms` or `producer_byte_rate` is a name, whose case matters. */
export const capitalize = (text: string) =>
    /^[\w-]+[._]\w/.test(text) ? text : text.charAt(0).toUpperCase() + text.slice(1);

/** `PreparingRebalance` as `Preparing rebalance`. */
export const words = (name: string) => name.replace(/(?<=[a-z])[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);

/** The integer in a form field or an address, or undefined if there is none. */
export function parseInteger(text: string | undefined): Int | undefined {
    if (!text || !/^-?\d{1,19}$/.test(text)) return undefined;
    return Number.isSafeInteger(Number(text)) ? Number(text) : BigInt(text);
}

export function parseNumber(text: string | undefined): number | undefined {
    const value = parseInteger(text);
    return value === undefined ? undefined : Number(value);
}

/** Reads `10 MiB`, `5MB/s` or a plain number; NaN if the text is none of these. */
export function parseBytes(text: string): number {
    const [, number, prefix = "", binary] = /^([\d.]+) *(?:([KMGT])(i?))?B?(?:\/s)?$/i.exec(text.trim()) ?? [];
    const power = prefix ? "KMGT".indexOf(prefix.toUpperCase()) + 1 : 0;
    return Math.round(Number(number) * (binary ? 1024 : 1000) ** power);
}
