package io.kaiku.durable.core.rpc;

import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.ArrayList;
import java.util.List;

/** Converts the failure state and the details of a subscription to protobuf. */
final class FailureEncoder {
  /** The version of {@link FailureState} in messages and stores. */
  static final int VERSION = 1;

  private FailureEncoder() {}

  static Wire.FailureState state(FailureState state) {
    var wire = Wire.FailureState.newBuilder().setVersion(VERSION);
    state.buckets().forEach(bucket -> wire.addBuckets(bucket(bucket)));
    state.skips().forEach(skip -> wire.addSkips(event(skip)));
    state.retries().forEach(retry -> wire.addRetries(retry(retry)));
    for (FailureState.Resolved some : state.resolved()) {
      wire.addResolved(
          Wire.Resolved.newBuilder()
              .setStream(ValueEncoder.stream(some.stream()))
              .addAllLetters(distances(some.letters()))
              .setTimeMs(some.timeMs()));
    }
    return wire.build();
  }

  static Wire.Ahead ahead(int bucket, BucketOffsets.Ahead ahead) {
    return Wire.Ahead.newBuilder()
        .setBucket(bucket)
        .addAllFinished(distances(ahead.finished()))
        .setScanned(ahead.scanned())
        .setUnhandled(ahead.unhandled())
        .build();
  }

  static Wire.Intervene intervene(DurableMessage.Intervene request) {
    var wire = Wire.Intervene.newBuilder().setName(request.name()).setApplies(request.applies());
    if (request.skip() != null) {
      wire.setSkip(event(request.skip()));
    }
    request.retries().forEach(retry -> wire.addRetries(retry(retry)));
    return wire.build();
  }

  static Wire.Intervened intervened(DurableMessage.Intervened response) {
    return Wire.Intervened.newBuilder()
        .addAllStates(response.states().stream().map(state -> state.code).toList())
        .build();
  }

  static Wire.Load load(SubscriptionDetails.Load load) {
    return Wire.Load.newBuilder()
        .setDataCentre(load.dataCentre())
        .setConcurrency(load.concurrency())
        .setRunning(load.running())
        .setQueued(load.queued())
        .setStuck(load.stuck())
        .build();
  }

  static Wire.SubscriptionDetails details(SubscriptionDetails details) {
    var wire =
        Wire.SubscriptionDetails.newBuilder()
            .setStalled(details.stalled())
            .setBlockedTotal(details.blockedCount())
            .setRetries(details.retries());
    for (SubscriptionDetails.Member member : details.members()) {
      wire.addMembers(
          Wire.MemberReport.newBuilder()
              .setId(member.id())
              .setPeer(ProtoBytes.toByteString(member.peer().bytes()))
              .setBuckets(member.buckets())
              .setLoad(load(member.load())));
    }
    for (SubscriptionDetails.Blocked blocked : details.blocked()) {
      wire.addBlocked(
          Wire.BlockedReport.newBuilder()
              .setFailure(failure(blocked.failure()))
              .setMember(blocked.member()));
    }
    return wire.build();
  }

  private static Wire.BucketState bucket(BucketState state) {
    return Wire.BucketState.newBuilder()
        .setBucket(state.bucket())
        .setToken(state.token())
        .setRevision(state.revision())
        .setOwned(state.owned())
        .setOnProbation(state.onProbation())
        .addAllFailures(state.failures().stream().map(FailureEncoder::failure).toList())
        .build();
  }

  private static Wire.FailedEvent failure(FailedEvent failure) {
    FailedEvent.Attempts attempts = failure.attempts();
    return Wire.FailedEvent.newBuilder()
        .setEvent(event(failure.event()))
        .setTimeMs(failure.timeMs())
        .setKey(failure.key())
        .setRetry(failure.isRetry())
        .setSinceMs(failure.sinceMs())
        .setAttempts(attempts.count())
        .setError(attempts.error())
        .setDueMs(attempts.dueMs())
        .setDelayMs((int) attempts.delayMs())
        .setGivenUp(attempts.givenUp())
        .setCrashes(failure.crashes())
        .setOnTrial(failure.onTrial())
        .build();
  }

  private static Wire.Retry retry(FailureState.Retry retry) {
    return Wire.Retry.newBuilder()
        .setLetter(event(retry.letter()))
        .setEvent(event(retry.event()))
        .setBucket(retry.bucket())
        .setTimeMs(retry.timeMs())
        .build();
  }

  private static Wire.EventRef event(EventRef event) {
    return Wire.EventRef.newBuilder()
        .setStream(ValueEncoder.stream(event.stream()))
        .setNumber(event.number())
        .build();
  }

  private static List<Long> distances(Ranges ranges) {
    List<Long> distances = new ArrayList<>(2 * ranges.size());
    for (int i = 0; i < ranges.size(); i++) {
      distances.add(ranges.first(i) - (i == 0 ? 0 : ranges.last(i - 1)));
      distances.add(ranges.last(i) - ranges.first(i));
    }
    return distances;
  }
}
