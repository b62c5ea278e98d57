package io.kaiku.keepergroup;

import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.durable.core.group.GroupLog.Voter;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.UUID;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeerId;

/**
 * The immutable facts of one copy of a log. Its file also holds the version of the directory's
 * format.
 *
 * @param isFounder whether this copy began as the only voter
 * @param inheritedIndex the last index that the keeper had applied from earlier copies, which this
 *     copy may still lack
 */
record ReplicaIdentity(Bytes group, Voter voter, boolean isFounder, long inheritedIndex) {
  private static final int VERSION = 1;
  private static final int FIXED_BYTES = 2 * Integer.BYTES + GroupLog.ID_BYTES + 2 * Long.BYTES + 1;

  RaftGroupId groupId() {
    return RaftGroupId.valueOf(new UUID(group.beLong(0), group.beLong(Long.BYTES)));
  }

  RaftPeerId raftId() {
    return RaftIds.of(voter);
  }

  byte[] encode() {
    Bytes peer = voter.peer().bytes();
    return Checksums.seal(
        ByteBuffer.allocate(FIXED_BYTES + peer.size())
            .putInt(VERSION)
            .put(group.toArray())
            .putLong(voter.replica())
            .putLong(inheritedIndex)
            .put((byte) (isFounder ? 1 : 0))
            .put(peer.toArray()));
  }

  static ReplicaIdentity read(Path file) throws IOException {
    Bytes content = LogVolume.read(file);
    if (!Checksums.isIntact(content)) {
      throw new DamagedLogException(file, "is missing or damaged");
    }
    ByteBuffer in = content.asByteBuffer();
    int version = in.getInt();
    if (version != VERSION) {
      throw new IOException("it has format " + version + ", which needs a newer release of Kaiku");
    }
    byte[] group = new byte[GroupLog.ID_BYTES];
    long replica = in.get(group).getLong();
    long inheritedIndex = in.getLong();
    boolean isFounder = in.get() != 0;
    try {
      PeerId peer = PeerId.fromBytes(content.slice(in.position(), content.size() - Integer.BYTES));
      return new ReplicaIdentity(
          Bytes.wrap(group), new Voter(peer, replica), isFounder, inheritedIndex);
    } catch (MalformedException e) {
      throw new DamagedLogException(file, "names no peer: " + e.getMessage());
    }
  }
}
