"""The Markdown tables and the SVG chart of the results that versus_kafka.py stores."""
import html
import statistics

SETUPS = {"millrace-memory": "Millrace, durability=memory", "kafka-default": "Kafka, default (no sync)",
          "millrace-default": "Millrace, default (fsync)", "kafka-flush": "Kafka, flush.messages=1"}
# Each table compares one of Millrace's setups with one of Kafka's.
PAIRS = {"Neither syncs": ("millrace-memory", "kafka-default"),
         "Both sync before they acknowledge": ("millrace-default", "kafka-flush"),
         "Both have their defaults, so only Millrace syncs": ("millrace-default", "kafka-default")}
SPEEDS = {"mb_per_s": "MB/s", "mean_ms": "ms", "start_s": "s"}
PANELS = (("produce", "mb_per_s", "Produce", "MB/s, higher is better"),
          ("produce", "cpu_us", "Server CPU time", "µs for each record produced, lower is better"),
          ("latency", "mean_ms", "End-to-end latency", "mean in ms, lower is better"),
          ("produce", "resident_mb", "Memory", "resident MB under load, lower is better; Kafka's heap is 1 GB"),
          ("consume", "mb_per_s", "Consume", "MB/s, higher is better"),
          ("start", "start_s", "Start", "seconds until the first acknowledgement, lower is better"))
STARVED = "not measurable here"
STARVED_NOTE = f"Where a speed is {STARVED}, Kafka has used up the machine's processors, and would be faster with more."
STAR_NOTE = "A star means that the tool, and not the server, uses most of the CPU time and limits the rate."
REPLICATION_NOTE = "Kafka is designed to rely on replication instead of syncs."
# With less than this share of the machine idle, more processors would have made a run faster.
IDLE_SHARE_MIN = 0.15
# A tool that uses so many cores has a thread that is nearly always busy.
TOOL_CORES_MAX = 0.9
# The rounds of one run share a JVM and the machine's state, so runs differ by this factor more than rounds do.
RUN_SPREAD = 1.1

# The chart has its own background, because an image cannot know the colour of the page around it.
STYLE = """text{font:13px system-ui,sans-serif;fill:#1f2328}.title{font-size:18px}.title,.head{font-weight:600}
.note{fill:#59636e;font-size:12px}.page{fill:#fff}.millrace{fill:#1f77d0}.kafka{fill:#9aa3ad}path{stroke:#1f2328}
@media(prefers-color-scheme:dark){text{fill:#e6edf3}.note{fill:#9ea7b3}.page{fill:#0d1117}.kafka{fill:#656e79}
path{stroke:#e6edf3}}"""
MARGIN, HEADER, PANEL_WIDTH, PANEL_HEIGHT = 20, 116, 440, 152
LABEL_WIDTH, BAR_WIDTH, BAR_HEIGHT, ROW_HEIGHT, PAIR_GAP = 196, 175, 15, 20, 8


def number(value: float) -> str:
    """Three significant digits, never with an exponent."""
    rounded = float(f"{value:.3g}")
    return f"{rounded:,.0f}" if rounded >= 100 else f"{rounded:.4f}".rstrip("0").rstrip(".")


def spread(values):
    if None in values:
        return "unknown"
    return f"{statistics.median(values):.3g} [{min(values):.3g} - {max(values):.3g}]"


def values_of(workload, setup, measure):
    """One for each round; none if that was not measured."""
    return [one[setup][measure] for one in workload["rounds"] if measure in one.get(setup, {})]


def median_of(workload, setup, measure):
    return statistics.median(values_of(workload, setup, measure) or [0])


def star(workload, setup, measure):
    limits = median_of(workload, setup, "tool_cores") >= max(TOOL_CORES_MAX, median_of(workload, setup, "server_cores"))
    return "*" if limits and measure == "mb_per_s" else ""


