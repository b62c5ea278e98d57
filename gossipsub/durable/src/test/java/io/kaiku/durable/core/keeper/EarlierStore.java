package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.ValueEncoder;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.proto.ProtoBytes;

/** Writes what release 1.2 stores for a topic with publisher order, besides its batches. */
public final class EarlierStore {
  private EarlierStore() {}

  public static void putManifest(EventStore store, String topic, Manifest manifest) {
    var saved =
        Wire.SavedManifest.newBuilder()
            .setManifest(ValueEncoder.manifest(manifest))
            .setSettingsVersion(manifest.version());
    store.topic(topic).put(Bytes.fromHex("01"), ProtoBytes.encode(saved.build()));
    store.topic(topic).sync();
  }
}
