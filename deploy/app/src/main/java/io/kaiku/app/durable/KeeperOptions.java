package io.kaiku.app.durable;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.streams.PeerBuilder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Option;

/** The options that make a node a keeper, and the defaults with which it survives a restart. */
public final class KeeperOptions {
  /** The data directory of a keeper that is given none. */
  static final String DEFAULT_DIRECTORY = "kaiku-data";

  private static final int DEFAULT_PORT = 4001;
  private static final String LISTEN = "kaiku.node.listen";

  @Option(
      names = "--keeper",
      description =
          "Store the ordered topics that `kaiku topics create` makes, with the defaults of --keep.")
  private boolean isKeeper;

  @Option(
      names = "--await-group",
      description =
          "Be a --keeper that waits for `kaiku group found` or `kaiku group add` instead of running"
              + " alone. All members need a certificate of the same service.")
  private boolean awaitsGroup;

  @Option(
      names = "--keep",
      paramLabel = "TOPIC",
      arity = "1..*",
      split = ",",
      description =
          "Store the events of these durable topics. The data directory then defaults to ./"
              + DEFAULT_DIRECTORY
              + ", and the port to "
              + DEFAULT_PORT
              + ".")
  private List<String> topics = new ArrayList<>();

  /** Makes a peer keep the topics, with a PeerId and a port that outlast a restart. */
  public PeerBuilder configure(PeerBuilder builder, PeerOptions options) {
    if (awaitsGroup) {
      isKeeper = true;
      builder.config("kaiku.durable.catalogue.await-group = on");
    }
    if (topics.isEmpty() && !isKeeper) {
      return builder;
    }
    Config settings = ConfigFactory.load();
    if (!options.hasKey() || configuredStore(settings).isEmpty()) {
      builder.dataFolder(dataDirectory(options, settings));
    }
    if (!options.hasListenAddresses()
        && !options.hasProxy()
        && !options.isDevice()
        && settings.getValue(LISTEN).equals(ConfigFactory.defaultReference().getValue(LISTEN))
        && ConfigFactory.defaultOverrides().withOnlyPath(LISTEN).isEmpty()) {
      builder.listen(options.wildcardAddresses(DEFAULT_PORT));
    }
    if (isKeeper) {
      builder.keepOrdered();
    }
    return topics.isEmpty() ? builder : builder.keep(topics.toArray(String[]::new));
  }

  /** Prints where the events are stored. */
  public void announce(PeerOptions options, Output output) {
    if (topics.isEmpty() && !isKeeper) {
      return;
    }
    Config settings = ConfigFactory.load();
    String store =
        configuredStore(settings)
            .orElseGet(() -> dataDirectory(options, settings).resolve("events").toString());
    output.notice(
        JsonFields.event("keeping").put("topics", topics).put("store", store),
        () ->
            "keeping "
                + (topics.isEmpty() ? "ordered topics" : String.join(", ", topics))
                + " in "
                + store
                + (awaitsGroup ? "; `kaiku group found` founds its group once" : "")
                + (isKeeper ? "; `kaiku topics create` makes a topic" : "")
                + "; `kaiku pub --durable` stores events");
  }

  private static Path dataDirectory(PeerOptions options, Config settings) {
    return options
        .dataDirectory()
        .orElseGet(
            () -> Path.of(setting(settings, "kaiku.node.data-folder").orElse(DEFAULT_DIRECTORY)))
        .toAbsolutePath();
  }

  private static Optional<String> configuredStore(Config settings) {
    return setting(settings, "kaiku.durable.jdbc.url")
        .or(() -> setting(settings, "kaiku.durable.directory"));
  }

  private static Optional<String> setting(Config settings, String key) {
    return Optional.of(settings.getString(key)).filter(value -> !value.isEmpty());
  }
}
