package io.kaiku.kademlia.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.simkit.SimPeer;
import java.util.List;
import org.junit.jupiter.api.Test;

class DatastoreEntryTest {
  private static final Bytes KEY = Bytes.utf8("k");

  private static Contact contact(int number) {
    return new Contact(SimPeer.numbered(number), List.of(Multiaddr.of("/ip4/192.0.2.1/tcp/1")));
  }

  @Test
  void entriesRoundTripAndHaveDistinctKeys() throws MalformedException {
    var entries =
        List.of(
            DatastoreEntry.ofServer(contact(1)),
            new DatastoreEntry(KademliaMessage.put(KEY, Bytes.utf8("v")), 7),
            new DatastoreEntry(KademliaMessage.provide(KEY, contact(1)), 8),
            new DatastoreEntry(KademliaMessage.provide(KEY, contact(2)), 9));

    for (var entry : entries) {
      assertThat(DatastoreEntry.decode(entry.encoded())).isEqualTo(entry);
    }
    assertThat(entries).extracting(DatastoreEntry::key).doesNotHaveDuplicates();
  }

  @Test
  void keepsTheFormatOfExistingDataDirectories() {
    var entry = new DatastoreEntry(KademliaMessage.put(KEY, Bytes.utf8("v")), 7);

    assertThat(entry.key()).isEqualTo(Bytes.utf8("PUT_VALUE\u0001k"));
    assertThat(entry.encoded().hex()).startsWith("0000000000000007" + "080012016b");
  }

  @Test
  void rejectsATruncatedEntry() {
    assertThatThrownBy(() -> DatastoreEntry.decode(Bytes.fromHex("0000")))
        .isInstanceOf(MalformedException.class);
  }
}
