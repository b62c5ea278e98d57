package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.streams.hostile.harness.HardeningFixture;
import io.kaiku.streams.hostile.harness.HostilePeer;
import io.kaiku.streams.hostile.harness.HostileStream;
import io.kaiku.streams.hostile.harness.KamonCounters;
import io.kaiku.streams.hostile.harness.RawProtobuf;
import java.io.IOException;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Kademlia against a hostile peer. */
@Tag("system")
@Isolated("reads the memory use or the incident counters of the process")
class DhtHardeningTest {
  private static final int VIOLATION = (int) ErrorCode.PROTOCOL_VIOLATION.value();
  private static final String KAD = "/kaiku/kad/1.0.0";

  private static final int TYPE = 1;
  private static final int KEY = 2;
  private static final int RECORD = 3;
  private static final int PROVIDER = 9;

  private static final int PUT_VALUE = 0;
  private static final int GET_VALUE = 1;
  private static final int ADD_PROVIDER = 2;
  private static final int GET_PROVIDERS = 3;
  private static final int FIND_NODE = 4;

  @AutoClose private static HardeningFixture fixture;

  @BeforeAll
  static void start() {
    fixture =
        HardeningFixture.start(
            HardeningFixture.NO_TIMEOUTS + "kaiku.dht { mode = server, open-namespaces = [text] }");
  }

  private static RawProtobuf request(int type, String key) {
    return RawProtobuf.message().number(TYPE, type).text(KEY, key);
  }

  private static HostileStream send(HostilePeer malformed, RawProtobuf message) throws IOException {
    return malformed.open(KAD).write(RawProtobuf.delimited(message.toArray()));
  }

  /** The messages are oversized, have no key, or have an unknown type. */
  @Test
  void malformedMessagesResetTheSubstream() throws IOException {
    KamonCounters counters = fixture.newCounters();
    RawProtobuf[] malformed = {
      request(FIND_NODE, ""),
      request(FIND_NODE, "x".repeat(4_096)),
      request(FIND_NODE, "x".repeat(70_000)),
      request(6, "x"),
      request(-1, "x"),
      request(GET_VALUE, "x").message(RECORD, RawProtobuf.message().text(1, "another key"))
    };
    for (RawProtobuf message : malformed) {
      try (HostilePeer peer = fixture.connectAttacker()) {
        assertThat(send(peer, message).awaitReset()).isEqualTo(VIOLATION);
        HardeningFixture.assertPingWorks(peer);
      }
    }
    counters.awaitIncrement("requests.failed");
    fixture.assertAcceptsNewPeer();
  }

  /** The values have an unknown namespace, or do not match their key. */
  @Test
  void invalidValuesAreNotStored() throws IOException {
    KamonCounters counters = fixture.newCounters();
    for (String key : new String[] {"/other/a", "a", "/pk/a"}) {
      try (HostilePeer peer = fixture.connectAttacker()) {
        RawProtobuf record = RawProtobuf.message().text(1, key).text(2, "value");
        assertThat(send(peer, request(PUT_VALUE, key).message(RECORD, record)).readToEnd())
            .isEmpty();

        byte[] response = send(peer, request(GET_VALUE, key)).readDelimited();
        assertThat(RawProtobuf.fields(response, RECORD)).isEmpty();
      }
    }
    counters.awaitIncrements("dht.refused", 3);
  }

  @Test
  void peerCannotAnnounceAnotherProvider() throws IOException {
    KamonCounters counters = fixture.newCounters();
    try (HostilePeer peer = fixture.connectAttacker()) {
      RawProtobuf bystander =
          RawProtobuf.message().bytes(1, fixture.bystander.id().bytes().toArray());
      byte[] next = RawProtobuf.delimited(request(GET_PROVIDERS, "song").toArray());
      HostileStream stream = send(peer, request(ADD_PROVIDER, "song").message(PROVIDER, bystander));

      byte[] response = stream.write(next).readDelimited(); // ADD_PROVIDER has no response.
      assertThat(RawProtobuf.fields(response, PROVIDER)).isEmpty();
    }
    counters.awaitIncrements("dht.refused", 1);
  }
}
