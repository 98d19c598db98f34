// Writes dist/ and NOTICES. With --check it writes nothing, and fails if a committed file differs from its source.
// Either way it fails if the bundle exceeds its size limit.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { relative } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";

const COMPRESSED_BYTES_MAX = 100_000;

process.chdir(fileURLToPath(new URL("..", import.meta.url)));
const read = (path) => readFileSync(path, "utf8");

const notices = Object.entries(JSON.parse(read("package.json")).dependencies)
    .map(([name, version]) => `==== ${name} ${version}\n\n${read(`node_modules/${name}/LICENSE`).trim()}\n`)
    .join("\n");

const { outputFiles } = await build({
    absWorkingDir: process.cwd(),
    entryPoints: [
        { in: "src/main.tsx", out: "console" },
        { in: "src/styles/index.css", out: "console" },
    ],
    outdir: "dist",
    bundle: true,
    minify: true,
    write: false,
    target: ["chrome123", "firefox135", "safari18.4"],
    footer: { js: `/*! This file includes:\n\n${notices}*/` },
});

const files = new Map([
    ...outputFiles.map((file) => [relative(".", file.path), file.text]),
    ["dist/index.html", read("src/index.html")],
    ["dist/icon.svg", read("src/icon.svg")],
]);
const size = [...files.values()].reduce((sum, text) => sum + gzipSync(text).length, 0);
console.log(`the bundle has ${size} bytes compressed; the limit is ${COMPRESSED_BYTES_MAX}`);
if (size > COMPRESSED_BYTES_MAX) process.exitCode = 1;

files.set("NOTICES", notices);
for (const [path, text] of files) {
    if (!process.argv.includes("--check")) {
        mkdirSync("dist", { recursive: true });
        writeFileSync(path, text);
    } else if (!existsSync(path) || read(path) !== text) {
        console.error(`${path} differs from its source: run "npm run build" in controller/console/web`);
        process.exitCode = 1;
    }
}
