package io.kaiku.app.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.app.Kaiku;
import io.kaiku.harness.CapturedLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParameterException;

/** Parses command lines without running them, and checks what is rejected. */
@Isolated // other tests log to the same logger
class IneffectiveOptionsTest {
  /** A command, an option, and what that needs. */
  private static final String NEEDS =
      """
      node | --admin-token-file=f | --admin=0
      node | --admin-auth=all | --admin=0
      node | --admin-read-token-file=f | --admin=0
      node | --admin-service-token=a=f | --admin=0
      node | --admin-certificate=f | --admin=0
      node | --admin-certificate-key=f | --admin=0
      relay | --admin-allow-host=h | --admin=0
      node | --print-events | --topic=t
      node --nats=0 | --nats-origin=o | --nats-websocket=0
      node | --nats-certificate=f | --nats=0
      node | --nats-certificate-key=f | --nats=0
      node | --nats-token-file=f | --nats-websocket=0
      node | --nats-service-token=a=f | --nats=0
      node | --nats-anonymous | --nats=0
      node | --nats-requests=s | --nats=0
      node | --nats-topic=t | --nats=0
      node | --signature-policy=nosign | --topic=t
      node | --dht-open-namespace=n | --dht=server
      node --data-dir=d | --password-file=f | --key=k
      sub t | --ask-password | --key=k
      sub t | --policy-signer=s | --service-certificates=d
      sub t | --certificate=f | --listen=/ip4/127.0.0.1/tcp/0/tls/ws
      sub t --listen=/ip6/::1/tcp/0/wss | --certificate-key=f | --certificate=f
      node --listen=/ip6/::1/tcp/0 | --stun-service | --listen=/ip6/::1/udp/0/quic-v1
      doctor | --lifetime=9 | --stun=h
      bridge b t --to-kafka | --skip-rejected | --from-kafka
      peers | --admin=1 | --explain=p
      topics show t | --admin-token-file=f | --admin=1
      topics show t | --admin-ca-file=f | --admin=1
      group found | --store=s | --offline=d
      persona card --persona=k | --channel-wait=9 | --durable-channel=c
      """;

  /** A command, an option, and what takes its effect away. */
  private static final String YIELDS =
      """
      pub t | --wait=9 | --durable
      sub t | --metadata | --exec=true
      key show k | --ask-password | --password-file=f
      doctor --stun=h | --lifetime=9 | --proxy=socks5://h:1
      peers --explain=p | --wait=9 | --admin=1
      topics show t | --seed=h:1 | --admin=1
      group status | --service-certificates=d | --admin=1
      group found | --timeout=9 | --offline=d
      policy explain a publish t | --seed=h:1 | --file=f
      policy show | --key=k | signed.pem
      topics list | --key=k | directory
      perf | --members=f | serve
      """;

  /**
   * The options that need no other, or whose command rejects the combinations without an effect.
   */
  private static final String INDEPENDENT =
      """
      add address aggregate all announce anywhere as as-border attempts await-group book border
      bounds buckets caller card-name channel config copies count data-centre data-centres data-dir
      deduplication-window dht door download durable durable-channel echo epsilon event-id event-key
      exec explain file follow force from from-kafka grant group header help helper host id input
      interval json kafka kafka-config kafka-topic keep keeper leader limited listen literal live
      log-format log-level managers max-age max-batch max-bytes max-events-per-publisher mdns metric
      min-batch name nats nats-websocket network network-key not-before offline once
      origins others output period periods persona policy-file port-mapping prefer profile proxy
      public publishers purpose rate readers records relay-service relayed rendezvous
      rendezvous-point renew seconds settings site sites slot standby static-relay steps stun
      subject subscription sum telemetry to to-kafka topic trusted-peer type union unlimited uplink
      uplink-service upload valid-days valid-for verbose version via when-full without-log writer
      open open-for ticket-file withdraw-revocations yes every-site-writes home-site if key-expiry
      limit prefix neighbour device
      """;

  @AutoClose private final CapturedLog log = CapturedLog.warningsOf(OptionDefaults.class);

  @Test
  void everyOptionIsClassified() {
    Set<String> known = new TreeSet<>();
    Stream.of(INDEPENDENT.split("\\s+")).forEach(name -> known.add("--" + name));
    (NEEDS + YIELDS).lines().forEach(line -> known.add(nameOf(line.split(" \\| ", -1)[1])));

    assertThat(optionsOf(Kaiku.commandLine(new String[0])).filter(name -> !known.contains(name)))
        .isEmpty();
  }

