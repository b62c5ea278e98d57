package io.kaiku.streams.bus;

import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Two replicas run with the same key and connect to one seed. */
@Tag("system")
@ResourceLock(CapturedLog.LOCK)
class DuplicateKeyTest {
  private static final Identity SHARED = Identity.ed25519(Bytes.fromHex("07".repeat(32)));

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void duplicateIsReportedAndEventsFlowAfterOneReplicaExits(boolean firstExits) {
    try (CapturedLog log = new CapturedLog();
        EventBus seed = EventBus.builder().listen("127.0.0.1:0").startBlocking();
        EventBus first = replica(seed)) {
      Set<String> atSeed = subscribe(seed);
      Set<String> atFirst = subscribe(first);
      Wait.value(topic(first).ready(1, Wait.TIMEOUT));
      try (EventBus second = replica(seed)) {
        Set<String> atSecond = subscribe(second);
        log.awaitLine(SHARED.peerId().toString(), "another process is using the key of this peer");
        log.awaitLine(SHARED.peerId().toString(), "two processes are using the same key");

        (firstExits ? first : second).close();

        awaitDelivery(seed, "from the seed", firstExits ? atSecond : atFirst);
        awaitDelivery(firstExits ? second : first, "from the replica", atSeed);
      }
    }
  }

  private static EventBus replica(EventBus seed) {
    EventBusBuilder builder = EventBus.builder().listen().seeds(TestBuses.hostAndPort(seed));
    builder.peer().identity(SHARED);
    return builder.startBlocking();
  }

  private static EventTopic<String> topic(EventBus bus) {
    return bus.topic("orders", Codec.utf8());
  }

  private static Set<String> subscribe(EventBus bus) {
    Set<String> received = ConcurrentHashMap.newKeySet();
    topic(bus).subscribe(event -> received.add(event.value()));
    return received;
  }

  /** Publishes repeatedly, because events are lost until the link has recovered. */
  private static void awaitDelivery(EventBus publisher, String text, Set<String> received) {
    Wait.until(
        "delivery of the event " + text,
        () -> {
          Wait.value(topic(publisher).publish(text).handle((published, failure) -> text));
          return received.contains(text);
        });
  }
}
