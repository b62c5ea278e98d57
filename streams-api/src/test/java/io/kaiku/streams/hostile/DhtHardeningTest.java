package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.streams.hostile.bad.HardeningFixture;
import io.kaiku.streams.hostile.bad.HostilePeer;
import io.kaiku.streams.hostile.bad.HostileStream;
import io.kaiku.streams.hostile.bad.KamonCounters;
import io.kaiku.streams.hostile.bad.RawProtobuf;
import java.io.IOException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Cases KA: Kademlia. */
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

  private static HardeningFixture scene;

  @BeforeAll
  static void start() {
    scene =
        HardeningFixture.start(
            HardeningFixture.NO_TIMEOUTS + "kaiku.dht { mode = server, open-namespaces = [text] }");
  }

  @AfterAll
  static void stop() {
    scene.close();
  }

  private static RawProtobuf about(int type, String key) {
    return RawProtobuf.message().number(TYPE, type).text(KEY, key);
  }

  private static HostileStream ask(HostilePeer bad, RawProtobuf question) throws IOException {
    return bad.open(KAD).write(RawProtobuf.delimited(question.toArray()));
  }

  /** KA1: messages that are too long, about nothing, or of no type. */
  @Test
  void ka1MessagesThatNobodySendsAreReset() throws IOException {
    KamonCounters counted = scene.counting();
    RawProtobuf[] bad = {
      about(FIND_NODE, ""),
      about(FIND_NODE, "x".repeat(4_096)),
      about(FIND_NODE, "x".repeat(70_000)),
      about(6, "x"),
      about(-1, "x"),
      about(GET_VALUE, "x").message(RECORD, RawProtobuf.message().text(1, "another key"))
    };
    for (RawProtobuf message : bad) {
      try (HostilePeer peer = scene.intruder()) {
        assertThat(ask(peer, message).awaitReset()).isEqualTo(VIOLATION);
        HardeningFixture.pings(peer);
      }
    }
    counted.rose("requests.failed");
    scene.welcomes();
  }

  /** KA2: values of unknown namespaces, or that do not belong to their key. */
  @Test
  void ka2WrongValuesAreNotStored() throws IOException {
    KamonCounters counted = scene.counting();
    for (String key : new String[] {"/other/a", "a", "/pk/a"}) {
      try (HostilePeer peer = scene.intruder()) {
        RawProtobuf record = RawProtobuf.message().text(1, key).text(2, "value");
        assertThat(ask(peer, about(PUT_VALUE, key).message(RECORD, record)).readToEnd()).isEmpty();

        byte[] answer = ask(peer, about(GET_VALUE, key)).readDelimited();
        assertThat(RawProtobuf.fields(answer, RECORD)).isEmpty();
      }
    }
    counted.roseBy("dht.refused", 3);
  }

  /** KA3: providers that others name. */
  @Test
  void ka3NobodyIsAProviderUnlessHeSaysSoHimself() throws IOException {
    KamonCounters counted = scene.counting();
    try (HostilePeer peer = scene.intruder()) {
      RawProtobuf friend = RawProtobuf.message().bytes(1, scene.friend.id().bytes().toArray());
      byte[] next = RawProtobuf.delimited(about(GET_PROVIDERS, "song").toArray());
      HostileStream asked = ask(peer, about(ADD_PROVIDER, "song").message(PROVIDER, friend));

      byte[] answer = asked.write(next).readDelimited(); // the first has none
      assertThat(RawProtobuf.fields(answer, PROVIDER)).isEmpty();
    }
    counted.roseBy("dht.refused", 1);
  }
}
