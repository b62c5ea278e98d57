package io.kaiku.durable.core.rpc;

import com.google.protobuf.ByteString;
import io.kaiku.durable.core.rpc.DurableMessage.Progress;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Converts the values that keepers exchange and store from protobuf, and checks their ranges. */
public final class ValueDecoder {

  /** The limit of all numbers and times, which keeps their sums from overflowing. */
  private static final long MAX_NUMBER = 2 * Batch.MAX_NUMBER;

  private final String topic;

  /** Creates a decoder for the values of a topic. */
  public ValueDecoder(String topic) {
    this.topic = topic;
  }

  public static Manifest manifest(Wire.Manifest wire) throws MalformedException {
    try {
      return new Manifest(
          number(wire.getVersion()),
          keepers(wire.getKeepersList()),
          peers(wire.getRetiredList()),
          wire.getCopies(),
          wire.getDataCentres(),
          retention(wire),
          access(wire),
          wire.getTopicId(),
          TopicSite.fromWire(wire.getSite()));
    } catch (IllegalArgumentException e) {
      throw new MalformedException("a manifest is invalid: " + e.getMessage(), e);
    }
  }

  static Manifest.Retention retention(Wire.Manifest wire) {
    return new Manifest.Retention(
        wire.getMaxAgeMs(),
        wire.getMaxBytes(),
        wire.getDiscardsOldest(),
        wire.getMaxEventsPerPublisher(),
        wire.hasTable() ? TableRules.fromWire(wire.getTable()) : null);
  }

  static Manifest.Access access(Wire.Manifest wire) throws MalformedException {
    return new Manifest.Access(
        wire.hasPublishers() ? peers(wire.getPublishers().getPeersList()) : null,
        wire.hasReaders() ? peers(wire.getReaders().getPeersList()) : null,
        wire.hasManagers() ? peers(wire.getManagers().getPeersList()) : null);
  }

  static SequencedMap<PeerId, String> keepers(List<Wire.Keeper> wire) throws MalformedException {
    SequencedMap<PeerId, String> keepers = new LinkedHashMap<>();
    for (Wire.Keeper keeper : wire) {
      keepers.put(peer(keeper.getPeer()), keeper.getDataCentre());
    }
    return keepers;
  }

  public static PeerId peer(ByteString wire) throws MalformedException {
    return PeerId.fromBytes(ProtoBytes.fromByteString(wire));
  }

  public static List<PeerId> peers(List<ByteString> wire) throws MalformedException {
    return each(wire, ValueDecoder::peer);
  }

  static <E extends Enum<E>> Optional<E> constant(Class<E> type, String name) {
    return Stream.of(type.getEnumConstants())
        .filter(value -> value.name().equals(name))
        .findFirst();
  }

  DurableMessage.Want want(Wire.Want wire) throws MalformedException {
    return new DurableMessage.Want(
        stream(wire.getStream()), Math.max(1, number(wire.getFirst())), number(wire.getLast()));
  }

  static DurableMessage.Claim claim(Wire.Claim wire) throws MalformedException {
    return new DurableMessage.Claim(wire.getBuckets(), number(wire.getToken()), wire.getRenewal());
  }

  public StreamState streamState(Wire.StreamState wire) throws MalformedException {
    return new StreamState(
        stream(wire.getStream()),
        ranges(wire.getHeldList()),
        ranges(wire.getGoneList()),
        number(wire.getStable()),
        number(wire.getLastMs()),
        wire.hasDuplicates()
            ? DuplicateIndex.fromWire(wire.getDuplicates())
            : DuplicateIndex.EMPTY);
  }

  public Definition definition(Wire.Definition wire) throws MalformedException {
    return new Definition(
        wire.getName(),
        generation(wire.getGeneration()),
        wire.getDeleted(),
        List.copyOf(wire.getSubjectsList()),
        position(wire.getStartList()),
        ProtoBytes.fromByteString(wire.getKey()),
        new Definition.Options(
            number(wire.getOptionsRevision()),
            wire.getOptions(),
            new OriginFilter(wire.getOrigins()),
            number(wire.getSubjectsChangedMs())));
  }

  public Progress progress(Wire.Progress wire) throws MalformedException {
    Map<StreamId, BucketOffsets> offsets = new LinkedHashMap<>();
    for (Wire.Offsets entry : wire.getOffsetsList()) {
      offsets.put(stream(entry.getStream()), offsets(entry).withAhead(ahead(entry.getAheadList())));
    }
    return new Progress(
        wire.getName(),
        generation(wire.getGeneration()),
        number(wire.getUsedMs()),
        offsets,
        failures(wire.getFailures()));
  }

  /** Validates a report, and clamps its counts. */
  Wire.Report report(Wire.Report wire) throws MalformedException {
    number(wire.getOldestMs());
    number(wire.getLastOffset());
    for (Wire.SiteReport site : wire.getSitesList()) {
      number(site.getOldestMs());
    }
    var valid = wire.toBuilder().clearSubscriptions();
    for (Wire.SubscriptionReport one : wire.getSubscriptionsList()) {
      number(one.getOldestMs());
      valid.addSubscriptions(one.toBuilder().setDetails(details(one.getDetails())));
    }
    return valid.build();
  }

  private Wire.SubscriptionDetails details(Wire.SubscriptionDetails wire)
      throws MalformedException {
    var valid = wire.toBuilder().clearMembers().clearBlocked();
    valid.setBlockedTotal(count(wire.getBlockedTotal())).setRetries(count(wire.getRetries()));
    for (Wire.MemberReport one : wire.getMembersList()) {
      valid.addMembers(
          SubscriptionDetails.member(
              one.getId(), peer(one.getPeer()), count(one.getBuckets()), load(one.getLoad())));
    }
    for (Wire.BlockedReport one : wire.getBlockedList()) {
      valid.addBlocked(SubscriptionDetails.blocked(failure(one.getFailure()), one.getMember()));
    }
    return valid.build();
  }