def lacks_processors(results, workload, setup):
    """Whether Kafka, and not the tool, has used up the machine. Such a figure would say nothing about larger ones."""
    return (setup.startswith("kafka") and median_of(workload, setup, "idle_cores") < IDLE_SHARE_MIN * results["cores"]
            and median_of(workload, setup, "server_cores") > median_of(workload, setup, "tool_cores"))


def ratio(workload, pair, measure):
    """Millrace's median over Kafka's, and the range in which another run's ratio is to be expected."""
    ours, theirs = (values_of(workload, setup, measure) for setup in pair)
    return (f"{number(statistics.median(ours) / statistics.median(theirs))} "
            f"[{number(min(ours) / max(theirs) / RUN_SPREAD)} - {number(max(ours) / min(theirs) * RUN_SPREAD)}]")


def cells(results, workload, pair, measure, unit=""):
    """Millrace's figure, Kafka's, and their ratio."""
    figures = [f"{number(median_of(workload, setup, measure))} {unit}".strip() + star(workload, setup, measure)
               for setup in pair]
    if measure in SPEEDS and lacks_processors(results, workload, pair[1]):
        return [figures[0], STARVED, ""]
    return [*figures, ratio(workload, pair, measure)]


def markdown(heading, columns, rows):
    lines = ["| " + " | ".join(row) + " |" for row in (columns, *rows)]
    return [f"### {heading}", "", lines[0], "|---" * len(columns) + "|", *lines[1:], ""] if rows else []


def pair_table(results, heading, pair):
    rows = []
    for workload in results["workloads"].values():
        for measure, unit in SPEEDS.items():
            if all(values_of(workload, setup, measure) and values_of(workload, setup, "cpu_us") for setup in pair):
                rows.append([workload["title"], *cells(results, workload, pair, measure, unit),
                             *cells(results, workload, pair, "cpu_us")])
    return markdown(heading, ["workload", "Millrace", "Kafka", "ratio", "Millrace's CPU, µs a record", "Kafka's CPU",
                              "ratio of CPU"], rows)


def flood_table(results, heading, pair):
    floods = [one for one in results["workloads"].values() if values_of(one, pair[0], "machine_s_per_gb")]
    measures = ("mb_per_s", "machine_s_per_gb")
    rows = [[one["title"], *(cell for measure in measures for cell in (
        *(number(median_of(one, setup, measure)) for setup in pair), ratio(one, pair, measure)))] for one in floods]
    if len(floods) > 1:
        means = [statistics.geometric_mean(median_of(one, pair[0], measure) / median_of(one, pair[1], measure)
                                           for one in floods) for measure in measures]
        rows.append(["geometric mean", "", "", number(means[0]), "", "", number(means[1])])
    return markdown(heading, ["flood from millrace-load", "Millrace, MB/s", "Kafka", "ratio",
                              "the machine's CPU s per GB, Millrace", "Kafka", "ratio of CPU"], rows)


def footprint_table(results):
    pair, rows = ("millrace-default", "kafka-default"), []
    for name, workload in results["workloads"].items():
        for measure, title, unit in (("start_s", "from the start to the first acknowledgement", "s"),
                                     ("idle_mb", "memory after the start", "MB"),
                                     ("resident_mb", f"memory: {workload['title']}", "MB"),
                                     ("restart_s", f"restart after SIGKILL: {workload['title']}", "s")):
            if values_of(workload, pair[0], measure) and not name.startswith("produce-"):
                rows.append([title, *cells(results, workload, pair, measure, unit)])
    return markdown("Memory and start, with the defaults", ["measure", "Millrace", "Kafka", "ratio"], rows)


def conditions(results):
    brokers = "One broker" if results["brokers"] == 1 else f"{results['brokers']} brokers"
    return f"{brokers} on {results['disk']}. Servers and clients share {results['cores']} cores."


def rounds(results):
    count = min(len(workload["rounds"]) for workload in results["workloads"].values())
    return f"{count} {'round' if count == 1 else 'rounds'}"


