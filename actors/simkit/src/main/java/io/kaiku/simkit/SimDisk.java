package io.kaiku.simkit;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.disk.Disk;
import io.kaiku.simkit.SimInode.Directory;
import io.kaiku.simkit.SimInode.File;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.ObjIntConsumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A disk in memory with seeded faults: power cuts, lack of space, failed syncs, I/O errors and
 * damage. A file holds less than 1 GiB.
 *
 * <p>It has no lock. To simulate a killed process, abandon its store and open another; to simulate
 * a power cut, also call {@link #crash} in between.
 */
public final class SimDisk implements Disk {

  /** Which operations succeed. */
  public enum Mode {
    HEALTHY,
    /** Changes and syncs fail, as after a remount. */
    READ_ONLY,
    /** All operations fail with an I/O error. */
    BROKEN
  }

  private static final long NEVER = Long.MAX_VALUE;

  private final RandomGenerator random;
  private final Directory root;
  private Mode mode = Mode.HEALTHY;
  private long capacity = Long.MAX_VALUE;
  private long used;
  private long operations;
  private long syncs;
  private long bytesRead;
  private long crashAt = NEVER;
  private long failingSync = NEVER;
  private int backgroundPolls;

  /** The files that are being synced in the background, with their polls so far. */
  private final Map<String, Integer> syncing = new LinkedHashMap<>();

  /** Creates an empty disk without a limit on its size. */
  public SimDisk(RandomGenerator random) {
    this(random, new Directory());
  }

  private SimDisk(RandomGenerator random, Directory root) {
    this.random = random;
    this.root = root;
    countUsed();
  }

  /**
   * Cuts the power and restores it. Unsynced sectors, truncations and directory operations are all
   * lost, all kept, or kept in any combination. Afterwards the disk is healthy and has no scheduled
   * faults.
   */
  public void crash() {
    root.crash(randomSubset());
    syncing.clear();
    countUsed();
    mode = Mode.HEALTHY;
    crashAt = NEVER;
    failingSync = NEVER;
  }

  /**
   * Lets this many more changes and syncs succeed. The next one makes the disk {@link Mode#BROKEN},
   * until {@link #crash} or {@link #mode} is called.
   */
  public void crashAfter(long operations) {
    crashAt = this.operations + operations;
  }

  /**
   * Lets this many more syncs succeed, and fails the next. The unsynced data of that file stays
   * readable, but some of it is never written, even by a later sync that succeeds.
   */
  public void failSyncAfter(long syncs) {
    failingSync = this.syncs + syncs;
  }

  /**
   * Lets a sync in the background take effect only after this many calls of {@link #isSyncing}. It
   * also applies to those that are under way.
   */
  public void delayBackgroundSyncs(int polls) {
    backgroundPolls = polls;
  }

  public void mode(Mode mode) {
    this.mode = mode;
  }

  /** Limits the sum of the file sizes. A write beyond it is partial, and throws {@link Full}. */
  public void capacity(long bytes) {
    capacity = bytes;
  }

  /** Returns the sum of the file sizes. */
  public long used() {
    return used;
  }

  /** Returns the number of changes and syncs so far. */
  public long operations() {
    return operations;
  }

  /** Returns the number of syncs of files and directories so far. */
  public long syncs() {
    return syncs;
  }

  public long bytesRead() {
    return bytesRead;
  }

  /** Returns the paths of all files. */
  public List<String> files() {
    return List.copyOf(allFiles().keySet());
  }

  /** Flips a random bit of the disk. Returns the path of its file, or null if there is no data. */
  public @Nullable String flipBit() {
    return damage((file, position) -> file.flipBit(8L * position + random.nextInt(8)));
  }

  /** Flips one bit of a file, counted from its start. */
  public void flipBit(String file, long bit) throws IOException {
    file(file).flipBit(bit);
  }

  /**
   * Cuts off a file at a random byte of the disk. Returns its path, or null if there is no data.
   */
  public @Nullable String truncateRandomFile() {
    return damage(File::cut);
  }

  /** Returns a backup: a healthy disk on which all that is readable here is durable. */
  public SimDisk copy() {
    return new SimDisk(random, root.copy(false));
  }

  /** Returns a healthy disk with only what has been synced here. */
  public SimDisk durable() {
    return new SimDisk(random, root.copy(true));
  }

  @Override
  public List<String> list(String directory) throws IOException {
    checkReadable();
    return List.copyOf(directory(directory).visible.keySet());
  }

  @Override
  public void createDirectory(String directory) throws IOException {
    add(directory, new Directory());
  }

  @Override
  public void create(String file) throws IOException {
    add(file, new File());
  }

  @Override
  public long size(String file) throws IOException {
    checkReadable();
    return find(file) instanceof File found ? found.size() : -1;
  }

  @Override
  public Bytes read(String file, long position, int length) throws IOException {
    checkReadable();
    Bytes data = file(file).read(position, length);
    bytesRead += data.size();
    return data;
  }

  @Override
  public void write(String file, long position, Bytes data) throws IOException {
    beginChange();
    File target = file(file);
    int before = target.size();
    long room = Math.min(Math.max(0, capacity - used), Integer.MAX_VALUE) + before - position;
    int fits = Math.clamp(room, 0, data.size());
    if (fits > 0) {
      target.write(Math.toIntExact(position), data.slice(0, fits));
      used += target.size() - before;
    }
    if (fits < data.size()) {
      throw new Full(file + ": No space left on device", null);
    }
  }

  @Override
  public void truncate(String file, long size) throws IOException {
    beginChange();
    File target = file(file);
    if (size < target.size()) {
      used -= target.size() - size;
      target.truncate((int) size);
    }
  }

  @Override
  public void sync(String file) throws IOException {
    syncing.remove(file);
    beginChange();
    if (syncs++ == failingSync) {
      file(file).failSync(randomSubset());
      throw new IOException(file + ": Input/output error in sync");
    }
    file(file).sync();
  }

  @Override
  public void startSync(String file) throws IOException {
    if (backgroundPolls == 0 || syncing.putIfAbsent(file, 0) != null) {
      sync(file);
    }
  }

  @Override
  public boolean isSyncing(String file) throws IOException {
    Integer polls = syncing.computeIfPresent(file, (same, earlier) -> earlier + 1);
    if (polls != null && polls > backgroundPolls) {
      sync(file);
    }
    return syncing.containsKey(file);
  }

  @Override
  public void syncDirectory(String directory) throws IOException {
    beginChange();
    if (syncs++ == failingSync) {
      throw new IOException(directory + ": Input/output error in sync");
    }
    directory(directory).sync();
  }

  @Override
  public void rename(String from, String to) throws IOException {
    beginChange();
    if (!parent(from).equals(parent(to)) || find(to) != null) {
      throw new IOException(to + ": exists, or is not in the directory of " + from);
    }
    parent(from)
        .change(
            name(from),
            name(to),
            find(from) instanceof Directory directory ? directory : file(from));
  }

  @Override
  public void delete(String file) throws IOException {
    beginChange();
    if (find(file) instanceof File found) {
      used -= found.size();
      parent(file).change(name(file), null, found);
    } else if (find(file) instanceof Directory found) {
      if (!found.visible.isEmpty()) {
        throw new IOException(file + ": Directory not empty");
      }
      parent(file).change(name(file), null, found);
    }
  }

  @Override
  public void close() {
    // There are no handles, and the content outlives each store that uses it.
  }

  @Override
  public String toString() {
    return "a simulated disk";
  }

  private void add(String path, SimInode inode) throws IOException {
    beginChange();
    if (find(path) != null) {
      throw new IOException(path + ": File exists");
    }
    if (used >= capacity) {
      throw new Full(path + ": No space left on device", null);
    }
    parent(path).change(null, name(path), inode);
  }

  private void checkReadable() throws IOException {
    if (mode == Mode.BROKEN) {
      throw new IOException("Input/output error");
    }
  }

  private void beginChange() throws IOException {
    if (operations++ == crashAt) {
      mode = Mode.BROKEN;
    }
    checkReadable();
    if (mode == Mode.READ_ONLY) {
      throw new IOException("Read-only file system");
    }
  }

  private BooleanSupplier randomSubset() {
    int kind = random.nextInt(4);
    double share = kind < 2 ? kind : random.nextDouble();
    return () -> random.nextDouble() < share;
  }

  private @Nullable String damage(ObjIntConsumer<File> action) {
    long position = used == 0 ? 0 : random.nextLong(used);
    for (var entry : allFiles().entrySet()) {
      if (position < entry.getValue().size()) {
        action.accept(entry.getValue(), (int) position);
        countUsed();
        return entry.getKey();
      }
      position -= entry.getValue().size();
    }
    return null;
  }

  private void countUsed() {
    used = allFiles().values().stream().mapToLong(File::size).sum();
  }

  private Map<String, File> allFiles() {
    Map<String, File> files = new LinkedHashMap<>();
    collect("", root, files);
    return files;
  }

  private static void collect(String prefix, Directory directory, Map<String, File> files) {
    directory.visible.forEach(
        (name, inode) -> {
          switch (inode) {
            case File file -> files.put(prefix + name, file);
            case Directory child -> collect(prefix + name + "/", child, files);
          }
        });
  }

  private @Nullable SimInode find(String path) throws IOException {
    return path.isEmpty() ? root : parent(path).visible.get(name(path));
  }

  private File file(String path) throws IOException {
    if (find(path) instanceof File file) {
      return file;
    }
    throw new IOException(path + ": No such file");
  }

  private Directory directory(String path) throws IOException {
    if (find(path) instanceof Directory directory) {
      return directory;
    }
    throw new IOException(path + ": No such directory");
  }

  private Directory parent(String path) throws IOException {
    return directory(path.substring(0, Math.max(0, path.lastIndexOf('/'))));
  }

  private static String name(String path) {
    return path.substring(path.lastIndexOf('/') + 1);
  }
}
