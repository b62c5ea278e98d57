package io.kaiku.durable.file;

import io.kaiku.durable.core.store.StoreException;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.disk.Disk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * The files of a log store at one moment, which a keeper may go on writing. It never changes them.
 *
 * <p>A keeper only appends to its files, creates them and deletes them. A snapshot is therefore a
 * descriptor for each file, which outlives its deletion, and a size. The sizes of the segments are
 * taken last, so that the state never refers to a batch or a dead letter that the snapshot lacks.
 * The result is a state that a crash could have left.
 *
 * <p>To let the store's own recovery run on it, this class acts as a full disk: no file can be
 * created. Deleting and truncating affect only the view. Writes are discarded, since recovery only
 * writes again what it has read.
 */
public final class FileSnapshot implements Disk {
  private static final String MARKER = "kaiku-store.";
  private static final Pattern ROOT_FILE = Pattern.compile(Pattern.quote(MARKER) + "[12]");
  private static final Pattern TOPIC_DIRECTORY = Pattern.compile(".*-[0-9a-f]{40}");
  private static final int MAX_ATTEMPTS = 1_000;

  private final Path root;
  private final Map<String, FileChannel> channels = new HashMap<>();
  private final Map<String, Long> takenSizes = new HashMap<>();
  private final TreeMap<String, Long> sizes = new TreeMap<>();

  private FileSnapshot(Path root) {
    this.root = root;
  }

  /** Returns whether a directory contains a format marker. */
  public static boolean isStore(Path directory) {
    return Files.exists(directory.resolve(MARKER + 1))
        || Files.exists(directory.resolve(MARKER + 2));
  }

  /** Returns whether a keeper has a store open. It returns false if the lock is not writable. */
  public static boolean isInUse(Path directory) throws IOException {
    if (!Files.isWritable(directory.resolve(DirectoryLock.FILE))) {
      return false;
    }
    try {
      DirectoryLock.acquire(directory.toRealPath()).release();
      return false;
    } catch (StoreException.Failed locked) {
      return true;
    }
  }

  /** Takes a snapshot, which holds one descriptor for each file until it is closed. */
  public static FileSnapshot take(Path directory) throws IOException {
    var snapshot = new FileSnapshot(directory);
    try {
      for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
        if (snapshot.tryTake()) {
          return snapshot;
        }
      }
      throw new IOException("its files keep changing");
    } catch (IOException | RuntimeException e) {
      snapshot.close();
      throw e;
    }
  }

  /** Returns false if a file was created or deleted meanwhile. */
  private boolean tryTake() throws IOException {
    List<String> files = listFiles();
    takenSizes.clear();
    for (String file : files) {
      FileChannel channel = channels.get(file);
      if (channel == null) {
        try {
          channel = FileChannel.open(root.resolve(file));
        } catch (NoSuchFileException deleted) {
          return false;
        }
        channels.put(file, channel);
      }
      takenSizes.put(file, channel.size());
    }
    sizes.clear();
    sizes.putAll(takenSizes);
    return files.equals(listFiles());
  }

  /** Returns the paths of the files, with the segments last. It omits the lock and the reserve. */
  private List<String> listFiles() throws IOException {
    List<String> files = new ArrayList<>();
    for (String entry : namesIn(root)) {
      if (ROOT_FILE.matcher(entry).matches()) {
        files.add(entry);
      } else if (TOPIC_DIRECTORY.matcher(entry).matches()) {
        namesIn(root.resolve(entry)).forEach(file -> files.add(entry + "/" + file));
      }
    }
    files.sort(Comparator.comparing(file -> file.endsWith(".segment")));
    return files;
  }

  private static List<String> namesIn(Path directory) throws IOException {
    try (var entries = Files.list(directory)) {
      return entries.map(entry -> entry.getFileName().toString()).sorted().toList();
    }
  }

  /** Returns whether a file has grown since, so that its last record may have been cut off. */
  public boolean hasGrown() throws IOException {
    for (var file : takenSizes.entrySet()) {
      if (channel(file.getKey()).size() > file.getValue()) {
        return true;
      }
    }
    return false;
  }

  @Override
  public List<String> list(String directory) {
    String prefix = directory.isEmpty() ? "" : directory + "/";
    return sizes.tailMap(prefix).keySet().stream()
        .takeWhile(file -> file.startsWith(prefix))
        .map(file -> file.substring(prefix.length()).split("/", 2)[0])
        .distinct()
        .toList();
  }

  @Override
  public long size(String file) {
    return sizes.getOrDefault(file, -1L);
  }

  @Override
  public Bytes read(String file, long position, int length) throws IOException {
    FileChannel channel = channel(file);
    ByteBuffer data = ByteBuffer.allocate(Math.clamp(size(file) - position, 0, length));
    int count = 0;
    while (data.hasRemaining() && count >= 0) {
      count = channel.read(data, position + data.position());
    }
    return Bytes.wrap(data.array(), 0, data.position());
  }

  @Override
  public void createDirectory(String directory) throws IOException {
    throw readOnly();
  }

  @Override
  public void create(String file) throws IOException {
    throw readOnly();
  }

  @Override
  public void rename(String from, String to) throws IOException {
    throw readOnly();
  }

  @Override
  public void write(String file, long position, Bytes data) {}

  @Override
  public void truncate(String file, long size) {
    sizes.computeIfPresent(file, (same, before) -> Math.min(before, size));
  }

  @Override
  public void delete(String file) {
    sizes.remove(file);
  }

  @Override
  public void sync(String file) {}

  @Override
  public void syncDirectory(String directory) {}

  @Override
  public void close() {
    channels.values().forEach(OpenFile::closeQuietly);
  }

  @Override
  public String toString() {
    return root.toString();
  }

  private FileChannel channel(String file) throws IOException {
    FileChannel channel = channels.get(file);
    if (channel == null) {
      throw new NoSuchFileException(file);
    }
    return channel;
  }

  private static Disk.Full readOnly() {
    return new Disk.Full("a snapshot is read-only", null);
  }
}
