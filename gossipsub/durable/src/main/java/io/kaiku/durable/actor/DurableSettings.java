package io.kaiku.durable.actor;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigObject;
import com.typesafe.config.ConfigUtil;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.TopicAccess;
import io.kaiku.kernel.error.Spelling;
import io.kaiku.kernel.id.PeerId;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The settings under {@code kaiku.durable}; {@code reference.conf} describes them. */
public final class DurableSettings {
  /** The most bytes in the name of a kept topic, which leaves room for that of its dead letters. */
  public static final int MAX_NAME_BYTES = TopicEntry.MAX_NAME_BYTES;

  private static final int MAX_KEPT = 128;

  final StoreSettings store;
  final Optional<Path> groupLog;
  final CatalogueSettings catalogue;

  /** The site of this peer for replicated topics, or an empty string for its data centre. */
  final String site;

  final ManifestSettings defaults;

  private final Map<String, Manifest.Access> inheritedLists = new TreeMap<>();

  /** The topics that live on Kafka. */
  final Map<String, BackendProvider.Topic> external = new TreeMap<>();

  /** Null if there are no such topics. */
  final BackendProvider.@Nullable Opener backend;

  private final List<String> keep;
  private final Map<String, ManifestSettings> topics = new TreeMap<>();

  /** Parses and checks the settings. An invalid one causes an {@link IllegalArgumentException}. */
  public DurableSettings(Config durable, Optional<Path> dataDirectory) {
    Config defaultTopic = durable.getConfig("topic");
    store = StoreSettings.parse(durable, dataDirectory);
    groupLog = StoreSettings.groupLogOf(durable, dataDirectory);
    catalogue = CatalogueSettings.parse(durable.getConfig("catalogue"));
    site = durable.getString("site");
    String objection = site.isEmpty() ? null : TopicSite.objectionTo(List.of(site));
    if (objection != null) {
      throw new IllegalArgumentException("kaiku.durable.site is invalid: " + objection);
    }
    keep = durable.getStringList("keep");
    keep.forEach(DurableSettings::checkName);
    defaults = ManifestSettings.parse("kaiku.durable.topic", defaultTopic);
    for (String name : durable.getObject("topics").keySet()) {
      checkName(name);
      String path = ConfigUtil.joinPath("topics", name);
      Config topic = durable.getConfig(path);
      rejectUnknownKeys("kaiku.durable." + path, topic, defaultTopic.root().keySet());
      Config inherited =
          topic.hasPath("keepers") ? defaultTopic.withoutPath("keepers") : defaultTopic;
      Config all = topic.withFallback(inherited);
      ManifestSettings parsed = ManifestSettings.parse("kaiku.durable." + path, all);
      topics.put(name, parsed);
      Manifest.Access lists = defaults.access();
      inheritedLists.put(
          name,
          new Manifest.Access(
              topic.hasPath("publishers") ? null : lists.publishers(),
              topic.hasPath("readers") ? null : lists.readers(),
              topic.hasPath("managers") ? null : lists.managers()));
      if (topic.hasPath("kafka")) {
        rejectUnknownKeys(
            parsed.path() + ".kafka",
            topic.getConfig("kafka"),
            defaultTopic.getObject("kafka").keySet());
        if (keep.contains(name)) {
          throw new IllegalArgumentException(
              parsed.path()
                  + ".kafka is set, but this peer is also to keep the topic; remove one of the"
                  + " two");
        }
        TopicSpec spec = parsed.specOf(name, TopicAccess.OPEN);
        external.put(name, new BackendProvider.Topic(name, parsed.path(), topic, all, spec));
      }
    }
    backend = external.isEmpty() ? null : findProvider().configure(external.values());
  }

  private BackendProvider findProvider() {
    return ServiceLoader.load(BackendProvider.class, BackendProvider.class.getClassLoader())
        .findFirst()
        .orElseThrow(
            () ->
                new IllegalArgumentException(
                    external.values().iterator().next().path()
                        + ".kafka is set, but the artifact io.kaiku:kaiku-kafka is missing; add it"
                        + " to the dependencies"));
  }

  /** Throws {@link IllegalArgumentException} unless a durable topic can have a name. */
  public static void checkName(String topic) {
    String objection = TopicEntry.objectionTo(topic);
    if (objection != null) {
      throw new IllegalArgumentException(objection);
    }
  }

  private static void rejectUnknownKeys(String path, Config topic, Set<String> known) {
    for (String key : topic.root().keySet()) {
      if (!known.contains(key)) {
        throw new IllegalArgumentException(
            path
                + "."
                + key
                + " is not a setting; "
                + Spelling.closestMatch(key, known)
                    .filter(
                        match ->
                            match.equals("keepers")
                                || !(topic.root().get(key) instanceof ConfigObject))
                    .map(match -> "did you mean " + match + "?")
                    .orElse(
                        "a topic has the keys of kaiku.durable.topic, and a name with dots needs"
                            + " quotes"));
      }
    }
  }

  /** Returns the topics that have settings of their own. */
  Set<String> topicNames() {
    return topics.keySet();
  }

  /**
   * Returns the paths of the topics' settings that a keeper does not apply, and that name no other
   * keeper which would.
   */
  List<String> unusedBy(List<String> kept) {
    return topics.entrySet().stream()
        .filter(topic -> !external.containsKey(topic.getKey()))
        .filter(topic -> !kept.contains(topic.getKey()) && topic.getValue().keepers().isEmpty())
        .map(topic -> topic.getValue().path())
        .toList();
  }

  /** Returns the settings of a topic, which its dead letters share. */
  ManifestSettings of(String topic) {
    return topics.getOrDefault(DeadLetterRecord.originOf(topic), defaults);
  }

  /** Returns the default access lists, without those that the settings of a topic replace. */
  Manifest.Access listsInheritedBy(String topic) {
    return inheritedLists.getOrDefault(topic, defaults.access());
  }

  /** Returns the defaults, and the settings of single topics. */
  Stream<ManifestSettings> all() {
    return Stream.concat(Stream.of(defaults), topics.values().stream());
  }

  /** Returns whether a peer that has some topics in its settings is a keeper. */
  boolean isKeeper(List<String> kept) {
    return catalogue.enabled() || !kept.isEmpty();
  }

  /** Returns the other keepers of a peer's topics and of its catalogue. */
  List<PeerId> fellowsOf(PeerId self) {
    return Stream.concat(
            Stream.of(defaults).filter(topic -> catalogue.enabled()),
            keptBy(self).stream().map(this::of))
        .flatMap(topic -> topic.keepers().keySet().stream())
        .filter(keeper -> !keeper.equals(self))
        .distinct()
        .toList();
  }

  /** Returns the topics that a peer keeps, without those of their dead letters. */
  List<String> keptBy(PeerId self) {
    List<String> kept =
        Stream.concat(
                keep.stream(),
                topics.keySet().stream().filter(topic -> of(topic).keepers().containsKey(self)))
            .distinct()
            .toList();
    if (kept.size() > MAX_KEPT) {
      throw new IllegalArgumentException(
          "a peer can keep at most "
              + MAX_KEPT
              + " topics, but this one is to keep "
              + kept.size());
    }
    return kept;
  }
}
