package io.kaiku.kademlia.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RecordStoreTest {
  private final RecordStore records =
      new RecordStore(new ValidatorRegistry(Map.of(), List.of("text")), 1_000_000);

  private static final PeerId PEER = SimPeer.numbered(1);

  private static Bytes key(int number) {
    return Bytes.utf8("/text/" + number);
  }

  @Test
  void evictsLeastRecentlyUsedValuesAtTheByteLimit() throws MalformedException {
    int many = (int) (RecordStore.MAX_BYTES / KademliaMessage.MAX_VALUE_BYTES) + 100;
    var value = Bytes.wrap(new byte[KademliaMessage.MAX_VALUE_BYTES]);
    for (int number = 0; number < many; number++) {
      records.put(key(number), value, PEER, 0);
      records.put(key(number), value, PEER, 0); // a duplicate uses no further space
      assertThat(records.value(key(0), 0)).as("a recently read value stays").isEqualTo(value);
    }

    assertThat(records.value(key(1), 0)).isNull();
    assertThat(records.value(key(many - 1), 0)).isEqualTo(value);
    assertThat(records.value(key(many - 1), RecordStore.VALUE_TTL_MS)).isNull();
  }

  @Test
  void rejectsAWorseValue() throws MalformedException {
    records.put(key(1), Bytes.utf8("b"), PEER, 0);
    assertThatThrownBy(() -> records.put(key(1), Bytes.utf8("a"), PEER, 0))
        .isInstanceOf(MalformedException.class);
    assertThat(records.value(key(1), 0)).isEqualTo(Bytes.utf8("b"));
  }

  @Test
  void limitsOnePeerToAQuarterOfTheCapacity() throws MalformedException {
    var small = new RecordStore(new ValidatorRegistry(Map.of(), List.of("text")), 400);
    for (int number = 0; number < 99; number++) {
      small.put(key(number), Bytes.utf8("a"), PEER, 0);
    }
    small.put(key(0), Bytes.utf8("b"), PEER, 0);
    assertThat(small.hasRoomFor(PEER)).isTrue();
    small.provide(key(0), new Contact(PEER, List.of()), 0);
    small.provide(key(0), new Contact(PEER, List.of()), 0);
    assertThat(small.hasRoomFor(PEER)).isFalse();
    assertThat(small.hasRoomFor(SimPeer.numbered(2))).isTrue();

    small.expire(RecordStore.PROVIDER_TTL_MS);
    assertThat(small.hasRoomFor(PEER)).isTrue();
  }

  @Test
  void boundsAndExpiresProviderRecords() {
    var addresses = Collections.nCopies(64, Multiaddr.of("/dns4/" + "a".repeat(60) + ".org/tcp/1"));
    for (int number = 0; number < 50_000; number++) {
      records.provide(key(number), new Contact(SimPeer.numbered(number), addresses), 0);
    }

    assertThat(records.providers(key(1), 0)).isEmpty();
    var last = records.providers(key(49_999), 0);
    assertThat(last).hasSize(1);
    assertThat(last.getFirst().addresses()).hasSize(RecordStore.MAX_ADDRESSES);
    assertThat(records.providers(key(49_999), RecordStore.ADDRESS_TTL_MS).getFirst().addresses())
        .isEmpty();
    assertThat(records.providers(key(49_999), RecordStore.PROVIDER_TTL_MS)).isEmpty();
  }
}
