package io.kaiku.gossipsub.core.rpc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.FieldWriter;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One gossipsub RPC (pubsub spec, "The RPC"; gossipsub v1.0 to v1.3, "Protobuf").
 *
 * <p>An instance is shared by all peers that it is sent to, so it is encoded only once.
 */
public final class Rpc {
  private final Priority priority;
  private final Bytes lazy;
  private @Nullable Contents contents;
  private final @Nullable Bytes messageId;
  private @Nullable Bytes framed;
  private int size;

  /** The priority of an RPC. Send queues write lower levels first and drop higher levels first. */
  public enum Priority {
    /** Subscriptions, GRAFT and PRUNE, which are small and are dropped last. */
    CONTROL(0, 60_000),
    /** IDONTWANT and similar hints, which are useful only briefly. */
    URGENT(1, 1_000),
    /** Locally published messages. */
    PUBLISH(1, 10_000),
    /** Repairs of event streams. The new messages of their topic wait for them. */
    REPAIR(1, 10_000),
    /** Forwarded messages. */
    FORWARD(2, 5_000),
    /** IHAVE, IWANT and the responses to IWANT. */
    GOSSIP(3, 3_000);

    /** The priority class in a send queue. */
    public final int level;

    /** How long the RPC may wait in a send queue. */
    public final long ttlMs;

    Priority(int level, long ttlMs) {
      this.level = level;
      this.ttlMs = ttlMs;
    }
  }

  /** A subscription or unsubscription, with the sender's flags for partial messages. */
  public record SubOpts(
      String topic, boolean subscribe, boolean requestsPartial, boolean supportsPartial) {
    public SubOpts(String topic, boolean subscribe) {
      this(topic, subscribe, false, false);
    }
  }

  /** Announces the ids of messages that the sender has. */
  public record IHave(String topic, List<Bytes> ids) {}

  /**
   * Removes the receiver from the sender's mesh.
   *
   * @param backoffSeconds the back-off as an unsigned 64-bit number; zero if absent
   * @param peers other subscribers of the topic (peer exchange)
   */
  public record Prune(String topic, long backoffSeconds, List<PeerInfo> peers) {}

  /**
   * A peer offered in peer exchange.
   *
   * @param peerId the multihash of its PeerId
   * @param signedRecord the envelope of its signed peer record, or no bytes
   */
  public record PeerInfo(Bytes peerId, Bytes signedRecord) {}

  /**
   * The control messages. {@code iwant} and {@code idontwant} hold message ids, and {@code graft}
   * holds topics.
   */
  public record Control(
      List<IHave> ihave,
      List<Bytes> iwant,
      List<String> graft,
      List<Prune> prune,
      List<Bytes> idontwant) {
    /** Creates control messages without IDONTWANT. */
    public Control(List<IHave> ihave, List<Bytes> iwant, List<String> graft, List<Prune> prune) {
      this(ihave, iwant, graft, prune, List.of());
    }

    /** No control messages. */
    static final Control NONE = new Control(List.of(), List.of(), List.of(), List.of());

    /** Returns an empty instance with mutable lists. */
    static Control empty() {
      return new Control(
          new ArrayList<>(0),
          new ArrayList<>(0),
          new ArrayList<>(0),
          new ArrayList<>(0),
          new ArrayList<>(0));
    }

    public boolean isEmpty() {
      return ihave.isEmpty()
          && iwant.isEmpty()
          && graft.isEmpty()
          && prune.isEmpty()
          && idontwant.isEmpty();
    }
  }

  record Contents(
      List<SubOpts> subscriptions,
      List<GossipMessage> messages,
      Control control,
      List<Extension> extensions) {}

  /**
   * Creates an RPC without extensions.
   *
   * @param messageId the id of its only message, if the RPC may be cancelled while it is queued
   */
  Rpc(
      List<SubOpts> subscriptions,
      List<GossipMessage> messages,
      Control control,
      Priority priority,
      @Nullable Bytes messageId) {
    this(
        priority,
        messageId,
        Bytes.EMPTY,
        new Contents(subscriptions, messages, control, List.of()));
  }

  Rpc(Priority priority, @Nullable Bytes messageId, Bytes lazy, @Nullable Contents contents) {
    this.priority = priority;
    this.messageId = messageId;
    this.lazy = lazy;
    this.contents = contents;
  }

  /** Returns an RPC that is decoded on first access. The body must already have been validated. */
  static Rpc lazy(Bytes body, Priority priority) {
    return new Rpc(priority, null, body, null);
  }

  /** Returns an RPC with subscriptions, GRAFTs and PRUNEs. */
  public static Rpc control(List<SubOpts> subscriptions, List<String> graft, List<Prune> prune) {
    var control = new Control(List.of(), List.of(), graft, prune);
    return new Rpc(subscriptions, List.of(), control, Priority.CONTROL, null);
  }

