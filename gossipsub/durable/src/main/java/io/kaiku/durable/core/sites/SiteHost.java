package io.kaiku.durable.core.sites;

import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.keeper.OrderedTopics;
import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** What replication between sites needs of its keeper. */
public abstract class SiteHost {
  public final SiteMonitor sites = new SiteMonitor(this);

  /** The leader's way into the log. */
  public interface Log {
    void propose(LogCommand command);

    /** Proposes a command unless one with the same key is on its way. */
    void proposeOnce(Object key, LogCommand command);

    /** Returns a number that changes whenever commands may have been lost. */
    long generation();

    /** Returns the size of the commands that are not committed yet. */
    long openBytes();

    /** Makes a restored ordinary topic a site of the topic that pulls from it. */
    void rejoin(String topic, DurableMessage.Pull pull);
  }

  /** Returns the monotonic time of the present step. */
  protected abstract long nowMs();

  /** Returns this keeper's time of day. */
  protected abstract long clockMs();

  protected abstract RandomGenerator random();

  protected abstract OrderedTopics topics();

  /** Returns the manifest of a topic in the store, or null. */
  protected abstract @Nullable Manifest manifestOf(String topic);

  /** Returns the tables, or null if they are not known or the keeper has stopped. */
  protected abstract @Nullable Sequencer sequencer();

  /** Returns the revision of the catalogue that the store has. */
  protected abstract long storedRevision();

  protected abstract @Nullable Leadership leader();

  protected abstract boolean leads();

  protected abstract boolean isLone();

  /** Returns whether it serves no topic, because its store may be an old backup. */
  protected abstract boolean isInDoubt();

  /** Returns whether it has taken no event since its restore, and belongs to no group. */
  protected abstract boolean isJustRestored();

  /** Returns whether its group agrees on the time, without which it imports nothing. */
  protected abstract boolean knowsTime();

  protected abstract boolean isLogFull();

  /** Returns whether its tables have so many keys that it imports no further writes. */
  protected abstract boolean hasExcessKeys();

  /** Returns the peers of another site that may keep a topic. */
  protected abstract List<PeerId> keepersIn(String site, String topic);

  protected abstract void send(PeerId to, String topic, DurableMessage message);

  protected abstract void dial(PeerId peer);

  protected abstract void emit(String topic, KeeperEvent event);

  /** Emits a warning, unless it has recently done so. */
  protected abstract void warn(String topic, String text);

  final @Nullable TopicTables tablesOf(String topic) {
    Sequencer sequencer = sequencer();
    return sequencer == null ? null : sequencer.tablesOf(topic);
  }
}
