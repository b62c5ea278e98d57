package io.kaiku.durable.core.publish;

import io.kaiku.durable.core.client.Diagnosis;
import io.kaiku.durable.core.client.KeeperView;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage.Description;
import io.kaiku.durable.core.rpc.Enforcement;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.DeviceEvents;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.id.PeerId;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The conditions that keep only a publisher from using the keepers. */
final class PublishChecks {
  private static final long MAX_CLOCK_DIFFERENCE_MS = 240_000;

  private PublishChecks() {}

  /**
   * Returns why this peer's access lists forbid publishing to the keepers, or null. One keeper is
   * reason enough, because it would fetch the events from the others.
   */
  static @Nullable String objection(KeeperView view, long nowMs) {
    String objection =
        view.manifest() == null ? null : view.config.trust().objectionTo(view.keepers());
    for (PeerId keeper : view.keepers()) {
      Enforcement enforcement =
          view.isReachable(keeper, nowMs) ? view.descriptionOf(keeper).enforcement() : null;
      if (objection == null && enforcement != null) {
        objection = view.config.trust().objectionTo(keeper, enforcement);
      }
    }
    return objection;
  }

  /**
   * Returns why this peer must not publish the event of a device, or null. The keepers check only
   * the author of a batch, and keep their lists to themselves. Where they have one, the uplink
   * server therefore needs one too.
   */
  static @Nullable String objectionToDevice(KeeperView view, Batch.Entry event) {
    if (!DeviceEvents.mayBeCarried(event.attributes())
        || view.keepers().stream()
            .map(view::descriptionOf)
            .noneMatch(PublishChecks::restrictsPublishers)) {
      return null;
    }
    EventAttributes attributes = EventAttributes.decode(event.attributes());
    PeerId device =
        attributes.headers().containsKey(TopicSpec.REPUBLISHED_HEADER)
            ? null
            : DeviceEvents.authorOf(view.config.topic(), attributes, event.payload());
    return device == null || view.config.trust().listsPublisher(device)
        ? null
        : "a keeper restricts the topic's publishers, and the uplink server"
            + " does not list "
            + device
            + "; add it to the topic's publishers there too";
  }

  private static boolean restrictsPublishers(Description keeper) {
    return keeper.enforcement() != null && keeper.enforcement().restrictsPublishers();
  }

  private static boolean hasCommonTime(KeeperView view, PeerId keeper, long clockMs, long nowMs) {
    return Math.abs(view.clockOf(keeper, nowMs) - clockMs) <= MAX_CLOCK_DIFFERENCE_MS;
  }

  /** Returns the state of each keeper, including what would only keep it from storing a batch. */
  static String explain(KeeperView view, long nowMs) {
    Predicate<PeerId> hasCommonTime =
        keeper -> hasCommonTime(view, keeper, view.clockMs(nowMs), nowMs);
    String text =
        new Diagnosis(view, refusal -> true, hasCommonTime).text(objection(view, nowMs), nowMs);
    return view.isOrdered() || view.keepers().size() <= 1
        ? text
        : "the topic still has publisher order, and takes no events until you run `kaiku topics"
            + " convert "
            + DeadLetterRecord.originOf(view.config.topic())
            + "`: "
            + text;
  }
}
