package io.kaiku.durable.file;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.jimfs.Configuration;
import com.google.common.jimfs.Jimfs;
import io.kaiku.durable.core.log.Disks;
import io.kaiku.durable.core.log.LogStore;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.EventStoreContract;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.node.storage.KeyFile;
import java.io.IOException;
import java.nio.file.FileSystem;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.SplittableRandom;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests a keeper's files on a file system with the names and attributes of Windows. */
class StoreWithoutPosixTest extends EventStoreContract {
  private final FileSystem files = Jimfs.newFileSystem(Configuration.windows());
  private final Path directory = files.getPath("C:/data/events");
  private final SplittableRandom random = new SplittableRandom(1);
  private FileDisk disk;

  @Override
  protected EventStore open() {
    disk = FileDisk.open(directory);
    return LogStore.open(disk, random, Disks.SMALL);
  }

  @Override
  protected void crash() {
    disk.close();
  }

  @Override
  protected void damage(Bytes stored) throws IOException {
    FileStoreTest.damage(directory, stored);
  }

  @AfterEach
  void closeFileSystem() throws IOException {
    store.close();
    files.close();
  }

  @Test
  void aKeyFileIsCreatedAndLoaded() throws IOException {
    Identity identity = Identity.ed25519(Bytes.wrap(new byte[32]));
    KeyFile key = KeyFile.plain(directory.resolveSibling("key"));

    key.create(identity, new SecureRandom());

    assertThat(key.load().peerId()).isEqualTo(identity.peerId());
  }
}
