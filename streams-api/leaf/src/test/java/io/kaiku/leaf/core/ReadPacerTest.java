package io.kaiku.leaf.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.DurableMessage.Changes;
import io.kaiku.durable.core.rpc.DurableMessage.Cursor;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.Read;
import io.kaiku.durable.core.rpc.DurableMessage.Want;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

class ReadPacerTest {
  private static final Want ALL =
      new Want(
          new StreamId(
              "commands",
              Identity.ed25519(Bytes.wrap(new byte[32])).peerId(),
              Bytes.wrap(new byte[StreamId.EPOCH_BYTES])),
          1,
          Batch.MAX_NUMBER);

  private final ReadPacer pacer = new ReadPacer();
  private long request;
  private long nowMs;

  @Test
  void pagesSettleAtWhatTheLinkCarriesInOneOrTwoSeconds() {
    for (int msPerEvent : new int[] {1, 125, 10, 8_000}) {
      long events = 0;
      for (int page = 0; page < 15; page++) {
        events = wanted(3);
        nowMs += events * msPerEvent;
        var changes = new Changes(Cursor.START, true, 0, List.of(), null);
        pacer.onPage(new Page(1, request, changes, List.of(), false), nowMs);
      }
      assertThat(events * msPerEvent).isBetween(1_000L, Math.max(2_500L, msPerEvent));
    }
  }

  @Test
  void aRequestThatTimesOutIsRepeatedWithFewerEvents() {
    assertThat(wanted(100)).isEqualTo(8);
    nowMs += 5_000;
    assertThat(wanted(100)).isEqualTo(4);
  }

  private long wanted(int streams) {
    var read =
        new Read(1, ++request, 0, false, Cursor.START, Collections.nCopies(streams, ALL), 0, 0);
    return pacer.limit(read, nowMs).wants().stream().mapToLong(Want::last).sum();
  }
}
