package io.kaiku.durable.core.keeper;

import static io.kaiku.durable.core.keeper.HostFixture.DAY_MS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Claim;
import io.kaiku.durable.core.rpc.DurableMessage.Cursor;
import io.kaiku.durable.core.rpc.DurableMessage.Define;
import io.kaiku.durable.core.rpc.DurableMessage.Defined;
import io.kaiku.durable.core.rpc.DurableMessage.Grant;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.Read;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.core.rpc.Generation;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class KeeperLimitsTest {
  private static final PeerId CLIENT = SimPeer.numbered(1);
  private static final Generation FIRST = new Generation(1, 1, 1);
  private static final Manifest UNLIMITED = manifest(Long.MAX_VALUE, 0);

  private final HostFixture keeper = new HostFixture();
  private long requests;

  @Test
  void size() {
    keeper.start("orders", manifest(100_000, 0));
    assertAnnounced("size limit", i -> keeper.publish(CLIENT, 100));
  }

  @Test
  void eventsOfAPublisher() {
    keeper.start("orders", manifest(Long.MAX_VALUE, 100));
    assertThat(assertAnnounced("quota", i -> keeper.publish(CLIENT, 1))).isEqualTo(100);
    assertThat(keeper.publish(HostFixture.SELF, 1).refusal()).isNull();
  }

  @Test
  void subscriptions() {
    keeper.start("orders", UNLIMITED);
    assertThat(assertAnnounced("too many subscriptions", i -> create("s" + i))).isEqualTo(1_024);

    delete("s0");
    keeper.advance(1_000);
    assertThat(keeper.status().refusal()).isNull();
    assertThat(create("next")).isInstanceOf(Defined.class);
  }

  @Test
  @Tag("long")
  void namesOfSubscriptions() {
    keeper.start("orders", UNLIMITED);
    assertThat(assertAnnounced("too many names", i -> delete("s" + i))).isEqualTo(16_384);
  }

  @Test
  void readersOfOnePeer() {
    keeper.start("orders", UNLIMITED);
    var first =
        (Page) keeper.request(CLIENT, new Read(1, 1, 0, false, Cursor.START, List.of(), 0, 0));
    for (int reader = 1; reader <= 1_025; reader++) {
      var read = new Read(reader, 2, 0, false, first.changes().cursor(), List.of(), 2_000, 0);
      assertThat(keeper.send(CLIENT, read)).isEmpty();
    }

    assertThat(keeper.status().refusal()).isEqualTo(Refusal.READER_LIMIT);
    assertThat(keeper.advance(2_000)).hasSize(1_024).hasOnlyElementsOfType(Page.class);
    assertThat(keeper.status().refusal()).isNull();
  }

  @Test
  void consumers() {
    keeper.start("orders", UNLIMITED);
    create("billing");
    for (int member = 1; member <= 256; member++) {
      assertThat(heartbeat(member, List.of(), Map.of())).isInstanceOf(Grant.class);
    }

    Refusal refusal = refusalIn(heartbeat(257, List.of(), Map.of()));
    assertThat(refusal.text()).contains("too many consumers");
    assertThat(keeper.status().refusal()).isEqualTo(refusal);
    keeper.advance(2 * Leases.DURATION_MS);
    assertThat(keeper.status().refusal()).isNull();
  }

  @Test
  void aSubscriptionIsRefusedWhileTheOthersStillHaveRoomForTheirPositions() {
    keeper.start("orders", UNLIMITED);
    Map<StreamId, BucketOffsets> position = new LinkedHashMap<>();
    for (int start = 0; start < 1_000; start++) {
      var stream =
          new StreamId("orders", SimPeer.numbered(100 + start), Bytes.utf8("epoch of events."));
      keeper.store.topic("orders").append(new StoredBatch(stream, 1, 1, 1, Bytes.EMPTY));
      position.put(stream, BucketOffsets.of(1));
    }
    keeper.start("orders", UNLIMITED);
    create("billing");

    int others = assertAnnounced("another subscription", i -> create("sub" + (1_000 + i)));

    TopicStore store = keeper.store.topic("orders");
    long before = store.stateBytes();
    heartbeat(1, List.of(), position);
    long positionBytes = store.stateBytes() - before;
    assertThat(before + (others + 1) * positionBytes).isBetween(48L << 20, 64L << 20);
  }

  @Test
  void aFullDiskEndsNoLeaseAndBeginsNone() {
    keeper.start("orders", UNLIMITED);
    create("billing");
    Map<StreamId, BucketOffsets> position = positionAfterNewStream();
    heartbeat(1, List.of(new Claim(1, 1, false)), Map.of());
    keeper.disk.capacity(0);

    var newcomer = (Grant) heartbeat(2, List.of(new Claim(2, 2, false)), Map.of());
    var owner = (Grant) heartbeat(1, List.of(new Claim(1, 1, true)), position);

    assertThat(newcomer.leases().granted()).isZero();
    assertThat(owner.leases().granted()).isEqualTo(1);
    assertThat(owner.commitRefusal()).isEqualTo(Refusal.DISK_FULL);
  }

  @Test
  void deadLettersHaveAQuotaOfTheirOwn() {
    keeper.start("orders.dead", manifest(Long.MAX_VALUE, 10).forDeadLetters());
    assertThat(500 * assertAnnounced("dead letters", i -> keeper.publish(CLIENT, 500)))
        .isEqualTo(100_000);
  }

  /**
   * Repeats a request until it is refused, checks that the keeper has warned before and after that,
   * and returns how many were accepted.
   */
  private int assertAnnounced(String cause, IntFunction<DurableMessage> request) {
    int accepted = 0;
    int warnedAt = 0;
    int nextTick = 0;
    Refusal refusal;
    while ((refusal = refusalIn(request.apply(accepted))) == null) {
      if (++accepted > nextTick && warnedAt == 0) {
        nextTick = accepted + accepted / 16;
        keeper.advance(10_000);
        warnedAt = keeper.warnings.isEmpty() ? 0 : accepted;
      }
    }
    keeper.advance(10_000);
    keeper.advance(10_000);
    assertThat(refusal.text()).contains(cause);
    assertThat(keeper.status().refusal()).isEqualTo(refusal);
    assertThat(100 * warnedAt / accepted).isBetween(79, 86);
    assertThat(keeper.warnings).hasSize(2).last().asString().contains("100 %");
    return accepted;
  }

  private static @Nullable Refusal refusalIn(DurableMessage response) {
    return switch (response) {
      case Ack ack -> ack.refusal();
      case Refused refused -> refused.refusal();
      default -> null;
    };
  }

  private static Manifest manifest(long maxBytes, long quota) {
    return HostFixture.manifest(1, new Manifest.Retention(DAY_MS, maxBytes, false, quota));
  }

  private Map<StreamId, BucketOffsets> positionAfterNewStream() {
    keeper.publish(CLIENT, 1);
    return Map.of(keeper.store.topic("orders").streams().getFirst(), BucketOffsets.of(1));
  }

  private DurableMessage create(String name) {
    return define(name, FIRST, false);
  }

  private DurableMessage delete(String name) {
    return define(name, new Generation(2, 1, 1), true);
  }

  private DurableMessage define(String name, Generation generation, boolean deleted) {
    var definition =
        new Definition(
            name, generation, deleted, List.of(), Map.of(), Bytes.EMPTY, Definition.Options.NONE);
    return keeper.request(CLIENT, new Define(1, 1, definition));
  }

  private DurableMessage heartbeat(
      long member, List<Claim> claims, Map<StreamId, BucketOffsets> offsets) {
    return keeper.request(
        CLIENT,
        new Heartbeat(
            member,
            ++requests,
            "billing",
            FIRST,
            true,
            true,
            claims,
            offsets,
            null,
            null,
            SubscriptionDetails.Load.UNKNOWN,
            0));
  }
}