def title_of(results):
    return f"Millrace {results['millrace']} and Apache Kafka {results['kafka']}"


def table(results):
    lines = [line for heading, pair in PAIRS.items() for line in pair_table(results, heading, pair)]
    lines += [line for heading, pair in reversed(PAIRS.items()) if pair[1] == "kafka-default"
              for line in flood_table(results, heading, pair)]
    notes = [note for mark, note in (("*", STAR_NOTE), (STARVED, STARVED_NOTE)) if any(mark in line for line in lines)]
    return "\n".join([
        *lines, *footprint_table(results), f"{title_of(results)}. {conditions(results)}",
        f"Figures are medians of {rounds(results)}. A ratio is Millrace's over Kafka's.",
        "Its range is that of the rounds, widened by a tenth for the differences between runs.",
        f"{REPLICATION_NOTE} Its heap is 1 GB. Only the floods' CPU times include the kernel's writeback.", *notes])


def text(x, y, words, style=None):
    attribute = f' class="{style}"' if style else ""
    return f'<text x="{x:.0f}" y="{y}"{attribute}>{html.escape(words)}</text>'


def panel(results, left, top, name, measure, title, unit):
    """Bars from zero on a linear scale, which ends at the panel's largest value."""
    workload = results["workloads"][name]
    shown = {setup: values for setup in SETUPS if (values := values_of(workload, setup, measure))
             and not (measure in SPEEDS and lacks_processors(results, workload, setup))}
    scale = BAR_WIDTH / max(max(values) for values in shown.values())
    parts, zero = [text(left, top + 14, title, "head"), text(left, top + 30, unit, "note")], left + LABEL_WIDTH
    setups = list(workload["rounds"][0])
    for row, setup in enumerate(setups):
        y = top + 40 + row * ROW_HEIGHT + row // 2 * PAIR_GAP
        parts.append(text(left, y + 12, SETUPS[setup]))
        if setup not in shown:
            parts.append(text(zero, y + 12, STARVED, "note"))
            continue
        median, least, most = (function(shown[setup]) for function in (statistics.median, min, max))
        parts += [f'<rect class="{setup.split("-")[0]}" x="{zero}" y="{y}" width="{max(1, median * scale):.1f}" '
                  f'height="{BAR_HEIGHT}"/>',
                  f'<path d="M{zero + least * scale:.1f} {y + BAR_HEIGHT / 2}H{zero + most * scale:.1f}"/>',
                  text(zero + most * scale + 6, y + 12, number(median) + star(workload, setup, measure))]
    return parts


def chart(results):
    """None if no workload has a panel."""
    panels = [one for one in PANELS if one[0] in results["workloads"]]
    if not panels:
        return None
    width, height = 2 * PANEL_WIDTH + MARGIN, HEADER + (len(panels) + 1) // 2 * PANEL_HEIGHT
    title = f"{title_of(results)}, measured with Kafka's own tools"
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" '
             f'viewBox="0 0 {width} {height}" role="img">', f"<title>{html.escape(title)}</title>",
             f"<style>{STYLE}</style>", f'<rect class="page" width="{width}" height="{height}" rx="6"/>',
             text(MARGIN, 32, title, "title"),
             text(MARGIN, 52, f"{conditions(results)} Records have 1 KiB and acks=all.", "note"),
             text(MARGIN, 68, f"Bars are medians of {rounds(results)}, lines their range. Of four bars, the upper "
                  "pair does not sync, and the lower pair syncs before it acknowledges.", "note"),
             text(MARGIN, 84, REPLICATION_NOTE, "note"), text(MARGIN, 100, STAR_NOTE, "note")]
    for index, one in enumerate(panels):
        parts += panel(results, MARGIN + index % 2 * PANEL_WIDTH, HEADER + index // 2 * PANEL_HEIGHT, *one)
    return "\n".join([*parts, "</svg>\n"])
