package io.kaiku.durable.core.rpc;

import com.google.protobuf.ByteString;
import io.kaiku.durable.core.rpc.DurableMessage.Progress;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Converts the values that keepers exchange and store to protobuf. */
public final class ValueEncoder {
  private ValueEncoder() {}

  public static Wire.Manifest manifest(Manifest manifest) {
    Wire.Manifest.Builder wire = rules(manifest.retention(), manifest.access());
    if (manifest.site().isReplicated()) {
      wire.setSite(manifest.site().toWire());
    }
    return wire.setVersion(manifest.version())
        .addAllKeepers(keepers(manifest.keepers()))
        .addAllRetired(peers(manifest.retired()))
        .setCopies(manifest.copies())
        .setDataCentres(manifest.dataCentres())
        .setTopicId(manifest.topicId())
        .build();
  }

  static Wire.Manifest.Builder rules(Manifest.Retention retention, Manifest.Access access) {
    var wire =
        Wire.Manifest.newBuilder()
            .setMaxAgeMs(retention.maxAgeMs())
            .setMaxBytes(retention.maxBytes())
            .setDiscardsOldest(retention.discardsOldest())
            .setMaxEventsPerPublisher(retention.maxEventsPerPublisher());
    setOptional(retention.table(), TableRules::toWire, wire::setTable);
    setList(access.publishers(), wire::setPublishers);
    setList(access.readers(), wire::setReaders);
    setList(access.managers(), wire::setManagers);
    return wire;
  }

  static List<Wire.Keeper> keepers(Map<PeerId, String> keepers) {
    return keepers.entrySet().stream()
        .map(
            keeper ->
                Wire.Keeper.newBuilder()
                    .setPeer(peer(keeper.getKey()))
                    .setDataCentre(keeper.getValue())
                    .build())
        .toList();
  }

  public static ByteString peer(PeerId peer) {
    return ProtoBytes.toByteString(peer.bytes());
  }

  static String problem(String text) {
    return text.substring(0, Math.min(text.length(), FieldSizes.PROBLEM_CHARS));
  }

  /** Sets a field, unless its value is null. */
  static <V, W> void setOptional(@Nullable V value, Function<V, W> encoder, Consumer<W> setter) {
    if (value != null) {
      setter.accept(encoder.apply(value));
    }
  }

  /** Sets an access list, unless it allows all peers. */
  public static void setList(@Nullable List<PeerId> list, Consumer<Wire.PeerList> setter) {
    if (list != null) {
      setter.accept(Wire.PeerList.newBuilder().addAllPeers(peers(list)).build());
    }
  }

  public static List<ByteString> peers(List<PeerId> peers) {
    return peers.stream().map(ValueEncoder::peer).toList();
  }

  public static Wire.StreamState streamState(StreamState state) {
    var wire = Wire.StreamState.newBuilder();
    if (!state.duplicates().equals(DuplicateIndex.EMPTY)) {
      wire.setDuplicates(state.duplicates().toWire());
    }
    return wire.setStream(stream(state.stream()))
        .addAllHeld(ranges(state.held()))
        .addAllGone(ranges(state.gone()))
        .setStable(state.stable())
        .setLastMs(state.lastMs())
        .build();
  }

  public static Wire.Definition definition(Definition definition) {
    return Wire.Definition.newBuilder()
        .setName(definition.name())
        .setGeneration(generation(definition.generation()))
        .setDeleted(definition.deleted())
        .addAllSubjects(definition.subjects())
        .addAllStart(position(definition.start()))
        .setKey(ProtoBytes.toByteString(definition.key()))
        .setOptions(definition.options().text())
        .setOptionsRevision(definition.options().revision())
        .setOrigins(definition.options().origins().text())
        .setSubjectsChangedMs(definition.options().subjectsChangedMs())
        .build();
  }

