package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.app.admin.AdminAccess.Mode;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.streams.Peer;
import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Which requests the admin server accepts, over real sockets and for the node's real routes. */
class AdminAccessTest {
  private static final String ADMIN = "admin-token-0123456789";
  private static final String READ = "read-token-0123456789";
  private static final List<String> PUBLIC = List.of("/livez", "/readyz", "/api/openapi.json");
  private static final TokenFile NONE = new TokenFile(null);

  private static TokenFile admin;
  private static TokenFile read;
  private static List<HttpRoute> routes;

  /** Keeps the method, path and scope of each route; every endpoint responds with 200. */
  @BeforeAll
  static void start(@TempDir Path directory) throws IOException {
    admin = new TokenFile(Files.writeString(directory.resolve("admin"), ADMIN));
    read = new TokenFile(Files.writeString(directory.resolve("read"), READ));
    try (var live = CommandPeer.start(Peer.builder().listen(CommandPeer.LOOPBACK))) {
      routes =
          new AdminApi(live, () -> false, () -> "", TreeMap::new, List::of)
              .routes().stream()
                  .map(
                      route ->
                          new HttpRoute(
                              route.method(),
                              route.path().replaceAll("[{}]", ""),
                              route.scope(),
                              call -> call.text(200, "text/plain", "ok")))
                  .toList();
    }
  }

  @ParameterizedTest
  @EnumSource(Mode.class)
  void eachRouteRequiresTheTokenOfItsMode(Mode mode) throws IOException {
    try (var server = serve(new AdminAccess(mode, admin, read, List.of()))) {
      for (var route : routes) {
        var path = route.path();
        boolean adminOnly =
            !route.method().equals("GET")
                || path.equals("/api/diagnosis")
                || path.equals("/api/catalogue/topic")
                || path.startsWith("/api/tables/")
                || path.endsWith("/page")
                || path.endsWith("/blocked")
                || path.endsWith("/events")
                || path.endsWith("/dead-letters");
        boolean open =
            switch (mode) {
              case WRITES -> !adminOnly;
              case API -> PUBLIC.contains(path) || path.equals("/metrics");
              case ALL -> PUBLIC.contains(path);
            };
        var request = route.method() + " " + path;

        assertThat(status(server, request, "localhost", ""))
            .as(request)
            .isEqualTo(open ? 200 : 401);
        assertThat(status(server, request, "localhost", READ + "x"))
            .as(request)
            .isEqualTo(open ? 200 : 401);
        assertThat(status(server, request, "localhost", READ))
            .as(request)
            .isEqualTo(adminOnly ? 403 : 200);
        assertThat(status(server, request, "localhost", ADMIN)).as(request).isEqualTo(200);
      }
      assertThat(status(server, "HEAD /api/peers", "localhost", ""))
          .isEqualTo(mode == Mode.WRITES ? 200 : 401);
      assertThat(status(server, "GET /page.js", "localhost", "")).isEqualTo(200);
    }
  }

  @Test
  void aTokenThatTheNodeHasCreatedDoesNotCrossTheNetworkUnencrypted() throws IOException {
    AdminAccess access = new AdminAccess(Mode.ALL, NONE, NONE, List.of()).withTokensIfNeeded();
    String token = access.readToken().authorization();

    assertThat(access.authorize(HttpRoute.Scope.READ, token)).isEmpty();
    assertThat(access.authorize(HttpRoute.Scope.ADMIN, token)).isPresent();
    assertThat(access.authorizeUnencrypted(HttpRoute.Scope.PUBLIC, null)).isEmpty();
    assertThat(access.authorizeUnencrypted(HttpRoute.Scope.METRICS, token).orElseThrow().message())
        .contains("--admin-certificate", "--admin-read-token-file");
    try (var server = serve(access)) {
      assertThat(status(server, "GET /metrics", "localhost", "")).isEqualTo(401);
      var client = AdminClient.at(server.url(), false, new AdminCaOptions());
      assertThatThrownBy(() -> client.get("/api/peers")).hasMessageContaining("requires a token");
      HomeTokens.claim(URI.create(server.url()).getPort());
      assertThat(client.get("/api/peers")).isEqualTo("ok");
    }
  }

  @Test
  void aTokenFileBecomesPrivate(@TempDir Path directory) throws IOException {
    Path file = Files.writeString(directory.resolve("token"), ADMIN);
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));

    new TokenFile(file).validate();

    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
        .isEqualTo("rw-------");
  }

  @Test
  void acceptsClusterNamesAndConfiguredNamesOnly() throws IOException {
    try (var server = serve(AdminAccess.openReads(NONE, "Admin.example.org", "*.kaiku"))) {
      for (var host :
          List.of(
              "kaiku.default.svc",
              "kaiku-0.kaiku.default.svc.cluster.local.:9464",
              "host.docker.internal",
              "kaiku-0.kaiku:9464",
              "admin.EXAMPLE.org")) {
        assertThat(status(server, "GET /metrics", host, "")).as(host).isEqualTo(200);
      }
      for (var host : List.of("example.org", "x.admin.example.org", "a.svc.example", "a.xkaiku")) {
        assertThat(status(server, "GET /metrics", host, "")).as(host).isEqualTo(421);
      }
    }
  }

  @Test
  void acceptsAnyNameWhenAllReadsNeedAToken() throws IOException {
    try (var server = serve(new AdminAccess(Mode.ALL, NONE, read, List.of()))) {
      assertThat(status(server, "GET /readyz", "kaiku-0.kaiku", "")).isEqualTo(200);
      assertThat(status(server, "GET /metrics", "kaiku-0.kaiku", READ)).isEqualTo(200);
      assertThat(status(server, "GET /metrics", "kaiku-0.kaiku", "")).isEqualTo(401);
    }
  }

  @Test
  void rejectsOptionsThatCannotWork() {
    assertThatThrownBy(new AdminAccess(Mode.WRITES, admin, read, List.of())::validate)
        .hasMessageContaining("add --admin-auth");
    assertThatThrownBy(AdminAccess.openReads(NONE, "example.org:443")::validate)
        .hasMessageContaining("without scheme or port");
    assertThatThrownBy(() -> Mode.parse("yes")).hasMessageContaining("writes, api or all");
  }

  @Test
  void clientsSendTheirTokenWhenTheNodeDemandsOne() {
    try (var server = serve(new AdminAccess(Mode.API, admin, read, List.of()))) {
      var node = AdminClient.at(server.url(), false, new AdminCaOptions());
      assertThatThrownBy(() -> node.get("/api/peers")).hasMessageContaining("requires a token");

      node.setReadToken(new TokenFile(Path.of("no such file")));
      assertThat(node.get("/metrics")).isEqualTo("ok");

      node.setReadToken(read);
      assertThat(node.get("/api/peers")).isEqualTo("ok");
    }
  }

  private static AdminServer serve(AdminAccess policy) {
    return AdminServer.start(AdminAddress.parse("0"), policy, routes);
  }

  private static int status(AdminServer server, String request, String host, String token)
      throws IOException {
    var url = URI.create(server.url());
    try (var socket = new Socket(url.getHost(), url.getPort())) {
      var authorization = token.isEmpty() ? "" : "Authorization: Bearer " + token + "\r\n";
      var head = request + " HTTP/1.1\r\nHost: " + host + "\r\n" + authorization + "\r\n";
      socket.getOutputStream().write(head.getBytes(UTF_8));
      return Integer.parseInt(
          new String(socket.getInputStream().readNBytes(12), UTF_8).substring(9));
    }
  }
}
