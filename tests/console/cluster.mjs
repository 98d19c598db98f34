// Local clusters of real processes, and the commands that the tests run against them.
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";

export const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const MILLRACE = resolve(process.env.MILLRACE ?? join(ROOT, "build/release/bin/millrace"));
const FIRST_PORT = 23_000;
/** Only a hang takes this long. test_console.py passes the limit of the harness. */
export const TIMEOUT_MS = Number(process.env.CONSOLE_TIMEOUT_MS);

const clusters = [];
const background = new Set();
process.on("exit", () => {
    for (const child of background) child.kill("SIGKILL");
    for (const { home } of clusters) {
        const { status, stderr } = spawnSync(MILLRACE, ["dev", "down", "--purge", "--yes"], { cwd: home });
        if (status !== 0) {
            console.error(`millrace dev down ended with ${status}: ${stderr}`);
            process.exitCode = 1;
        }
        rmSync(home, { recursive: true, force: true });
    }
});
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));

/** Calls `create` once, when its result is first needed. */
export function lazy(create) {
    let result;
    return () => {
        result ??= create();
        return result;
    };
}

/** Repeats `check` until it stops throwing. */
export async function eventually(check) {
    for (const deadline = Date.now() + TIMEOUT_MS; ; await sleep(100)) {
        try {
            return await check();
        } catch (error) {
            if (Date.now() > deadline) throw error;
        }
    }
}

/** Node.js passes arguments as UTF-8, so a shell has to make those that are a Buffer. */
function shellWord(argument) {
    if (!Buffer.isBuffer(argument)) return `'${String(argument).replaceAll("'", "'\\''")}'`;
    return `"$(printf '${[...argument].map((byte) => `\\${byte.toString(8).padStart(3, "0")}`).join("")}')"`;
}

class Cluster {
    home = mkdtempSync(join(tmpdir(), "millrace-console-"));

    /** The command finds the cluster and its credentials in .local of its working directory. */
    spawn(command, stdio) {
        const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("MILLRACE")));
        return spawn("sh", ["-c", `exec ${command.map(shellWord).join(" ")}`], { cwd: this.home, env, stdio });
    }

    /** Runs `millrace` and returns its output; throws if it fails. A string is split at spaces. */
    async run(words, input = "") {
        const child = this.spawn([MILLRACE, ...(typeof words === "string" ? words.trim().split(/ +/) : words)]);
        const [output, errors] = [[], []];
        child.stdout.on("data", (chunk) => output.push(chunk));
        child.stderr.on("data", (chunk) => errors.push(chunk));
        child.stdin.on("error", () => {}).end(input); // the exit code tells why it did not read
        const [code] = await once(child, "close");
        if (code !== 0) throw new Error(`millrace ${words} ended with ${code}: ${Buffer.concat(errors)}`);
        return Buffer.concat(output).toString();
    }

    /** Starts a client that runs until the tests end. */
    start(words, program = MILLRACE) {
        const child = this.spawn([program, ...words.split(" ")], ["pipe", "ignore", "ignore"]);
        child.stdin.on("error", () => {}); // a test that needs the client notices that it is gone
        background.add(child);
        return child;
    }

    /** Reads from the HTTP API without logging in. */
    async get(path) {
        return (await fetch(new URL(`api/v1/${path}`, this.url))).json();
    }
}

/** One controller and one node, unless the options of `dev up` say otherwise. It is removed when the process exits. */
export async function startCluster(options = "") {
    const cluster = new Cluster();
    const port = FIRST_PORT + 10 * clusters.push(cluster);
    const size = options.includes("--nodes") ? "" : "--controllers 1 --nodes 1";
    const { bootstrap, console: url } = JSON.parse(
        await cluster.run(`dev up -o json --port ${port} ${size} ${options}`),
    );
    return Object.assign(cluster, { bootstrap, url });
}
