package io.kaiku.node;

import com.typesafe.config.Config;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.text.TextReader;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.swarm.limits.RefusedException;
import io.kaiku.wire.pnet.NetworkKey;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The membership rules of a private network: the pre-shared keys in {@code
 * kaiku.node.network-key-file}, and the list of PeerIds in {@code kaiku.node.members-file}. A
 * remote peer must satisfy each rule whose file is configured.
 *
 * <p>A running peer rereads the files when their content changes. An invalid change is logged and
 * ignored, so that a typing error neither opens the network nor shuts it down. Thread-safe.
 */
public final class Membership {
  private static final Logger LOG = LoggerFactory.getLogger(Membership.class);

  private static final String NETWORK_KEY = "network-key-file";
  private static final String MEMBERS = "members-file";
  private static final int MAX_BYTES = 4 << 20;

  private final Optional<WatchedFile<List<NetworkKey>>> keys;
  private final Optional<WatchedFile<Set<PeerId>>> members;
  private final ReentrantLock lock = new ReentrantLock();

  private Membership(
      Optional<WatchedFile<List<NetworkKey>>> keys, Optional<WatchedFile<Set<PeerId>>> members) {
    this.keys = keys;
    this.members = members;
  }

  /**
   * Reads the files that the section {@code kaiku.node} names.
   *
   * @throws UnusableFileException if a file is unreadable or invalid
   */
  static Membership read(Config node) {
    return new Membership(
        source(
            node,
            NETWORK_KEY,
            NetworkKey::parse,
            "copy it from another member, or create the first one with `kaiku key network FILE`"),
        source(
            node,
            MEMBERS,
            Membership::parseMembers,
            "write the PeerId of each member into it, one per line"));
  }

  private static <V> Optional<WatchedFile<V>> source(
      Config node, String key, Parser<V> reader, String remedy) {
    String file = node.getString(key);
    return file.isEmpty()
        ? Optional.empty()
        : Optional.of(new WatchedFile<>("kaiku.node." + key, Path.of(file), reader, remedy));
  }

  /**
   * Returns the current pre-shared keys, or an empty list if no key file is configured. The first
   * key is used for dialing, and all are accepted on inbound connections.
   */
  public List<NetworkKey> keys() {
    return keys.map(source -> source.value).orElse(List.of());
  }

  /**
   * Returns whether neither a pre-shared key file nor a member list is configured, so that any peer
   * may join.
   */
  public boolean isOpen() {
    return keys.isEmpty() && members.isEmpty();
  }

  /**
   * Checks that an address may be used for dialing or listening.
   *
   * @throws RefusedException if it is a QUIC, WebTransport or WebRTC address and the network is
   *     protected only by a pre-shared key, which these do not support
   */
  public void check(Multiaddr address) throws RefusedException {
    boolean webRtc = address.has(Protocol.WEBRTC_DIRECT);
    if (keys.isPresent() && members.isEmpty() && (webRtc || address.has(Protocol.QUIC_V1))) {
      String detail =
          (webRtc ? "WebRTC" : "QUIC")
              + " cannot be protected by "
              + keys.get().setting
              + ": also list all members in kaiku.node."
              + MEMBERS
              + ", or use TCP";
      throw new RefusedException(keys.get().setting, new Reason(ErrorCode.GATED, detail));
    }
  }

  /**
   * Checks that a peer may connect or be dialed.
   *
   * @throws RefusedException if there is a member list and the peer is not on it
   */
  public void check(PeerId peer) throws RefusedException {
    if (members.isPresent() && !members.get().value.contains(peer)) {
      String setting = members.get().setting;
      String detail = "the peer " + peer + " is not in the file of " + setting;
      throw new RefusedException(setting, new Reason(ErrorCode.GATED, detail));
    }
  }

