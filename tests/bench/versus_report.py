"""The Markdown table and the SVG chart of the results that versus_kafka.py stores."""
import html
import statistics

# The setups that sync before they acknowledge come first.
SETUPS = {"millrace-default": "Millrace, default (fsync)", "kafka-flush": "Kafka, flush.messages=1",
          "millrace-memory": "Millrace, durability=memory", "kafka-default": "Kafka, default (no sync)"}
# A name ends with the number of brokers.
WORKLOADS = {"produce-1": "one broker: produce", "produce-tls-1": "one broker: produce with TLS",
             "consume-1": "one broker: consume", "consume-tls-1": "one broker: consume with TLS",
             "latency-1": "one broker: end to end", "produce-3": "three replicas: produce",
             "produce-tls-3": "three replicas: produce with TLS", "latency-3": "three replicas: end to end"}
MEASURES = {"mb_per_s": "MB/s", "cpu_us": "CPU per record, µs", "p50_ms": "p50, ms", "p99_ms": "p99, ms",
            "resident_mb": "memory, MB"}
PANELS = [(f"{workload}-{brokers}", measure, f"{title}, {shape}", unit)
          for workload, measure, title, unit in (
              ("produce", "mb_per_s", "Produce", "MB/s, higher is better"),
              ("produce", "cpu_us", "Server CPU time", "µs per record, lower is better"),
              ("latency", "p99_ms", "End-to-end latency", "p99 in ms at 2,000 records/s, lower is better"),
              ("produce", "resident_mb", "Resident memory", "MB at full speed, lower is better"))
          for brokers, shape in ((1, "one broker"), (3, "three replicas"))]

# The chart has its own background, because an image cannot know the colour of the page around it.
STYLE = """text{font:13px system-ui,sans-serif;fill:#1f2328}.title{font-size:18px}.title,.head{font-weight:600}
.note{fill:#59636e;font-size:12px}.page{fill:#fff}.millrace{fill:#1f77d0}.kafka{fill:#9aa3ad}path{stroke:#1f2328}
@media(prefers-color-scheme:dark){text{fill:#e6edf3}.note{fill:#9ea7b3}.page{fill:#0d1117}.kafka{fill:#656e79}
path{stroke:#e6edf3}}"""
MARGIN, HEADER, PANEL_WIDTH, PANEL_HEIGHT = 20, 100, 440, 152
LABEL_WIDTH, BAR_WIDTH, BAR_HEIGHT, ROW_HEIGHT, PAIR_GAP = 196, 175, 15, 20, 8


def number(value: float) -> str:
    """Three significant digits, never with an exponent."""
    rounded = float(f"{value:.3g}")
    return f"{rounded:,.0f}" if rounded >= 100 else f"{rounded:.4f}".rstrip("0").rstrip(".")


def spread(values):
    if None in values:
        return "unknown"
    return f"{statistics.median(values):.3g} [{min(values):.3g} - {max(values):.3g}]"


def summary(results, workload, setup, measure):
    """The median, minimum and maximum of the rounds."""
    values = [one[setup][measure] for one in results["workloads"][workload]]
    return statistics.median(values), min(values), max(values)


def rounds(results):
    count = min(len(one) for one in results["workloads"].values())
    return f"{count} {'round' if count == 1 else 'rounds'} of {results['seconds']:.0f} s"


def cell(results, workload, setup, measure):
    if setup not in results["workloads"][workload][0]:
        return ""
    median, least, most = map(number, summary(results, workload, setup, measure))
    return median if len(results["workloads"][workload]) == 1 else f"{median} [{least} - {most}]"


def conditions(results):
    return f"Servers and clients share {results['machine']['cores']} cores. acks=all, records of 1 KiB."


def table(results):
    lines = ["| workload | measure | " + " | ".join(SETUPS.values()) + " |", "|---" * (2 + len(SETUPS)) + "|"]
    for workload, all_rounds in results["workloads"].items():
        measured = [measure for measure in MEASURES if measure in all_rounds[0]["kafka-default"]]
        for row, measure in enumerate(measured):
            cells = [cell(results, workload, setup, measure) for setup in SETUPS]
            lines.append("| " + " | ".join(["" if row else WORKLOADS[workload], MEASURES[measure], *cells]) + " |")
    lines += ["", conditions(results),
              f"Median [minimum - maximum] of {rounds(results)}. "
              f"Kafka {results['kafka']} warmed up for at least {results['kafka_warmup_s']:.0f} s per workload."]
    return "\n".join(lines)


def text(x, y, words, style=None):
    attribute = f' class="{style}"' if style else ""
    return f'<text x="{x:.0f}" y="{y}"{attribute}>{html.escape(words)}</text>'


def panel(results, left, top, workload, measure, title, unit):
    """Bars from zero on a linear scale, which ends at the panel's largest value."""
    summaries = {setup: summary(results, workload, setup, measure) for setup in SETUPS}
    scale = BAR_WIDTH / (max(most for _, _, most in summaries.values()) or 1)
    parts, zero = [text(left, top + 14, title, "head"), text(left, top + 30, unit, "note")], left + LABEL_WIDTH
    for row, (setup, (median, least, most)) in enumerate(summaries.items()):
        y = top + 40 + row * ROW_HEIGHT + row // 2 * PAIR_GAP
        parts += [text(left, y + 12, SETUPS[setup]),
                  f'<rect class="{setup.split("-")[0]}" x="{zero}" y="{y}" width="{max(1, median * scale):.1f}" '
                  f'height="{BAR_HEIGHT}"/>',
                  f'<path d="M{zero + least * scale:.1f} {y + BAR_HEIGHT / 2}H{zero + most * scale:.1f}"/>',
                  text(zero + most * scale + 6, y + 12, number(median))]
    return parts


def chart(results):
    panels = [one for one in PANELS if one[0] in results["workloads"]]
    width, height = 2 * PANEL_WIDTH + MARGIN, HEADER + (len(panels) + 1) // 2 * PANEL_HEIGHT
    title = f"Millrace and Apache Kafka {results['kafka']} on one machine"
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" '
             f'viewBox="0 0 {width} {height}" role="img">', f"<title>{html.escape(title)}</title>",
             f"<style>{STYLE}</style>", f'<rect class="page" width="{width}" height="{height}" rx="6"/>',
             text(MARGIN, 32, title, "title"), text(MARGIN, 52, conditions(results), "note"),
             text(MARGIN, 68, f"Bars are medians of {rounds(results)}, lines their range. In each panel "
                  "the upper pair syncs before it acknowledges; the lower pair does not.", "note"),
             text(MARGIN, 84, "Three JVMs that share few cores are at a disadvantage: expect smaller differences on "
                  "larger servers.", "note")]
    for index, one in enumerate(panels):
        parts += panel(results, MARGIN + index % 2 * PANEL_WIDTH, HEADER + index // 2 * PANEL_HEIGHT, *one)
    return "\n".join([*parts, "</svg>\n"])