  private static Stream<String> optionsOf(CommandLine command) {
    return Stream.concat(
        command.getCommandSpec().options().stream()
            .filter(option -> !option.hidden())
            .map(OptionSpec::longestName),
        command.getSubcommands().values().stream().flatMap(IneffectiveOptionsTest::optionsOf));
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = NEEDS)
  void anOptionIsRejectedWithoutWhatItNeeds(String command, String option, String needed) {
    assertThat(errors(command, option))
        .singleElement()
        .asString()
        .startsWith(nameOf(option) + " has no effect without")
        .contains(nameOf(needed));
    assertThat(errors(command, option, needed)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = YIELDS)
  void anOptionIsRejectedBesideAStrongerOne(String command, String option, String stronger) {
    assertThat(errors(command, option, stronger))
        .singleElement()
        .asString()
        .startsWith(nameOf(option) + " has no effect");
    assertThat(errors(command, option)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"node, KAIKU_ADMIN_AUTH, all", "node, KAIKU_NATS_TOPIC, a.b"})
  void aVariableIsReportedUnderItsName(String command, String variable, String value) {
    assertThat(warnings(Map.of(variable, value), command))
        .singleElement()
        .asString()
        .startsWith(variable + " has no effect");
  }

  @ParameterizedTest
  @CsvSource({
    "topics create t, KAIKU_MAX_AGE, 30d, read only from the command line",
    "pub t --durable, KAIKU_EVENT_ID, 7, read only from the command line",
    "node, KAIKU_NETWORK, \"shop\", part of the value",
    "node, KAIKU_SEED, \"a:1\" b:1, part of the value",
    "node, KAIKU_DATA_DIRR, d, did you mean KAIKU_DATA_DIR?"
  })
  void aVariableThatWouldBeMisreadIsRejected(
      String command, String variable, String value, String cause) {
    assertThatThrownBy(() -> warnings(Map.of(variable, value), command))
        .isInstanceOf(ParameterException.class)
        .hasMessageContainingAll(variable, cause);
  }

  @Test
  void theVariablesThatKubernetesInjectsAreAccepted() {
    Map<String, String> links = new HashMap<>();
    for (String service : List.of("KAIKU", "KAIKU_KEEPER", "KAIKU_GATEWAY", "KAIKU_NATS")) {
      for (String suffix : List.of("_PORT", "_SERVICE_HOST", "_SERVICE_PORT", "_PORT_4001_TCP")) {
        links.put(service + suffix, "1");
      }
    }

    assertThat(warnings(links, "node")).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "node",
        "peers",
        "health",
        "topics list",
        "topics list --seed=h:2",
        "group found --offline=d"
      })
  void theEnvironmentOfANodeCausesNoWarningInItsContainer(String command) {
    assertThat(
            warnings(
                Map.of(
                    "KAIKU_ADMIN",
                    "1",
                    "KAIKU_ADMIN_TOKEN_FILE",
                    "f",
                    "KAIKU_SEED",
                    "h:1",
                    "KAIKU_NATS_ANONYMOUS",
                    "off"),
                command))
        .isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "node --config, options.admin-auth, all",
    "node --settings, options.name, a",
    "relay --config, node.listen, []",
    "sub t --settings, node.listen, []",
    "node --await-group --settings, node.data-folder, d",
    "node --keeper --settings, node.data-folder, d"
  })
  void aKeyOfAFileIsRejected(String command, String key, String value, @TempDir Path directory)
      throws IOException {
    Path file = Files.writeString(directory.resolve("a.conf"), "kaiku." + key + " = " + value);
    try {
      assertThat(errors(command, file.toString()))
          .singleElement()
          .asString()
          .startsWith("kaiku." + key.replace(".name", ""));
    } finally {
      System.clearProperty("config.file");
      ConfigFactory.invalidateCaches();
    }
  }

  @Test
  void typedAddressesReplaceThoseOfTheEnvironment() {
    String[] arguments = {"node", "--seed", "typed:1"};
    CommandLine line = Kaiku.commandLine(arguments);
    new OptionDefaults(Map.of("KAIKU_SEED", "other:1"), variable -> true).install(line);

    assertThat(
            line.parseArgs(arguments)
                .subcommand()
                .commandSpec()
                .findOption("--seed")
                .<List<String>>getValue())
        .containsExactly("typed:1");
  }

  private static String nameOf(String argument) {
    return argument.replaceFirst("=.*", "");
  }

  private List<String> errors(String command, String... more) {
    try {
      assertThat(warnings(Map.of(), command, more)).isEmpty();
      return List.of();
    } catch (ParameterException e) {
      return List.of(String.valueOf(e.getMessage()));
    }
  }

  private List<String> warnings(Map<String, String> environment, String command, String... more) {
    String[] arguments =
        Stream.concat(Stream.of(command.split(" ")), Stream.of(more)).toArray(String[]::new);
    CommandLine line = Kaiku.commandLine(arguments);
    var defaults = new OptionDefaults(environment, variable -> false);
    defaults.install(line);
    line.parseArgs(arguments);
    log.clear();
    defaults.checkEffects();
    return log.lines();
  }
}
