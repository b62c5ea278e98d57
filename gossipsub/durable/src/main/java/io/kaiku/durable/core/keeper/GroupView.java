package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What the keeper of an ordered topic knows about its group. A lone keeper counts as a group of
 * one.
 */
public interface GroupView {
  @Nullable Leadership leader();

  /** Returns why the log takes no events at this keeper, or null. */
  @Nullable Refusal refusal();

  /**
   * Returns whether another member of the group has recently sent a pulse, and has its log open.
   */
  boolean hears(PeerId keeper);

  /** Returns whether the plan of the group has a keeper, which may not be a member yet. */
  boolean isPlanned(PeerId keeper);

  /**
   * Returns the latest time of day that the clocks of a majority have reached, or 0 if no majority
   * is reachable, or this keeper's catalogue may be out of date.
   */
  long agreedClockMs();

  /**
   * Returns the median of the members' clocks. The previous median, advanced by the monotonic
   * clock, breaks a tie. The time of the log stands in while no majority is heard.
   */
  long medianClockMs();

  /** Returns the time of the last entry that this keeper has applied, or 0. */
  long logTimeMs();

  /** Returns the tables of a topic, or null until they are known. */
  @Nullable TopicTables tablesOf(String topic);

  /**
   * Returns the time, at most {@code horizonMs}, before which no record is needed to rebuild the
   * tables. If it is earlier than the horizon, a later call catches up.
   */
  long deletableBeforeMs(long horizonMs);

  /** Returns the options of a topic that have an effect at the keepers. */
  TopicSpec.Options optionsOf(String topic);

  /** Returns the usage of the limits that a topic shares with the others. */
  List<Limit.Usage> usageOf(String topic);

  /** Returns the state of the other sites of a topic, if this keeper leads and it has any. */
  List<Wire.SiteReport> sitesOf(String topic);

  /** Reports that a part of a long step is done, so that the keeper does not count as hung. */
  void onProgress();

  /** Reports that the store has other records than the group. */
  void onDiverged(String evidence);
}
