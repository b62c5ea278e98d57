package io.kaiku.kademlia.actor;

import io.kaiku.kademlia.core.Contact;
import io.kaiku.kademlia.core.DatastoreEntry;
import io.kaiku.kademlia.core.Kademlia;
import io.kaiku.kademlia.core.KademliaMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.Notes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The DHT state that outlives the actor. The routing table is copied in memory, so it survives an
 * actor restart. The table and the stored records also go to the peer's datastore, if it has one.
 */
final class DhtPersistence {
  private final Map<PeerId, Contact> servers = new ConcurrentHashMap<>();

  int serverCount() {
    return servers.size();
  }

  List<Contact> servers() {
    return List.copyOf(servers.values());
  }

  /**
   * Adds the stored servers to {@link #servers}, returns the records and deletes corrupt entries.
   */
  List<DatastoreEntry> load(Notes datastore) {
    List<DatastoreEntry> records = new ArrayList<>();
    List<Bytes> corrupt = new ArrayList<>();
    datastore.forEach(
        (key, value) -> {
          try {
            var entry = DatastoreEntry.decode(value);
            if (entry.message().type() == KademliaMessage.Type.FIND_NODE) {
              entry
                  .message()
                  .closerPeers()
                  .forEach(server -> servers.putIfAbsent(server.peer(), server));
            } else {
              records.add(entry);
            }
          } catch (MalformedException e) {
            corrupt.add(key);
          }
        });
    corrupt.forEach(datastore::remove);
    return records;
  }

  void apply(Kademlia.Event.Change change, Notes datastore) {
    switch (change) {
      case Kademlia.Event.ServerUpdated(Contact server) -> {
        servers.put(server.peer(), server);
        put(DatastoreEntry.ofServer(server), datastore);
      }
      case Kademlia.Event.ServerRemoved(PeerId peer) -> {
        servers.remove(peer);
        datastore.remove(DatastoreEntry.ofServer(new Contact(peer, List.of())).key());
      }
      case Kademlia.Event.RecordStored(KademliaMessage request, long atMs) ->
          put(new DatastoreEntry(request, atMs), datastore);
      case Kademlia.Event.RecordRemoved(KademliaMessage request) ->
          datastore.remove(new DatastoreEntry(request, 0).key());
    }
  }

  private static void put(DatastoreEntry entry, Notes datastore) {
    if (!datastore.equals(Notes.NONE)) { // skips the encoding if there is no datastore
      datastore.put(entry.key(), entry.encoded());
    }
  }
}
