package io.kaiku.gossipsub.core.rpc;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;

/**
 * A part of an RPC that belongs to a protocol extension (gossipsub v1.3). {@link Feed}, {@link
 * Reached} and {@link Served} form the Kaiku extension.
 */
public sealed interface Extension
    permits Extension.Hello,
        Extension.TestExtension,
        Extension.Partial,
        Extension.Feed,
        Extension.Reached,
        Extension.Served,
        StreamControl {
  /**
   * Announces the sender's extensions, in the first RPC of a substream.
   *
   * @param dataCentre null if the sender lacks the Kaiku extension; empty if it has no label
   * @param streams whether the sender supports event streams
   * @param digests whether it also supports {@link StreamControl.Digests}
   */
  record Hello(
      boolean partialMessages,
      boolean test,
      @Nullable String dataCentre,
      boolean streams,
      boolean digests)
      implements Extension {

    /** Creates the announcement of a peer that supports all of event streams, or nothing. */
    public Hello(
        boolean partialMessages, boolean test, @Nullable String dataCentre, boolean streams) {
      this(partialMessages, test, dataCentre, streams, streams);
    }
  }

  /**
   * The message of the spec's test extension, which is sent once between peers that both have the
   * test extension.
   */
  record TestExtension() implements Extension {}

  /**
   * A partial message. The application defines the meaning of its bytes.
   *
   * @param group identifies the full message
   * @param data parts of the message; may be empty
   * @param metadata which parts the sender has and wants; may be empty
   */
  record Partial(String topic, Bytes group, Bytes data, Bytes metadata) implements Extension {}

  /**
   * A request to a mesh peer that selects which messages of a topic it pushes to the requesting
   * peer. The mesh peer announces all other messages with IHAVE.
   */
  record Feed(String topic, PushMode push) implements Extension {}

  /** Which messages a mesh peer pushes. The ordinals are wire values. */
  enum PushMode {
    /** Push the messages whose {@link Served} list has neither the receiver nor its data centre. */
    USUAL,
    /** Push no messages: the receiver has choked the mesh peer. */
    NONE,
    /**
     * Push the messages whose {@link Served} list lacks the receiver, even if it has the receiver's
     * data centre.
     */
    ALL,
    /**
     * Push every message, as in plain gossipsub. A receiver requests this if it scores mesh
     * deliveries (P3), because duplicates count towards that score.
     */
    COPIES
  }

  /**
   * Reports that a message has entered a data centre. It is forwarded back along the message's
   * path.
   */
  record Reached(Bytes id, String dataCentre) implements Extension {}

  /**
   * The peers and data centres to which the message of this RPC has already been sent, starting
   * with its publisher. It is only a hint: a peer that is listed wrongly still gets an IHAVE.
   *
   * @param marks a four-byte short id (a mark) for each peer or data centre
   */
  record Served(Bytes marks) implements Extension {
    public static final Served EMPTY = new Served(Bytes.EMPTY);

    public static final int MAX_MARKS = 128;
    static final int MAX_BYTES = MAX_MARKS * Integer.BYTES;

    /** Returns the short id of a peer: the last four bytes of its id. */
    public static int markOf(PeerId peer) {
      Bytes id = peer.bytes();
      return id.size() < Integer.BYTES ? 0 : id.beInt(id.size() - Integer.BYTES);
    }

    /** Returns the short id of a data centre: the CRC-32 of its label. */
    public static int markOf(String dataCentre) {
      var crc = new CRC32();
      crc.update(Bytes.utf8(dataCentre).asByteBuffer());
      return (int) crc.getValue();
    }

    public boolean contains(int mark) {
      for (int offset = 0; offset + Integer.BYTES <= marks.size(); offset += Integer.BYTES) {
        if (marks.beInt(offset) == mark) {
          return true;
        }
      }
      return false;
    }

    public boolean startsWith(int mark) {
      return marks.size() >= Integer.BYTES && marks.beInt(0) == mark;
    }

    /**
     * Returns a copy that also lists these short ids of peers or data centres. Ids beyond the size
     * limit of the list are left out.
     */
    public Served plus(Collection<Integer> additional) {
      var buffer =
          ByteBuffer.allocate(Math.min(MAX_BYTES, marks.size() + additional.size() * Integer.BYTES))
              .put(marks.asByteBuffer());
      for (int mark : additional) {
        if (buffer.remaining() >= Integer.BYTES && !contains(mark)) {
          buffer.putInt(mark);
        }
      }
      return new Served(Bytes.wrap(buffer.array(), 0, buffer.position()));
    }
  }
}
