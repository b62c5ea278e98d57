package io.kaiku.architecture;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigResolveOptions;
import com.typesafe.config.ConfigUtil;
import com.typesafe.config.ConfigValueFactory;
import io.kaiku.app.Kaiku;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.node.PeerConfig;
import io.kaiku.shaping.TrafficControl;
import io.kaiku.streams.internal.ReloadableSettings;
import io.kaiku.streams.internal.StreamsConfig;
import io.kaiku.streams.internal.peer.PeerProtocols;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/** Validates HOCON with the parsers that a starting peer uses, but does not start a peer. */
final class SnippetSettings {
  /** Settings that name a path on the reader's machine, which the check must not open. */
  private static final Pattern LOCAL_PATH = Pattern.compile("kaiku\\..*-(file|folder|dir)");

  private static final String MEMBERS = "kaiku.node.members-file";
  private static final String NETWORK_KEY = "kaiku.node.network-key-file";
  private static final String ANY_PEER_ID = "12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA";

  private final Config reference = ConfigFactory.defaultReference();
  private final Path scratch;

  SnippetSettings(Path scratch) {
    this.scratch = scratch;
  }

  /** Throws an exception that describes the first unknown or invalid setting. */
  void check(String hocon) throws IOException {
    Config snippet =
        ConfigFactory.parseString(hocon).resolveWith(reference, ConfigResolveOptions.noSystem());
    Config all = new ReloadableSettings(List.of(withoutLocalPaths(snippet))).initial();
    Config kaiku = all.getConfig("kaiku");
    PeerConfig node = PeerConfig.parse(all);
    StreamsConfig streams = StreamsConfig.parse(kaiku.getConfig("streams"));
    var unused =
        PeerProtocols.create(
            kaiku,
            Optional.empty(),
            Identity.generate(KeyType.ED25519, new SecureRandom()).peerId(),
            node,
            streams,
            null,
            Map.of(),
            TrafficControl.withoutHooks(kaiku),
            List.of());

    // A peer ignores what may belong to the application.
    for (var entry : snippet.entrySet()) {
      if (!all.hasPath(entry.getKey()) || !isInKnownSection(entry.getKey())) {
        throw new IllegalArgumentException(entry.getKey() + " is unknown");
      }
    }
  }

  private boolean isInKnownSection(String key) {
    List<String> path = ConfigUtil.splitPath(key);
    if (key.startsWith("kaiku.options.")) {
      return path.size() == 3 && isOption("--" + path.getLast());
    }
    int depth = key.startsWith("kaiku.") ? 2 : 1;
    return reference.hasPath(ConfigUtil.joinPath(path.subList(0, depth)));
  }

  private static boolean isOption(String name) {
    return Kaiku.commandLine(new String[] {"relay"}).getSubcommands().values().stream()
        .flatMap(command -> command.getCommandSpec().options().stream())
        .anyMatch(option -> !option.hidden() && option.longestName().equals(name));
  }

  private Config withoutLocalPaths(Config snippet) throws IOException {
    Config settings = snippet;
    for (var entry : snippet.entrySet()) {
      if (LOCAL_PATH.matcher(entry.getKey()).matches() && reference.hasPath(entry.getKey())) {
        settings = settings.withoutPath(entry.getKey());
      }
    }
    if (snippet.hasPath(MEMBERS) || snippet.hasPath(NETWORK_KEY)) {
      // Some settings are valid only in a closed network.
      Path members = Files.writeString(scratch.resolve("members"), ANY_PEER_ID);
      settings = settings.withValue(MEMBERS, ConfigValueFactory.fromAnyRef(members.toString()));
    }
    return settings;
  }
}
