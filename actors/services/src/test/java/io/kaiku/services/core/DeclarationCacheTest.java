package io.kaiku.services.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import org.junit.jupiter.api.Test;

class DeclarationCacheTest {
  private static final Bytes FIND = Bytes.utf8("find");
  private static final Bytes SAVE = Bytes.utf8("save");

  private final DeclarationCache cache = new DeclarationCache();

  @Test
  void anAcceptanceEndsWithANewChannelAndARefusalWithTime() {
    cache.onAccepted(FIND, false);
    cache.onRefused(SAVE, 0);
    assertThat(cache.isAccepted(FIND, false)).isTrue();
    cache.onNewChannel();

    assertThat(cache.isAccepted(FIND, false)).isFalse();
    assertThat(cache.isRefused(SAVE, DeclarationCache.REFUSAL_MS - 1)).isTrue();
    assertThat(cache.isRefused(SAVE, DeclarationCache.REFUSAL_MS)).isFalse();
  }

  @Test
  void aLastResortGetsTheDeclarationOnceAndRemainsRefused() {
    cache.onRefused(FIND, 0);
    assertThat(cache.isAccepted(FIND, true)).isFalse();
    cache.onAccepted(FIND, true);

    assertThat(cache.isAccepted(FIND, true)).isTrue();
    assertThat(cache.isAccepted(FIND, false)).isFalse();
    assertThat(cache.isRefused(FIND, 0)).isTrue();
  }

  @Test
  void theOldestEntriesAreEvicted() {
    cache.onAccepted(FIND, false);
    cache.onRefused(SAVE, 0);
    for (int i = 0; i < DeclarationCache.MAX_ENTRIES; i++) {
      cache.onAccepted(Bytes.utf8("a" + i), false);
      cache.onRefused(Bytes.utf8("r" + i), 0);
    }

    assertThat(cache.isAccepted(FIND, false)).isFalse();
    assertThat(cache.isRefused(SAVE, 0)).isFalse();
  }
}
