package io.kaiku.durable.core.keeper;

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
 */
public record StoredTopic(@Nullable TopicEntry entry, List<StreamState> streams, boolean isUsed) {
  public static StoredTopic read(EventStore store, String name) {
    TopicStore topic = store.topic(name);
    var saved = new SavedState(name, topic);
    return new StoredTopic(
        saved.entry,
        saved.streams,
        saved.manifest != null || saved.entry != null || !topic.streams().isEmpty());
  }
}
