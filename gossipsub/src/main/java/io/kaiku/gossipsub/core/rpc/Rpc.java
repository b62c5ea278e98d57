package io.kaiku.gossipsub.core.rpc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What one peer says to another at a time (pubsub README, "The RPC"; gossipsub v1.0 to v1.3,
 * "Protobuf").
 *
 * <p>One instance serves every peer that is told the same: its bytes are computed once.
 */
public final class Rpc {
  private final Priority priority;
  private final Bytes lazy;
  private @Nullable Contents parts;
  private final @Nullable Bytes messageId;
  private @Nullable Bytes framed;
  private int size;

  /** How urgent an RPC is: queues send in this order, and shed the last first. */
  public enum Priority {
    /** Subscriptions, GRAFT, PRUNE: small, and never shed. */
    CONTROL(0, 60_000),
    /** IDONTWANT and the like: worth something only for a moment. */
    URGENT(1, 1_000),
    /** Messages that we publish. */
    PUBLISH(1, 10_000),
    /** Messages of others. */
    FORWARD(2, 5_000),
    /** IHAVE, IWANT and what answers them. */
    GOSSIP(3, 3_000);

    /** Its class in a queue. */
    public final int level;

    /** How long it is worth sending. */
    public final long ttlMs;

    Priority(int level, long ttlMs) {
      this.level = level;
      this.ttlMs = ttlMs;
    }
  }

  /** SUBSCRIBE or UNSUBSCRIBE, and whether the sender wants partial messages, and sends some. */
  public record SubOpts(
      String topic, boolean subscribe, boolean requestsPartial, boolean supportsPartial) {
    public SubOpts(String topic, boolean subscribe) {
      this(topic, subscribe, false, false);
    }
  }

  /** Ids of messages that the sender has. */
  public record IHave(String topic, List<Bytes> ids) {}

  /**
   * The sender takes the receiver out of its mesh.
   *
   * @param backoffSeconds how long not to graft again, an unsigned 64-bit number; zero if not said
   * @param peers other peers of the topic (peer exchange)
   */
  public record Prune(String topic, long backoffSeconds, List<PeerInfo> peers) {}

  /**
   * One peer of a peer exchange.
   *
   * @param peerId the multihash of its PeerId
   * @param signedRecord a signed envelope with its peer record; empty if there is none
   */
  public record PeerInfo(Bytes peerId, Bytes signedRecord) {}

  /**
   * The control part; {@code iwant} and {@code idontwant} are ids of messages, {@code graft}
   * topics.
   */
  public record Control(
      List<IHave> ihave,
      List<Bytes> iwant,
      List<String> graft,
      List<Prune> prune,
      List<Bytes> idontwant) {
    /** As v1.1 has it. */
    public Control(List<IHave> ihave, List<Bytes> iwant, List<String> graft, List<Prune> prune) {
      this(ihave, iwant, graft, prune, List.of());
    }

    /** Says nothing. */
    static final Control NONE = new Control(List.of(), List.of(), List.of(), List.of());

    /** Says nothing yet; its lists are to be filled. */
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
   * An RPC of several parts.
   *
   * @param messageId the id of the only message it carries, if it is one of those that may be
   *     cancelled while queued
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

  Rpc(Priority priority, @Nullable Bytes messageId, Bytes lazy, @Nullable Contents parts) {
    this.priority = priority;
    this.messageId = messageId;
    this.lazy = lazy;
    this.parts = parts;
  }

  /** An RPC whose parts are read when one of them is asked for; its bytes are known to be sound. */
  static Rpc lazy(Bytes body, Priority priority) {
    return new Rpc(priority, null, body, null);
  }

  /** Announces subscriptions, and GRAFTs and PRUNEs with them. */
  public static Rpc control(List<SubOpts> subscriptions, List<String> graft, List<Prune> prune) {
    var control = new Control(List.of(), List.of(), graft, prune);
    return new Rpc(subscriptions, List.of(), control, Priority.CONTROL, null);
  }

  /** Gossips. */
  public static Rpc gossip(List<IHave> ihave, List<Bytes> iwant) {
    var control = new Control(ihave, iwant, List.of(), List.of());
    return new Rpc(List.of(), List.of(), control, Priority.GOSSIP, null);
  }

  /** Carries one message. */
  public static Rpc ofMessage(GossipMessage message, Bytes id, Priority priority) {
    return new Rpc(List.of(), List.of(message), Control.NONE, priority, id);
  }

  /** Carries one message to peers with our extension. */
  public static Rpc ofMessage(
      GossipMessage message, Bytes id, Priority priority, Extension.Served served) {
    return new Rpc(
        priority,
        id,
        Bytes.EMPTY,
        new Contents(List.of(), List.of(message), Control.NONE, List.of(served)));
  }

  /** IDONTWANT; go-libp2p reads ten ids of one. */
  public static Rpc idontwant(List<Bytes> ids) {
    var control = new Control(List.of(), List.of(), List.of(), List.of(), ids);
    return new Rpc(List.of(), List.of(), control, Priority.URGENT, null);
  }

  /** Carries nothing but extensions. */
  public static Rpc ofExtensions(Priority priority, List<Extension> extensions) {
    return new Rpc(
        priority, null, Bytes.EMPTY, new Contents(List.of(), List.of(), Control.NONE, extensions));
  }

  /** Carries the messages that an IWANT asked for. */
  public static Rpc ofMessages(List<GossipMessage> messages) {
    return new Rpc(List.of(), messages, Control.NONE, Priority.GOSSIP, null);
  }

  public List<SubOpts> subscriptions() {
    return parts().subscriptions;
  }

  public List<GossipMessage> messages() {
    return parts().messages;
  }

  public Control control() {
    return parts().control;
  }

  public List<Extension> extensions() {
    return parts().extensions;
  }

  /** To whom its message was sent already. */
  public Extension.Served served() {
    return extensions().size() == 1 && extensions().getFirst() instanceof Extension.Served served
        ? served
        : Extension.Served.EMPTY;
  }

  /** Its message, if it says nothing else; reads nothing. */
  public @Nullable GossipMessage singleMessage() {
    boolean only =
        parts != null
            && messages().size() == 1
            && subscriptions().isEmpty()
            && control().isEmpty()
            && (extensions().isEmpty() || !served().marks().isEmpty());
    return only ? messages().getFirst() : null;
  }

  /** The size of its protobuf body, without encoding it. */
  public int size() {
    if (size == 0) {
      size = FieldWriter.sizeOf(writer -> RpcCodec.write(writer, this));
    }
    return size;
  }

  private Contents parts() {
    Contents known = parts;
    if (known == null) {
      try {
        known = RpcCodec.read(lazy).parts();
      } catch (MalformedException e) {
        throw new IllegalStateException("the bytes of an RPC have changed", e);
      }
      parts = known;
    }
    return known;
  }

  public Priority priority() {
    return priority;
  }

  /** The id of the message for which alone this RPC is sent: queues may cancel it by this. */
  public @Nullable Bytes messageId() {
    return messageId;
  }

  public boolean isEmpty() {
    return subscriptions().isEmpty()
        && messages().isEmpty()
        && control().isEmpty()
        && extensions().isEmpty();
  }

  /** The protobuf body behind its length, as it stands on a substream; computed once. */
  public Bytes framed() {
    Bytes known = framed;
    if (known == null) {
      known = RpcCodec.frame(this);
      framed = known;
    }
    return known;
  }

  /** The protobuf body alone. */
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
    return "Rpc(" + priority + ", " + parts() + ")";
  }
}
