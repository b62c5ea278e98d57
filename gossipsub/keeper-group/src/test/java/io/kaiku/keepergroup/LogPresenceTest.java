package io.kaiku.keepergroup;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LogPresenceTest {
  private static final Bytes GROUP = Bytes.fromHex("01".repeat(GroupLog.ID_BYTES));
  private static final Bytes OTHER = Bytes.fromHex("02".repeat(GroupLog.ID_BYTES));

  @Test
  void findsTheLogOfAGroupAlsoWhenItIsSetAsideOrDamaged(@TempDir Path root) throws Exception {
    var provider = new RatisLogProvider();
    var directory = new LogDirectory(root, new LogVolume());
    var voter = new GroupLog.Voter(PeerId.fromBytes(Bytes.fromHex("1220" + "03".repeat(32))), 1);
    assertThat(provider.holds(root, GROUP)).isFalse();

    directory.create(new ReplicaIdentity(GROUP, voter, false, 0));
    assertThat(provider.holds(root, GROUP)).isTrue();
    provider.setAside(root);
    assertThat(provider.holds(root, GROUP)).isTrue();

    directory.create(new ReplicaIdentity(OTHER, voter, false, 0));
    assertThat(provider.holds(root, GROUP)).isFalse();
    Files.delete(directory.log().resolve("identity"));
    assertThat(provider.holds(root, GROUP)).isTrue();
  }
}
