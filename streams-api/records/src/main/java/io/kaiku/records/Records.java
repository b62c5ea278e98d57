package io.kaiku.records;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.records.actor.RecordModule;
import io.kaiku.records.core.RecordCommand;
import io.kaiku.records.core.RecordEvent;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.RecordException;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;

/**
 * The shared records of one peer. A record lives in the DHT and has 256 slots. Its owner grants
 * each slot to one writer, and a reader gets the newest signed entry of every slot.
 *
 * <pre>{@code
 * Peer peer = Peer.builder().seeds(seed).dhtClient().protocol(Records.protocol()).startBlocking();
 * Records records = Records.of(peer);
 *
 * RecordGrant grant = records.grant("visitors", 0, peer.id(), Duration.ofDays(30));
 * records.writer(grant).add(1).toCompletableFuture().join();
 * long visitors = records.read(grant.record()).toCompletableFuture().join().sum();
 * }</pre>
 *
 * <p>This class is thread-safe, and no method blocks. The callbacks of returned stages run on
 * virtual threads. A peer can have 1,024 unfinished reads and writes; further ones fail.
 */
public final class Records {
  private final PeerHandle peer;
  private final RecordModule module;

  private Records(PeerHandle peer, RecordModule module) {
    this.peer = peer;
    this.module = module;
  }

  /**
   * Returns a new module for {@link io.kaiku.streams.PeerBuilder#protocol}. The peer must take part
   * in the DHT, and stores records for other peers unless it is only a client.
   */
  public static ProtocolModule<?> protocol() {
    return new RecordModule();
  }

  /**
   * Returns the records of a peer.
   *
   * @throws KaikuException.Misconfigured if the peer was started without {@link #protocol}
   */
  public static Records of(Peer peer) {
    for (ProtocolModule<?> custom : peer.runtime().customModules()) {
      if (custom instanceof RecordModule module) {
        return new Records(peer.runtime().handle(), module);
      }
    }
    throw new KaikuException.Misconfigured(
        "protocol",
        "this peer was started without shared records",
        "add .protocol(Records.protocol()) to its builder");
  }

  /**
   * Signs a grant that starts now, for a record that this peer owns. Nothing is sent or stored.
   *
   * @throws KaikuException.Misconfigured if an argument is invalid; see {@link RecordGrant#sign}
   */
  public RecordGrant grant(String name, int slot, PeerId writer, Duration validFor) {
    Instant now = Instant.ofEpochMilli(peer.tools().clock().nowMs());
    // The conversion saturates, so that an absurd duration is rejected instead of overflowing.
    Instant expires = now.plusMillis(TimeUnit.MILLISECONDS.convert(validFor));
    return RecordGrant.sign(peer.self().identity(), name, slot, writer, now, expires);
  }

  /**
   * Returns a writer for the slot of a grant.
   *
   * @throws KaikuException.Misconfigured if the grant is for another peer
   */
  public RecordWriter writer(RecordGrant grant) {
    if (!grant.writer().equals(peer.id())) {
      throw new KaikuException.Misconfigured(
          "keyFile",
          "the grant is for " + grant.writer() + ", but this peer is " + peer.id(),
          "start the peer with that writer's key, or request a grant for this peer");
    }
    return new RecordWriter(module, grant);
  }

  /**
   * Reads a record from its closest servers, and afterwards repairs those that are behind. A record
   * that was never written has no entries.
   *
   * @return a stage that fails with {@link RecordException} if no server has sent its replica
   */
  public CompletionStage<SharedRecord> read(RecordId record) {
    return module
        .callers()
        .run(
            () ->
                module
                    .request(id -> new RecordCommand.Read(id, record.key))
                    .thenApply(done -> new SharedRecord(record, (RecordEvent.ReadDone) done)));
  }
}
