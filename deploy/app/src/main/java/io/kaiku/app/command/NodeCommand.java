package io.kaiku.app.command;

import io.kaiku.app.admin.AdminService;
import io.kaiku.app.admin.NatsService;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Logging;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.durable.KeeperOptions;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.app.peer.TopicOptions;
import io.kaiku.app.peer.UplinkOptions;
import io.kaiku.app.telemetry.TelemetryOptions;
import io.kaiku.records.Records;
import io.kaiku.streams.PeerBuilder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** Runs a peer until the process receives SIGINT or SIGTERM. */
@Command(
    name = "node",
    description = "Run a peer until SIGINT or SIGTERM.",
    footer = {
      "",
      "Example: kaiku node --listen /ip4/0.0.0.0/tcp/4001 --key eu-1.key --data-centre eu --topic"
          + " news"
    })
public sealed class NodeCommand implements Callable<Integer> permits RelayCommand {
  private static final String ECHO = "/echo/1.0.0";

  @Option(
      names = "--config",
      paramLabel = "FILE",
      description =
          "HOCON file that overrides reference.conf. Its section kaiku.options sets command-line"
              + " options, such as data-centre = eu.")
  private @Nullable Path config;

  @Option(
      names = "--echo",
      description = "Serve " + ECHO + ", which sends back all bytes that it receives.")
  private boolean echo;

  @Option(
      names = "--topic",
      paramLabel = "TOPIC",
      arity = "1..*",
      description = "Subscribe to these topics, and so forward their events.")
  private List<String> topics = new ArrayList<>();

  @Option(
      names = "--print-events",
      description = "Also print those events, with their payloads, as `kaiku sub` does.")
  private boolean printsEvents;

  @Option(
      names = "--log-level",
      paramLabel = "[LOGGER=]LEVEL",
      arity = "1..*",
      description = "Set log levels, such as io.kaiku=INFO (default: WARN).")
  private List<String> logLevels = new ArrayList<>();

  @Option(
      names = "--border",
      description =
          "Serve as a border node, which connects the services of this data centre with those of"
              + " the others. Only border nodes must be reachable from other sites.")
  private boolean border;

  @Option(
      names = "--uplink-service",
      description = "Publish the events of devices that name this peer in --uplink.")
  private boolean uplinkService;

  @Option(
      names = "--records",
      description = "Store shared records for other peers. Needs --dht server or --dht auto.")
  private boolean records;

  @Spec private CommandSpec spec = CommandSpec.create();
  @Mixin private final KeeperOptions keeper = new KeeperOptions();
  @Mixin private final UplinkOptions uplink = new UplinkOptions();
  @Mixin private final TelemetryOptions telemetry = new TelemetryOptions();
  @Mixin private final AdminService admin = new AdminService();
  @Mixin private final NatsService nats = new NatsService();
  @Mixin private final TopicOptions topicOptions = new TopicOptions();
  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() throws Exception {
    topicOptions.validate();
    telemetry.prepare();
    if (!logLevels.isEmpty()) {
      Logging.setLevels(logLevels);
    }
    var output = outputOptions.output();
    boolean newKey = options.createKeyIfMissing();
    nats.prepare();
    admin.prepare();
    try (admin;
        var live = CommandPeer.start(builder())) {
      if (echo) {
        var unused =
            live.peer()
                .accept(
                    substream -> substream.publisherInPlace().subscribe(substream.subscriber()),
                    ECHO);
      }
      var peer = live.peer();
      Logging.setOrigin(peer.id().toString(), peer.dataCentre(peer.id()));
      var reload = new ConfigReloader(live, spec);
      telemetry.start(peer, admin);
      nats.start(live);
      admin.start(live, reload::hasSeeds, reload, reload::settings);
      if (config != null) {
        reload.reloadOnSighup(output); // before announcing readiness: an unhandled SIGHUP is fatal
      }
      live.announce(output, true);
      if (newKey) {
        output.notice(
            JsonFields.event("key").put("peerId", peer.id().toString()),
            () -> "the key file did not exist, so a new key was generated");
      }
      keeper.announce(options, output);
      telemetry.announce(peer, output);
      admin.announce(output);
      nats.announce(output);
      return printsEvents
          ? EventPrinter.print(
              live, topicOptions, new EventPrinter.Options(topics, List.of(), 0, false, ""), output)
          : EventPrinter.forward(live, topicOptions, topics, output);
    }
  }

  PeerBuilder peer(PeerOptions peerOptions) {
    return peerOptions.builderWithoutDefaults();
  }

  /**
   * Checks the options as {@link #call} does, and returns the builder that it would start.
   *
   * @param changed the changed options that need a restart. Without any, all their files are in
   *     use, and a damaged one must not block the reload
   */
  PeerBuilder checkedBuilder(CommandPeer running, List<String> changed) {
    Logging.checkLevels(logLevels);
    options.checkOnly(changed.contains("key") || changed.contains("password-file"));
    if (!changed.isEmpty()) {
      topicOptions.validate();
      telemetry.prepare();
      nats.check(running);
      admin.check(running.peer());
      topics.forEach(running.peer()::topic);
    }
    return builder();
  }

  private PeerBuilder builder() {
    PeerBuilder builder = withUplinks(withRecords(peer(options)));
    if (border) {
      builder.config("kaiku.border.enabled = on");
    }
    return keeper.configure(builder, options);
  }

  private PeerBuilder withRecords(PeerBuilder builder) {
    if (records && options.isDhtClient()) {
      throw new CommandException(
          ExitCode.USAGE, "a DHT client stores no records; use --records with --dht server");
    }
    return records ? builder.protocol(Records.protocol()) : builder;
  }

  private PeerBuilder withUplinks(PeerBuilder builder) {
    return uplink.configure(uplinkService ? builder.uplinkRelay(true) : builder);
  }

  List<String> seeds() {
    return options.seeds();
  }

  List<String> logLevels() {
    return logLevels;
  }
}
