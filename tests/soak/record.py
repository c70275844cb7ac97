"""Everything that a run has found so far, from which the report can be written at any time."""

import collections

from tests.soak.health import Health
from tests.soak.journal import Journal
from tests.soak.ledger import Destination, Ledger
from tests.soak.order import Order
from tests.soak.plan import Plan
from tests.soak.progress import Progress
from tests.soak.trends import Sample, Trend

GROUP, STREAM, TABLE, TOPIC = "shared group", "stream", "PostgreSQL table", "Kafka topic"
DEVICE, RECEIPT = "device", "receipt"


class Record:
    def __init__(self, plan: Plan, journal: Journal) -> None:
        self.plan = plan
        self.journal = journal
        self.health = Health(journal)
        self.order = Order(journal, plan.seed)
        self.progress = Progress(journal)
        self.readings = Ledger(
            "reading", journal, Destination(GROUP), Destination(STREAM, ordered=True),
            Destination(TABLE, exactly_once=True, ordered=True),
            Destination(TOPIC, exactly_once=True, ordered=True))
        self.commands = Ledger("command", journal, Destination(DEVICE, exactly_once=True),
                               Destination(RECEIPT, after=DEVICE))
        self.settings = Ledger("desired setting", journal, Destination(DEVICE))
        self.ledgers = self.readings, self.commands, self.settings
        self.counts: collections.Counter[str] = collections.Counter()  # of other work, by label
        self.injected: collections.Counter[str] = collections.Counter()  # by fault
        self.episodes: list[tuple[float, float]] = []  # their beginnings and ends
        self.samples: list[Sample] = []
        self.trends: list[Trend] = []
        self.load_s = 0.0
        self.longest_lag_s = 0.0
