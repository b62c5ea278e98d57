package io.kaiku.leaf;

import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.file.PlatformLog;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.disk.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.ObjLongConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A builder for a {@link Leaf}, created by {@link Leaf#builder}. An invalid argument causes an
 * {@link IllegalArgumentException} at once. Not thread-safe.
 */
public final class LeafBuilder {
  private static final int MAX_SERVERS = 9;
  private static final int MAX_NETWORK_BYTES = 64;
  private static final long MIN_OUTBOX_BYTES = 64 << 10;
  private static final long MAX_OUTBOX_BYTES = 128 << 20;

  final Path directory;
  final Map<String, Leaf.Handler> handlers = new LinkedHashMap<>();
  List<UplinkAddress> servers = List.of();
  String network = "";
  @Nullable Path networkKeyFile;
  long timeoutMs = 30_000;
  long outboxBytes = 16 << 20;
  Leaf.@Nullable RejectionHandler onRejected;
  ObjLongConsumer<String> onMissed = LeafBuilder::logMissed;

  LeafBuilder(Path directory) {
    this.directory = Objects.requireNonNull(directory, "directory");
  }

  /**
   * Sets the uplink servers, in order of preference. The leaf connects to no other peer. To read a
   * topic, it needs a majority of the topic's keepers among them.
   *
   * @param addresses 1 to 9 multiaddrs of different peers, each with a TCP port and a PeerId, such
   *     as {@code /dns/example.org/tcp/4001/p2p/12D3Koo…}
   */
  public LeafBuilder gateways(String... addresses) {
    List<UplinkAddress> parsed = Stream.of(addresses).map(UplinkAddress::parse).toList();
    require(
        !parsed.isEmpty() && parsed.size() <= MAX_SERVERS,
        "a leaf needs 1 to " + MAX_SERVERS + " uplink servers, not " + parsed.size());
    require(
        parsed.stream().map(UplinkAddress::id).distinct().count() == parsed.size(),
        "two uplink servers have the same PeerId; use a DNS name for an uplink server with several"
            + " addresses");
    servers = parsed;
    return this;
  }

  /** Sets the network name. An uplink server with a different name is refused. */
  public LeafBuilder network(String name) {
    require(
        Bytes.utf8(name).size() <= MAX_NETWORK_BYTES,
        "a network name can have at most " + MAX_NETWORK_BYTES + " bytes");
    network = name;
    return this;
  }

  /** Sets the file with the pre-shared key of a private network. Each sync reads it again. */
  public LeafBuilder networkKeyFile(Path file) {
    networkKeyFile = Objects.requireNonNull(file, "file");
    return this;
  }

  /**
   * Lets each sync read a durable topic. The subscription is named after the leaf's PeerId. The
   * first sync creates it, at the oldest stored event.
   */
  public LeafBuilder subscribe(String topic, Leaf.Handler handler) {
    require(
        !Mailbox.isPostbox(topic), topic + " is a postbox; read it with postbox(name, handler)");
    return add(topic, handler);
  }

  /**
   * Lets each sync read the leaf's messages in a postbox. Other peers can send to the leaf once the
   * first sync has left its public key with the keepers.
   *
   * @param name the name of the postbox, without {@code .postbox}
   */
  public LeafBuilder postbox(String name, Leaf.Handler handler) {
    require(
        !name.isEmpty() && !Mailbox.isPostbox(name),
        "a postbox needs a name, without the suffix .postbox");
    return add(Mailbox.topicFor(name), handler);
  }

  /**
   * Sets the handler of the events that an uplink server refuses for good, such as those that fail
   * their topic's validator. An event leaves the outbox when the handler has returned. Without a
   * handler, it stays there, and each sync offers it again and fails.
   */
  public LeafBuilder onRejected(Leaf.RejectionHandler handler) {
    onRejected = Objects.requireNonNull(handler, "handler");
    return this;
  }

  /**
   * Sets the handler that receives a topic and a number of its events that are lost: they have
   * expired before the leaf read them, or cannot be decrypted. By default, a warning is logged with
   * {@link System.Logger}.
   */
  public LeafBuilder onMissed(ObjLongConsumer<String> handler) {
    onMissed = Objects.requireNonNull(handler, "handler");
    return this;
  }

  /**
   * Sets how long a sync may spend with one uplink server on the outbox, and again on each
   * subscription. A connection gets a third of it. The default is 30 s. After a sync that was cut
   * off, the next one may have to wait 10 s for its subscriptions.
   *
   * @param limit from 1 ms to 1 hour
   */
  public LeafBuilder timeout(Duration limit) {
    require(
        limit.compareTo(Duration.ofMillis(1)) >= 0 && limit.compareTo(Duration.ofHours(1)) <= 0,
        "the timeout must be 1 ms to 1 hour, not " + limit);
    timeoutMs = limit.toMillis();
    return this;
  }

  /**
   * Sets the disk space of the outbox, in which each event takes whole blocks of 4 KiB. The default
   * is 16 MiB, or 4,096 small events.
   *
   * @param bytes from 64 KiB to 128 MiB
   */
  public LeafBuilder outboxLimit(long bytes) {
    require(
        bytes >= MIN_OUTBOX_BYTES && bytes <= MAX_OUTBOX_BYTES,
        "the limit of the outbox must be 64 KiB to 128 MiB, not " + bytes + " bytes");
    outboxBytes = bytes;
    return this;
  }

  /**
   * Opens the leaf, which sends no packet.
   *
   * @throws IOException if the directory is in use or not writable, or a key file is invalid
   * @throws IllegalStateException if no uplink server is set
   */
  public Leaf open() throws IOException {
    if (servers.isEmpty()) {
      throw new IllegalStateException("a leaf needs an uplink server; call gateways(address)");
    }
    Disk disk = LeafDirectory.lock(directory);
    try {
      return new Leaf(this, disk);
    } catch (IOException | RuntimeException e) {
      disk.close();
      throw e;
    }
  }

  private LeafBuilder add(String topic, Leaf.Handler handler) {
    require(
        !topic.isEmpty() && DurableMessage.fitsText(topic),
        "the name of a topic must have 1 to " + DurableMessage.MAX_TEXT_BYTES + " bytes");
    require(!DeadLetterRecord.isDeadLetters(topic), "a leaf cannot read dead letters");
    require(!handlers.containsKey(topic), topic + " already has a handler");
    handlers.put(topic, Objects.requireNonNull(handler, "handler"));
    return this;
  }

  private static void logMissed(String topic, long count) {
    PlatformLog.warn(
        Leaf.class, count + " events of " + topic + " have expired, or cannot be decrypted");
  }

  private static void require(boolean condition, String problem) {
    if (!condition) {
      throw new IllegalArgumentException(problem);
    }
  }
}
