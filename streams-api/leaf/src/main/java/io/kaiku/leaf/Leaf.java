package io.kaiku.leaf;

import io.kaiku.durable.core.client.MailboxCipher;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.file.PlatformLog;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.disk.Disk;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.text.Printable;
import io.kaiku.kernel.text.Surrogates;
import io.kaiku.kernel.text.TextReader;
import io.kaiku.leaf.core.OutboxStore;
import io.kaiku.leaf.core.SecureLayer;
import io.kaiku.leaf.core.SequenceNumbers;
import io.kaiku.wire.noise.ChaChaPoly;
import io.kaiku.wire.noise.NoiseProtocol;
import io.kaiku.wire.pnet.NetworkKey;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A client for a small device that sleeps. It stores its events on disk, and exchanges them with an
 * uplink server whenever the application calls {@link #sync}. In between it has no thread, timer or
 * connection.
 *
 * <pre>{@code
 * try (Leaf leaf =
 *     Leaf.builder(Path.of("/var/lib/sensor"))
 *         .gateways("/dns/example.org/tcp/4001/p2p/12D3Koo…")
 *         .subscribe("commands", event -> execute(event.text()))
 *         .open()) {
 *   leaf.publish("readings", "21.5");
 *   leaf.sync();
 * }
 * }</pre>
 *
 * <p>Delivery is at least once in both directions, also across power cuts. An ordered durable topic
 * stores each event once. This class is thread-safe.
 */
public final class Leaf implements AutoCloseable {
  private static final String OUTBOX = "sending the outbox";
  private static final int MAX_NETWORK_KEY_BYTES = 64 << 10;

  private final SecureRandom random = new SecureRandom();
  private final ReentrantLock syncing = new ReentrantLock();
  private final Disk disk;
  private final PeerId id;
  private final OutboxStore outbox;
  private final NoiseProtocol noise;
  private final String network;
  private final @Nullable Path networkKeyFile;
  private final OutboxSender.Context sending;
  private final SubscriptionReader.Context reading;
  private final List<SubscriptionReader.Subscription> subscriptions = new ArrayList<>();

  /**
   * The uplink server that has last completed each task, and is tried first. Guarded by the lock.
   */
  private final Map<String, UplinkAddress> preferred = new HashMap<>();

  /** The damaged events that the running sync has found. Guarded by the lock. */
  private int damaged;

  private volatile boolean closed;

  /** Handles the events of a subscription, on the thread that calls {@link #sync}. */
  @FunctionalInterface
  public interface Handler {
    /**
     * Handles an event, which is acknowledged if this method returns. If it throws, the sync fails,
     * and the next one begins with the same event.
     */
    void on(LeafEvent event) throws Exception;
  }

  /** Handles the events that an uplink server refuses, on the thread that calls {@link #sync}. */
  @FunctionalInterface
  public interface RejectionHandler {
    /** Handles an event, which leaves the outbox if this method returns. */
    void onRejected(String topic, byte[] payload, String reason) throws Exception;
  }

  /** A part of a sync, which any uplink server may complete. */
  private interface Task {
    void runWith(UplinkAddress server) throws IOException;
  }

  Leaf(LeafBuilder settings, Disk disk) throws IOException {
    this.disk = disk;
    this.network = settings.network;
    this.networkKeyFile = settings.networkKeyFile;
    var unused = readNetworkKeys();
    Identity identity = LeafDirectory.identity(disk, settings.directory, random);
    var author = MessageAuthor.of(identity, SequenceNumbers.first(disk, random));
    this.id = identity.peerId();
    this.outbox = new OutboxStore(disk, settings.outboxBytes, random);
    this.noise = new NoiseProtocol(identity, network, new ChaChaPoly(), random);
    this.sending =
        new OutboxSender.Context(
            outbox, author, settings.timeoutMs, settings.onRejected, this::onDamaged);
    this.reading =
        new SubscriptionReader.Context(
            id, settings.servers, settings.timeoutMs, settings.onMissed, random);
    settings.handlers.forEach(
        (topic, handler) ->
            subscriptions.add(
                new SubscriptionReader.Subscription(
                    topic,
                    Mailbox.isPostbox(topic) ? new MailboxCipher(identity, topic) : null,
                    handler)));
  }

  /**
   * Returns a builder.
   *
   * @param directory holds the leaf's private key and its outbox, and must outlast a reboot. It is
   *     created if necessary, and only one leaf can use it at a time.
   */
  public static LeafBuilder builder(Path directory) {
    return new LeafBuilder(directory);
  }

  /** Returns the ID of this leaf, which stays the same as long as its directory exists. */
  public PeerId id() {
    return id;
  }

  /**
   * Stores an event in the outbox, without sending a packet. Once this method has returned, the
   * event survives a power cut, and stays until a {@link #sync} has passed it to a subscriber, or
   * to the keepers if the topic is durable.
   *
   * @param payload at most 63 KiB
   * @throws IOException if the outbox is full or the disk fails. Call {@link #sync} all the same,
   *     because only that makes room.
   * @throws IllegalArgumentException if the topic is empty, or it or the payload is too long
   * @throws IllegalStateException if the leaf is closed
   */
  public void publish(String topic, byte[] payload) throws IOException {
    publish(topic, "", payload);
  }

  /** Stores a text in UTF-8, like {@link #publish(String, byte[])}. */
  public void publish(String topic, String text) throws IOException {
    publish(topic, "", text);
  }

  /**
   * Stores an event with a key, like {@link #publish(String, byte[])}. Consumers that share the
   * topic's events handle those of one key in order.
   *
   * @param key up to 1,024 bytes of UTF-8, which count towards the limit of the payload; empty for
   *     none
   */
  public void publish(String topic, String key, byte[] payload) throws IOException {
    requireOpen();
    outbox.add(topic, requireWholeCharacters(key), Bytes.wrap(payload));
  }

  /** Stores a text in UTF-8, like {@link #publish(String, String, byte[])}. */
  public void publish(String topic, String key, String text) throws IOException {
    publish(topic, key, Bytes.utf8(requireWholeCharacters(text)).toArray());
  }

  private static String requireWholeCharacters(String text) {
    if (!Surrogates.arePaired(text)) {
      throw new IllegalArgumentException(
          "a text has half of a surrogate pair; " + Surrogates.REMEDY);
    }
    return text;
  }

  /** Returns the number of events in the outbox. */
  public int pending() {
    return outbox.size();
  }

  /**
   * Connects, sends the outbox, passes the stored events of each subscription to its handler, sends
   * what the handlers have published, and disconnects. What one uplink server leaves undone is
   * tried with the next. Calls from several threads run one after the other.
   *
   * @throws IOException if any part is left undone, with the reasons. The other parts have been
   *     done, and the next call continues.
   * @throws InterruptedIOException if the thread is interrupted; it stays interrupted
   * @throws IllegalStateException if the leaf is closed, or a handler calls this method
   */
  public void sync() throws IOException {
    requireOutsideHandler("sync");
    syncing.lock();
    try {
      requireOpen();
      List<IOException> failures = exchange();
      if (!failures.isEmpty()) {
        throw combine("the sync is incomplete: ", failures);
      }
    } finally {
      syncing.unlock();
    }
  }

  /**
   * Waits for a running sync, and releases the directory. It does not sync: the outbox stays on
   * disk. Idempotent.
   *
   * @throws IllegalStateException if a handler calls this method
   */
  @Override
  public void close() {
    requireOutsideHandler("close");
    syncing.lock();
    try {
      closed = true;
      synchronized (outbox) { // the disk is not thread-safe
        disk.close();
      }
    } finally {
      syncing.unlock();
    }
  }

  private List<IOException> exchange() throws IOException {
    List<IOException> failures = new ArrayList<>();
    var credentials = new SecureLayer.Credentials(noise, network, readNetworkKeys(), random);
    try (var sockets = new SyncSockets(credentials, Math.ceilDiv(reading.timeoutMs(), 3))) {
      long last = outbox.lastNumber();
      send(sockets, 0, last, failures);
      for (var subscription : subscriptions) {
        run(
            "reading " + subscription.topic(),
            server -> new SubscriptionReader(reading, subscription, sockets, server).run(),
            failures);
      }
      // Otherwise the new events would overtake those that are left.
      if (outbox.next(0) > last) {
        send(sockets, last, outbox.lastNumber(), failures);
      }
    }
    if (damaged > 0) {
      failures.add(new IOException(damaged + " events were damaged on the disk, and are lost"));
      damaged = 0;
    }
    return failures;
  }

  private void send(SyncSockets sockets, long after, long last, List<IOException> failures)
      throws InterruptedIOException {
    run(OUTBOX, server -> new OutboxSender(sending, sockets, server, after, last).run(), failures);
  }

  /** Tries a task with each uplink server until it succeeds, and otherwise adds one failure. */
  private void run(String name, Task task, List<IOException> failures)
      throws InterruptedIOException {
    List<UplinkAddress> servers = new ArrayList<>(reading.servers());
    UplinkAddress first = preferred.get(name);
    if (first != null) {
      servers.remove(first);
      servers.addFirst(first);
    }
    List<IOException> attempts = new ArrayList<>();
    for (UplinkAddress server : servers) {
      try {
        task.runWith(server);
        preferred.put(name, server);
        return;
      } catch (IOException e) {
        if (Thread.currentThread().isInterrupted()) {
          throw new InterruptedIOException("the sync was interrupted while " + name);
        }
        if (e instanceof HandlerFailure) {
          failures.add(new IOException(name + ": " + Causes.describe(e), e.getCause()));
          return;
        }
        // The reason can quote the uplink server.
        String printable = Printable.replaceControls(Causes.describe(e), '?');
        attempts.add(new IOException(server + ": " + printable, e.getCause()));
      }
    }
    failures.add(combine(name + ": ", attempts));
  }

  /** Returns one exception with all messages, and with the first underlying cause. */
  private static IOException combine(String prefix, List<IOException> failures) {
    return new IOException(
        failures.stream().map(Throwable::getMessage).collect(Collectors.joining(". ", prefix, "")),
        failures.stream()
            .map(Throwable::getCause)
            .filter(cause -> cause != null)
            .findFirst()
            .orElse(null));
  }

  /** Also logs the loss, because the process may end before the sync can report it. */
  private void onDamaged() {
    if (damaged++ == 0) {
      PlatformLog.warn(Leaf.class, "an event is damaged in the outbox of " + disk);
    }
  }

  private List<NetworkKey> readNetworkKeys() throws IOException {
    if (networkKeyFile == null) {
      return List.of();
    }
    try {
      return NetworkKey.parse(
          TextReader.readBytes(Files.newInputStream(networkKeyFile), MAX_NETWORK_KEY_BYTES));
    } catch (IOException | MalformedException e) {
      throw new IOException(
          "the network key " + networkKeyFile + " is unusable: " + Causes.reason(e), e);
    }
  }

  private void requireOpen() {
    if (closed) {
      throw new IllegalStateException("the leaf is closed");
    }
  }

  private void requireOutsideHandler(String method) {
    if (syncing.isHeldByCurrentThread()) {
      throw new IllegalStateException("a handler cannot call " + method);
    }
  }
}
