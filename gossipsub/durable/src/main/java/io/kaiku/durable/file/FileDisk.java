package io.kaiku.durable.file;

import io.kaiku.durable.core.store.StoreException;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.disk.Disk;
import java.io.IOException;
import java.nio.channels.AsynchronousFileChannel;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/**
 * A locked directory. It keeps {@value #CACHED_FILES} files open, with up to two descriptors each.
 * Files with unsynced writes may exceed that number, up to a quarter of the descriptors of the
 * process, because closing one costs a sync. Interrupting a thread does not affect it. If the
 * process has no descriptor left, a method waits for one.
 */
public final class FileDisk implements Disk {
  static final int CACHED_FILES = 256;

  // The range of the limit on open files, which depends on that of the process.
  private static final int LOWEST_FILE_LIMIT = 128;
  private static final int HIGHEST_FILE_LIMIT = 4_096;

  private static final int SYNC_THREADS = 16;

  // When the space of a deleted file is freed in the background, and for how many files at a time.
  private static final long LARGE_FILE_BYTES = 1 << 20;
  private static final long AMPLE_SPACE_BYTES = 1 << 30;
  private static final int MAX_RELEASES = 4;

  private static final Duration DESCRIPTOR_TIMEOUT = Duration.ofMinutes(1);

  private final Path root;
  private final DirectoryLock lock;
  private final int maxOpenFiles;
  private final LinkedHashMap<String, OpenFile> files = new LinkedHashMap<>(16, 0.75f, true);
  private final DescriptorShortage shortage;

  /** Its queue holds at most one sync for each open file, and the releases. */
  private final ThreadPoolExecutor syncThreads =
      new ThreadPoolExecutor(
          SYNC_THREADS,
          SYNC_THREADS,
          1,
          TimeUnit.MINUTES,
          new LinkedBlockingQueue<>(),
          FileDisk::newSyncThread);

  private final Semaphore releases = new Semaphore(MAX_RELEASES);
  private boolean closed;

  private FileDisk(Path root, DirectoryLock lock, int maxOpenFiles) {
    this.root = root;
    this.lock = lock;
    this.maxOpenFiles = maxOpenFiles;
    this.shortage = new DescriptorShortage(root, DESCRIPTOR_TIMEOUT, this::evictAll);
    syncThreads.allowCoreThreadTimeOut(true);
  }

  /**
   * Locks a directory. If it does not exist, it is created with access for its owner only.
   *
   * @throws StoreException.Failed if it is in use, or cannot be created or locked
   */
  public static FileDisk open(Path directory) {
    return open(
        directory,
        Math.clamp(DescriptorShortage.processLimit() / 8, LOWEST_FILE_LIMIT, HIGHEST_FILE_LIMIT));
  }

  static FileDisk open(Path directory, int maxOpenFiles) {
    NoSpace.initialize();
    try {
      createDurably(directory.toAbsolutePath());
      Path root = directory.toRealPath();
      return new FileDisk(root, DirectoryLock.acquire(root), maxOpenFiles);
    } catch (IOException e) {
      throw new StoreException.Failed(
          "the store in "
              + directory
              + " cannot be opened ("
              + e
              + "); it needs a writable directory",
          e);
    }
  }

  /** Returns whether the file system of a path has POSIX attributes. */
  public static boolean isPosix(Path path) {
    return path.getFileSystem().supportedFileAttributeViews().contains("posix");
  }

