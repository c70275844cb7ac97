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
    section: str = "traffic"


P99 = ("The same load: p99 latency, ms", "同一负载：p99 延迟（ms）")
HEADLINES = (
    Headline("few-paced", 1, ("200 commands a second to 100 devices: median latency, ms",
                              "每秒向 100 台设备下发 200 条指令：延迟中位数（ms）")),
    Headline("few-paced", 2, P99),
    Headline("sync4-few-paced", 1,
             ("The same load on disks whose syncs take 4 ms longer: median latency, ms",
              "同一负载，磁盘每次同步多用 4 ms：延迟中位数（ms）"), "disks"),
    Headline("few-steady", 5, ("Commands to 100 devices at the best steady rate, per second",
                               "向 100 台设备下发指令的最高稳定速率（条/秒）")),
    Headline("uplink-5000", 1, ("5,000 readings a second from 10,000 devices: median latency, ms",
                                "1 万台设备每秒上报 5,000 条：延迟中位数（ms）")),
    Headline("uplink-5000", 2, P99),
    Headline("flood-pictures", 5, ("Pictures of 200 KB at full speed, delivered per second",
                                   "全速发送 200 KB 的图片：投递速率（条/秒）")),
    Headline("arrive-first", 0, ("CPU time for a device's first connect, µs",
                                 "设备首次连接的 CPU 时间（µs）")))
FIRST_COLUMN = ("Load and measure", "负载与指标")
METHOD = ("""\
The brokers got each load in turn. Each figure is the median of at least {rounds} rounds, in which \
a continuous load lasts at least {seconds:g} s.
""", """\
各 Broker 轮流运行同一负载。每项数据是至少 {rounds} 轮的中位数，每轮的持续负载至少运行 {seconds:g} 秒。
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


class PageSection:
    """The table and the method of one section of the page."""

    def __init__(self, page: str, key: str):
        self.section = SECTIONS[key]
        text = page.partition(f"\n## {self.section.heading}\n")[2].partition("\n## ")[0]
        lines = [x.split(" | ") for x in re.findall(r"(?m)^\| (.*) \|$", text)]
        self.cells = {(x[0], x[1]): x[2:] for x in lines}
        self.brokers = self.cells.get(("Load", "Measure"), [])
        run = re.search(r"rounds: (\d+); seconds: ([\d.]+)(?:; seconds of a flood: ([\d.]+))?",
                        text)
        if not run:
            raise NotMeasured(f'the rounds and seconds of "{self.section.heading}"')
        self.rounds = int(run[1])
        self.seconds = min(float(x) for x in run.groups()[1:] if x)

    def figures(self, headline: Headline) -> dict[str, str]:
        """By the name of the broker."""
        line, = (x for x in self.section.lines
                 if (x.row, x.figure) == (headline.row, headline.figure))
        figures = self.cells.get((line.load, line.measure), ["-"])
        if figures[0] == "-":
            raise NotMeasured(f"Troupe's result of {line.row}")
        return dict(zip(self.brokers, figures))


def render_figures(page: str, language: int) -> str:
    sections = {x.section: PageSection(page, x.section) for x in HEADLINES}
    names = [name for broker in ("Troupe", "RabbitMQ", "EMQX")
             for name in sections["traffic"].brokers if name.startswith(broker)]
    table = [[FIRST_COLUMN[language], *names], ["---"] * (1 + len(names))]
    for headline in HEADLINES:
        figures = sections[headline.section].figures(headline)
        table.append([headline.labels[language], *(figures.get(x, "-") for x in names)])
    method = METHOD[language].format(rounds=min(x.rounds for x in sections.values()),
                                     seconds=min(x.seconds for x in sections.values()))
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
