"""Copies the headline figures from docs/reference/benchmarks.md into both READMEs."""

import argparse
import dataclasses
import pathlib
import re

from bench_published import SECTIONS
from scripts import translations
from tests.support.paths import ROOT

READMES = ("README.md", "README.zh-CN.md")  # Each pair of texts has this order.
PAGE = "docs/reference/benchmarks.md"
BEGIN, END = "<!-- ./dev bench readme -->\n", "<!-- end of the figures -->\n"


@dataclasses.dataclass(frozen=True)
class Headline:
    row: str
    figure: int
    labels: tuple[str, str]


P99 = ("The same load: p99 latency, ms", "同一负载：p99 延迟（ms）")
HEADLINES = (
    Headline("few-paced", 1, ("200 commands a second to 100 devices: median latency, ms",
                              "每秒向 100 台设备下发 200 条指令：延迟中位数（ms）")),
    Headline("few-paced", 2, P99),
    Headline("few-steady", 5, ("Commands to 100 devices at the best steady rate, per second",
                               "向 100 台设备下发指令的最高稳定速率（条/秒）")),
    Headline("uplink-5000", 1, ("5,000 readings a second from 10,000 devices: median latency, ms",
                                "1 万台设备每秒上报 5,000 条：延迟中位数（ms）")),
    Headline("uplink-5000", 2, P99),
    Headline("flood-uplink", 9, ("Readings at full speed: acknowledged messages lost",
                                 "全速上报：丢失的已确认消息（条）")),
    Headline("flood-pictures", 5, ("Pictures of 200 KB at full speed, delivered per second",
                                   "全速发送 200 KB 的图片：投递速率（条/秒）")),
    Headline("arrive-first", 0, ("CPU time for a device's first connect, µs",
                                 "设备首次连接的 CPU 时间（µs）")))
FIRST_COLUMN = ("Load and measure", "负载与指标")
METHOD = ("""\
The brokers got each load in turn. Each figure is the median of {rounds} rounds, in which a \
continuous load lasts at least {seconds:g} s.
""", """\
各 Broker 轮流运行同一负载。每项数据是 {rounds} 轮的中位数，每轮的持续负载至少运行 {seconds:g} 秒。
""")
RABBITMQ_NOTE = ("""\
RabbitMQ uses quorum queues, which also sync to three disks. A dash means no result: RabbitMQ ran
only the commands, since it has no shared subscriptions and needs a Raft group for each session.
""", """\
RabbitMQ 使用仲裁队列（quorum queue），同样把消息同步到三个副本的磁盘。
“-”表示没有结果：RabbitMQ 不支持共享订阅，且每个会话需要一个 Raft 组，因此只运行了指令负载。
""")


class NotMeasured(Exception):
    """The page lacks something that the READMEs show."""


def render_figures(page: str, language: int) -> str:
    section = SECTIONS["traffic"]
    text = page.partition(f"\n## {section.heading}\n")[2].partition("\n## ")[0]
    lines = [x.split(" | ") for x in re.findall(r"(?m)^\| (.*) \|$", text)]
    cells = {(x[0], x[1]): x[2:] for x in lines}
    names = cells.get(("Load", "Measure"), [])
    columns = [i for broker in ("Troupe", "RabbitMQ", "EMQX")
               for i, name in enumerate(names) if name.startswith(broker)]
    run = re.search(r"rounds: (\d+); seconds: ([\d.]+); seconds of a flood: ([\d.]+)", text)
    if not run:
        raise NotMeasured(f'the rounds and seconds of "{section.heading}"')
    table = [[FIRST_COLUMN[language], *(names[i] for i in columns)], ["---"] * (1 + len(columns))]
    for headline in HEADLINES:
        line, = (x for x in section.lines if (x.row, x.figure) == (headline.row, headline.figure))
        figures = cells.get((line.load, line.measure), ["-"])
        if figures[0] == "-":
            raise NotMeasured(f"Troupe's result of {line.row}")
        table.append([headline.labels[language], *(figures[i] for i in columns)])
    method = METHOD[language].format(rounds=run[1], seconds=min(float(run[2]), float(run[3])))
    has_rabbitmq = any(x.startswith("RabbitMQ") for x in names)
    return ("".join(f"| {' | '.join(x)} |\n" for x in table) + f"\n{method}"
            + RABBITMQ_NOTE[language] * has_rabbitmq)


def filled(readme: str, page: str, language: int) -> str:
    before, after = readme[:readme.index(BEGIN)], readme[readme.index(END):]
    return f"{before}{BEGIN}\n{render_figures(page, language)}\n{after}"


def write_readmes(root: pathlib.Path) -> None:
    """A translation that was current stays so, because both get the same figures."""
    page = (root / PAGE).read_text()
    was_current = READMES[1] not in translations.outdated(root)
    try:
        for language, name in enumerate(READMES):
            (root / name).write_text(filled((root / name).read_text(), page, language))
    except NotMeasured as error:
        raise SystemExit(f"bench: {PAGE} lacks {error}; run ./dev bench page") from None
    if was_current:
        translations.record_as_current(root, [READMES[1]])


def main() -> None:
    argparse.ArgumentParser(prog="./dev bench readme", description=__doc__).parse_args()
    write_readmes(ROOT)


if __name__ == "__main__":
    main()