  /**
   * Reads the files, and applies a change once two consecutive polls have read the same content,
   * because a file may be half written. It compares content, because modification times are
   * unreliable for symbolic links such as Kubernetes Secrets. Errors are logged. Blocks.
   *
   * @return whether there is a member list, which may have changed
   */
  boolean poll() {
    if (lock.tryLock()) {
      try {
        sources().forEach(WatchedFile::poll);
      } finally {
        lock.unlock();
      }
    }
    return members.isPresent();
  }

  /**
   * Rereads the files and applies their content immediately. Blocks.
   *
   * @throws UnusableFileException if a file is unreadable or invalid; its previous content stays in
   *     effect
   */
  void reload() {
    lock.lock();
    try {
      sources().forEach(source -> source.apply(source.content()));
    } finally {
      lock.unlock();
    }
  }

  private Stream<WatchedFile<?>> sources() {
    return Stream.concat(keys.stream(), members.stream());
  }

  private static Set<PeerId> parseMembers(Bytes content) throws MalformedException {
    Set<PeerId> peers = new HashSet<>();
    try (TextReader reader = TextReader.of(content)) {
      for (var line = reader.nextEntry(); line != null; line = reader.nextEntry()) {
        peers.add(parsePeer(line));
      }
    } catch (IOException e) {
      throw new MalformedException(TextReader.describe(e), e);
    }
    if (peers.isEmpty()) {
      throw new MalformedException("it lists no PeerId");
    }
    return peers;
  }

  /**
   * Parses a PeerId, or a multiaddr with a final {@code /p2p} component, as {@code kaiku node}
   * prints it.
   */
  private static PeerId parsePeer(TextReader.Line line) throws MalformedException {
    String text = line.textBeforeComment();
    try {
      return text.startsWith("/")
          ? Multiaddr.parse(text)
              .peerId()
              .orElseThrow(() -> new MalformedException("it does not end with /p2p/PEERID"))
          : PeerId.parse(text);
    } catch (MalformedException e) {
      throw new MalformedException(
          "line " + line.number() + ": '" + text + "' is not a PeerId: " + e.getMessage(), e);
    }
  }

  /** Parses the content of the pre-shared key file or of the member list. */
  private interface Parser<V> {
    V parse(Bytes content) throws MalformedException;
  }

  /** A file and the value that was last parsed from it. */
  private static final class WatchedFile<V> {
    private final String setting;
    private final Path file;
    private final Parser<V> parser;
    private final String remedy;
    private final LogThrottle errorLog = new LogThrottle();
    private volatile V value;
    private Bytes applied;
    private Bytes lastPolled;

    WatchedFile(String setting, Path file, Parser<V> parser, String remedy) {
      this.setting = setting;
      this.file = file;
      this.parser = parser;
      this.remedy = remedy;
      this.applied = content();
      this.lastPolled = applied;
      this.value = parse(applied);
    }

    void poll() {
      try {
        Bytes latest = content();
        if (latest.equals(lastPolled) && !latest.equals(applied)) {
          apply(latest);
        }
        lastPolled = latest;
      } catch (UnusableFileException e) {
        if (errorLog.record(1, System.nanoTime() / 1_000_000) > 0) {
          LOG.error("{}. The previous content of the file stays in effect.", e.getMessage());
        }
      }
    }

    void apply(Bytes latest) {
      value = parse(latest);
      applied = latest;
      LOG.info("reloaded {}", file);
    }

    Bytes content() {
      try {
        return TextReader.readBytes(Files.newInputStream(file), MAX_BYTES);
      } catch (NoSuchFileException e) {
        throw new UnusableFileException(setting, "there is no file " + file, remedy, e);
      } catch (AccessDeniedException e) {
        throw unusable("this user has no permission to read it", e);
      } catch (IOException e) {
        throw unusable(TextReader.describe(e), e);
      }
    }

    private V parse(Bytes content) {
      try {
        return parser.parse(content);
      } catch (MalformedException e) {
        throw unusable(e.getMessage(), e);
      }
    }

    private UnusableFileException unusable(@Nullable String problem, Exception cause) {
      return new UnusableFileException(
          setting, "the file " + file + " cannot be used: " + problem, remedy, cause);
    }
  }
}
