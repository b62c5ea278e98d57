package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.StreamState;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.TopicStore;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What a store says about a topic before a keeper opens it.
 *
 * @param entry null unless the topic is in a catalogue
 * @param isUsed whether a keeper has ever stored anything in it
 * @param manifest null unless it has had publisher order
 * @param settingsVersion the version of the settings that gave that manifest
 */
public record StoredTopic(
    @Nullable TopicEntry entry,
    List<StreamState> streams,
    boolean isUsed,
    @Nullable Manifest manifest,
    long settingsVersion) {
  public static StoredTopic read(EventStore store, String name) {
    TopicStore topic = store.topic(name);
    var saved = new SavedState(name, topic);
    return new StoredTopic(
        saved.entry,
        saved.streams,
        saved.manifest != null || saved.entry != null || !topic.streams().isEmpty(),
        saved.manifest,
        saved.manifest == null || saved.manifest.hasOneKeeper() || saved.settingsVersion != 0
            ? saved.settingsVersion
            : saved.manifest.version());
  }
}
