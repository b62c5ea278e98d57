package io.kaiku.keepergroup;

import io.kaiku.durable.core.group.GroupLog.Voter;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.HexFormat;
import java.util.List;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;

/** Converts between voters and Raft IDs, which are a PeerId, an underscore and a replica in hex. */
final class RaftIds {
  private RaftIds() {}

  static RaftPeerId of(Voter voter) {
    return RaftPeerId.valueOf(voter.peer() + "_" + HexFormat.of().toHexDigits(voter.replica()));
  }

  static RaftPeer peerOf(Voter voter) {
    return RaftPeer.newBuilder().setId(of(voter)).build();
  }

  static List<RaftPeer> peersOf(List<Voter> voters) {
    return voters.stream().map(RaftIds::peerOf).toList();
  }

  /** Parses an ID, or throws {@link IllegalArgumentException}. */
  static Voter voterOf(ByteString id) {
    String text = id.toStringUtf8();
    int separator = Math.max(0, text.indexOf('_'));
    try {
      return new Voter(
          PeerId.parse(text.substring(0, separator)),
          HexFormat.fromHexDigitsToLong(text.substring(separator + 1)));
    } catch (MalformedException e) {
      throw new IllegalArgumentException("malformed Raft ID", e);
    }
  }

  static boolean belongsTo(ByteString id, PeerId peer) {
    String prefix = peer + "_";
    if (id.size() != prefix.length() + 2 * Long.BYTES) {
      return false;
    }
    String text = id.toStringUtf8();
    return text.startsWith(prefix)
        && text.chars().skip(prefix.length()).allMatch(HexFormat::isHexDigit);
  }
}
