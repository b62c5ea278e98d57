package io.kaiku.durable.actor;

import com.typesafe.config.Config;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.HashMap;
import java.util.List;

/**
 * The settings under {@code kaiku.durable.catalogue}; {@code reference.conf} describes them.
 *
 * @param managers empty unless the rule is {@link Rule#LISTED}
 */
record CatalogueSettings(
    boolean enabled, boolean awaitsGroup, Rule rule, List<PeerId> managers, List<String> prefixes) {
  private static final String PATH = "kaiku.durable.catalogue.";

  /** How the managers are chosen. */
  enum Rule {
    AUTO,
    ALL,
    LISTED
  }

  /** Parses the section. An invalid value causes an {@link IllegalArgumentException}. */
  static CatalogueSettings parse(Config catalogue) {
    List<String> prefixes = catalogue.getStringList("prefixes");
    if (prefixes.size() > GroupStatus.MAX_PREFIXES
        || prefixes.stream()
            .anyMatch(
                prefix ->
                    prefix.isEmpty() || Bytes.utf8(prefix).size() > TopicEntry.MAX_NAME_BYTES)) {
      throw new IllegalArgumentException(
          PATH
              + "prefixes can have at most "
              + GroupStatus.MAX_PREFIXES
              + " entries of 1 to "
              + TopicEntry.MAX_NAME_BYTES
              + " bytes");
    }
    Rule rule = catalogue.getAnyRef("managers") instanceof String word ? ruleOf(word) : Rule.LISTED;
    return new CatalogueSettings(
        catalogue.getBoolean("enabled"),
        catalogue.getBoolean("await-group"),
        rule,
        rule == Rule.LISTED
            ? ManifestSettings.peers(
                "kaiku.durable.catalogue", catalogue, "managers", new HashMap<>())
            : List.of(),
        prefixes);
  }

  private static Rule ruleOf(String word) {
    return switch (word) {
      case "auto" -> Rule.AUTO;
      case "all" -> Rule.ALL;
      default ->
          throw new IllegalArgumentException(
              PATH + "managers must be auto, all or a list of PeerIds, but is " + word);
    };
  }
}
