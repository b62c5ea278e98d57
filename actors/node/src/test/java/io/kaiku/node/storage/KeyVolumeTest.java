package io.kaiku.node.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.id.Identity;
import io.kaiku.node.testing.Keys;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Key files on the volumes of containers and network file systems. */
class KeyVolumeTest {
  /** Fails as the JDK does when link(2) returns EPERM. */
  private static final KeyFile.Linker NO_LINKS =
      (link, existing) -> {
        throw new FileSystemException(
            link.toString(), existing.toString(), "Operation not permitted");
      };

  @TempDir private Path directory;

  @ParameterizedTest
  @CsvSource({
    "r--r-----, true,  false, false",
    "rw-r-----, true,  false, false",
    "r--r-----, true,  true,  false",
    "rw-r-----, true,  true,  true",
    "rw-rw----, true,  false, true",
    "r--r--r--, true,  false, true",
    "r--r-----, false, false, true",
    "rw-------, false, true,  false"
  })
  void theGroupMayReadOnlyWhatRootProvisioned(
      String mode, boolean ownedByRoot, boolean writable, boolean exposed) {
    assertThat(KeyFile.isExposed(PosixFilePermissions.fromString(mode), ownedByRoot, writable))
        .isEqualTo(exposed);
  }

  /**
   * A group-readable key is accepted only if root owns it, so the expected outcome depends on
   * whether the test runs as root.
   */
  @Test
  void mountedSecretIsCheckedAtTheTargetOfItsLink() throws IOException {
    Path file = directory.resolve("..data/key");
    Identity identity = Keys.of(1);
    KeyFile.plain(file).create(identity, new SecureRandom());
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("r--r-----"));
    KeyFile mounted = KeyFile.plain(Files.createSymbolicLink(directory.resolve("key"), file));

    if (Files.getAttribute(file, "unix:uid").equals(0)) {
      assertThat(mounted.load().peerId()).isEqualTo(identity.peerId());
    } else {
      assertThatThrownBy(mounted::load).hasMessageContaining("other users can read");
    }
  }

  /** Docker creates a directory when the file of a bind mount is missing. */
  @Test
  void aDirectoryIsNotMistakenForAnExposedKey() throws IOException {
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));

    assertThatThrownBy(KeyFile.plain(directory)::load).hasMessage(directory + " is a directory");
  }

  @Test
  void aKeyIsCreatedButNeverReplacedWithoutHardLinks() throws IOException {
    Path key = directory.resolve("key");
    Path second = Files.writeString(directory.resolve("second"), "second");

    KeyFile.publish(Files.writeString(directory.resolve("first"), "first"), key, NO_LINKS);

    assertThatThrownBy(() -> KeyFile.publish(second, key, NO_LINKS))
        .isInstanceOf(FileAlreadyExistsException.class);
    assertThat(Files.readString(key)).isEqualTo("first");
  }
}
