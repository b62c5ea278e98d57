package io.kaiku.kernel.addr;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.id.PeerId;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/**
 * A self-describing network address that lists the protocols needed to reach a peer, such as {@code
 * /ip4/10.0.0.1/tcp/4001/p2p/12D3KooW…} (multiformats: multiaddr; libp2p specs: addressing).
 *
 * <pre>{@code
 * Multiaddr address = Multiaddr.parse("/ip4/10.0.0.1/tcp/4001");
 * int port = address.port(Protocol.TCP).orElseThrow();
 * Multiaddr full = address.withPeerId(peerId);
 * }</pre>
 *
 * <p>Instances are immutable. Equality and order are those of the binary form.
 *
 * <p>Parsing is limited to {@link #MAX_SIZE} bytes and {@link #MAX_COMPONENTS} components.
 * Combining addresses is not limited, so a received address can always be extended, but the result
 * may be too long to be parsed again.
 */
public final class Multiaddr implements Comparable<Multiaddr> {
  /** The maximum size of the binary form of a parsed address, in bytes. */
  public static final int MAX_SIZE = 1024;

  /** The maximum number of components in a parsed address. */
  public static final int MAX_COMPONENTS = 24;

  /**
   * The address with no components, which results from decapsulating all of them. Parsing never
   * returns it.
   */
  public static final Multiaddr EMPTY = new Multiaddr(List.of(), Bytes.EMPTY);

  private static final int MAX_TEXT = 4096;

  private final List<Component> components;
  private final Bytes bytes;
  private @Nullable String text; // computed lazily; a race only repeats the work

  private Multiaddr(List<Component> components, Bytes bytes) {
    this.components = components;
    this.bytes = bytes;
  }

  /**
   * Parses the text form. Accepts trailing slashes, and {@code /ipfs} as an alias of {@code /p2p}.
   *
   * @throws MalformedException if the text is not a valid multiaddr or exceeds a limit
   */
  public static Multiaddr parse(String text) throws MalformedException {
    if (text.length() > MAX_TEXT) {
      throw new MalformedException(
          "multiaddr of " + text.length() + " characters exceeds the limit of " + MAX_TEXT);
    }
    if (!text.startsWith("/")) {
      throw new MalformedException(
          "multiaddr must begin with '/', as in /ip4/10.0.0.1/tcp/4001: "
              + AddressText.quoted(text));
    }
    int end = text.length();
    while (end > 0 && text.charAt(end - 1) == '/') {
      end--;
    }
    Multiaddr parsed = of(components(text.substring(0, end)));
    checkSize(parsed.bytes.size());
    return parsed;
  }

