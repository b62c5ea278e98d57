package io.kaiku.durable.core.group;

import io.kaiku.durable.core.keeper.StoredTopic;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;

/**
 * Opens the topics of the settings that a release before 2.0 has stored in the order of their
 * publishers. Their keepers are those in the store, and cannot change until the {@link Conversion}.
 */
final class SealedTopics {
  private SealedTopics() {}

  /** Opens those in the store that the catalogue does not order yet. */
  static void openStored(GroupContext context, Map<String, TopicEntry> entries) {
    for (String name : context.config.configured().keySet()) {
      TopicEntry entry = entries.get(name);
      if (entry == null ? context.host.takenNames().contains(name) : !entry.isOrdered()) {
        StoredTopic stored = StoredTopic.read(context.store, name);
        if (stored.isUsed()) {
          open(context, name, stored);
        }
      }
    }
  }

  /** Opens a topic that another of its keepers has, because this one has lost its store. */
  static void follow(GroupContext context, String name, PeerId holder) {
    CatalogueConfig.Configured settings = context.config.configured().get(name);
    if (settings != null
        && settings.keepers().containsKey(holder)
        && !context.host.keeps(name)
        && !context.catalogue.entries().containsKey(name)) {
      open(context, name, StoredTopic.read(context.store, name));
    }
  }

  private static void open(GroupContext context, String name, StoredTopic stored) {
    Manifest manifest = manifestOf(context, name, stored);
    context.topics.openSealed(name, manifest);
    context.topics.openSealed(DeadLetterRecord.topicFor(name), manifest.forDeadLetters());
  }

  private static Manifest manifestOf(GroupContext context, String name, StoredTopic topic) {
    CatalogueConfig.Configured settings = context.config.configured().get(name);
    TopicSpec spec = Objects.requireNonNull(settings).spec();
    Manifest stored = topic.manifest();
    SequencedMap<PeerId, String> alone =
        GroupPlan.of(context.self, context.config.dataCentre()).keepers();
    if (stored == null) {
      SequencedMap<PeerId, String> keepers =
          settings.keepers().isEmpty() ? alone : settings.keepers();
      int copies = spec.copies() > 0 ? spec.copies() : Math.min(2, keepers.size());
      long places = Math.min(Math.min(2, copies), keepers.values().stream().distinct().count());
      return new Manifest(
          spec.settingsVersion(),
          keepers,
          List.of(),
          copies,
          spec.dataCentres() > 0 ? spec.dataCentres() : (int) places,
          spec.retention(),
          spec.access());
    }
    // Settings that have been rolled back must not shorten the retention or widen the access.
    boolean isOutdated = spec.settingsVersion() < topic.settingsVersion();
    return new Manifest(
        stored.version(),
        stored.hasOneKeeper() ? alone : stored.keepers(),
        stored.retired(),
        stored.copies(),
        stored.dataCentres(),
        isOutdated ? stored.retention() : spec.retention(),
        isOutdated ? stored.access().orElse(spec.access()) : spec.access());
  }
}
