package io.kaiku.app.admin;

import io.kaiku.app.peer.CommandPeer;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.TreeMap;

/** The admin server of a peer, and a client that has its token. */
public final class HttpGateway implements AutoCloseable {
  private static final String TOKEN = "0123456789abcdef";

  private final HttpClient client = HttpClient.newHttpClient();
  private final AdminServer server;

  /** Starts the server on loopback. */
  public HttpGateway(CommandPeer peer, Path directory) throws IOException {
    var token = new TokenFile(Files.writeString(directory.resolve("token"), TOKEN));
    var api = new AdminApi(peer, () -> false, () -> "", TreeMap::new, List::of);
    server = AdminServer.start(AdminAddress.parse("0"), AdminAccess.openReads(token), api.routes());
  }

  /** Sends a request, and returns the body of its response. */
  public String send(String method, String path, String body) {
    var request =
        HttpRequest.newBuilder(URI.create(server.url()).resolve(path))
            .header("Authorization", "Bearer " + TOKEN)
            .method(method, HttpRequest.BodyPublishers.ofString(body));
    return client.sendAsync(request.build(), HttpResponse.BodyHandlers.ofString()).join().body();
  }

  @Override
  public void close() {
    client.close();
    server.close();
  }
}