  /**
   * Parses an address that is known to be valid, such as a literal in source code. Use {@link
   * #parse} for external input.
   *
   * @throws IllegalArgumentException if the text is not a valid multiaddr
   */
  public static Multiaddr of(String literal) {
    try {
      return parse(literal);
    } catch (MalformedException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }

  /**
   * Decodes the binary form.
   *
   * @throws MalformedException if the bytes are invalid, exceed a limit, or contain a protocol that
   *     is not in {@link Protocol}. An unknown protocol cannot be skipped, because the length of
   *     its value is unknown.
   */
  public static Multiaddr fromBytes(Bytes encoded) throws MalformedException {
    if (encoded.isEmpty()) {
      throw new MalformedException("multiaddr is empty");
    }
    checkSize(encoded.size());
    Bytes bytes = encoded.compact();
    List<Component> components = new ArrayList<>(4);
    for (int at = 0; at < bytes.size(); ) {
      checkCount(components.size() + 1);
      long code = Varint.get(bytes, at);
      at += Varint.size(code);
      Protocol protocol = Protocol.ofCode(code);
      long size = protocol.size();
      if (size == Protocol.VARIABLE) {
        size = Varint.get(bytes, at);
        at += Varint.size(size);
      }
      if (size > bytes.size() - at) {
        throw new MalformedException(
            "/" + protocol.text() + " has a value of " + size + " bytes that ends early");
      }
      components.add(Component.of(protocol, bytes.slice(at, at + (int) size)));
      at += (int) size;
      if (protocol.isPath() && at < bytes.size()) {
        throw new MalformedException(
            "multiaddr continues after /" + protocol.text() + ", which must be the last component");
      }
    }
    return new Multiaddr(List.copyOf(components), bytes);
  }

  /** Returns the address that consists of the given components, in order. */
  public static Multiaddr of(List<Component> components) {
    Bytes[] parts = new Bytes[components.size()];
    for (int i = 0; i < parts.length; i++) {
      parts[i] = components.get(i).encoded();
    }
    return components.isEmpty() ? EMPTY : new Multiaddr(List.copyOf(components), Bytes.join(parts));
  }

  /**
   * Returns the address of a socket, such as {@code /ip4/10.0.0.1/tcp/4001}. The zone of an IPv6
   * address is omitted.
   *
   * @param transport a protocol whose value is a port, such as {@link Protocol#TCP}
   * @throws IllegalArgumentException if the port is out of range or is not a valid value for the
   *     protocol
   */
  public static Multiaddr of(InetAddress ip, Protocol transport, int port) {
    if (port < 0 || port > 65_535) {
      throw new IllegalArgumentException("port must be 0 to 65535, not " + port);
    }
    byte[] octets = ip.getAddress();
    Bytes portBytes = Bytes.wrap(new byte[] {(byte) (port >> 8), (byte) port});
    try {
      return of(
          List.of(
              Component.of(octets.length == 4 ? Protocol.IP4 : Protocol.IP6, Bytes.wrap(octets)),
              Component.of(transport, portBytes)));
    } catch (MalformedException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }

  /** Returns the components as an immutable list, outermost protocol first. */
  public List<Component> components() {
    return components;
  }

  /** Returns the binary form. */
  public Bytes bytes() {
    return bytes;
  }

  /** Returns whether this address has no components. */
  public boolean isEmpty() {
    return components.isEmpty();
  }

  /** Returns whether this address has a component with the given protocol. */
  public boolean has(Protocol protocol) {
    return first(protocol).isPresent();
  }

  /** Returns the first component with the given protocol, if there is one. */
  public Optional<Component> first(Protocol protocol) {
    for (Component component : components) {
      if (component.protocol() == protocol) {
        return Optional.of(component);
      }
    }
    return Optional.empty();
  }

  /**
   * Returns the leading IP address, skipping an {@code /ip6zone}. Returns empty if the address
   * starts with anything else, such as a DNS name.
   */
  public Optional<InetAddress> ip() {
    int at = startsWith(Protocol.IP6ZONE) ? 1 : 0;
    boolean isIp =
        at < components.size()
            && (components.get(at).protocol() == Protocol.IP4
                || components.get(at).protocol() == Protocol.IP6);
    return isIp ? Optional.of(components.get(at).ip()) : Optional.empty();
  }

  /**
   * Returns the port of the first component with the given protocol, if there is one.
   *
   * @throws IllegalStateException if such a component exists but its value is not a port
   */
  public OptionalInt port(Protocol transport) {
    Optional<Component> component = first(transport);
    return component.isPresent() ? OptionalInt.of(component.get().port()) : OptionalInt.empty();
  }

  /**
   * Returns the ID of the destination peer: the final {@code /p2p} component, which only {@code
   * /http-path} may follow. Returns empty for {@code …/p2p/R/p2p-circuit}, because R is the relay
   * and not the destination.
   */
  public Optional<PeerId> peerId() {
    int at = peerIndex(components.size());
    return at < 0 ? Optional.empty() : Optional.of(components.get(at).peerId());
  }

  /** Returns this address with the given destination peer, replacing any existing one. */
  public Multiaddr withPeerId(PeerId peer) {
    return withoutPeerId().encapsulate(of(List.of(Component.of(peer))));
  }

  /**
   * Returns this address without its destination peer and anything that follows it. The result has
   * no {@link #peerId}.
   */
  public Multiaddr withoutPeerId() {
    int end = components.size();
    for (int at = peerIndex(end); at >= 0; at = peerIndex(end)) {
      end = at;
    }
    return end == components.size() ? this : of(components.subList(0, end));
  }

  /** Returns this address followed by {@code inner}. */
  public Multiaddr encapsulate(Multiaddr inner) {
    if (isEmpty() || inner.isEmpty()) {
      return isEmpty() ? inner : this;
    }
    List<Component> combined = new ArrayList<>(components.size() + inner.components.size());
    combined.addAll(components);
    combined.addAll(inner.components);
    return new Multiaddr(List.copyOf(combined), bytes.concat(inner.bytes));
  }

  /**
   * Returns the part before the last component with the given protocol, or this address if there is
   * none.
   */
  public Multiaddr decapsulate(Protocol protocol) {
    for (int at = components.size() - 1; at >= 0; at--) {
      if (components.get(at).protocol() == protocol) {
        return of(components.subList(0, at));
      }
    }
    return this;
  }

  /** Returns the network scope from which this address is reachable. Does not resolve DNS names. */
  public AddressScope scope() {
    return ScopeClassifier.of(this);
  }

  @Override
  public int compareTo(Multiaddr other) {
    return bytes.compareTo(other.bytes);
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return this == other || (other instanceof Multiaddr that && bytes.equals(that.bytes));
  }

  @Override
  public int hashCode() {
    return bytes.hashCode();
  }

  /** Returns the text form, which is {@code /} for {@link #EMPTY}. */
  @Override
  public String toString() {
    String cached = text;
    if (cached == null) {
      StringBuilder built = new StringBuilder();
      components.forEach(built::append);
      cached = built.isEmpty() ? "/" : built.toString();
      text = cached;
    }
    return cached;
  }

  private static List<Component> components(String text) throws MalformedException {
    List<Component> components = new ArrayList<>(4);
    for (int at = 0; at < text.length(); ) {
      checkCount(components.size() + 1);
      int end = segmentEnd(text, at);
      Protocol protocol = Protocol.ofText(text.substring(at + 1, end));
      if (!protocol.hasValue()) {
        components.add(Component.of(protocol));
      } else if (end == text.length()) {
        throw new MalformedException("/" + protocol.text() + " must have a value");
      } else {
        int from = protocol.isPath() ? end : end + 1;
        end = protocol.isPath() ? text.length() : segmentEnd(text, end);
        components.add(Component.parse(protocol, text.substring(from, end)));
      }
      at = end;
    }
    if (components.isEmpty()) {
      throw new MalformedException("multiaddr is empty");
    }
    return components;
  }

  /** Returns the index of the next slash after {@code slash}, or the length of the text. */
  private static int segmentEnd(String text, int slash) {
    int next = text.indexOf('/', slash + 1);
    return next < 0 ? text.length() : next;
  }

  private static void checkSize(int size) throws MalformedException {
    if (size > MAX_SIZE) {
      throw new MalformedException(
          "multiaddr of " + size + " bytes exceeds the limit of " + MAX_SIZE);
    }
  }

  private static void checkCount(int count) throws MalformedException {
    if (count > MAX_COMPONENTS) {
      throw new MalformedException("multiaddr has more than " + MAX_COMPONENTS + " components");
    }
  }

  private boolean startsWith(Protocol protocol) {
    return !components.isEmpty() && components.getFirst().protocol() == protocol;
  }

  /** Returns the index of the destination peer among the first {@code end} components, or -1. */
  private int peerIndex(int end) {
    int at = end - 1;
    if (at >= 0 && components.get(at).protocol() == Protocol.HTTP_PATH) {
      at--;
    }
    return at >= 0 && components.get(at).protocol() == Protocol.P2P ? at : -1;
  }
}
