package io.kaiku.node;

import com.typesafe.config.Config;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.text.Printable;
import io.kaiku.kernel.text.TextReader;
import io.kaiku.node.storage.FileParser;
import io.kaiku.node.storage.WatchedFile;
import io.kaiku.swarm.limits.RefusedException;
import io.kaiku.wire.pnet.NetworkKey;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;

/**
 * The membership rules of a private network: the pre-shared keys in {@code
 * kaiku.node.network-key-file}, and the list of PeerIds in {@code kaiku.node.members-file}. A
 * remote peer must satisfy each rule whose file is configured. With the certificates of {@code
 * kaiku.trust}, the list instead names the peers that need no certificate.
 *
 * <p>A running peer rereads the files when their content changes. An invalid change is logged and
 * ignored, so that a typing error neither opens the network nor shuts it down. Thread-safe.
 */
public final class Membership {
  private static final String NETWORK_KEY = "network-key-file";
  private static final String MEMBERS = "members-file";

  private final Optional<WatchedFile<List<NetworkKey>>> keys;
  private final Optional<WatchedFile<Set<PeerId>>> members;
  private final boolean usesCertificates;
  private final ReentrantLock lock = new ReentrantLock();

  private Membership(
      Optional<WatchedFile<List<NetworkKey>>> keys,
      Optional<WatchedFile<Set<PeerId>>> members,
      boolean usesCertificates) {
    this.usesCertificates = usesCertificates;
    this.keys = keys;
    this.members = members;
  }

  /**
   * Reads the files that the section {@code kaiku.node} names.
   *
   * @throws UnusableFileException if a file is unreadable or invalid
   */
  static Membership read(Config all) {
    Config node = all.getConfig("kaiku.node");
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
            "write the PeerId of each member into it, one per line"),
        CertificateModule.isConfigured(all.getConfig("kaiku.trust")));
  }

  private static <V> Optional<WatchedFile<V>> source(
      Config node, String key, FileParser<V> reader, String remedy) {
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
    return keys.map(WatchedFile::value).orElse(List.of());
  }

  /**
   * Returns whether no pre-shared key, member list or certificate is configured, so that any peer
   * may join.
   */
  public boolean isOpen() {
    return keys.isEmpty() && !identifiesPeers();
  }

  private boolean identifiesPeers() {
    return members.isPresent() || usesCertificates;
  }

  /** Returns whether peers are admitted by certificates, and get their rights from a policy. */
  public boolean usesCertificates() {
    return usesCertificates;
  }

  /** Returns the peers on the member list. */
  Set<PeerId> listed() {
    return members.map(WatchedFile::value).orElse(Set.of());
  }

  /**
   * Checks that an address may be used for dialing or listening.
   *
   * @throws RefusedException if it is a QUIC, WebTransport or WebRTC address and the network is
   *     protected only by a pre-shared key, which these do not support
   */
  public void check(Multiaddr address) throws RefusedException {
    if (!identifiesPeers()) {
      checkKeyCovers(address);
    }
  }

  private void checkKeyCovers(Multiaddr address) throws RefusedException {
    boolean webRtc = address.has(Protocol.WEBRTC_DIRECT);
    if (keys.isPresent()
        && (webRtc || address.has(Protocol.QUIC_V1) || address.has(Protocol.LINK))) {
      String detail =
          (webRtc ? "WebRTC" : "QUIC")
              + " cannot be protected by "
              + keys.get().setting()
              + ": also list all members in kaiku.node."
              + MEMBERS
              + ", or use TCP";
      throw new RefusedException(keys.get().setting(), new Reason(ErrorCode.GATED, detail));
    }
  }

  /**
   * Checks that a peer may connect or be dialed.
   *
   * @throws RefusedException if only a member list can admit the peer, and it is not on it
   */
  public void check(PeerId peer) throws RefusedException {
    if (!usesCertificates) {
      checkListed(peer);
    }
  }

  /**
   * Applies the rules that held before the network had certificates, while its policy admits
   * anyone. A peer with a certificate needs the key too, or it would let in those that lack both.
   *
   * @throws RefusedException if the peer is not on the member list, or has not shown the key
   */
  void checkWhileOpen(Connection connection, boolean hasCertificate) throws RefusedException {
    if (!hasCertificate) {
      checkListed(connection.remotePeer());
    }
    if (members.isEmpty() && !connection.relayed()) {
      checkKeyCovers(connection.remoteAddress());
    }
  }

  private void checkListed(PeerId peer) throws RefusedException {
    if (members.isPresent() && !members.get().value().contains(peer)) {
      String setting = members.get().setting();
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
  boolean poll(List<WatchedFile<?>> certificateFiles) {
    if (lock.tryLock()) {
      try {
        sources(certificateFiles).forEach(WatchedFile::poll);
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
   *     effect, and the other files are applied
   */
  void reload(List<WatchedFile<?>> certificateFiles) {
    lock.lock();
    try {
      UnusableFileException first = null;
      for (WatchedFile<?> file : sources(certificateFiles).toList()) {
        try {
          file.reload();
        } catch (UnusableFileException e) {
          first = first == null ? e : first; // The next polls log each problem.
        }
      }
      if (first != null) {
        throw first;
      }
    } finally {
      lock.unlock();
    }
  }

  private Stream<WatchedFile<?>> sources(List<WatchedFile<?>> certificateFiles) {
    return Stream.concat(Stream.concat(keys.stream(), members.stream()), certificateFiles.stream());
  }

  private static Set<PeerId> parseMembers(Bytes content) throws MalformedException {
    Set<PeerId> peers = new HashSet<>();
    try (TextReader reader = TextReader.of(content)) {
      for (var line = reader.nextEntry(); line != null; line = reader.nextEntry()) {
        peers.add(parsePeer(line));
      }
    } catch (IOException e) {
      throw new MalformedException(Causes.reason(e), e);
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
          "line "
              + line.number()
              + Printable.replaceControls(
                  ": '" + text + "' is not a PeerId: " + e.getMessage(), '?'),
          e);
    }
  }
}
