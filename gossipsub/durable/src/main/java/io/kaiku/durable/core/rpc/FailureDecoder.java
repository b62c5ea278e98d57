package io.kaiku.durable.core.rpc;

import static io.kaiku.durable.core.rpc.ValueDecoder.each;
import static io.kaiku.durable.core.rpc.ValueDecoder.number;

import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Converts the failure state and the details of a subscription from protobuf, and checks their
 * ranges.
 */
final class FailureDecoder {
  private final ValueDecoder events;
  private final ValueDecoder letters;

  FailureDecoder(String topic) {
    this.events = new ValueDecoder(topic);
    this.letters = new ValueDecoder(DeadLetterRecord.topicFor(topic));
  }

  /** Returns null for a state that is absent, or has another version. */
  @Nullable FailureState state(Wire.FailureState wire) throws MalformedException {
    if (wire.getVersion() != FailureEncoder.VERSION) {
      return null;
    }
    return new FailureState(
        each(wire.getBucketsList(), this::bucketState),
        each(wire.getSkipsList(), skip -> event(events, skip)),
        each(wire.getRetriesList(), this::retry),
        each(
            wire.getResolvedList(),
            some ->
                new FailureState.Resolved(
                    letters.stream(some.getStream()),
                    ranges(some.getLettersList()),
                    number(some.getTimeMs()))));
  }

  static Map<Integer, BucketOffsets.Ahead> ahead(List<Wire.Ahead> wire) throws MalformedException {
    Map<Integer, BucketOffsets.Ahead> ahead = new HashMap<>();
    for (Wire.Ahead one : wire) {
      ahead.put(
          bucket(one.getBucket()),
          new BucketOffsets.Ahead(
              ranges(one.getFinishedList()), number(one.getScanned()), number(one.getUnhandled())));
    }
    return ahead;
  }

  DurableMessage.Intervene intervene(long client, long request, Wire.Intervene wire)
      throws MalformedException {
    return new DurableMessage.Intervene(
        client,
        request,
        wire.getName(),
        wire.getApplies(),
        wire.hasSkip() ? event(events, wire.getSkip()) : null,
        each(wire.getRetriesList(), this::retry));
  }

  static SubscriptionDetails.Load load(Wire.Load wire) {
    return new SubscriptionDetails.Load(
        wire.getDataCentre(),
        count(wire.getConcurrency()),
        count(wire.getRunning()),
        count(wire.getQueued()),
        wire.getStuck());
  }

  SubscriptionDetails details(Wire.SubscriptionDetails wire) throws MalformedException {
    return new SubscriptionDetails(
        wire.getStalled(),
        count(wire.getBlockedTotal()),
        count(wire.getRetries()),
        each(
            wire.getMembersList(),
            member ->
                new SubscriptionDetails.Member(
                    member.getId(),
                    PeerId.fromBytes(ProtoBytes.fromByteString(member.getPeer())),
                    count(member.getBuckets()),
                    load(member.getLoad()))),
        each(
            wire.getBlockedList(),
            blocked ->
                new SubscriptionDetails.Blocked(
                    failure(blocked.getFailure()), blocked.getMember())));
  }

  private BucketState bucketState(Wire.BucketState wire) throws MalformedException {
    return new BucketState(
        bucket(wire.getBucket()),
        number(wire.getToken()),
        number(wire.getRevision()),
        wire.getOwned(),
        wire.getOnProbation(),
        each(wire.getFailuresList(), this::failure));
  }

  private FailedEvent failure(Wire.FailedEvent wire) throws MalformedException {
    return new FailedEvent(
        event(events, wire.getEvent()),
        number(wire.getTimeMs()),
        wire.getKey(),
        wire.getRetry(),
        number(wire.getSinceMs()),
        new FailedEvent.Attempts(
            count(wire.getAttempts()),
            wire.getError(),
            number(wire.getDueMs()),
            wire.getDelayMs(),
            wire.getGivenUp()),
        count(wire.getCrashes()),
        wire.getOnTrial());
  }

  private FailureState.Retry retry(Wire.Retry wire) throws MalformedException {
    return new FailureState.Retry(
        event(letters, wire.getLetter()),
        event(events, wire.getEvent()),
        bucket(wire.getBucket()),
        number(wire.getTimeMs()));
  }

  private static EventRef event(ValueDecoder topic, Wire.EventRef wire) throws MalformedException {
    return new EventRef(topic.stream(wire.getStream()), Math.max(1, number(wire.getNumber())));
  }

  private static Ranges ranges(List<Long> distances) throws MalformedException {
    if (distances.size() > 2 * FailureState.MAX_INTERVALS) {
      throw new MalformedException("a set of events has too many intervals");
    }
    long[] bounds = new long[distances.size()];
    for (int i = 0; i < bounds.length; i++) {
      bounds[i] = number((i == 0 ? 0 : bounds[i - 1]) + number(distances.get(i)));
    }
    try {
      return Ranges.ofBounds(bounds);
    } catch (IllegalArgumentException e) {
      throw new MalformedException("a set of events is malformed", e);
    }
  }

  private static int bucket(int wire) throws MalformedException {
    if (wire < 0 || wire >= BucketOffsets.BUCKETS) {
      throw new MalformedException("there is no bucket " + wire);
    }
    return wire;
  }

  /** Clamps a count, so that adding a small number to it cannot overflow. */
  private static int count(int wire) {
    return Math.clamp(wire, 0, Integer.MAX_VALUE - 8);
  }
}
