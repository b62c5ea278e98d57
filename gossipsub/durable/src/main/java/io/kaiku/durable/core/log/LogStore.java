package io.kaiku.durable.core.log;

import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.core.store.StoreLimits;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.disk.Disk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.random.RandomGenerator;
import java.util.regex.Pattern;

/**
 * An event store of append-only segment files, with a directory for each topic. The design page
 * "Event stores" describes the format.
 */
public final class LogStore implements EventStore {
  private static final String FORMAT = "kaiku-store";
  private static final String NAME = "/name";
  private static final Pattern TOPIC_DIRECTORY = Pattern.compile("[a-z0-9_]{0,32}-[0-9a-f]{40}");

  /** The name that a topic's directory has while its files are being deleted. */
  private static final String DELETED = "deleted-topic";

  /** What a directory may contain before it is formatted. */
  private static final List<String> UNFORMATTED =
      List.of(FORMAT + ".1", FORMAT + ".2", "lost+found");

  /**
   * The sizes of a store. They may change between openings.
   *
   * @param segmentBytes the size at which a segment is sealed, at most 1 GiB
   * @param reserveBytes the space that is held back for state and recovery. The state can change
   *     indefinitely on a full disk if this is four times its size.
   * @param indexCacheBytes the heap for the indexes of sealed segments, for all topics together.
   *     The indexes of the active segments may take as much again, or half the size of a segment if
   *     that is more.
   */
  public record Options(int segmentBytes, long reserveBytes, long indexCacheBytes) {

    /** Segments of 64 MiB, a reserve of 16 MiB, and an index cache of 32 MiB. */
    public static final Options DEFAULT = new Options(64 << 20, 16 << 20, 32 << 20);

    public Options {
      if (segmentBytes < 1 || segmentBytes > 1 << 30 || reserveBytes < 0 || indexCacheBytes < 0) {
        throw new IllegalArgumentException(
            "the segment size must be 1 byte to 1 GiB, and the other sizes must not be negative");
      }
    }
  }

  private final Volume volume;
  private final Disk disk;
  private final Bytes id;
  private final TreeSet<String> directories = new TreeSet<>();
  private final TreeSet<String> names = new TreeSet<>();
  private final TreeMap<String, TopicLog> opened = new TreeMap<>();
  private int version;

  /**
   * Opens the store on a disk, or creates one if the disk is empty. The store closes the disk, also
   * if opening fails.
   *
   * @param random the source of the id and the salts, which publishers must be unable to predict
   * @throws StoreException.Failed if the disk holds other files or another version, or fails
   * @throws StoreException.Full if there is no space to create a store
   */
  public static LogStore open(Disk disk, RandomGenerator random, Options options) {
    var volume = new Volume(disk, random, options);
    try {
      return volume.call(() -> new LogStore(volume));
    } catch (RuntimeException | Error e) {
      disk.close();
      throw e;
    }
  }

  private LogStore(Volume volume) throws IOException {
    this.volume = volume;
    this.disk = volume.disk;
    List<String> listing = disk.list("");
    Bytes format = format(volume, listing);
    this.version = format.beInt(0);
    this.id = format.slice(4).compact();
    if (listing.contains(DELETED)) {
      finishDeletion();
    }
    for (String directory : listing) {
      if (TOPIC_DIRECTORY.matcher(directory).matches()) {
        directories.add(directory);
        new Marker(disk, directory + NAME)
            .read().stream()
                .filter(name -> directoryOf(name).equals(directory))
                .forEach(name -> names.add(name.utf8()));
      }
    }
    try {
      volume.reserve.restore();
    } catch (Disk.Full full) {
      // The store opens all the same. Each append tries again, and reports the lack of space.
    }
    disk.syncDirectory("");
  }

