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
 * Who may join: whoever has a key of the private network, and whoever is on the list of members.
 * Each is in a file that may change while the peer runs, and is left out if there is none.
 * Thread-safe.
 */
public final class Membership {
  private static final Logger LOG = LoggerFactory.getLogger(Membership.class);

  private static final String NETWORK_KEY = "network-key-file";
  private static final String MEMBERS = "members-file";
  private static final int MAX_BYTES = 4 << 20;

  private final Optional<Source<List<NetworkKey>>> keys;
  private final Optional<Source<Set<PeerId>>> members;
  private final ReentrantLock lock = new ReentrantLock();

  private Membership(
      Optional<Source<List<NetworkKey>>> keys, Optional<Source<Set<PeerId>>> members) {
    this.keys = keys;
    this.members = members;
  }

  /**
   * Reads the files that {@code kaiku.node} names.
   *
   * @throws UnusableFileException if one cannot be used
   */
  static Membership read(Config node) {
    return new Membership(
        source(
            node,
            NETWORK_KEY,
            NetworkKey::parse,
            "copy it from another member, or make the first with `kaiku key network FILE`"),
        source(
            node,
            MEMBERS,
            Membership::parseMembers,
            "write the PeerId of each member into it, one a line"));
  }

  private static <V> Optional<Source<V>> source(
      Config node, String key, Parser<V> reader, String remedy) {
    String file = node.getString(key);
    return file.isEmpty()
        ? Optional.empty()
        : Optional.of(new Source<>("kaiku.node." + key, Path.of(file), reader, remedy));
  }

  /** The keys of the private network, the first of them for dialing; none if it is not private. */
  public List<NetworkKey> keys() {
    return keys.map(source -> source.value).orElse(List.of());
  }

  /** Whether anybody may join. */
  public boolean isOpen() {
    return keys.isEmpty() && members.isEmpty();
  }

  /**
   * Refuses QUIC, which knows no keys of private networks, where nothing but such a key keeps
   * others out.
   */
  public void check(Multiaddr address) throws RefusedException {
    if (keys.isPresent() && members.isEmpty() && address.has(Protocol.QUIC_V1)) {
      String detail =
          "QUIC cannot be closed with "
              + keys.get().setting
              + ": list all members in kaiku.node."
              + MEMBERS
              + ", too, or use TCP";
      throw new RefusedException(keys.get().setting, new Reason(ErrorCode.GATED, detail));
    }
  }

  /** Refuses who is not on the list, if there is one. */
  public void check(PeerId peer) throws RefusedException {
    if (members.isPresent() && !members.get().value.contains(peer)) {
      String setting = members.get().setting;
      String detail = "the peer " + peer + " is not in the file of " + setting;
      throw new RefusedException(setting, new Reason(ErrorCode.GATED, detail));
    }
  }

  /**
   * Takes over what has changed, as soon as two looks have found the same, for the file may be
   * written just now; what cannot be used is logged. Blocks.
   *
   * @return whether there is a list of members, which may have changed
   */
  boolean look() {
    if (lock.tryLock()) {
      try {
        sources().forEach(Source::look);
      } finally {
        lock.unlock();
      }
    }
    return members.isPresent();
  }

  /**
   * Reads the files again now. Blocks.
   *
   * @throws UnusableFileException if one cannot be used; then what it said before still holds
   */
  void reload() {
    lock.lock();
    try {
      sources().forEach(source -> source.take(source.content()));
    } finally {
      lock.unlock();
    }
  }

  private Stream<Source<?>> sources() {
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
      throw new MalformedException("it names nobody");
    }
    return peers;
  }

  /** Parses a PeerId, or a multiaddr that ends with one, as {@code kaiku node} prints it. */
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
          "line " + line.number() + ": '" + text + "' is no PeerId: " + e.getMessage(), e);
    }
  }

  /** Parses the content of a file. */
  private interface Parser<V> {
    V parse(Bytes content) throws MalformedException;
  }

  /** What one file says. */
  private static final class Source<V> {
    private final String setting;
    private final Path file;
    private final Parser<V> reader;
    private final String remedy;
    private final LogThrottle complaints = new LogThrottle();
    private volatile V value;
    private Bytes taken;
    private Bytes seen;

    Source(String setting, Path file, Parser<V> reader, String remedy) {
      this.setting = setting;
      this.file = file;
      this.reader = reader;
      this.remedy = remedy;
      this.taken = content();
      this.seen = taken;
      this.value = parse(taken);
    }

    void look() {
      try {
        Bytes now = content();
        if (now.equals(seen) && !now.equals(taken)) {
          take(now);
        }
        seen = now;
      } catch (UnusableFileException e) {
        if (complaints.record(1, System.nanoTime() / 1_000_000) > 0) {
          LOG.error("{}. Until then what the file said before holds.", e.getMessage());
        }
      }
    }

    void take(Bytes now) {
      value = parse(now);
      taken = now;
      LOG.info("{} was read again", file);
    }

    Bytes content() {
      try {
        return TextReader.readBytes(Files.newInputStream(file), MAX_BYTES);
      } catch (NoSuchFileException e) {
        throw new UnusableFileException(setting, "there is no file " + file, remedy, e);
      } catch (AccessDeniedException e) {
        throw unusable("this user may not read it", e);
      } catch (IOException e) {
        throw unusable(TextReader.describe(e), e);
      }
    }

    private V parse(Bytes content) {
      try {
        return reader.parse(content);
      } catch (MalformedException e) {
        throw unusable(e.getMessage(), e);
      }
    }

    private UnusableFileException unusable(@Nullable String why, Exception cause) {
      return new UnusableFileException(
          setting, "the file " + file + " cannot be used: " + why, remedy, cause);
    }
  }
}
