"""Runs the tests of a client with nats-server and with Kaiku, and accounts for each difference.

count_tests.py CLIENT DIRECTORY REFERENCES GATEWAYS, where DIRECTORY has the compiled tests. The last two are lists of URLs, separated
by commas, and each server runs one command at a time. All commands report like "go test -v".
"""

import os
import queue
import re
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
REFUSAL = re.compile(r"the Kaiku gateway does not support|of a consumer cannot change")
OTHER_VERSION = "the test needs another version of the server"
GO_STORES = {"kv_test.go", "object_test.go"}
# The least share of the tests that must pass, where it is not a half.
SHARES = {"nats.go.kv": 0.8}
# These subtests run alone, because they panic or hang if they fail, which would hide the results of the others.
GO_PARENT = "TestPullConsumerConsume"
GO_ALONE = ["with_server_restart", "no_messages_received_after_stop"]


class Command(NamedTuple):
    directory: Path
    arguments: list[str]


class Result(NamedTuple):
    """The tests and subtests without children that have passed, and the output of each test."""

    passed: set[str]
    outputs: dict[str, str]


def go_test(directory: Path, name: str) -> Command:
    arguments = ["./tests", "-test.v", "-test.timeout=120s", f"-test.run=^{name.replace('/', '$/^')}$"]
    return Command(directory, [*arguments, f"-test.skip={name}/({'|'.join(GO_ALONE)})"] if name == GO_PARENT else arguments)


def of_nats_go(root: Path) -> Iterator[Command]:
    """Yields the tests that use one ordinary server."""
    yield from (go_test(root / "jetstream/test", f"{GO_PARENT}/{name}") for name in GO_ALONE)
    for file in [root / "test/js_test.go", *sorted((root / "jetstream/test").glob("*_test.go"))]:
        for body in re.split(r"^func ", file.read_text(), flags=re.MULTILINE):
            name = body.split("(")[0]
            if name.startswith("Test") and "RunBasicJetStreamServer" in body and file.name not in GO_STORES:
                yield go_test(file.parent, name)


def of_nats_go_buckets(root: Path) -> Iterator[Command]:
    """Yields the key-value tests that use one ordinary server. Those that need a history fail with nats-server too, and do not count."""
    for file in [root / "test/kv_test.go", root / "jetstream/test/kv_test.go"]:
        for body in re.split(r"^func ", file.read_text(), flags=re.MULTILINE):
            if body.startswith("Test") and "RunBasicJetStreamServer" in body:
                yield go_test(file.parent, body.split("(")[0])


def of_jnats(root: Path) -> Iterator[Command]:
    """Yields the test classes that have been compiled, the largest first."""
    for file in sorted((root / "classes").glob("**/*Tests.class"), key=lambda file: -file.stat().st_size):
        name = ".".join(file.relative_to(root / "classes").with_suffix("").parts)
        yield Command(root, ["./java", "@options", "io.nats.client.NatsTestServer", name])


def of_nats_js(_root: Path) -> Iterator[Command]:
    yield Command(HERE, ["node", "use_natsjs.js"])


CLIENTS: dict[str, Callable[[Path], Iterator[Command]]] = {
    "nats.go": of_nats_go,
    "nats.go.kv": of_nats_go_buckets,
    "jnats": of_jnats,
    "nats.js": of_nats_js,
}


def run(command: Command, url: str) -> Result:
    # The servers that the tests of nats.go start would otherwise share one store.
    with tempfile.TemporaryDirectory() as store:
        environment = os.environ | {"NATS_URL": url, "TMPDIR": store}
        result = subprocess.run(
            command.arguments, cwd=command.directory, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False
        )
    text = result.stdout.decode(errors="replace")
    outputs: dict[str, str] = defaultdict(str)
    current = " ".join(command.arguments)
    for line in text.splitlines():
        if match := re.match(r"=== (?:RUN|CONT|NAME) +(\S+)", line):
            current = match[1]
            outputs[current] += ""
        elif not re.match(r" *(--- |PASS|FAIL)", line):
            outputs[current] += line.strip() + " "
    passed = set(re.findall(r"--- PASS: (\S+)", text))
    return Result({one for one in passed if not any(other.startswith(one + "/") for other in outputs)}, outputs)


def run_all(commands: list[Command], urls: list[str]) -> list[Result]:
    free: queue.Queue[str] = queue.Queue()
    for url in urls:
        free.put(url)

    def run_on_free_server(command: Command) -> Result:
        url = free.get()
        try:
            return run(command, url)
        finally:
            free.put(url)

    with ThreadPoolExecutor(len(urls)) as pool:
        return list(pool.map(run_on_free_server, commands))


def output_of(name: str, outputs: dict[str, str]) -> str:
    """A subtest that has never started has the output of the test that has ended before it."""
    return outputs[name] if name in outputs else ["", *outputs.values()][-1]


def count(client: str, expected: list[Result], actual: list[Result]) -> bool:
    """Prints the numbers, and returns whether each difference is explained."""
    lines = (HERE / f"{client.replace('.', '-')}-differences.txt").read_text().splitlines()
    listed = [re.compile(line.strip()) for line in lines if line.startswith(" ")]
    counts: Counter[str] = Counter()
    for wanted, result in zip(expected, actual, strict=True):
        for name in sorted(wanted.passed):
            output = output_of(name, result.outputs)
            if name in result.passed:
                kind = "passed"
            elif REFUSAL.search(output):
                kind = "refused"
            elif OTHER_VERSION in output:
                kind = "later"
            elif any(pattern.fullmatch(name) for pattern in listed):
                kind = "listed"
            else:
                kind = "unexplained"
                print(f"{name}: {output[:600]}")
            counts[kind] += 1
    later = f"{counts['later']} ask for a version after 2.10, " if counts["later"] else ""
    print(
        f"{client}: {counts.total()} pass with nats-server, and {counts['passed']} of them with Kaiku; "
        f"{counts['refused']} are refused by name, {later}{counts['listed']} are listed, and {counts['unexplained']} are unexplained"
    )
    return not counts["unexplained"] and counts["passed"] >= SHARES.get(client, 0.5) * counts.total()


def main() -> int:
    client, directory, references, gateways = sys.argv[1:]
    commands = list(CLIENTS[client](Path(directory)))
    return 0 if count(client, run_all(commands, references.split(",")), run_all(commands, gateways.split(","))) else 1


if __name__ == "__main__":
    sys.exit(main())