  /** Checks or creates the format marker, which is the version followed by the id. */
  private static Bytes format(Volume volume, List<String> listing) throws IOException {
    var marker = new Marker(volume.disk, FORMAT);
    List<Bytes> copies = marker.read();
    for (Bytes copy : copies) {
      int version = copy.size() < 4 ? 0 : copy.beInt(0);
      if (version < FIRST_VERSION || version > LATEST_VERSION || copy.size() != 4 + ID_BYTES) {
        throw volume.stop(
            String.format(
                Locale.ROOT,
                "has format version %d, but this release reads only versions %d to %d; use the"
                    + " release that wrote it",
                version,
                FIRST_VERSION,
                LATEST_VERSION),
            null);
      }
    }
    Bytes value;
    if (!copies.isEmpty()) {
      // The copies differ if an upgrade was interrupted.
      value = Collections.max(copies, Comparator.comparingInt(copy -> copy.beInt(0)));
    } else if (UNFORMATTED.containsAll(listing)) {
      byte[] fresh = new byte[4 + ID_BYTES];
      volume.random.nextBytes(fresh);
      value = Bytes.wrap(ByteBuffer.wrap(fresh).putInt(FIRST_VERSION).array());
    } else {
      throw volume.stop(
          String.format(
              Locale.ROOT,
              "cannot be opened: the directory is not empty, and has no intact file %s.1 or %s.2;"
                  + " use an empty directory, or restore one of them from a backup",
              FORMAT,
              FORMAT),
          null);
    }
    marker.write(value, volume.reserve);
    // Any other file without a durable marker would make the directory look foreign.
    volume.disk.syncDirectory("");
    return value;
  }

  @Override
  public Bytes id() {
    volume.check();
    return id;
  }

  @Override
  public TopicStore topic(String name) {
    volume.check();
    TopicLog topic = opened.get(name);
    if (topic == null) {
      Bytes encoded = StoreLimits.encodeTopic(name);
      topic = volume.call(() -> openTopic(name, encoded));
      opened.put(name, topic);
      names.add(name);
    }
    return topic;
  }

  private TopicLog openTopic(String name, Bytes encoded) throws IOException {
    String directory = directoryOf(encoded);
    if (!directories.contains(directory)) {
      volume.reserve.use(() -> disk.createDirectory(directory));
      directories.add(directory);
    }
    var marker = new Marker(disk, directory + NAME);
    if (disk.list(directory).stream().allMatch(file -> file.startsWith("name."))) {
      marker.write(encoded, volume.reserve);
      disk.syncDirectory("");
    } else {
      try {
        // The name was durable before any other file was created.
        marker.repair(encoded, volume.reserve);
      } catch (Disk.Full full) {
        // A topic with data opens even if there is no space to repair its name.
      }
    }
    return new TopicLog(volume, name, directory);
  }

  /** Returns a name that is safe on any file system: a prefix for people, and a hash. */
  private static String directoryOf(Bytes name) {
    String prefix =
        new String(name.toArray(), 0, Math.min(32, name.size()), StandardCharsets.ISO_8859_1)
            .replaceAll("[^A-Za-z0-9]", "_")
            .toLowerCase(Locale.ROOT);
    return prefix + "-" + Sha256.of(name).slice(0, 20).hex();
  }

  @Override
  public List<String> topics() {
    volume.check();
    return List.copyOf(names);
  }

  @Override
  public void delete(String name) {
    String directory = directoryOf(StoreLimits.encodeTopic(name));
    volume.run(
        () -> {
          if (directories.contains(directory)) {
            volume.reserve.use(() -> disk.rename(directory, DELETED));
            disk.syncDirectory("");
            finishDeletion();
          }
        });
    directories.remove(directory);
    names.remove(name);
    TopicLog topic = opened.remove(name);
    if (topic != null) {
      topic.markDeleted();
    }
  }

  /** Removes the directory of a deleted topic, whose new name is durable. */
  private void finishDeletion() throws IOException {
    for (String file : disk.list(DELETED)) {
      disk.delete(DELETED + "/" + file);
    }
    disk.delete(DELETED);
    disk.syncDirectory("");
  }

  @Override
  public void sync(Collection<String> topics) {
    List<String> files = new ArrayList<>();
    topics.stream()
        .map(opened::get)
        .filter(Objects::nonNull)
        .forEach(topic -> topic.takeUnsynced(files));
    volume.sync(files);
  }

  @Override
  public int version() {
    volume.check();
    return version;
  }

  @Override
  public void upgrade() {
    if (version() < LATEST_VERSION) {
      Bytes latest = Bytes.wrap(ByteBuffer.allocate(4).putInt(LATEST_VERSION).array()).concat(id);
      volume.run(() -> new Marker(disk, FORMAT).replace(latest, volume.reserve));
      version = LATEST_VERSION;
    }
  }

  @Override
  public void close() {
    try {
      if (!volume.isStopped()) {
        sync(opened.keySet());
        opened.values().forEach(TopicLog::seal);
        volume.syncWithIndexes(List.of());
      }
    } finally {
      volume.stop("is closed", null);
      disk.close();
    }
  }
}
