package io.kaiku.durable.core.order;

import io.kaiku.durable.core.rpc.OriginEnd;
import io.kaiku.durable.core.rpc.OriginPlace;
import io.kaiku.durable.core.rpc.OriginVector;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.bytes.Bytes;
import java.util.List;

/**
 * A step of the {@link Sequencer}. A command that is applied twice, late or out of order does no
 * harm.
 */
public sealed interface LogCommand {
  /**
   * Appends a batch that the leader has verified and admitted.
   *
   * @param stable the number up to which its publisher has the results of its stream
   */
  record Publish(Batch batch, long stable) implements LogCommand {}

  /**
   * Changes nothing. A keeper that applies it has applied all that was acknowledged before it chose
   * the token.
   */
  record Barrier(long token) implements LogCommand {}

  /**
   * Creates or changes a topic. The sequencer gives it its ID, and a version above that of {@code
   * entry}.
   *
   * @param expectedVersion the version that the topic must have, or 0 if it must not exist
   */
  record Put(long expectedVersion, TopicEntry entry) implements LogCommand {}

  /**
   * Appends a batch that the leader has read from another site and verified.
   *
   * @param after see {@link OriginTable#digest}
   * @param acknowledged as in the origin's record, like {@code duplicates} and {@code copies}
   */
  record Import(
      long topicId,
      long after,
      OriginPlace place,
      Batch batch,
      long acknowledged,
      Bytes duplicates,
      Bytes copies)
      implements LogCommand {}

  /**
   * Gives up the events of an origin that no reachable site holds any longer.
   *
   * @param after see {@link OriginTable#digest}
   * @param isLoss false if they were gone before this site joined the topic
   */
  record Skip(String topic, long topicId, long after, OriginEnd end, boolean isLoss)
      implements LogCommand {}

  /** Records what another site has of this site's events, so that a later leader knows it too. */
  record Confirm(String topic, long topicId, String site, OriginVector held)
      implements LogCommand {}

  /** Appends the leader's batch of {@link io.kaiku.durable.core.rpc.RowCopies} to a table. */
  record Copy(long topicId, Batch batch) implements LogCommand {}

  /**
   * Lets a site that has nothing of a table pass over all that another site has cleaned. That must
   * be one step, because the remaining part could have a value whose tombstone was passed over.
   */
  record SkipAll(String topic, long topicId, OriginVector ends) implements LogCommand {}

  /** Replaces a site's copy of a table with an empty one, which loads from the other sites. */
  record Recreate(long expectedVersion, String name) implements LogCommand {}

  /** Deletes a topic. */
  record Delete(long expectedVersion, String name) implements LogCommand {}

  /** Completes a conversion, and closes the streams of the publishers. */
  record Adopt(
      long expectedVersion, String name, List<StreamEnd> events, List<StreamEnd> deadLetters)
      implements LogCommand {}

  /** Replaces the roster. */
  record SetRoster(long expectedVersion, Roster roster) implements LogCommand {}

  /** Removes old rows from the tables. The keepers save the tables as they are after its entry. */
  record Checkpoint() implements LogCommand {}

  /**
   * Some bytes of the tables with which a group begins. Other commands are ignored until these are
   * complete.
   */
  record ImportPart(int position, int totalBytes, Bytes digest, Bytes part) implements LogCommand {}
}