  /** Omits the limits that a later release has added. */
  static List<Limit.Usage> usage(List<Wire.Usage> wire) {
    List<Limit.Usage> known = new ArrayList<>();
    for (Wire.Usage usage : wire) {
      for (Limit limit : Limit.values()) {
        if (Refusal.codeOf(limit.refusal()) == usage.getLimit()) {
          known.add(new Limit.Usage(limit, usage.getUsed(), usage.getMax(), usage.getHolder()));
        }
      }
    }
    return List.copyOf(known);
  }

  Map<StreamId, Long> position(List<Wire.Offsets> wire) throws MalformedException {
    Map<StreamId, Long> position = new LinkedHashMap<>();
    for (Wire.Offsets entry : wire) {
      position.put(stream(entry.getStream()), number(entry.getLowest()));
    }
    return position;
  }

  public StreamId stream(ByteString wire) throws MalformedException {
    Bytes bytes = ProtoBytes.fromByteString(wire);
    if (bytes.size() <= StreamId.EPOCH_BYTES) {
      throw new MalformedException("a stream id has no author");
    }
    return new StreamId(
        topic,
        PeerId.fromBytes(bytes.slice(StreamId.EPOCH_BYTES).compact()),
        bytes.slice(0, StreamId.EPOCH_BYTES).compact());
  }

  static Ranges ranges(List<Long> bounds) throws MalformedException {
    if (bounds.size() % 2 != 0
        || bounds.size() > 2 * StreamState.MAX_INTERVALS
        || bounds.contains(0L)) {
      throw new MalformedException("a set of events is malformed or has too many intervals");
    }
    Ranges ranges = Ranges.EMPTY;
    for (int i = 0; i < bounds.size(); i += 2) {
      ranges = ranges.union(Ranges.of(number(bounds.get(i)), number(bounds.get(i + 1))));
    }
    return ranges;
  }

  private static BucketOffsets offsets(Wire.Offsets wire) throws MalformedException {
    long lowest = number(wire.getLowest());
    if (wire.getDistancesCount() == 0) {
      return BucketOffsets.of(lowest);
    }
    if (wire.getDistancesCount() != BucketOffsets.BUCKETS) {
      throw new MalformedException("a position has " + wire.getDistancesCount() + " buckets");
    }
    List<Long> offsets =
        each(wire.getDistancesList(), distance -> number(lowest + number(distance)));
    return BucketOffsets.of(offsets::get);
  }

  private static Generation generation(Wire.Generation wire) throws MalformedException {
    return new Generation(number(wire.getChanges()), number(wire.getCreatedMs()), wire.getNonce());
  }

  /** Returns null for a state that is absent, or has another version. */
  private @Nullable FailureState failures(Wire.FailureState wire) throws MalformedException {
    if (wire.getVersion() != FailureState.VERSION) {
      return null;
    }
    return new FailureState(
        each(wire.getBucketsList(), this::bucketState),
        each(wire.getSkipsList(), this::event),
        each(wire.getRetriesList(), this::retry),
        each(
            wire.getResolvedList(),
            some ->
                new FailureState.Resolved(
                    letters().stream(some.getStream()),
                    fromDistances(some.getLettersList()),
                    number(some.getTimeMs()))));
  }

  private static Map<Integer, BucketOffsets.Ahead> ahead(List<Wire.Ahead> wire)
      throws MalformedException {
    Map<Integer, BucketOffsets.Ahead> ahead = new HashMap<>();
    for (Wire.Ahead one : wire) {
      ahead.put(
          bucket(one.getBucket()),
          new BucketOffsets.Ahead(
              fromDistances(one.getFinishedList()),
              number(one.getScanned()),
              number(one.getUnhandled())));
    }
    return ahead;
  }

  static SubscriptionDetails.Load load(Wire.Load wire) {
    return new SubscriptionDetails.Load(
        wire.getDataCentre(),
        count(wire.getConcurrency()),
        count(wire.getRunning()),
        count(wire.getQueued()),
        wire.getStuck());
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
        event(wire.getEvent()),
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

  private ValueDecoder letters() {
    return new ValueDecoder(DeadLetterRecord.topicFor(topic));
  }

  FailureState.Retry retry(Wire.Retry wire) throws MalformedException {
    return new FailureState.Retry(
        letters().event(wire.getLetter()),
        event(wire.getEvent()),
        bucket(wire.getBucket()),
        number(wire.getTimeMs()));
  }

  EventRef event(Wire.EventRef wire) throws MalformedException {
    return new EventRef(stream(wire.getStream()), Math.max(1, number(wire.getNumber())));
  }

  private static Ranges fromDistances(List<Long> distances) throws MalformedException {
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

  static long number(long value) throws MalformedException {
    if (value < 0 || value > MAX_NUMBER) {
      throw new MalformedException("a number or a time is out of range");
    }
    return value;
  }

  /** Decodes one value. */
  public interface Conversion<W, V> {
    V apply(W wire) throws MalformedException;
  }

  public static <W, V> List<V> each(List<W> wire, Conversion<W, V> conversion)
      throws MalformedException {
    List<V> values = new ArrayList<>(wire.size());
    for (W one : wire) {
      values.add(conversion.apply(one));
    }
    return Collections.unmodifiableList(values);
  }
}
