// The console's pure functions, without a browser.
import assert from "node:assert/strict";
import { isUtf8 } from "node:buffer";
import { createRequire } from "node:module";
import { join } from "node:path";
import { lazy, ROOT } from "./cluster.mjs";

const WEB = join(ROOT, "controller/console/web");

const compiled = lazy(async () => {
    const { build } = createRequire(join(WEB, "package.json"))("esbuild");
    const contents = ["bytes", "diff", "format", "json", "visible"]
        .map((name) => `export * from "./src/text/${name}";`)
        .join("");
    const { outputFiles } = await build({
        stdin: { contents, resolveDir: WEB },
        bundle: true,
        format: "esm",
        write: false,
    });
    return import(`data:text/javascript,${encodeURIComponent(outputFiles[0].text)}`);
});

export const withText = (test) => async () => test(await compiled());

/** Every sequence of four bytes from the edges of UTF-8's ranges. */
function* edgeSequences() {
    const edges = [
        0x25, 0x7f, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbb, 0xbf, 0xc1, 0xc2, 0xe0, 0xed, 0xef, 0xf0, 0xf4, 0xf5,
    ];
    for (const a of edges)
        for (const b of edges)
            for (const c of edges) for (const d of [0x41, 0x80, 0xbf]) yield Buffer.from([a, b, c, d]);
}

export const textTests = {
    "any bytes survive decoding and an address": withText(({ decodeBytes, percentEncode, percentDecode }) => {
        for (const bytes of edgeSequences()) {
            const text = decodeBytes(bytes);
            assert.equal(text === bytes.toString(), isUtf8(bytes));
            assert.deepEqual(Buffer.from(unescape(percentEncode(text)), "latin1"), bytes);
            assert.equal(percentDecode(percentEncode(text)), text);
        }
        const long = "aé€😀".repeat(10_000);
        assert.equal(decodeBytes(Buffer.from(long)), long);
    }),
    "hidden characters become escapes, and other scripts stay": withText(({ visible, visibleParts, sliceText }) => {
        assert.equal(
            visible("a\0\n\x7f\x85\u200b\u2066\ufeff\u{e0041}\udcff"),
            String.raw`a\x00\n\x7F\u{85}\u{200B}\u{2066}\u{FEFF}\u{E0041}\xFF`,
        );
        assert.deepEqual(visibleParts("a\n\tb\r", true), ["a\n\tb", "\\r", ""]);
        for (const text of ["naïve שלום 日本語", "👩🏽‍🚀 ❤️ 🏳️‍🌈"]) assert.equal(visible(text), text);
        assert.equal(visible("ad\u200dmin"), String.raw`ad\u{200D}min`);
        assert.deepEqual([sliceText("a😀b", 0, 2), sliceText("a😀b", 2, 4)], ["a", "😀b"]);
    }),
    "indenting JSON changes only white space": withText(({ indentJson }) => {
        const json = String.raw`{"a":[1.10,-0,1e400,{ }],"a":"x\\\", {\u0041:"}`;
        const lines = [
            "{",
            '  "a": [',
            "    1.10,",
            "    -0,",
            "    1e400,",
            "    { }",
            "  ],",
            String.raw`  "a": "x\\\", {\u0041:"`,
            "}",
        ];
        assert.equal(indentJson(json), lines.join("\n"));
        for (const text of ["", "12", "{a:1}", "[1,]", `${"[".repeat(9000)}${"]".repeat(9000)}`])
            assert.equal(indentJson(text), null);
    }),
    "numbers, sizes and times": withText(({ count, bytes, duration, dateTime, parseBytes, parseInteger }) => {
        assert.equal(count(parseInteger("9223372036854775807")), "9,223,372,036,854,775,807");
        assert.deepEqual([0, 1023, 1536, 2 ** 40].map(bytes), ["0 B", "1,023 B", "1.5 KiB", "1.0 TiB"]);
        assert.deepEqual([0, 0.25, 59.6, 3725, 604800].map(duration), ["0 s", "250 ms", "1 min", "1 h 2 min", "7 d"]);
        assert.deepEqual([dateTime(-1), dateTime(2n ** 62n)], ["-1", "4611686018427387904"]);
        assert.deepEqual(["12", "1.5 KiB", "2MB/s", "", "1 XB", "-1"].map(parseBytes), [12, 1536, 2e6, NaN, NaN, NaN]);
    }),

    "a time shows the offset that its zone had then": withText(({ dateTime }) => {
        const { TZ } = process.env;
        process.env.TZ = "America/St_Johns";
        const shown = [Date.UTC(2024, 0, 1, 12), Date.UTC(2024, 6, 1, 12)].map((time) => dateTime(time));
        if (TZ === undefined) delete process.env.TZ;
        else process.env.TZ = TZ;
        assert.deepEqual(shown, ["2024-01-01 08:30:00 UTC-03:30", "2024-07-01 09:30:00 UTC-02:30"]);
    }),
};
