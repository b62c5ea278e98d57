package io.kaiku.gossipsub.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import org.junit.jupiter.api.Test;

class MessageCacheTest {
  private static final PeerId PEER = SimPeer.numbered(1);

  private static Bytes id(int number) {
    return Bytes.utf8("id " + number);
  }

  private static GossipMessage message(String topic, int number, int size) {
    return GossipMessage.unsigned(topic, Bytes.utf8(number + " " + "x".repeat(size)));
  }

  @Test
  void keepsMessagesForItsWindowsAndListsTheNewest() {
    var cache = new MessageCache(5, 1_000_000);
    for (int beat = 0; beat < 8; beat++) {
      cache.put(entry(id(beat), message(beat % 2 == 0 ? "even" : "odd", beat, 10)));
      cache.shift();
    }
    cache.put(entry(id(8), message("even", 8, 10)));
    assertThat(cache.recent(3)).containsOnlyKeys("even", "odd");
    assertThat(cache.recent(3).get("even").ids).containsExactly(id(6), id(8));
    assertThat(cache.recent(3).get("even").newest(2)).containsExactly(id(8));
    assertThat(cache.size()).isEqualTo(5);
    assertThat(cache.get(id(3))).isNull();
    assertThat(cache.get(id(4)).message()).isEqualTo(message("even", 4, 10));
  }

  @Test
  void equalIdsOfTwoTopicsAreTwoMessages() {
    var cache = new MessageCache(2, 1_000_000);
    cache.put(entry(id(1), message("t", 1, 10)));
    cache.shift();
    cache.put(entry(id(1), message("u", 1, 10)));
    cache.shift();

    assertThat(cache.get("t", id(1))).isNull();
    assertThat(cache.get("u", id(1))).isNotNull();
  }

  private static MessageCache.Entry entry(Bytes id, GossipMessage message) {
    return new MessageCache.Entry(id, message, PEER, Extension.Served.EMPTY, 0);
  }

  @Test
  void isBoundedInBytesAndDropsTheOldestFirst() {
    var cache = new MessageCache(5, 100_000);
    for (int i = 0; i < 1_000; i++) {
      cache.put(entry(id(i), message("t", i, 1_000)));
      assertThat(cache.bytes()).isLessThanOrEqualTo(100_000);
      assertThat(cache.get(id(i))).isNotNull();
      if (i % 50 == 0) {
        cache.shift();
      }
    }
    assertThat(cache.size()).isBetween(70, 90);
    assertThat(cache.get(id(999 - 60))).isNotNull();
    assertThat(cache.get(id(0))).isNull();
  }

  @Test
  void aMessageLargerThanTheCacheIsNotKept() {
    var cache = new MessageCache(5, 70_000);
    cache.put(entry(id(1), message("t", 1, 10)));
    cache.put(entry(id(2), message("t", 2, 80_000)));
    assertThat(cache.get(id(2))).isNull();
    assertThat(cache.get(id(1))).isNotNull();
  }

  @Test
  void releasesAllMemoryWhenEmpty() {
    var cache = new MessageCache(5, 70_000);
    cache.put(entry(id(1), message("t", 1, 10)));
    assertThat(cache.size()).isEqualTo(1);
    for (int i = 0; i < 5; i++) {
      cache.shift();
    }
    assertThat(cache.size()).isZero();
    assertThat(cache.bytes()).isZero();
    assertThat(cache.recent(3)).isEmpty();
  }
}
