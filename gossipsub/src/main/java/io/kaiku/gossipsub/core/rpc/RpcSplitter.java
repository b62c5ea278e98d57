package io.kaiku.gossipsub.core.rpc;

import static io.kaiku.gossipsub.core.rpc.FieldWriter.sizeOf;

import io.kaiku.gossipsub.core.rpc.Rpc.Control;
import io.kaiku.gossipsub.core.rpc.Rpc.IHave;
import io.kaiku.gossipsub.core.rpc.Rpc.Priority;
import io.kaiku.gossipsub.core.rpc.Rpc.Prune;
import io.kaiku.gossipsub.core.rpc.Rpc.SubOpts;
import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.List;

/**
 * Cuts what is to be said into RPCs that every implementation reads: rust-libp2p refuses more than
 * 16 KiB of subscriptions and control, more than 100 subscriptions, more than 500 messages and,
 * unless configured, more than 64 KiB in one. A message that is larger than that on its own travels
 * alone.
 *
 * @param maxControlBytes most bytes of subscriptions and control in an RPC
 * @param maxRpcBytes most bytes of an RPC that carries more than one message
 * @param maxMessages most messages in an RPC
 */
public record RpcSplitter(int maxControlBytes, int maxRpcBytes, int maxMessages) {
  /** What the enclosing field, a topic and their lengths may add to a list of ids. */
  private static final int FRAMING_BYTES = 16;

  private static final int MAX_SUBSCRIPTIONS = 100;

  /** Most GRAFTs, most PRUNEs and most IHAVEs: topics may have short names. */
  private static final int MAX_CONTROLS = 1_000;

  /** Limits that every implementation accepts in its default configuration. */
  public static final RpcSplitter PORTABLE = new RpcSplitter(16_128, 65_280, 500);

  /**
   * The RPC itself if it is within the limits, else several that say the same in the same order.
   */
  public List<Rpc> split(Rpc rpc) {
    if (fits(rpc)) {
      return List.of(rpc);
    }
    var parts = new Parts(rpc.priority());
    rpc.subscriptions().forEach(parts::subscription);
    rpc.control().graft().forEach(parts::graft);
    rpc.control().prune().forEach(parts::prune);
    rpc.control().ihave().forEach(parts::ihave);
    rpc.control().iwant().forEach(parts::iwant);
    parts.cut();
    rpc.messages().forEach(parts::message);
    parts.cut();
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

  /** Fills one RPC after the other, in order. */
  private final class Parts {
    private final Priority priority;
    private final List<Rpc> done = new ArrayList<>();
    private List<SubOpts> subscriptions = new ArrayList<>();
    private List<GossipMessage> messages = new ArrayList<>();
    private Control control = Control.empty();
    private int size;

    Parts(Priority priority) {
      this.priority = priority;
    }

    void subscription(SubOpts subscription) {
      room(subscriptions, MAX_SUBSCRIPTIONS);
      room(sizeOf(writer -> RpcCodec.write(writer, subscription)), maxControlBytes);
      subscriptions.add(subscription);
    }

    void graft(String topic) {
      room(control.graft(), MAX_CONTROLS);
      room(sizeOf(writer -> RpcCodec.writeGraft(writer, topic)), maxControlBytes);
      control.graft().add(topic);
    }

    void prune(Prune prune) {
      room(control.prune(), MAX_CONTROLS);
      room(sizeOf(writer -> RpcCodec.write(writer, prune)), maxControlBytes);
      control.prune().add(prune);
    }

    void iwant(Bytes id) {
      room(sizeOf(writer -> writer.bytes(1, id)), maxControlBytes);
      control.iwant().add(id);
    }

    void ihave(IHave whole) {
      room(control.ihave(), MAX_CONTROLS);
      int header = sizeOf(writer -> writer.text(1, whole.topic())) + FRAMING_BYTES;
      List<Bytes> ids = null;
      for (Bytes id : whole.ids()) {
        int needed = sizeOf(writer -> writer.bytes(2, id));
        if (ids == null || room(needed, maxControlBytes)) {
          if (ids == null) {
            room(header + needed, maxControlBytes);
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
      room(messages, maxMessages);
      room(sizeOf(writer -> RpcCodec.write(writer, message)), maxRpcBytes);
      messages.add(message);
    }

    /** Begins a new RPC if this one has as many of a kind as it may. */
    private void room(List<?> kind, int most) {
      if (kind.size() >= most) {
        cut();
      }
    }

    /** Accounts for so many bytes more; whether a new RPC was begun for them. */
    private boolean room(int bytes, int limit) {
      boolean full = size > 0 && size + bytes + FRAMING_BYTES > limit;
      if (full) {
        cut();
      }
      size += bytes;
      return full;
    }

    void cut() {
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
