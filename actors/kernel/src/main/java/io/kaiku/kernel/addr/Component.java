package io.kaiku.kernel.addr;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.id.PeerId;
import java.net.InetAddress;
import java.net.UnknownHostException;
import org.jspecify.annotations.Nullable;

/**
 * One component of a {@link Multiaddr}: a protocol and its validated value, such as {@code
 * /tcp/4001}. Immutable.
 */
public final class Component {
  private final Protocol protocol;
  private final Bytes value;

  private Component(Protocol protocol, Bytes value) {
    this.protocol = protocol;
    this.value = value;
  }

  /**
   * Returns the component for a protocol that takes no value, such as {@code /ws}.
   *
   * @throws IllegalArgumentException if the protocol requires a value
   */
  public static Component of(Protocol protocol) {
    if (protocol.hasValue()) {
      throw new IllegalArgumentException("/" + protocol.text() + " must have a value");
    }
    return new Component(protocol, Bytes.EMPTY);
  }

  /**
   * Parses a component from the text form of its value, such as {@code 4001}.
   *
   * @throws MalformedException if the value is not valid for the protocol
   */
  public static Component parse(Protocol protocol, String text) throws MalformedException {
    return new Component(protocol, protocol.codec().parse(text));
  }

  /**
   * Returns a component from the binary form of its value, without a length prefix.
   *
   * @throws MalformedException if the value is not valid for the protocol
   */
  public static Component of(Protocol protocol, Bytes value) throws MalformedException {
    if (protocol.size() != Protocol.VARIABLE && protocol.size() != value.size()) {
      throw new MalformedException(
          "/"
              + protocol.text()
              + " has a value of "
              + value.size()
              + " bytes; it must have "
              + protocol.size());
    }
    protocol.codec().checker().check(value);
    return new Component(protocol, value);
  }

  static Component of(PeerId peer) {
    return new Component(Protocol.P2P, peer.bytes());
  }

  /** Returns the protocol of this component. */
  public Protocol protocol() {
    return protocol;
  }

  /** Returns the value in binary form, or empty bytes if the protocol takes no value. */
  public Bytes value() {
    return value;
  }

  /** Returns the value in text form, or an empty string if the protocol takes no value. */
  public String text() {
    return protocol.codec().writer().apply(value);
  }

  /**
   * Returns the port number.
   *
   * @throws IllegalStateException if the protocol's value is not a port
   */
  public int port() {
    if (!protocol.codec().equals(ValueCodec.PORT)) {
      throw new IllegalStateException("/" + protocol.text() + " has no port");
    }
    return value.beU16(0);
  }

  /**
   * Returns the IP address.
   *
   * @throws IllegalStateException if the protocol is neither {@code ip4} nor {@code ip6}
   */
  public InetAddress ip() {
    if (protocol != Protocol.IP4 && protocol != Protocol.IP6) {
      throw new IllegalStateException("/" + protocol.text() + " has no IP address");
    }
    try {
      return InetAddress.getByAddress(value.toArray());
    } catch (UnknownHostException e) {
      throw new IllegalStateException("invalid IP address length: " + value.size(), e);
    }
  }

  /**
   * Returns the peer ID.
   *
   * @throws IllegalStateException if the protocol is not {@code p2p}
   */
  public PeerId peerId() {
    if (protocol != Protocol.P2P) {
      throw new IllegalStateException("/" + protocol.text() + " has no peer id");
    }
    try {
      return PeerId.fromBytes(value);
    } catch (MalformedException e) {
      throw new IllegalStateException("the /p2p component contains an invalid peer id", e);
    }
  }

  /**
   * Returns the binary form: the protocol code, a length if the size is variable, and the value.
   */
  Bytes encoded() {
    Bytes code = Varint.encode(protocol.code());
    return code.concat(protocol.size() == Protocol.VARIABLE ? Varint.delimited(value) : value);
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Component that && protocol == that.protocol && value.equals(that.value);
  }

  @Override
  public int hashCode() {
    return 31 * protocol.code() + value.hashCode();
  }

  /** Returns the text form, such as {@code /tcp/4001}. */
  @Override
  public String toString() {
    if (!protocol.hasValue()) {
      return "/" + protocol.text();
    }
    return "/" + protocol.text() + (protocol.isPath() ? "" : "/") + text();
  }
}
