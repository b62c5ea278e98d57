package io.kaiku.natlab;

import io.kaiku.lab.bench.rival.NatsConnections;
import io.kaiku.lab.bench.rival.NatsServer;
import io.kaiku.lab.bench.rival.TlsCredentials;
import io.kaiku.lab.bench.worker.EventContent;
import io.kaiku.lab.bench.worker.Payload;
import io.kaiku.lab.faults.Worker;
import io.kaiku.lab.faults.Workload;
import io.nats.client.Connection;
import io.nats.client.JetStreamApiException;
import io.nats.client.api.Source;
import io.nats.client.api.StorageType;
import io.nats.client.api.StreamConfiguration;
import java.io.IOException;
import java.nio.file.Files;
import java.security.GeneralSecurityException;
import java.util.List;
import java.util.Map;

/**
 * A NATS server with JetStream in one site, and its client. The servers of two sites are leaf nodes
 * with their own domains, which is how JetStream lets a site work alone.
 */
public final class SourceProcess implements Workload {
  private static final String TLS =
      "tls { cert_file: \"certificate.pem\", key_file: \"key.pem\", timeout: 30 }";
  private static final int WINDOW = 4_096;

  private final Worker worker;
  private final Connection connection;

  /**
   * The parameters of a server.
   *
   * @param remote the host and port of the server in eu, or empty for that server
   */
  record Setup(String site, String remote) {}

  private SourceProcess(Worker worker, Setup setup)
      throws IOException, GeneralSecurityException, InterruptedException {
    this.worker = worker;
    var credentials =
        new TlsCredentials(Files.createDirectory(worker.directory.resolve(worker.name)));
    credentials.generate();
    String link =
        setup.remote.isEmpty()
            ? "listen: \"0.0.0.0:" + SiteNetwork.PORT + "\", " + TLS
            : "remotes: [{ url: \"tls://" + setup.remote + "\", tls { insecure: true } }]";
    var server =
        new NatsServer(
            credentials,
            "jetstream { store_dir: store, domain: "
                + setup.site
                + " }\nleafnodes { "
                + link
                + " }\n");
    connection = NatsConnections.open(server.url(), credentials);
  }

  /** Runs until its input ends. Without arguments, it only builds the server. */
  public static void main(String[] arguments) throws IOException {
    if (arguments.length == 0) {
      NatsServer.build();
    } else {
      Worker.run(arguments, Setup.class, SourceProcess::new);
    }
  }

  @Override
  public void execute(String command, List<String> arguments)
      throws IOException, JetStreamApiException {
    String stream = arguments.getFirst();
    var management = connection.jetStreamManagement();
    var config = StreamConfiguration.builder().name(stream).storageType(StorageType.File);
    switch (command) {
      case "create" -> management.addStream(config.subjects(stream).build());
      case "fill" ->
          fill(stream, Integer.parseInt(arguments.get(1)), Integer.parseInt(arguments.get(2)));
      case "source" ->
          management.addStream(
              config.sources(Source.builder().name(stream).domain("eu").build()).build());
      case "status" -> {
        long stored = management.getStreamInfo(stream).getStreamState().getMsgCount();
        worker.put("status", Map.of("stored", stored, "nanos", System.nanoTime()));
      }
      case "delete" -> management.deleteStream(stream);
      default -> throw new IllegalArgumentException("unknown command " + command);
    }
  }

  private void fill(String stream, int events, int eventBytes)
      throws IOException, JetStreamApiException {
    byte[] sample = EventContent.JSON.sample();
    for (int i = 1; i <= events; i++) {
      byte[] payload = Payload.create(sample, eventBytes, i);
      if (i % WINDOW == 0 || i == events) {
        connection.jetStream().publish(stream, payload);
      } else {
        connection.publish(stream, payload);
      }
    }
  }
}
