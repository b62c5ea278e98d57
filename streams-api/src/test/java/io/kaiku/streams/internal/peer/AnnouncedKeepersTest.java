package io.kaiku.streams.internal.peer;

import static io.kaiku.streams.internal.peer.AnnouncedKeepers.MEMORY_MS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.storage.DataDirectory;
import io.kaiku.simkit.SimPeer;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AnnouncedKeepersTest {
  private static final Claim ORDERS = new Claim(Claim.Kind.KEEPER, "orders", "orders");

  private static Authorizer policy(String text) throws MalformedException {
    return Authorizer.of(Policy.parse(Bytes.utf8(text)), (denial, isEnforced) -> {});
  }

  @Test
  void aServiceWithoutTheRightDoesNotDisplaceTheKeeper() throws MalformedException {
    var keepers = new AnnouncedKeepers(1);
    keepers.onAnnounced("orders", SimPeer.numbered(0), "keeper");
    for (int restart = 1; restart < 20; restart++) {
      keepers.onAnnounced("orders", SimPeer.numbered(restart), "reports");
    }

    assertThat(keepers.onMissing(ORDERS, policy("keeper may keep *"), 0))
        .isEqualTo(SimPeer.numbered(0));
    assertThat(keepers.onMissing(ORDERS, policy("other may keep *"), 0)).isNull();
  }

  @Test
  void anEntryOfRelease11CountsWhileAnyServiceMayKeep(@TempDir Path data)
      throws MalformedException {
    PeerId keeper = SimPeer.numbered(1);
    try (var directory = DataDirectory.open(data)) {
      Bytes expiry = Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(MEMORY_MS).array());
      directory.of("keepers").put(Bytes.utf8("orders"), expiry.concat(keeper.bytes()));
      directory.of("keepers").put(Bytes.utf8("orders/all"), Bytes.utf8("damaged " + keeper));
      var keepers = new AnnouncedKeepers(1);
      keepers.storeIn(directory.of("keepers"));

      assertThat(keepers.onMissing(ORDERS, policy("keeper may keep logs"), 0)).isNull();
      assertThat(keepers.onMissing(ORDERS, policy("keeper may keep *"), 0)).isEqualTo(keeper);
    }
  }

  @Test
  void aRestartKeepsTheLastKeeperAndDoesNotExtendTheWeek(@TempDir Path data) {
    PeerId last = SimPeer.numbered(2);
    try (var directory = DataDirectory.open(data)) {
      var before = new AnnouncedKeepers(1);
      before.storeIn(directory.of("keepers"));
      before.onAnnounced("orders", SimPeer.numbered(1), null);
      before.onAnnounced("orders", last, null);
      assertThat(before.onMissing(ORDERS, Authorizer.LISTS_ONLY, 0)).isEqualTo(last);
    }

    try (var directory = DataDirectory.open(data)) {
      var after = new AnnouncedKeepers(1);
      after.storeIn(directory.of("keepers"));

      assertThat(after.onMissing(ORDERS, Authorizer.LISTS_ONLY, MEMORY_MS - 1)).isEqualTo(last);
      assertThat(after.onMissing(ORDERS, Authorizer.LISTS_ONLY, MEMORY_MS)).isNull();
    }
  }

  @Test
  void aKeeperIsForgottenAWeekIntoItsLatestAbsence() throws MalformedException {
    PeerId keeper = PeerId.parse("QmYyQSo1c1Ym7orWxLYvCrM2EmxFTANf8wXmmE7DWjhx5N");
    var keepers = new AnnouncedKeepers(1);
    keepers.onAnnounced("orders", keeper, null);
    assertThat(keepers.onMissing(ORDERS, Authorizer.LISTS_ONLY, 0)).isEqualTo(keeper);

    keepers.onAnnounced("orders", keeper, null);

    assertThat(keepers.onMissing(ORDERS, Authorizer.LISTS_ONLY, 5 * MEMORY_MS)).isEqualTo(keeper);
    assertThat(keepers.onMissing(ORDERS, Authorizer.LISTS_ONLY, 6 * MEMORY_MS - 1))
        .isEqualTo(keeper);
    assertThat(keepers.onMissing(ORDERS, Authorizer.LISTS_ONLY, 6 * MEMORY_MS)).isNull();
  }
}
