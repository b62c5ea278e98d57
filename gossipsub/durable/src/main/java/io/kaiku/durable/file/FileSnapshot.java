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
 * The keeper's system topic is taken whole before all others, because its checkpoints refer to
 * their batches.
 *
 * <p>To let the store's own recovery run on it, this class acts as a full disk: no file can be
 * created. Deleting and truncating affect only the view. Writes are discarded, since recovery only
 * writes again what it has read.
 */
public final class FileSnapshot implements Disk {
  private static final String MARKER = "kaiku-store.";
  private static final Pattern ROOT_FILE = Pattern.compile(Pattern.quote(MARKER) + "[12]");
  private static final Pattern TOPIC_DIRECTORY = Pattern.compile(".*-[0-9a-f]{40}");
  private static final String SEGMENT = ".segment";

  /**
   * Only the directory of the topic with the empty name begins like this, and so it sorts first.
   */
  private static final String UNNAMED_TOPIC = "-";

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
      throw new IOException("its topics keep changing");
    } catch (IOException | RuntimeException e) {
      snapshot.close();
      throw e;
    }
  }

  /**
   * Returns false if a topic was created or deleted meanwhile, or lost its newest segment. Each
   * directory is taken on its own, because among thousands some file is always being replaced.
   */
  private boolean tryTake() throws IOException {
    close();
    channels.clear();
    takenSizes.clear();
    List<String> entries = FileDisk.namesIn(root);
    List<String> topics = entries.stream().filter(TOPIC_DIRECTORY.asMatchPredicate()).toList();
    try {
      takenSizes.putAll(measure(entries.stream().filter(ROOT_FILE.asMatchPredicate()).toList()));
      Map<String, List<String>> segments = new TreeMap<>();
      for (String topic : topics) {
        segments.put(
            topic, takeFiles(topic, "").stream().filter(file -> file.endsWith(SEGMENT)).toList());
      }
      segments.keySet().removeIf(topic -> topic.startsWith(UNNAMED_TOPIC));
      for (var topic : segments.entrySet()) {
        List<String> earlier = topic.getValue();
        List<String> current = takeFiles(topic.getKey(), SEGMENT);
        if (!earlier.isEmpty() && !current.contains(earlier.getLast())) {
          return false;
        }
      }
    } catch (NoSuchFileException deletedTopic) {
      return false;
    }
    sizes.clear();
    sizes.putAll(takenSizes);
    return entries.equals(FileDisk.namesIn(root));
  }

  /** Takes and returns those files of a topic that have a suffix, while none comes or goes. */
  private List<String> takeFiles(String topic, String suffix) throws IOException {
    for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      List<String> files = filesOf(topic, suffix);
      try {
        Map<String, Long> measured = measure(files);
        if (files.equals(filesOf(topic, suffix))) {
          takenSizes.putAll(measured);
          return files;
        }
      } catch (NoSuchFileException deleted) {
        // The next attempt lists the directory again.
      }
    }
    throw new IOException("the files in " + topic + " keep changing");
  }

  /** Opens files unless they are open, and returns their sizes. */
  private Map<String, Long> measure(List<String> files) throws IOException {
    Map<String, Long> measured = new HashMap<>();
    for (String file : files) {
      if (!channels.containsKey(file)) {
        channels.put(file, FileChannel.open(root.resolve(file)));
      }
      measured.put(file, channel(file).size());
    }
    return measured;
  }

  private List<String> filesOf(String topic, String suffix) throws IOException {
    return FileDisk.namesIn(root.resolve(topic)).stream()
        .filter(file -> file.endsWith(suffix))
        .map(file -> topic + "/" + file)
        .toList();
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
