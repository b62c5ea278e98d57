package io.kaiku.records.actor;

import com.typesafe.config.Config;
import io.kaiku.kademlia.actor.KademliaSettings;
import io.kaiku.node.carrier.Requests;
import io.kaiku.records.core.RecordMachine;
import io.kaiku.streams.KaikuException;

/**
 * The settings under {@code kaiku.records}, which {@code reference.conf} documents.
 *
 * @param dht the name of the DHT; empty for the default one
 */
record RecordSettings(String dht, RecordMachine.Config machine, Requests.Bounds requests) {
  static RecordSettings parse(Config kaiku) {
    Config records = kaiku.getConfig("records");
    String name = records.getString("dht");
    KademliaSettings dht = KademliaSettings.parse(kaiku.getConfig("dht")).get(name);
    if (dht == null) {
      throw name.isEmpty()
          ? new KaikuException.Misconfigured(
              "kaiku.dht.mode",
              "shared records need the DHT, which is off",
              "make this peer a DHT client or server")
          : new KaikuException.Misconfigured(
              "kaiku.records.dht",
              "this peer takes part in no DHT named " + name,
              "add it under kaiku.dht.instances, with a mode and a protocol");
    }
    int maxEntries = records.getInt("max-entries");
    if (maxEntries < 1) {
      throw new IllegalArgumentException("kaiku.records.max-entries must be positive");
    }
    return new RecordSettings(
        name,
        new RecordMachine.Config(
            dht.lookup().k(), dht.mode() == KademliaSettings.Mode.CLIENT ? 0 : maxEntries),
        Requests.Bounds.parse(records, "kaiku.records"));
  }

  boolean isServer() {
    return machine.maxEntries() > 0;
  }
}
