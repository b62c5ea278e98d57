package io.kaiku.durable.core.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.BucketOffsets;
import io.kaiku.durable.core.rpc.BucketState;
import io.kaiku.durable.core.rpc.DurableMessage.Progress;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.FailedEvent;
import io.kaiku.durable.core.rpc.FailureState;
import io.kaiku.durable.core.rpc.Generation;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.SimPeer;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/**
 * Pins the stored form of events that are finished beyond an offset, and of version 1 of the
 * failure state. Stores hold these bytes, so every later release must read them.
 */
class FailureStateVectors {
  /** Keys and values in turn, separated by empty lines. */
  private static final String STORED =
      """
      050762696c6c696e670365706f6368206f66206576656e74732e0024080112200000000000000000000000000000
      000000000000000000000000000000000001

      0a0762696c6c696e67120d08011002190300000000000000228a010a3665706f6368206f66206576656e74732e00
      24080112200000000000000000000000000000000000000000000000000000000000000001100a1a405a5a5a5a5a
      5a5a005a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a
      5a5a5a5a5a5a5a5a5a5a5a5a5a220c080712040c07024518642003

      090762696c6c696e67

      0a0762696c6c696e67120d080110021903000000000000002a890208011284020807100518062001325a0a3a0a36
      65706f6368206f66206576656e74732e002408011220000000000000000000000000000000000000000000000000
      0000000000000001100b10e8071a076bc3a47566657228d00f30043a066c6f636b656440b817480132490a3a0a36
      65706f6368206f66206576656e74732e002408011220000000000000000000000000000000000000000000000000
      0000000000000001101410e9071a016228d10f5002580132530a3a0a3665706f6368206f66206576656e74732e00
      2408011220000000000000000000000000000000000000000000000000000000000000000110041084071a016320
      0128d20f30013a05616761696e40ba17

      094062696c6c696e67

      0a0762696c6c696e67120d080110021903000000000000002a8c020801120a083f10081809200128011a3a0a3665
      706f6368206f66206576656e74732e00240801122000000000000000000000000000000000000000000000000000
      00000000000001100b227d0a3a0a3665706f6368206f66206c657474657273002408011220000000000000000000
      00000000000000000000000000000000000000000000021003123a0a3665706f6368206f66206576656e74732e00
      24080112200000000000000000000000000000000000000000000000000000000000000001100418072084072a41
      0a3665706f6368206f66206c65747465727300240801122000000000000000000000000000000000000000000000
      0000000000000000000212040101030018b607
      """;

  private static final Generation GENERATION = new Generation(1, 2, 3);
  private static final StreamId EVENTS =
      new StreamId("orders", SimPeer.numbered(1), Bytes.utf8("epoch of events."));
  private static final StreamId LETTERS =
      new StreamId("orders.dead", SimPeer.numbered(2), Bytes.utf8("epoch of letters"));

  private final TopicStore store = new HostFixture().store.topic("orders");

  @Test
  void readsTheSample() {
    sample().forEach(store::put);

    var saved = new SavedState("orders", store);

    assertThat(saved.progress).containsExactly(position());
    assertThat(saved.failures).containsExactlyElementsOf(parts());
  }

  @Test
  void writesTheSample() {
    SavedState.putProgress(store, position());
    parts()
        .forEach(part -> SavedState.putFailures(store, "billing", part.index(), part.progress()));

    assertThat(store.state()).isEqualTo(sample());
  }

  private static Map<Bytes, Bytes> sample() {
    Iterator<Bytes> items =
        Arrays.stream(STORED.split("\n\n"))
            .map(hex -> Bytes.wrap(HexFormat.of().parseHex(hex.replace("\n", ""))))
            .iterator();
    var entries = new LinkedHashMap<Bytes, Bytes>();
    while (items.hasNext()) {
      entries.put(items.next(), items.next());
    }
    return entries;
  }

  private static Progress position() {
    var ahead = new BucketOffsets.Ahead(Ranges.of(12, 19).union(Ranges.of(21, 90)), 100, 3);
    BucketOffsets offsets =
        BucketOffsets.of(bucket -> bucket == 7 ? 10 : 100).withAhead(Map.of(7, ahead));
    return new Progress("billing", GENERATION, 0, Map.of(EVENTS, offsets));
  }

  private static List<SavedState.FailurePart> parts() {
    var failing =
        new BucketState(
            7,
            5,
            6,
            true,
            false,
            List.of(
                new FailedEvent(
                    event(11),
                    1_000,
                    "käufer",
                    false,
                    2_000,
                    new FailedEvent.Attempts(4, "locked", 3_000, 0, true),
                    0,
                    false),
                new FailedEvent(
                    event(20), 1_001, "b", false, 2_001, FailedEvent.Attempts.NONE, 2, true),
                new FailedEvent(
                    event(4),
                    900,
                    "c",
                    true,
                    2_002,
                    new FailedEvent.Attempts(1, "again", 3_002, 0, false),
                    0,
                    false)));
    var rest =
        new FailureState(
            List.of(new BucketState(63, 8, 9, true, true, List.of())),
            List.of(event(11)),
            List.of(new FailureState.Retry(new EventRef(LETTERS, 3), event(4), 7, 900)),
            List.of(
                new FailureState.Resolved(LETTERS, Ranges.of(1, 2).union(Ranges.of(5, 5)), 950)));
    return List.of(part(7, FailureState.ofBuckets(List.of(failing))), part(64, rest));
  }

  private static SavedState.FailurePart part(int index, FailureState state) {
    return new SavedState.FailurePart(
        index, new Progress("billing", GENERATION, 0, Map.of(), state));
  }

  private static EventRef event(long number) {
    return new EventRef(EVENTS, number);
  }
}
