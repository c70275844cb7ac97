"""All kinds of fault."""

import dataclasses
from collections.abc import Awaitable, Callable, Iterable

from tests.crash import (damage_troubles, disk_troubles, latent_damage_troubles, operator_troubles,
                         overlapping_troubles, overload_troubles, placement_troubles, rollbacks,
                         split_troubles, troubles)
from tests.crash.cluster_nodes import Shape
from tests.crash.scene import Scene


@dataclasses.dataclass(frozen=True)
class FaultKind:
    inject: Callable[[Scene], Awaitable[None]]
    title: str  # in the fault report
    per_round: int  # how often one round of the fault report injects it
    nodes_min: int = 3  # storing nodes
    # True: only with edge nodes and placed shards. False: only if every node has every shard.
    placed: bool | None = None
    settings: tuple[str, ...] = ()
    rolls_back: bool = False  # see rollbacks.py

    @property
    def name(self) -> str:
        return self.inject.__name__

    def fits(self, shape: Shape) -> bool:
        return self.nodes_min <= shape.storing and self.placed in (None, shape.is_placed)


DEFAULT_RATE = 4_000  # messages per second of each cluster in the fault report
NO_LOAD_BALANCER = ("cluster.drain_wait=0s",)

FAULT_KINDS = {x.name: x for x in (
    FaultKind(troubles.kill, "`kill -9`", 8),
    FaultKind(troubles.kill_starting, "Killed while starting", 2),
    FaultKind(troubles.two_away, "Two of five killed", 3, nodes_min=5, placed=False),
    FaultKind(troubles.majority_away, "Majority killed", 1),
    FaultKind(troubles.all_away, "All killed", 1),
    FaultKind(troubles.minute_away, "Down for a minute", 0),
    FaultKind(troubles.restart, "Graceful restart", 2),
    FaultKind(troubles.short_pause, "Short pause", 12),
    FaultKind(troubles.pause, "Pause beyond timeout", 1),
    FaultKind(troubles.starved, "Starved node", 2),
    FaultKind(overlapping_troubles.pause_at_restart, "Pause during restart", 2),
    FaultKind(overlapping_troubles.overlap, "Overlapping faults", 4),
    FaultKind(troubles.short_cut, "Short partition", 10),
    FaultKind(troubles.cut, "Partition beyond timeout", 1),
    FaultKind(troubles.deaf, "Inbound partition", 2),
    FaultKind(troubles.mute, "Outbound partition", 2),
    FaultKind(troubles.torn_pair, "One link cut", 2),
    FaultKind(troubles.half_open, "Half-open links", 2),
    FaultKind(troubles.slow, "Slow links", 6),
    FaultKind(troubles.thin_line, "Thin line", 1, placed=True),
    FaultKind(troubles.stalls, "Stalled links", 8),
    FaultKind(troubles.resets, "Random resets", 8),
    FaultKind(troubles.link_reset, "Firewall reset", 6),
    FaultKind(troubles.corrupt, "Corrupted links", 8),
    FaultKind(disk_troubles.nearly_full_disk, "Nearly full disk", 1),
    FaultKind(disk_troubles.full_disk, "Full disk", 1),
    FaultKind(disk_troubles.no_space, "ENOSPC", 1),
    FaultKind(disk_troubles.slow_fsync, "Slow fsync", 1),
    FaultKind(disk_troubles.hung_fsync, "Hanging fsync", 8),
    FaultKind(disk_troubles.empty_disk, "Replaced disk", 2),
    FaultKind(disk_troubles.old_disk, "Outdated disk", 1),
    FaultKind(damage_troubles.damaged_disk, "Damaged file", 1),
    FaultKind(damage_troubles.two_damaged_disks, "Two damaged disks", 1),
    FaultKind(latent_damage_troubles.latent_damage, "Unread damage on 1 to 3 disks", 0,
              placed=False, settings=(*NO_LOAD_BALANCER, "storage.verify_rate=32MB",
                                      "cluster.switch_will_hold=0s")),
    FaultKind(troubles.clock_jump, "Clock jump", 1),
    FaultKind(troubles.frozen_clock, "Frozen clock", 4),
    FaultKind(troubles.clocks, "Clocks apart", 0),
    FaultKind(overload_troubles.uplink_flood, "Message flood", 1),
    FaultKind(overload_troubles.picture_flood, "Picture flood", 1),
    FaultKind(overload_troubles.reconnect_storm, "Reconnect storm", 1),
    FaultKind(placement_troubles.edge_killed, "Edge node killed", 6, placed=True),
    FaultKind(placement_troubles.edge_paused, "Edge node paused", 6, placed=True),
    FaultKind(placement_troubles.edge_cut, "Edge node partitioned", 3, placed=True),
    FaultKind(placement_troubles.zone_lost, "Zone lost", 3, placed=True),
    FaultKind(placement_troubles.move_killed, "Killed during moves", 1, nodes_min=4, placed=True,
              settings=NO_LOAD_BALANCER),
    FaultKind(operator_troubles.transfer, "Leadership transfer", 2),
    FaultKind(operator_troubles.drain, "Drain", 2, settings=NO_LOAD_BALANCER),
    FaultKind(operator_troubles.rebalance, "Rebalance", 1, settings=NO_LOAD_BALANCER),
    FaultKind(operator_troubles.remove, "Removed node", 1, settings=NO_LOAD_BALANCER),
    FaultKind(operator_troubles.certificate, "Certificate replaced", 2,
              settings=("cluster.crlfile={certificates}/crl.pem",)),
    FaultKind(operator_troubles.backup, "Backup", 1),
    FaultKind(split_troubles.split, "Killed during a split", 1, placed=False),
    FaultKind(rollbacks.restore, "Backup, restore, regrowth", 1, rolls_back=True),
    FaultKind(rollbacks.recovery, "`cluster recover`", 1, placed=False, rolls_back=True),
    FaultKind(rollbacks.lost_nodes, "Lost nodes return", 1, placed=False, rolls_back=True),
)}


def settings_for(names: Iterable[str]) -> list[str]:
    return sorted({x for name in names for x in FAULT_KINDS[name].settings})
