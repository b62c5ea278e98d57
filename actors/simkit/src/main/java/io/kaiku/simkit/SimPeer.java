package io.kaiku.simkit;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.PeerLink;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** A peer in a {@link SimNetwork}, with its state machine and its links. */
public final class SimPeer<C, M, T, E> {
  private final int index;
  private final PeerId id;
  final RandomGenerator random;
  final LinkedHashMap<PeerId, Link<C, M, T, E>> links = new LinkedHashMap<>(4);
  List<SimPeer<C, M, T, E>> formerNeighbours = List.of();
  @Nullable Machine<C, M, T, E> machine;
  int incarnation;

  /** One peer's side of a connection, which carries its messages to the remote peer in order. */
  static final class Link<C, M, T, E> {
    final SimPeer<C, M, T, E> local;
    final SimPeer<C, M, T, E> remote;
    final PeerLink info;

    /** The arrival time of the last message sent, which later messages must not precede. */
    long lastArrivalMs;

    /** Whether the link carries messages. */
    boolean up = true;

    /** Whether the local state machine has received {@code PeerUp} for this link. */
    boolean upNotified;

    /**
     * Whether the local state machine has received {@code PeerDown} for this link, or no longer
     * needs to.
     */
    boolean downNotified;

    Link(SimPeer<C, M, T, E> local, SimPeer<C, M, T, E> remote, PeerLink info) {
      this.local = local;
      this.remote = remote;
      this.info = info;
    }
  }

  SimPeer(int index, PeerId id, RandomGenerator random) {
    this.index = index;
    this.id = id;
    this.random = random;
  }

  /** Returns the zero-based index of this peer in its network. */
  public int index() {
    return index;
  }

  /** Returns the ID of this peer. */
  public PeerId id() {
    return id;
  }

  /** Returns whether the peer is running: it has not been killed, or has been restarted since. */
  public boolean alive() {
    return machine != null;
  }

  /** Returns whether this peer has an open link to the given peer. */
  public boolean connectedTo(SimPeer<C, M, T, E> other) {
    return connectedTo(other.id);
  }

  /**
   * Returns whether this peer has an open link to the given ID, which need not be in the network.
   */
  public boolean connectedTo(PeerId other) {
    Link<C, M, T, E> link = links.get(other);
    return link != null && link.up;
  }

  /**
   * Returns this peer's neighbours in the order in which they connected. Includes those whose
   * disconnection it has not yet detected.
   */
  public Collection<PeerId> neighbours() {
    return List.copyOf(links.keySet());
  }

  @Override
  public String toString() {
    return "peer " + index;
  }

  /**
   * Returns the ID that {@link SimNetwork#add()} gives the peer with this index. It has the form of
   * an Ed25519 peer ID, with the index in place of the key.
   */
  public static PeerId numbered(int index) {
    byte[] multihash =
        ByteBuffer.allocate(38)
            .put(new byte[] {0x00, 0x24, 0x08, 0x01, 0x12, 0x20})
            .position(34)
            .putInt(index)
            .array();
    try {
      return PeerId.fromBytes(Bytes.wrap(multihash));
    } catch (MalformedException e) {
      throw new IllegalStateException("invalid multihash for a simulated peer", e);
    }
  }
}
