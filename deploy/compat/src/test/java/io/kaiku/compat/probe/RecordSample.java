package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.LOOPBACK;
import static io.kaiku.compat.probe.Probes.addressOf;
import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Samples.found;

import io.kaiku.records.RecordEntry;
import io.kaiku.records.RecordGrant;
import io.kaiku.records.Records;
import io.kaiku.streams.Peer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** A grant, and the data directory of a server that holds two slots of a shared record. */
record RecordSample(Path directory) implements Samples.Sample {

  @Override
  public void write() throws IOException {
    try (Peer server = startServer();
        Peer client = startClient(server)) {
      Records records = Records.of(client);
      for (int slot : List.of(0, 255)) {
        RecordGrant grant =
            Records.of(server).grant("visitors", slot, client.id(), Duration.ofDays(30));
        await(records.writer(grant).add(40L + slot));
        Files.writeString(directory.resolve(slot + ".grant"), grant.text() + "\n");
      }
    }
  }

  @Override
  public void read() {
    RecordGrant grant = RecordGrant.read(directory.resolve("255.grant"));
    found(
        "grant", grant.record(), grant.slot(), grant.writer(), grant.notBefore(), grant.expires());
    try (Peer server = startServer();
        Peer client = startClient(server)) {
      Records records = Records.of(client);
      for (RecordEntry entry : await(records.read(grant.record())).entries()) {
        found("record entry", entry.slot(), entry.writer(), entry.text(), entry.timestamp());
      }
      found("record incremented to", await(records.writer(grant).add(1)).entry().text());
    }
  }

  private Peer startServer() {
    return Peer.builder()
        .listen(LOOPBACK)
        .dataFolder(directory.resolve("server"))
        .dhtServer()
        .protocol(Records.protocol())
        .startBlocking();
  }

  private Peer startClient(Peer server) {
    return Peer.builder()
        .listen()
        .keyFile(directory.resolve("writer.key"))
        .seeds(addressOf(server))
        .dhtClient()
        .protocol(Records.protocol())
        .startBlocking();
  }
}
