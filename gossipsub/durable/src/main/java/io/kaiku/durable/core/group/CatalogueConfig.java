package io.kaiku.durable.core.group;

import io.kaiku.durable.core.keeper.KeeperConfig;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.SequencedMap;
import java.util.SortedMap;
import java.util.function.BiFunction;
import java.util.function.LongUnaryOperator;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The configuration of a keeper beyond that of its single topics.
 *
 * @param others the other keepers that its settings list. Any of them may add it to a group, and if
 *     there are any, it does not begin a catalogue of its own.
 * @param configured the topics in its settings, without their dead letters
 * @param prefixes see {@link GroupStatus}
 * @param topicConfigs returns the configuration of a topic, or of its dead letters, with a manifest
 * @param author signs the copies of a table's rows; it is first called when the keeper runs
 * @param clock converts the monotonic time of a step into the time of day
 * @param logs the replicated logs; {@code whyNoLogs} explains their absence
 */
public record CatalogueConfig(
    PeerId self,
    String dataCentre,
    List<PeerId> others,
    SortedMap<String, Configured> configured,
    List<String> prefixes,
    CataloguePolicy policy,
    BiFunction<String, Manifest, KeeperConfig> topicConfigs,
    Supplier<MessageAuthor> author,
    LongUnaryOperator clock,
    GroupLog.@Nullable Factory logs,
    String whyNoLogs,
    Limits limits) {
  /**
   * A topic in the settings.
   *
   * @param keepers the data centre of each keeper that they list for it
   */
  public record Configured(TopicSpec spec, SequencedMap<PeerId, String> keepers) {}

  /**
   * The limits of a catalogue.
   *
   * @param checkpointBytes the size of the entries after which a checkpoint follows; admission
   *     pauses at four times as much
   * @param producers see {@link Sequencer#producers}
   * @param keys the keys of all tables at which new ones are refused
   */
  public record Limits(
      long checkpointBytes, long checkpointMs, int topics, int ids, int producers, int keys) {

    /** More keys would make a checkpoint hold up the keeper for over a second. */
    private static final int MAX_KEYS = 4_000_000;

    /** A key needs 80 bytes in the index, and 30 in each of up to three copies of a checkpoint. */
    private static final int HEAP_PER_KEY = 400;

    public static final Limits DEFAULT = new Limits(256 << 20, 600_000, 4_096, 1_000_000, 100_000);

    /** Creates limits with as many keys as the heap allows. */
    public Limits(long checkpointBytes, long checkpointMs, int topics, int ids, int producers) {
      this(
          checkpointBytes,
          checkpointMs,
          topics,
          ids,
          producers,
          (int) Math.min(MAX_KEYS, Runtime.getRuntime().maxMemory() / HEAP_PER_KEY));
    }
  }

  /** Returns whether it must not begin a catalogue of its own. */
  public boolean expectsGroup() {
    return !others.isEmpty() || policy.awaitsGroup();
  }

  boolean mayRecruit(PeerId peer) {
    return others.contains(peer) || policy.mayRecruit(peer);
  }
}
