package io.kaiku.keepergroup;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.storage.OwnerOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.apache.ratis.util.FileUtils;
import org.jspecify.annotations.Nullable;

/**
 * The layout of a member's directory.
 *
 * <pre>
 * log/identity             see ReplicaIdentity
 * log/watermark            see Watermark
 * log/snapshots/INDEX      see SnapshotStore
 * log/ratis/GROUP/current  Ratis's segments, term and vote
 * set-aside                the previous log, which is kept only for diagnosis
 * </pre>
 */
record LogDirectory(Path root, LogVolume volume) {
  LogDirectory {
    root = root.toAbsolutePath().normalize();
  }

  Path log() {
    return root.resolve("log");
  }

  Path aside() {
    return root.resolve("set-aside");
  }

  Path watermark() {
    return log().resolve("watermark");
  }

  Path snapshots() {
    return log().resolve("snapshots");
  }

  Path ratis() {
    return log().resolve("ratis");
  }

  Path storage(ReplicaIdentity identity) {
    return ratis().resolve(identity.groupId().getUuid().toString());
  }

  Path segments(ReplicaIdentity identity) {
    return storage(identity).resolve("current");
  }

  /** Returns the directory in which Ratis collects the chunks of a snapshot. */
  Path incoming(ReplicaIdentity identity) {
    return storage(identity).resolve("tmp");
  }

  /** Creates the directory if necessary, and closes it to other users, because it holds events. */
  void restrict() throws IOException {
    OwnerOnly.createDirectories(root);
    OwnerOnly.restrict(root);
  }

  /** Returns the identity of the log, or null if there is no log. */
  @Nullable ReplicaIdentity identity() throws IOException {
    return Files.notExists(log()) ? null : ReplicaIdentity.read(log().resolve("identity"));
  }

  /**
   * Returns whether the log may belong to the group. If there is no log, it checks the copy that
   * was set aside.
   */
  boolean holds(Bytes group) throws IOException {
    Path latest = Files.notExists(log()) ? aside() : log();
    try {
      return !Files.notExists(latest)
          && ReplicaIdentity.read(latest.resolve("identity")).group().equals(group);
    } catch (DamagedLogException e) {
      return true;
    }
  }

  /** Creates an empty log atomically. */
  void create(ReplicaIdentity identity) throws IOException {
    Path draft = Files.createDirectories(root.resolve("log.tmp"));
    volume.sync(Objects.requireNonNull(root.getParent()));
    volume.sync(Files.write(draft.resolve("identity"), identity.encode()));
    volume.publish(draft, log());
  }

  /** Moves the log, if there is one, to the place of the copy that was last set aside. */
  void setAside() throws IOException {
    if (!Files.notExists(log())) {
      FileUtils.deleteFully(aside());
      volume.publish(log(), aside());
    }
  }
}
