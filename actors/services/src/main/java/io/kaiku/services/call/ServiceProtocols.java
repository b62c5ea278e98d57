package io.kaiku.services.call;

import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.crypto.Sha256;

/** The protocol IDs of services. */
public final class ServiceProtocols {
  private static final String REQUEST = "/kaiku/request/";
  private static final String RPC = "/kaiku/rpc/";
  private static final String GROUP = "/kaiku/group/";

  /** What a NATS gateway announces. Each request needs the right to its own subject too. */
  public static final Claim GATEWAY = new Claim(Claim.Kind.GATEWAY, "/kaiku/nats/1.0.0", "");

  private ServiceProtocols() {}

  /** Returns the protocol of a request topic. A name that starts with a slash is one itself. */
  public static String request(String name) {
    return name.startsWith("/") ? name : REQUEST + name;
  }

  /** Returns the protocol of an RPC service. */
  public static String rpc(String name, int major) {
    return RPC + name + "/" + major;
  }

  /**
   * Returns the protocol of a queue group. It is a hash, because a topic's name may be long or
   * private.
   */
  public static String group(String topic, String group) {
    return GROUP
        + Sha256.of(Varint.delimited(Bytes.utf8(topic)).concat(Bytes.utf8(group)))
            .slice(0, 16)
            .hex();
  }

  /** Returns what the servers of a request topic or an RPC service announce. */
  public static Claim serverOf(String protocol, String name) {
    return new Claim(Claim.Kind.SERVER, protocol, name);
  }

  /** Returns what the members of a queue group announce. */
  public static Claim memberOf(String topic, String group) {
    return new Claim(Claim.Kind.QUEUE_MEMBER, group(topic, group), topic, group);
  }

  /** Returns whether a protocol has Kaiku's frames, and so headers, deadlines and status codes. */
  public static boolean isFramed(String protocol) {
    return protocol.startsWith(REQUEST)
        || protocol.startsWith(RPC)
        || isGroup(protocol)
        || protocol.equals(GATEWAY.protocol());
  }

  /** Returns whether a protocol carries the status of a queue group. */
  public static boolean isGroup(String protocol) {
    return protocol.startsWith(GROUP);
  }
}
