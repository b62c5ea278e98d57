package io.kaiku.gossipsub.core.rpc;

import static io.kaiku.kernel.proto.FieldWriter.sizeOf;

import io.kaiku.gossipsub.core.rpc.Rpc.Control;
import io.kaiku.gossipsub.core.rpc.Rpc.IHave;
import io.kaiku.gossipsub.core.rpc.Rpc.Priority;
import io.kaiku.gossipsub.core.rpc.Rpc.Prune;
import io.kaiku.gossipsub.core.rpc.Rpc.SubOpts;
import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.List;

/**
 * Splits an RPC into RPCs that every implementation accepts. rust-libp2p rejects more than 16 KiB
 * of subscriptions and control messages, more than 100 subscriptions, more than 500 messages and,
 * by default, more than 64 KiB in one RPC. A single larger message is sent in an RPC of its own.
 *
 * @param maxControlBytes the most bytes of subscriptions and control messages in an RPC
 * @param maxRpcBytes the most bytes in an RPC with more than one message
 * @param maxMessages the most messages in an RPC
 */
public record RpcSplitter(int maxControlBytes, int maxRpcBytes, int maxMessages) {
  /** The most that the enclosing field, a topic's tag and their lengths add to a list of ids. */
  private static final int FRAMING_BYTES = 16;

  private static final int MAX_SUBSCRIPTIONS = 100;

  /**
   * The maximum number of GRAFTs, of PRUNEs and of IHAVEs in one RPC. With short topic names, this
   * limit is reached before the size limit.
   */
  private static final int MAX_CONTROLS = 1_000;

  /** Limits that every implementation accepts in its default configuration. */
  public static final RpcSplitter PORTABLE = new RpcSplitter(16_128, 65_280, 500);

  /**
   * Returns the RPC itself if it is within the limits, or else several with the same contents in
   * order.
   */
  public List<Rpc> split(Rpc rpc) {
    if (fits(rpc)) {
      return List.of(rpc);
    }
    var parts = new Accumulator(rpc.priority());
    rpc.subscriptions().forEach(parts::subscription);
    rpc.control().graft().forEach(parts::graft);
    rpc.control().prune().forEach(parts::prune);
    rpc.control().ihave().forEach(parts::ihave);
    rpc.control().iwant().forEach(parts::iwant);
    parts.finishRpc();
    rpc.messages().forEach(parts::message);
    parts.finishRpc();
    return parts.done;
  }

  private boolean fits(Rpc rpc) {
    Control control = rpc.control();
    if (rpc.subscriptions().size() > MAX_SUBSCRIPTIONS
        || control.graft().size() > MAX_CONTROLS
        || control.prune().size() > MAX_CONTROLS
        || control.ihave().size() > MAX_CONTROLS
        || rpc.messages().size() > maxMessages) {
      return false;
    }
    int total = rpc.size();
    int messages =
        sizeOf(writer -> rpc.messages().forEach(message -> RpcCodec.write(writer, message)));
    boolean isMessage = rpc.messages().size() == 1 && total == messages;
    return isMessage || (total <= maxRpcBytes && total - messages <= maxControlBytes);
  }

  /** Fills one RPC after another, in order. */
  private final class Accumulator {
    private final Priority priority;
    private final List<Rpc> done = new ArrayList<>();
    private List<SubOpts> subscriptions = new ArrayList<>();
    private List<GossipMessage> messages = new ArrayList<>();
    private Control control = Control.empty();
    private int size;

    Accumulator(Priority priority) {
      this.priority = priority;
    }

    void subscription(SubOpts subscription) {
      reserve(subscriptions, MAX_SUBSCRIPTIONS);
      reserve(sizeOf(writer -> RpcCodec.write(writer, subscription)), maxControlBytes);
      subscriptions.add(subscription);
    }

    void graft(String topic) {
      reserve(control.graft(), MAX_CONTROLS);
      reserve(sizeOf(writer -> RpcCodec.writeGraft(writer, topic)), maxControlBytes);
      control.graft().add(topic);
    }

    void prune(Prune prune) {
      reserve(control.prune(), MAX_CONTROLS);
      reserve(sizeOf(writer -> RpcCodec.write(writer, prune)), maxControlBytes);
      control.prune().add(prune);
    }

    void iwant(Bytes id) {
      reserve(sizeOf(writer -> writer.bytes(1, id)), maxControlBytes);
      control.iwant().add(id);
    }

    void ihave(IHave whole) {
      reserve(control.ihave(), MAX_CONTROLS);
      int header = sizeOf(writer -> writer.text(1, whole.topic())) + FRAMING_BYTES;
      List<Bytes> ids = null;
      for (Bytes id : whole.ids()) {
        int needed = sizeOf(writer -> writer.bytes(2, id));
        if (ids == null || reserve(needed, maxControlBytes)) {
          if (ids == null) {
            reserve(header + needed, maxControlBytes);
          } else {
            size += header;
          }
          ids = new ArrayList<>();
          control.ihave().add(new IHave(whole.topic(), ids));
        }
        ids.add(id);
      }
    }

    void message(GossipMessage message) {
      reserve(messages, maxMessages);
      reserve(sizeOf(writer -> RpcCodec.write(writer, message)), maxRpcBytes);
      messages.add(message);
    }

    /** Starts a new RPC if the list has reached its limit. */
    private void reserve(List<?> kind, int max) {
      if (kind.size() >= max) {
        finishRpc();
      }
    }

    /** Reserves bytes, and returns whether a new RPC had to be started for them. */
    private boolean reserve(int bytes, int limit) {
      boolean full = size > 0 && size + bytes + FRAMING_BYTES > limit;
      if (full) {
        finishRpc();
      }
      size += bytes;
      return full;
    }

    void finishRpc() {
      if (size > 0) {
        done.add(new Rpc(subscriptions, messages, control, priority, null));
        subscriptions = new ArrayList<>();
        messages = new ArrayList<>();
        control = Control.empty();
        size = 0;
      }
    }
  }
}
