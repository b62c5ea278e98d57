package io.kaiku.durable.core.rpc;

import com.google.protobuf.ByteString;
import io.kaiku.durable.core.rpc.DurableMessage.Progress;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Converts the values that keepers exchange and store to protobuf. */
public final class ValueEncoder {
  private ValueEncoder() {}

  public static Wire.Manifest manifest(Manifest manifest) {
    return rules(manifest.retention(), manifest.access())
        .setVersion(manifest.version())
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
    return Wire.StreamState.newBuilder()
        .setStream(stream(state.stream()))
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
        .build();
  }

  public static Wire.Progress progress(Progress progress) {
    var wire =
        Wire.Progress.newBuilder()
            .setName(progress.name())
            .setGeneration(generation(progress.generation()))
            .setUsedMs(progress.usedMs());
    progress.offsets().forEach((stream, offsets) -> wire.addOffsets(offsets(stream, offsets)));
    if (progress.failures() != null) {
      wire.setFailures(FailureEncoder.state(progress.failures()));
    }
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
    offsets.forEachAhead((bucket, ahead) -> wire.addAhead(FailureEncoder.ahead(bucket, ahead)));
    return wire.build();
  }

  private static Wire.Generation generation(Generation generation) {
    return Wire.Generation.newBuilder()
        .setChanges(generation.changes())
        .setCreatedMs(generation.createdMs())
        .setNonce(generation.nonce())
        .build();
  }

  private static Wire.Health health(KeeperStatus.Health health) {
    return Wire.Health.newBuilder()
        .setClockLeadMs(health.clockLeadMs())
        .setIgnoredVersion(health.ignoredVersion())
        .addAllUsage(usage(health.usage()))
        .build();
  }

  static List<Wire.Usage> usage(List<Limit.Usage> usage) {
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

  static Wire.Report report(KeeperStatus status) {
    var wire =
        Wire.Report.newBuilder()
            .setUpToDate(status.upToDate())
            .setBytes(status.bytes())
            .setStreams(status.streams())
            .setHeld(status.held())
            .setOldestMs(status.oldestMs())
            .setBehind(status.behind())
            .setUnavailable(status.unavailable())
            .setUnderReplicated(status.underReplicated())
            .setLastOffset(status.lastOffset())
            .setHealth(health(status.health()));
    for (KeeperStatus.Subscription subscription : status.subscriptions()) {
      wire.addSubscriptions(
          Wire.SubscriptionReport.newBuilder()
              .setName(subscription.name())
              .setMembers(subscription.members())
              .setLag(subscription.lag())
              .setOldestMs(subscription.oldestMs())
              .setStreams(subscription.streams())
              .setDetails(FailureEncoder.details(subscription.details())));
    }
    return wire.build();
  }
}
