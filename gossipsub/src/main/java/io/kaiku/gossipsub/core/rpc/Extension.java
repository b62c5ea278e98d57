package io.kaiku.gossipsub.core.rpc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;

/** What an RPC carries beyond v1.2 (gossipsub v1.3); ours are specified in docs/extension.md. */
public sealed interface Extension {
  /**
   * The extensions of the sender, in the first RPC of a substream.
   *
   * @param dataCentre null if it has not our extension; empty if it has, and no label
   */
  record Hello(boolean partialMessages, boolean test, @Nullable String dataCentre)
      implements Extension {}

  /** Sent once between peers that both have the test extension. */
  record TestExtension() implements Extension {}

  /**
   * A partial message; what its bytes mean is the application's business.
   *
   * @param group names the whole message
   * @param data parts of it; may be empty
   * @param metadata which parts the sender has and wants; may be empty
   */
  record Partial(String topic, Bytes group, Bytes data, Bytes metadata) implements Extension {}

  /** What the sender wants pushed by a peer of its mesh; the rest is announced to it. */
  record Feed(String topic, PushMode push) implements Extension {}

  /** Which messages are pushed; on the wire by ordinal. */
  enum PushMode {
    /** Those that were sent neither to the receiver nor into its data centre. */
    USUAL,
    /** None: the link is choked. */
    NONE,
    /** Also those that were sent into its data centre, where they do not reach it. */
    ALL,
    /** Every message, as in plain gossipsub: the receiver scores by copies. */
    COPIES
  }

  /** A message has entered a data centre; goes back the way that the message came. */
  record Reached(Bytes id, String dataCentre) implements Extension {}

  /**
   * The peers and data centres to which the message of this RPC was sent already, its publisher
   * first. It is a hint: who is named wrongly is still told of the message, and asks for it.
   *
   * @param marks four bytes for each
   */
  record Served(Bytes marks) implements Extension {
    public static final Served EMPTY = new Served(Bytes.EMPTY);

    public static final int MAX_MARKS = 128;
    static final int MAX_BYTES = MAX_MARKS * Integer.BYTES;

    /** The last four bytes of a PeerId. */
    public static int markOf(PeerId peer) {
      Bytes id = peer.bytes();
      return id.size() < Integer.BYTES ? 0 : id.beInt(id.size() - Integer.BYTES);
    }

    /** The CRC-32 of a label. */
    public static int markOf(String dataCentre) {
      var crc = new CRC32();
      crc.update(Bytes.utf8(dataCentre).asByteBuffer());
      return (int) crc.getValue();
    }

    public boolean contains(int mark) {
      for (int at = 0; at + Integer.BYTES <= marks.size(); at += Integer.BYTES) {
        if (marks.beInt(at) == mark) {
          return true;
        }
      }
      return false;
    }

    public boolean startsWith(int mark) {
      return marks.size() >= Integer.BYTES && marks.beInt(0) == mark;
    }

    /** With further marks, as far as there is room. */
    public Served plus(Collection<Integer> more) {
      var all =
          ByteBuffer.allocate(Math.min(MAX_BYTES, marks.size() + more.size() * Integer.BYTES))
              .put(marks.asByteBuffer());
      for (int mark : more) {
        if (all.remaining() >= Integer.BYTES && !contains(mark)) {
          all.putInt(mark);
        }
      }
      return new Served(Bytes.wrap(all.array(), 0, all.position()));
    }
  }
}
