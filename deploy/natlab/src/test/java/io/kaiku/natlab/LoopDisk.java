package io.kaiku.natlab;

import io.kaiku.interop.PeerProcess;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * An ext4 file system on a loop device. It is mounted only inside the lab, and the kernel releases
 * the device when the lab ends.
 */
final class LoopDisk {
  /**
   * EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH, with which xfstests simulates a power cut:
   * the file system stops without writing its dirty pages or its journal.
   */
  private static final String SHUT_DOWN =
      "python3 -c 'import fcntl, os, struct, sys;"
          + " fcntl.ioctl(os.open(sys.argv[1], os.O_RDONLY), 0x8004587d, struct.pack(\"I\", 2))'";

  final Path root;

  private final Path image;

  /** Formats and mounts a sparse image in a directory. */
  LoopDisk(Path directory, String name, int mebibytes) {
    this.image = directory.resolve(name + ".ext4");
    this.root = Path.of("/run/disks", name);
    // Each process has a copy of the lab's mounts, which follows an unmount only if they are
    // shared.
    run(
        "mount --make-shared /run; mkdir -p \"$root\"; mkfs.ext4 -q -m 0 -T largefile4 -N 4096 -E"
            + " lazy_journal_init \"$image\" "
            + mebibytes
            + "M >&2");
    run("mount -o loop \"$image\" \"$root\"");
  }

  /** Returns whether this machine lets the lab create such disks. */
  static boolean isSupported() {
    return Files.isWritable(Path.of("/dev/loop-control"));
  }

  /** Drops all writes that have not been synced, and recovers. No process may be using the disk. */
  void cutPower() {
    run("echo unsynced > \"$root/canary\"; " + SHUT_DOWN + " \"$root\"");
    remount();
    Lab.require(
        root.resolve("canary").toFile().length() == 0,
        "an unsynced write has survived the power cut");
  }

  /** Aborts the journal, as ext4 does after an error. All writes fail until {@link #remount}. */
  void makeReadOnly() {
    run("mount -o remount,abort \"$root\"");
  }

  /** Mounts the disk anew. No process may be using it. */
  void remount() {
    run("umount \"$root\"; mount -o loop \"$image\" \"$root\"");
  }

  /** Takes the free space beyond a number of bytes. */
  void leaveFree(long bytes) {
    long excess = root.toFile().getUsableSpace() - bytes;
    Lab.require(
        excess > 0, root + " has less than " + bytes + " bytes left; use fewer or smaller events");
    run("fallocate -l " + excess + " \"$root/filler\"");
  }

  /** Blocks all writes until {@link #thaw}, as a volume that is detached does. */
  void freeze() {
    run("fsfreeze --freeze \"$root\"");
  }

  void thaw() {
    run("fsfreeze --unfreeze \"$root\"");
  }

  /** Takes all free space. */
  void fill() {
    run("fallocate -l 16G \"$root/filler\" || true");
  }

  void free() {
    run("rm \"$root/filler\"");
  }

  private void run(String script) {
    PeerProcess.start("sh", List.of("env", "root=" + root, "image=" + image, "sh", "-ec"), script)
        .awaitSuccess();
  }
}
