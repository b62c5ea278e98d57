package io.kaiku.records.guide;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.records.RecordGrant;
import io.kaiku.records.RecordId;
import io.kaiku.records.RecordWriter;
import io.kaiku.records.Records;
import io.kaiku.records.SharedRecord;
import io.kaiku.streams.Peer;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** The example of the manual: two shops count their visitors in one record. */
class VisitorsTest {
  private static final String ADDRESS = "127.0.0.1:0";

  private static Peer server(String listen) {
    Peer server =
        Peer.builder().listen(listen).dhtServer().protocol(Records.protocol()).startBlocking();
    return server;
  }

  private static Peer client(String seed) {
    Peer peer =
        Peer.builder()
            .listen()
            .seeds(seed)
            .dhtClient()
            .protocol(Records.protocol())
            .startBlocking();
    return peer;
  }

  private static String grant(Peer owner, int slot, PeerId shop) {
    RecordGrant grant = Records.of(owner).grant("visitors", slot, shop, Duration.ofDays(30));
    String text = grant.text(); // kaiku-grant:1:…
    return text;
  }

  private static void count(Peer peer, String text) {
    RecordWriter writer = Records.of(peer).writer(RecordGrant.parse(text));
    writer.write("40").toCompletableFuture().join();
    writer.add(2).toCompletableFuture().join();
  }

  private static long total(Peer peer, PeerId ownerId) {
    RecordId id = RecordId.of(ownerId, "visitors");
    SharedRecord visitors = Records.of(peer).read(id).toCompletableFuture().join();
    long total = visitors.sum();
    return total;
  }

  @Test
  void twoShopsCountTogether() {
    try (Peer owner = server(ADDRESS);
        Peer north = client(owner.addresses().getFirst().toString());
        Peer south = client(owner.addresses().getFirst().toString())) {
      count(north, grant(owner, 0, north.id()));
      count(south, grant(owner, 1, south.id()));

      assertThat(total(north, owner.id())).isEqualTo(84);
    }
  }
}