  /** Returns an RPC with IHAVEs and IWANT ids. */
  public static Rpc gossip(List<IHave> ihave, List<Bytes> iwant) {
    var control = new Control(ihave, iwant, List.of(), List.of());
    return new Rpc(List.of(), List.of(), control, Priority.GOSSIP, null);
  }

  /** Returns an RPC with one message. */
  public static Rpc ofMessage(GossipMessage message, Bytes id, Priority priority) {
    return new Rpc(List.of(), List.of(message), Control.NONE, priority, id);
  }

  /** Returns an RPC with one message and its {@link Extension.Served} list, for Kaiku peers. */
  public static Rpc ofMessage(
      GossipMessage message, Bytes id, Priority priority, Extension.Served served) {
    return new Rpc(
        priority,
        id,
        Bytes.EMPTY,
        new Contents(List.of(), List.of(message), Control.NONE, List.of(served)));
  }

  /** Returns an IDONTWANT. go-libp2p reads at most ten message ids from one IDONTWANT. */
  public static Rpc idontwant(List<Bytes> ids) {
    var control = new Control(List.of(), List.of(), List.of(), List.of(), ids);
    return new Rpc(List.of(), List.of(), control, Priority.URGENT, null);
  }

  /** Returns an RPC that has only extensions. */
  public static Rpc ofExtensions(Priority priority, List<Extension> extensions) {
    return new Rpc(
        priority, null, Bytes.EMPTY, new Contents(List.of(), List.of(), Control.NONE, extensions));
  }

  /** Returns an RPC with one repair. */
  public static Rpc ofRepair(StreamControl.Repair repair) {
    return new Rpc(
        Priority.REPAIR,
        StreamControl.Repair.QUEUE_KEY,
        Bytes.EMPTY,
        new Contents(List.of(), List.of(), Control.NONE, List.of(repair)));
  }

  /** Returns the response to an IWANT. */
  public static Rpc ofMessages(List<GossipMessage> messages) {
    return new Rpc(List.of(), messages, Control.NONE, Priority.GOSSIP, null);
  }

  public List<SubOpts> subscriptions() {
    return contents().subscriptions;
  }

  public List<GossipMessage> messages() {
    return contents().messages;
  }

  public Control control() {
    return contents().control;
  }

  public List<Extension> extensions() {
    return contents().extensions;
  }

  /**
   * Returns the peers and data centres to which the message has already been sent; may be empty.
   */
  public Extension.Served served() {
    return extensions().size() == 1 && extensions().getFirst() instanceof Extension.Served served
        ? served
        : Extension.Served.EMPTY;
  }

  /**
   * Returns the message if the RPC has one and nothing else, or else null. Never triggers decoding.
   */
  public @Nullable GossipMessage singleMessage() {
    boolean single =
        contents != null
            && messages().size() == 1
            && subscriptions().isEmpty()
            && control().isEmpty()
            && (extensions().isEmpty() || !served().marks().isEmpty());
    return single ? messages().getFirst() : null;
  }

  /** Returns the size of the protobuf body without encoding it. */
  public int size() {
    if (size == 0) {
      size = FieldWriter.sizeOf(writer -> RpcCodec.write(writer, this));
    }
    return size;
  }

  private Contents contents() {
    Contents cached = contents;
    if (cached == null) {
      try {
        cached = RpcCodec.read(lazy).contents();
      } catch (MalformedException e) {
        throw new IllegalStateException(
            "cannot decode an RPC that was valid when it was received: its buffer was modified", e);
      }
      contents = cached;
    }
    return cached;
  }

  public Priority priority() {
    return priority;
  }

  /** Returns the id by which a send queue may cancel this RPC, or null. */
  public @Nullable Bytes messageId() {
    return messageId;
  }

  public boolean isEmpty() {
    return subscriptions().isEmpty()
        && messages().isEmpty()
        && control().isEmpty()
        && extensions().isEmpty();
  }

  /** Returns the length-prefixed protobuf body, which is cached. */
  public Bytes framed() {
    Bytes cached = framed;
    if (cached == null) {
      cached = RpcCodec.frame(this);
      framed = cached;
    }
    return cached;
  }

  /** Returns the protobuf body without its length prefix. */
  public Bytes encoded() {
    Bytes frame = framed();
    return frame.slice(frame.size() - size());
  }

  /** RPCs are equal when their bytes are. */
  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Rpc that && encoded().equals(that.encoded());
  }

  @Override
  public int hashCode() {
    return encoded().hashCode();
  }

  @Override
  public String toString() {
    return "Rpc(" + priority + ", " + contents() + ")";
  }
}
