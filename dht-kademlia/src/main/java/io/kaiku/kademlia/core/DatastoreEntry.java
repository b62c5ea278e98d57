package io.kaiku.kademlia.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import java.nio.ByteBuffer;
import java.time.Instant;

/**
 * A routing table entry, value or provider record as it is persisted: eight bytes of time, followed
 * by the DHT message that carries the same information.
 *
 * @param message PUT_VALUE for a value, ADD_PROVIDER for a provider record, or, for a routing table
 *     entry, a FIND_NODE that lists that one peer
 * @param storedAtMs the time at which the value or provider record was stored; 0 for a routing
 *     table entry
 */
public record DatastoreEntry(KademliaMessage message, long storedAtMs) {

  /** Returns the entry for a server of the routing table. */
  public static DatastoreEntry ofServer(Contact server) {
    return new DatastoreEntry(
        KademliaMessage.request(KademliaMessage.Type.FIND_NODE, server.peer().bytes())
            .withCloserPeer(server),
        0);
  }

  /** Decodes the result of {@link #encoded}. */
  public static DatastoreEntry decode(Bytes bytes) throws MalformedException {
    if (bytes.size() < Long.BYTES) {
      throw new MalformedException("the datastore entry is truncated");
    }
    return new DatastoreEntry(KademliaMessage.decode(bytes.slice(Long.BYTES)), bytes.beLong(0));
  }

  /** Returns the datastore key. A DHT key has one entry for its value and one for each provider. */
  public Bytes key() {
    Bytes provider =
        message.providers().isEmpty() ? Bytes.EMPTY : message.providers().getFirst().peer().bytes();
    return Bytes.utf8(message.type().name()).concat(Varint.delimited(message.key()), provider);
  }

  /** Returns the datastore value. */
  public Bytes encoded() {
    Bytes time = Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(storedAtMs).array());
    return time.concat(message.encoded(Instant.ofEpochMilli(storedAtMs)));
  }
}
