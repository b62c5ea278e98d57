package io.kaiku.lab.bench;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.cli.ExitCode;
import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

class BenchCommandTest {
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "all --only bu             | --only bu matches none of the rows handshake-quic,",
        "all --against js          | --against accepts go, rust, floor, nats, pekko, zenoh, grpc,",
        "all --only rpc --against go | --against has no rival of the rows that --only rpc selects",
        "noise --mib 0             | --mib must be from 1 to 65536, not 0",
        "noise --mib 1 --rounds 101| --rounds must be from 1 to 100, not 101",
        "noise --rounds five       | Invalid value for option '--rounds'",
        "idle --connections 9      | --connections must be from 10 to 20000, not 9",
        "noise --baseline missing  | --baseline missing contains no jars",
        "start --rounds -1         | --rounds must be from 1 to 100, not -1",
        "start --border            | --border and --round-trip-ms need each other",
        "start --round-trip-ms 80  | --border and --round-trip-ms need each other",
        "start --border --round-trip-ms 80 --baseline lib | --border excludes --baseline",
        "gossip --against perl     | --against accepts go, rust, js, not perl",
        "quic --against js         | --against accepts go, rust, floor, not js",
        "bus --only throughput --against go     | --against accepts nats, pekko, zenoh, not go",
        "bus --only rate           | --only accepts throughput, latency, not rate",
        "bus --only throughput --bytes 128,15   | --bytes must be from 16 to 131072, not 15",
        "bus --only throughput --subscribers 17 | --subscribers must be from 1 to 16, not 17",
        "bus --seconds 0           | --seconds must be from 1 to 600, not 0",
        "bus --window-mib 65       | --window-mib must be from 1 to 64, not 65",
        "bus --jvm-option Xmx1g    | --jvm-option must start with a hyphen, not Xmx1g",
        "bus --border              | --border needs --round-trip-ms",
        "bus --only throughput --border --round-trip-ms 1 --against zenoh | only rival is nats",
        "bus --observer kamon      | --observer needs --only throughput",
        "rpc --observer zipkin     | accepts kamon, opentelemetry, not zipkin",
        "rpc --observer kamon --against nats | omit --against",
        "rpc --border              | --border needs --round-trip-ms",
        "rpc --border --round-trip-ms 1 --against grpc | the only rival is nats",
        "durable --against pekko   | --against accepts nats, kafka, not pekko",
        "durable --only ,          | --only needs a value",
        "durable --copies 2        | --copies accepts 1, 3, not 2",
        "durable --only replay     | --only accepts throughput, latency, catch-up, concurrent,"
            + " restart",
        "durable --directory none  | --directory must be a writable directory, not none",
        "soak --seconds 0          | --seconds must be from 1 to 86400, not 0",
        "soak --warm-up 3600       | --warm-up must be from 0 to 3599, not 3600",
        "soak --set ordered        | --set must be KEY=VALUE in HOCON, not ordered",
        "cluster --peers 20,2      | --peers must be from 3 to 1000, not 2",
        "cluster --jvms 11         | --jvms must be from 1 to 10, not 11",
        "cluster --rate 0          | --rate must be from 1 to 10000, not 0",
        "request --transport udp        | --transport accepts noise, tls, quic, not udp",
        "''                        | specify a benchmark: all, noise, tls, quic, wan, many,"
            + " handshake"
      })
  void rejectsInvalidOptions(String line, String message) {
    var errors = new StringWriter();
    var commandLine = new CommandLine(new BenchCommand()).setErr(new PrintWriter(errors));
    assertThat(commandLine.execute(line.isEmpty() ? new String[0] : line.split(" +")))
        .isEqualTo(ExitCode.USAGE);
    assertThat(errors.toString()).contains(message);
  }
}
