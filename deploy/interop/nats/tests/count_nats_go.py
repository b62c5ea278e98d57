"""Runs the JetStream tests of nats.go with their own servers and with Kaiku, and accounts for each difference.

count_nats_go.py DIRECTORY URL…, where DIRECTORY has the compiled tests, and each URL is a gateway with a keeper of its own.
"""

import os
import queue
import re
import subprocess
import sys
import tempfile
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

STORES = {"kv_test.go", "object_test.go"}
REFUSAL = re.compile(r"the Kaiku gateway does not support|of a consumer cannot change")
# It runs alone, because it panics if it fails, which would hide the results of the other subtests.
ALONE = "TestPullConsumerConsume/with_server_restart"


def tests_in(root):
    """Yields the tests that use one ordinary server, with their directories."""
    yield root / "jetstream/test", ALONE
    for file in [root / "test/js_test.go", *sorted((root / "jetstream/test").glob("*_test.go"))]:
        for body in re.split(r"^func ", file.read_text(), flags=re.MULTILINE):
            name = body.split("(")[0]
            if name.startswith("Test") and "RunBasicJetStreamServer" in body and file.name not in STORES:
                yield file.parent, name


def run(test, url=""):
    """Returns the tests and subtests without children that have passed, and the output of each."""
    directory, name = test
    command = ["./tests", "-test.v", "-test.timeout=120s", f"-test.run=^{name.replace('/', '$/^')}$"]
    if ALONE.startswith(name + "/"):
        command.append(f"-test.skip={ALONE}")
    # The servers of all tests would otherwise share one store.
    with tempfile.TemporaryDirectory() as store:
        environment = os.environ | {"KAIKU_URL": url, "TMPDIR": store}
        result = subprocess.run(command, cwd=directory, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    text = result.stdout.decode(errors="replace")
    outputs, current = defaultdict(str), name
    for line in text.splitlines():
        if match := re.match(r"=== (?:RUN|CONT|NAME) +(\S+)", line):
            current = match[1]
            outputs[current] += ""
        elif not re.match(r" *(--- |PASS|FAIL)", line):
            outputs[current] += line.strip() + " "
    passed = set(re.findall(r"--- PASS: (\S+)", text))
    return {one for one in passed if not any(other.startswith(one + "/") for other in outputs)}, outputs


def output_of(name, outputs):
    """A subtest that has never started has the output of the test that has ended before it."""
    return outputs[name] if name in outputs else list(outputs.values())[-1]


def main():
    tests = list(tests_in(Path(sys.argv[1])))
    lines = (Path(__file__).parent / "nats-go-differences.txt").read_text().splitlines()
    listed = [re.compile(line.strip()) for line in lines if line.startswith(" ")]
    gateways = queue.Queue()
    for url in sys.argv[2:]:
        gateways.put(url)

    def with_kaiku(test):
        url = gateways.get()
        try:
            return run(test, url)
        finally:
            gateways.put(url)

    with ThreadPoolExecutor(8) as pool:
        expected = list(pool.map(run, tests))
    with ThreadPoolExecutor(gateways.qsize()) as pool:
        actual = list(pool.map(with_kaiku, tests))

    counts = defaultdict(int)
    for (wanted, _), (passed, outputs) in zip(expected, actual, strict=True):
        for name in sorted(wanted):
            output = output_of(name, outputs)
            if name in passed:
                kind = "passed"
            elif REFUSAL.search(output):
                kind = "refused"
            elif any(pattern.fullmatch(name) for pattern in listed):
                kind = "listed"
            else:
                kind = "unexplained"
                print(f"{name}: {output[:300]}")
            counts[kind] += 1
    total = sum(counts.values())
    print(
        f"nats.go: {total} pass with nats-server, and {counts['passed']} of them with Kaiku; "
        f"{counts['refused']} are refused by name, {counts['listed']} are listed, and {counts['unexplained']} are unexplained"
    )
    return 1 if counts["unexplained"] or 2 * counts["passed"] <= total else 0


if __name__ == "__main__":
    sys.exit(main())
