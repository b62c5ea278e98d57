package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.is;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.records.RecordEntry;
import io.kaiku.records.RecordGrant;
import io.kaiku.records.RecordId;
import io.kaiku.records.Records;
import io.kaiku.streams.Peer;
import java.time.Duration;
import java.util.List;

/** Tests shared records with a client on go-libp2p, which verifies and signs their envelopes. */
final class SharedRecordCases {
  private static final String NAME = "interop";
  private static final String OUR_VALUE = "written by Kaiku";
  private static final String THEIR_VALUE = "written by Go";

  private SharedRecordCases() {}

  static String goClient() {
    try (Peer server =
            Peer.builder()
                .listen(PeerProcess.LOCAL)
                .dhtServer()
                .protocol(Records.protocol())
                .startBlocking();
        Peer writer =
            Peer.builder()
                .listen()
                .seeds(server.addresses().getFirst().toString())
                .dhtClient()
                .protocol(Records.protocol())
                .startBlocking()) {
      RecordGrant grant = Records.of(server).grant(NAME, 7, writer.id(), Duration.ofHours(1));
      Records records = Records.of(writer);
      RecordEntry ours =
          records.writer(grant).write(OUR_VALUE).toCompletableFuture().join().entry();
      String directory = Interop.deploy().resolve("interop/go").toString();
      try (var go =
          PeerProcess.start(
              "go records",
              List.of("go", "-C", directory, "run", "-trimpath", "./records"),
              server.addresses().getFirst().toString(),
              grant.record().toString(),
              THEIR_VALUE)) {
        JsonNode verified = go.await("our entry", is("entry"));
        if (verified.path("slot").asInt() != ours.slot()
            || verified.path("timestampMs").asLong() != ours.timestamp().toEpochMilli()
            || !verified.path("writer").asText().equals(writer.id().toString())
            || !verified.path("value").asText().equals(OUR_VALUE)) {
          throw go.failed("has read another entry than " + ours);
        }
        String theirId = go.await("its own record", is("written")).path("record").asText();
        go.awaitSuccess();
        var theirs = records.read(RecordId.parse(theirId)).toCompletableFuture().join();
        if (!theirs.entries().stream()
            .map(RecordEntry::text)
            .toList()
            .equals(List.of(THEIR_VALUE))) {
          throw new InteropException("the entry that Go has stored is missing from " + theirs);
        }
      }
      return "go-libp2p verified our grant and entry, and we verified its own";
    }
  }
}
