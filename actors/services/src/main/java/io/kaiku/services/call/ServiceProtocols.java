package io.kaiku.services.call;

import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.access.OwnedName;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.crypto.Sha256;
import org.jspecify.annotations.Nullable;

/** The protocol IDs of services. */
public final class ServiceProtocols {
  private static final String REQUEST = "/kaiku/request/";
  private static final String RPC = "/kaiku/rpc/";
  private static final String GROUP = "/kaiku/group/";

  private static final String REPLICA = "/kaiku/replica/";

  /** Begins the announcement that a peer is unreachable. Its peer ID follows. */
  static final String UNREACHABLE = "/kaiku/unreachable/";

  /** Ends the protocol of an RPC service whose calls have keys. */
  public static final String BY_KEY = "/by-key";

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

  /** Returns what a peer announces to be among the replicas of a name without serving it. */
  public static Claim replicaOf(String name) {
    return new Claim(
        Claim.Kind.REPLICA,
        REPLICA + name,
        OwnedName.TOPIC,
        new OwnedName(OwnedName.Kind.REPLICAS, name).subscription());
  }

  /** Returns the claim of a protocol whose providers are replicas of a name, or null. */
  public static @Nullable Claim asReplicaOf(String protocol, String name) {
    if (protocol.equals(REPLICA + name)) {
      return replicaOf(name);
    }
    return protocol.equals(request(name)) || protocol.startsWith(RPC + name + "/")
        ? serverOf(protocol, name)
        : null;
  }

  /** Returns what the peers announce that share the watch of some replicas. */
  static Claim watcherOf(String watched) {
    return ofWatcher("/kaiku/watcher/" + Sha256.of(Bytes.utf8(watched)).slice(0, 16).hex());
  }

  static Claim ofWatcher(String protocol) {
    return new Claim(Claim.Kind.WATCHER, protocol, OwnedName.TOPIC);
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
