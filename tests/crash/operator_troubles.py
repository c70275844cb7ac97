"""What an operator does to a running cluster. See troubles.py for the conventions."""

import asyncio
import json
import shutil
import socket
import ssl

from tests.crash.cluster_nodes import Member
from tests.crash.scene import REACTION, Probe, Scene, require


async def transfer(scene: Scene) -> None:
    """A node hands its shards over, and may then lead again."""
    for _ in scene.cluster.members:
        member = scene.next()
        if led := await scene.shards_led_by(member):
            break
    require(led, "no node that was asked led a shard")
    scene.burst()
    await scene.ctl(member, "cluster", "transfer", member.name)
    await scene.ctl(member, "cluster", "transfer", member.name, "--back")


async def drain(scene: Scene) -> None:
    """A node is drained and restarted."""
    member, probe = scene.next_of_any_role(), Probe("probe-drained")
    async with scene.trouble("drain", member):
        await probe.connect(member, REACTION)  # The node has at least this client.
        status = json.loads(await scene.ctl(member, "--json", "cluster", "drain", member.name,
                                            "--rate", 100, "--wait"))
        if probe.client.connected or await scene.serves(member):
            scene.history.violated("reaction", f"{member.name} serves a client after its drain")
        probe.client.hurry_away()
        await scene.restart(member)
        require(status["moved"], "the drain moved no client")


async def rebalance(scene: Scene) -> None:
    """A node has many more clients than the others, and some are moved."""
    member = scene.next()
    probes = [Probe(f"probe-surplus{i}") for i in range(30)]
    async with scene.trouble("rebalance", *scene.cluster.members):
        connected = sum(await asyncio.gather(*(x.connect(member, REACTION) for x in probes)))
        await scene.sleep(1)  # Nodes report their numbers of clients every second.
        status = json.loads(await scene.ctl(member, "--json", "cluster", "rebalance",
                                            "--rate", 100, "--wait"))
        stayed = sum(x.client.connected for x in probes)
        for probe in probes:
            probe.client.hurry_away()
        require(stayed < connected and any(x["state"] == "rebalanced" for x in status["nodes"]),
                "the rebalance moved no client")


async def remove(scene: Scene) -> None:
    """A running node is removed and exits. It then joins again with an empty disk."""
    member, other = scene.several(2)
    async with scene.trouble("remove", member):
        await scene.remove(member, other)
        await scene.join(member, other)
        await scene.start_cluster()


def presented_certificate(member: Member) -> bytes | None:
    """@returns the certificate that the node presents to its peers, in DER."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE  # The caller compares it with a file.
    try:
        with socket.create_connection(("127.0.0.1", member.cluster_port), REACTION) as plain, \
                context.wrap_socket(plain) as secured:
            return secured.getpeercert(binary_form=True)
    except OSError:
        return None


async def certificate(scene: Scene) -> None:
    """A node gets a new certificate and its old one is revoked, without a restart."""
    member, folder = scene.next(), scene.cluster.certificates
    for suffix in ("pem", "key"):
        (folder / f"{member.name}.{suffix}").replace(folder / f"replaced.{suffix}")
    await scene.command("certs", folder, "--node", member.name, "--revoke", "replaced")
    wanted = ssl.PEM_cert_to_DER_cert((folder / f"{member.name}.pem").read_text())

    async def presents_it() -> bool:
        return await asyncio.to_thread(presented_certificate, member) == wanted

    async with scene.trouble("certificate", member, mild=True):
        for x in (member, *scene.cluster.others(member)):
            await scene.ctl(x, "reload")
        await scene.expect(f"{member.name} presents its new certificate", presents_it)


async def backup(scene: Scene) -> None:
    """A backup pauses all shards under the full load, and its data is checked."""
    target = scene.cluster.directory / "backup"
    shutil.rmtree(target, ignore_errors=True)
    scene.burst()
    await scene.ctl(scene.next_of_any_role(), "backup", target)
    answer = await scene.run("data", "check", "--data-dir", target)
    if answer.returncode != 0:
        scene.history.violated("backup", f"data check: {answer.stdout}{answer.stderr}")
    shutil.rmtree(target)