  public static Wire.Progress progress(Progress progress) {
    var wire =
        Wire.Progress.newBuilder()
            .setName(progress.name())
            .setGeneration(generation(progress.generation()))
            .setUsedMs(progress.usedMs());
    progress.offsets().forEach((stream, offsets) -> wire.addOffsets(offsets(stream, offsets)));
    setOptional(progress.failures(), ValueEncoder::failures, wire::setFailures);
    return wire.build();
  }

  static List<Wire.Offsets> position(Map<StreamId, Long> position) {
    return position.entrySet().stream()
        .map(entry -> offsets(entry.getKey(), BucketOffsets.of(entry.getValue())))
        .toList();
  }

  public static ByteString stream(StreamId stream) {
    return ProtoBytes.toByteString(stream.epoch().concat(stream.author().bytes()));
  }

  static List<Long> ranges(Ranges ranges) {
    return IntStream.range(0, ranges.size())
        .boxed()
        .flatMap(i -> Stream.of(ranges.first(i), ranges.last(i)))
        .toList();
  }

  private static Wire.Offsets offsets(StreamId stream, BucketOffsets offsets) {
    long lowest = offsets.lowest(-1);
    var wire = Wire.Offsets.newBuilder().setStream(stream(stream)).setLowest(lowest);
    for (int bucket = 0; !offsets.isUniform() && bucket < BucketOffsets.BUCKETS; bucket++) {
      wire.addDistances(offsets.get(bucket) - lowest);
    }
    offsets.forEachAhead((bucket, ahead) -> wire.addAhead(ahead(bucket, ahead)));
    return wire.build();
  }

  private static Wire.Generation generation(Generation generation) {
    return Wire.Generation.newBuilder()
        .setChanges(generation.changes())
        .setCreatedMs(generation.createdMs())
        .setNonce(generation.nonce())
        .build();
  }

  public static List<Wire.Usage> usage(List<Limit.Usage> usage) {
    return usage.stream()
        .map(
            one ->
                Wire.Usage.newBuilder()
                    .setLimit(Refusal.codeOf(one.limit().refusal()))
                    .setUsed(one.used())
                    .setMax(one.max())
                    .setHolder(one.holder())
                    .build())
        .toList();
  }

  private static Wire.FailureState failures(FailureState state) {
    var wire = Wire.FailureState.newBuilder().setVersion(FailureState.VERSION);
    state.buckets().forEach(bucket -> wire.addBuckets(bucket(bucket)));
    state.skips().forEach(skip -> wire.addSkips(event(skip)));
    state.retries().forEach(retry -> wire.addRetries(retry(retry)));
    for (FailureState.Resolved some : state.resolved()) {
      wire.addResolved(
          Wire.Resolved.newBuilder()
              .setStream(stream(some.stream()))
              .addAllLetters(distances(some.letters()))
              .setTimeMs(some.timeMs()));
    }
    return wire.build();
  }

  private static Wire.Ahead ahead(int bucket, BucketOffsets.Ahead ahead) {
    return Wire.Ahead.newBuilder()
        .setBucket(bucket)
        .addAllFinished(distances(ahead.finished()))
        .setScanned(ahead.scanned())
        .setUnhandled(ahead.unhandled())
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

  private static Wire.BucketState bucket(BucketState state) {
    return Wire.BucketState.newBuilder()
        .setBucket(state.bucket())
        .setToken(state.token())
        .setRevision(state.revision())
        .setOwned(state.owned())
        .setOnProbation(state.onProbation())
        .addAllFailures(state.failures().stream().map(ValueEncoder::failure).toList())
        .build();
  }

  static Wire.FailedEvent failure(FailedEvent failure) {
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

  static Wire.Retry retry(FailureState.Retry retry) {
    return Wire.Retry.newBuilder()
        .setLetter(event(retry.letter()))
        .setEvent(event(retry.event()))
        .setBucket(retry.bucket())
        .setTimeMs(retry.timeMs())
        .build();
  }

  static Wire.EventRef event(EventRef event) {
    return Wire.EventRef.newBuilder()
        .setStream(stream(event.stream()))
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