  /**
   * Returns the attributes that give a new file POSIX permissions. On other file systems there are
   * none, and the file inherits the access rights of its directory.
   */
  public static FileAttribute<?>[] permissions(Path path, String permissions) {
    return isPosix(path)
        ? new FileAttribute<?>[] {
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(permissions))
        }
        : new FileAttribute<?>[0];
  }

  private static void createDurably(Path directory) throws IOException {
    Path parent = directory.getParent();
    if (parent == null) {
      return;
    }
    if (!Files.isDirectory(directory)) {
      createDurably(parent);
      Files.createDirectories(directory, permissions(directory, "rwx------"));
    }
    // An existing directory may be just as new, if a process was killed or a script created it.
    if (isPosix(parent) && Files.isReadable(parent) && Files.isWritable(parent)) {
      force(openDirectory(parent));
    }
  }

  @Override
  public List<String> list(String directory) throws IOException {
    return shortage.retry(() -> namesIn(resolve(directory))).stream()
        .filter(name -> !(directory.isEmpty() && name.equals(DirectoryLock.FILE)))
        .toList();
  }

  static List<String> namesIn(Path directory) throws IOException {
    try (var entries = Files.list(directory)) {
      return entries.map(entry -> entry.getFileName().toString()).sorted().toList();
    }
  }

  @Override
  public void createDirectory(String directory) throws IOException {
    try {
      Files.createDirectory(resolve(directory));
    } catch (IOException e) {
      throw NoSpace.translate(e);
    }
  }

  @Override
  public void create(String file) throws IOException {
    // The translation is inside: a retry may sync other files, and that failure is never Full.
    shortage.retry(
        () -> {
          try {
            return Files.createFile(resolve(file));
          } catch (IOException e) {
            throw NoSpace.translate(e);
          }
        });
  }

  @Override
  public long size(String file) throws IOException {
    try {
      return Files.size(resolve(file));
    } catch (NoSuchFileException e) {
      return -1;
    }
  }

  @Override
  public Bytes read(String file, long position, int length) throws IOException {
    return file(file, false).read(position, length);
  }

  @Override
  public void write(String file, long position, Bytes data) throws IOException {
    // Outside the try block: this may sync another file, and that failure is never Full.
    OpenFile target = file(file, true);
    try {
      target.write(position, data);
    } catch (IOException e) {
      throw NoSpace.translate(e);
    }
  }

  @Override
  public void truncate(String file, long size) throws IOException {
    file(file, true).truncate(size);
  }

  @Override
  public void sync(String file) throws IOException {
    file(file, true).sync();
  }

  /** Concurrent syncs share the commits of the journal and the flushes of the device. */
  @Override
  public void syncAll(List<String> names) throws IOException {
    if (names.isEmpty()) {
      return;
    }
    for (String name : names.subList(1, names.size())) {
      file(name, true).startSync(syncThreads);
    }
    sync(names.getFirst());
    for (String name : names) {
      OpenFile file = files.get(name);
      if (file != null) {
        file.awaitSync();
      }
    }
  }

  @Override
  public void flush(String name) throws IOException {
    OpenFile file = files.get(name);
    if (file != null && file.isDirty() && !file.isSyncing()) {
      file.startSync(syncThreads);
    }
  }

  @Override
  public void startSync(String name) throws IOException {
    file(name, true).startSync(syncThreads);
  }

  @Override
  public boolean isSyncing(String name) throws IOException {
    OpenFile file = files.get(name);
    if (file == null) {
      return false; // It was synced before it was closed.
    }
    if (file.isSyncing()) {
      return true;
    }
    file.awaitSync();
    return false;
  }

  @Override
  public void syncDirectory(String directory) throws IOException {
    Path path = resolve(directory);
    // Java cannot open a directory on Windows, so names depend on the journal of the file system.
    if (isPosix(path)) {
      force(shortage.retry(() -> openDirectory(path)));
    }
  }

  @Override
  public void rename(String from, String to) throws IOException {
    evict(from);
    String within = from + "/";
    for (String name : files.keySet().stream().filter(name -> name.startsWith(within)).toList()) {
      evict(name);
    }
    try {
      Files.move(resolve(from), resolve(to), StandardCopyOption.ATOMIC_MOVE);
    } catch (IOException e) {
      throw NoSpace.translate(e);
    }
  }

  @Override
  public void delete(String file) throws IOException {
    Path path = resolve(file);
    if (Files.isDirectory(path)) {
      awaitReleases(); // NFS keeps a name for each deleted file that is still open.
    } else if (size(file) >= LARGE_FILE_BYTES && canReleaseLater()) {
      deleteAndReleaseLater(file);
      return;
    }
    // An open file would keep its space.
    OpenFile open = files.remove(file);
    if (open != null) {
      open.close();
    }
    Files.deleteIfExists(path);
  }

  private boolean canReleaseLater() {
    return releases.availablePermits() > 0
        && root.getFileSystem().equals(FileSystems.getDefault())
        && isPosix(root)
        && root.toFile().getUsableSpace() >= AMPLE_SPACE_BYTES;
  }

  /**
   * Freeing the pages and blocks of a file is slow, and happens when its last descriptor closes.
   */
  private void deleteAndReleaseLater(String name) throws IOException {
    OpenFile file = file(name, false);
    Files.delete(resolve(name));
    files.remove(name);
    releases.acquireUninterruptibly();
    syncThreads.execute(
        () -> {
          file.close();
          releases.release();
        });
  }

  private void awaitReleases() {
    releases.acquireUninterruptibly(MAX_RELEASES);
    releases.release(MAX_RELEASES);
  }

  @Override
  public void close() {
    if (!closed) {
      closed = true;
      files.values().forEach(OpenFile::close);
      files.clear();
      syncThreads.shutdown();
      lock.release();
    }
  }

  @Override
  public String toString() {
    return root.toString();
  }

  int openFiles() {
    return files.size();
  }

  /** Returns a file with all the descriptors that reading, or also changing it, needs. */
  private OpenFile file(String name, boolean changes) throws IOException {
    // Not within the retry, because a failed sync must not be repeated.
    if (!files.containsKey(name)) {
      makeRoom();
    }
    return shortage.retry(
        () -> {
          OpenFile file = files.get(name);
          if (file == null) {
            file = new OpenFile(resolve(name));
            files.put(name, file);
          }
          if (changes) {
            file.openForChanges();
          }
          return file;
        });
  }

  /** Closes the least recently used files that are synced, and syncs all if that is not enough. */
  private void makeRoom() throws IOException {
    if (files.size() >= maxOpenFiles && files.values().stream().allMatch(OpenFile::isDirty)) {
      syncAll(List.copyOf(files.keySet()));
    }
    var oldestFirst = files.values().iterator();
    while (files.size() >= Math.min(CACHED_FILES, maxOpenFiles) && oldestFirst.hasNext()) {
      OpenFile file = oldestFirst.next();
      if (!file.isDirty()) {
        file.close();
        oldestFirst.remove();
      }
    }
  }

  private void evictAll() throws IOException {
    while (!files.isEmpty()) {
      evict(files.firstEntry().getKey());
    }
  }

  /** Closes a file. It syncs first, because Linux may forget the write error of a closed file. */
  private void evict(String name) throws IOException {
    OpenFile file = files.remove(name);
    if (file != null) {
      try {
        if (file.isDirty()) {
          file.sync();
        }
      } finally {
        file.close();
      }
    }
  }

  private Path resolve(String path) throws IOException {
    if (closed) {
      throw new IOException(root + " is closed");
    }
    return root.resolve(path);
  }

  private static AsynchronousFileChannel openDirectory(Path directory) throws IOException {
    return AsynchronousFileChannel.open(directory, StandardOpenOption.READ);
  }

  /** Syncs a directory, and closes it. */
  private static void force(AsynchronousFileChannel directory) throws IOException {
    try (directory) {
      directory.force(true);
    }
  }

  /** Android has no {@code Thread.ofPlatform}. */
  private static Thread newSyncThread(Runnable task) {
    var thread = new Thread(task, "kaiku-store-sync");
    thread.setDaemon(true);
    return thread;
  }
}
