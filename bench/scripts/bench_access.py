"""Measures logins through back ends, tenants, encryption at rest and both TLS libraries."""

import contextlib
import json
import pathlib
import resource
import shlex
import socket
import subprocess
import tempfile
import time
import typing
from collections.abc import Iterator

from bench_brokers import REALTIME, RunFailed
from bench_http import Programs
from bench_rows import TROUPE, Result, Row
from bench_storm import PACED_TIMES, Generator
from tests.support.broker import Broker
from tests.support.packets import connect_packet
from tests.support.targets.daemon import scratch_folder

POOL_SIZE = 8
WAITING_CLIENTS = 5_000
PACED = "pairs --pairs 100 --payload 64 --qos 1 --rate 2000"
SECRET = "a secret of more than thirty-two bytes"
JWT = f'''[[authentication]]
mechanism = "jwt"
algorithm = "hmac-based"
name_claim = "any"
audience = "any"
secret = "{SECRET}"
'''


def run(*command: object) -> str:
    done = subprocess.run([*map(str, command)], capture_output=True, text=True, timeout=60)
    if done.returncode != 0:
        raise RunFailed(f"{shlex.join(map(str, command))} failed:\n{done.stderr}")
    return done.stdout


@contextlib.contextmanager
def troupe(programs: Programs, configuration: str = "", *settings: str,
           program: pathlib.Path | None = None) -> Iterator[Broker]:
    """A fresh broker with its data on the build's disk."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="troupe-bench-", dir=programs["folder"]))
    (folder / "troupe.toml").write_text(configuration + "\n")
    try:
        started = Broker(*settings, directory=folder, program=program or programs[TROUPE],
                         words=("--config", str(folder / "troupe.toml")))
    except AssertionError as error:
        raise RunFailed(str(error)) from None
    with started:
        yield started


def command_for(programs: Programs, broker: Broker, options: str,
                listener: str = "tcp:default") -> list[str]:
    return [str(programs["bench"]), *shlex.split(options), "--json",
            "--port", str(broker.port_of(listener)), "--pid", str(broker.pid)]


def load(programs: Programs, broker: Broker, options: str, times: typing.Sequence[str] = (),
         listener: str = "tcp:default") -> Result:
    with Generator([*command_for(programs, broker, options, listener), *times]) as generator:
        return generator.finish()


def compared(result: Result, baseline: Result) -> Result:
    return {**result, "beside": baseline, "ok": result["ok"] and baseline["ok"]}


def chosen_load(row: Row, programs: Programs) -> str:
    return row.quick if programs["quick"] and row.quick else row.command


def token_for(name: str) -> str:
    import jwt  # Other benchmarks do not need PyJWT.
    return str(jwt.encode({"sub": name, "exp": int(time.time()) + 3_600}, SECRET, "HS256"))


@contextlib.contextmanager
def database(statements: str) -> Iterator[tuple[typing.Any, str]]:
    """Yields a PostgreSQL server, and the lines of a back end that connect to it."""
    # The module looks for PostgreSQL, which other benchmarks do not need.
    from tests.support.targets.postgres import Postgres
    with scratch_folder() as folder, contextlib.ExitStack() as cleanup:
        server = Postgres(pathlib.Path(folder), cleanup)
        server.start()
        server.sql(statements)
        settings = {**server.connector(), "server": f"127.0.0.1:{server.port}",
                    "pool_size": POOL_SIZE}
        yield server, "".join(f"{key} = {json.dumps(value)}\n" for key, value in settings.items())


def measure_database_logins(row: Row, programs: Programs, _: list[str]) -> Result:
    """Each client has a row of its own, so no answer comes from the cache."""
    users = """CREATE TABLE mqtt_user (name TEXT PRIMARY KEY, salt TEXT, password_hash TEXT);
        INSERT INTO mqtt_user SELECT 'atm-0-' || i, i, encode(sha256(textsend(i || 'pin')), 'hex')
        FROM generate_series(0, 20000) AS i; ANALYZE"""
    with database(users) as (server, connection), troupe(programs, f'''[[authentication]]
mechanism = "password_based"
backend = "postgresql"
query = "SELECT password_hash, salt FROM mqtt_user WHERE name = ${{clientid}}"
{connection}''') as broker:
        result = load(programs, broker, chosen_load(row, programs)
                      + " --client-prefix atm --username atm --password pin")
        (count,), = server.sql("SELECT count(*) FROM pg_stat_activity WHERE usename = 'plain'")
        return {**result, "database_connections": int(count)}


def measure_token_logins(row: Row, programs: Programs, _: list[str]) -> Result:
    """Each client has a token of its own, so no answer comes from the cache."""
    options = chosen_load(row, programs)
    with troupe(programs) as broker:
        anonymous = load(programs, broker, options)
    with troupe(programs, JWT) as broker:
        tokens = broker.directory / "tokens"
        tokens.write_text("".join(token_for(f"atm-{i}") + "\n"
                                  for i in range(anonymous["options"]["connections"])))
        return compared(load(programs, broker, f"{options} --username atm --passwords "
                             + shlex.quote(str(tokens))), anonymous)


def measure_cached_acl(row: Row, programs: Programs, times: list[str]) -> Result:
    rules = """CREATE TABLE mqtt_acl (username TEXT, permission TEXT, action TEXT, topic TEXT);
        INSERT INTO mqtt_acl VALUES ('atm', 'deny', 'all', 'vault/#'),
          ('atm', 'allow', 'publish', 'bench/${clientid}/#'),
          ('atm', 'allow', 'subscribe', 'bench/+/#')"""
    options = row.command + " --username atm --topic-prefix bench/ --topic-per-client"
    with database(rules) as (_, connection):
        with troupe(programs) as broker:
            unchecked = load(programs, broker, options, times)
        with troupe(programs, f'''[[authorization.sources]]
type = "postgresql"
query = "SELECT permission, action, topic FROM mqtt_acl WHERE username = ${{username}}"
{connection}''') as broker:
            return compared(load(programs, broker, options, times), unchecked)


def paced_while(programs: Programs, command: list[str],
                action: typing.Callable[[], object]) -> Result:
    """Runs the fixed-rate load for as long as the action takes."""
    realtime = REALTIME if programs["realtime"] else []
    with Generator([*realtime, *command, *PACED_TIMES, "--until-input-ends"]) as paced:
        paced.await_line("measuring")
        action()
        return paced.finish()


def measure_hanging_backend(row: Row, programs: Programs, times: list[str]) -> Result:
    """Connected clients have tokens. The others reach an HTTP service that never answers."""
    seconds = float(times[-1])
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with socket.create_server(("127.0.0.1", 0)) as silent, troupe(programs, JWT + f'''
[[authentication]]
mechanism = "password_based"
backend = "http"
method = "post"
url = "http://127.0.0.1:{silent.getsockname()[1]}/login"
body = {{ username = "${{username}}", password = "${{password}}" }}
''') as broker, contextlib.ExitStack() as waiting:
        def try_logins() -> None:
            began = time.monotonic()
            for i in range(WAITING_CLIENTS):
                time.sleep(max(0, began + seconds * i / WAITING_CLIENTS - time.monotonic()))
                client = waiting.enter_context(socket.create_connection(("127.0.0.1", broker.port)))
                client.sendall(connect_packet(5, f"late-{i}", user=f"late-{i}", password="pin"))

        command = command_for(programs, broker,
                              f"{row.command} --username atm --password {token_for('atm')}")
        calm = paced_while(programs, command, lambda: time.sleep(seconds))
        result = compared(paced_while(programs, command, try_logins), calm)
        silent.settimeout(1)
        try:
            silent.accept()[0].close()
        except TimeoutError:
            raise RunFailed("no login has reached the hanging back end") from None
    return result


def measure_tenants(row: Row, programs: Programs, times: list[str]) -> Result:
    """The tenant `busy` has all its sessions, and publishes as fast as it is allowed to."""
    seconds = float(times[-1])
    listeners = "".join(f'[listeners.tcp.{name}]\nbind = "127.0.0.1:0"\nnamespace = "{name}"\n'
                        for name in ("calm", "busy"))
    with troupe(programs, listeners) as broker:
        create = (programs[TROUPE], "ctl", "--data-dir", broker.data_dir, "tenant", "create")
        run(*create, "calm")
        run(*create, "busy", "--max-sessions", 100, "--messages-rate", "5000/s")
        command = command_for(programs, broker, row.command, "tcp:calm")
        alone = paced_while(programs, command, lambda: time.sleep(seconds))
        with Generator([*command_for(programs, broker, row.meanwhile, "tcp:busy"), *PACED_TIMES,
                        "--until-input-ends"]) as busy:
            busy.await_line("measuring")
            result = paced_while(programs, command, lambda: time.sleep(seconds))
            return {**compared(result, alone), "busy": busy.finish()}


def measure_encryption(row: Row, programs: Programs, times: list[str]) -> Result:
    results = {}
    with tempfile.TemporaryDirectory(prefix="troupe-bench-") as keys:
        for cipher in ("plain", "aes-256-ctr", "sm4-ctr"):
            settings = row.settings
            if cipher != "plain":
                run(programs[TROUPE], "encryption", "create-key", f"{keys}/{cipher}",
                    "--cipher", cipher)
                settings += (f"storage.encryption_key_file={keys}/{cipher}",)
            with troupe(programs, "", *settings) as broker:
                results[cipher] = load(programs, broker, row.command, times)
    return {**results, "ok": all(x["ok"] for x in results.values())}


def measure_tls(row: Row, programs: Programs, times: list[str]) -> Result:
    """Only Debian's library reads the machine's preference of groups, so the listener names one."""
    variants = {"system": (programs[TROUPE], False), "private": (programs["sm"] / "troupe", False),
                "national": (programs["sm"] / "troupe", True)}
    results = {}
    for name, (program, national) in variants.items():
        with tempfile.TemporaryDirectory(prefix="troupe-bench-") as certs:
            run(programs[TROUPE], "certs", certs, *["--sm2"] * national)
            with troupe(programs, f'''[listeners.ssl.default]
bind = "127.0.0.1:0"
[listeners.ssl.default.ssl_options]
certfile = "{certs}/server.pem"
keyfile = "{certs}/server.key"
{"national = true" if national else 'groups = "X25519"'}''', program=program) as broker:
                generator = programs["sm"] / "troupe-bench" if national else programs["bench"]
                results[name] = load({**programs, "bench": generator}, broker,
                                     chosen_load(row, programs) + " --national" * national,
                                     times if row.timed else (), "ssl:default")
    return {**results, "ok": all(x["ok"] for x in results.values())}
