package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.trust.CertificateAuthority;
import io.kaiku.trust.ServiceCertificate;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import javax.net.ssl.SSLException;
import org.eclipse.jetty.server.Handler;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.server.ServerConnector;
import org.eclipse.jetty.util.Callback;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** Tests the command with a mock of the API server, which lets it delete only {@code /permit}. */
class KubernetesDeleteCommandTest {
  private final long untilMs = System.currentTimeMillis() + Duration.ofDays(1).toMillis();
  private final List<String> requests = new CopyOnWriteArrayList<>();
  private final Server server = new Server();
  private String url = "";

  @TempDir Path account;

  @BeforeEach
  void startServer() throws Exception {
    ServiceCertificate own = trustNewAuthority().issue("api", List.of("127.0.0.1"), 0, untilMs);
    Files.writeString(account.resolve("token"), "secret\n");
    var tls =
        new AdminTls(
            Files.writeString(account.resolve("tls.crt"), ServiceCertificate.toPem(own.chain())),
            Files.writeString(Files.createTempFile(account, "tls", ".key"), own.keyPem()));
    var connector = new ServerConnector(server, tls);
    connector.setHost("127.0.0.1");
    server.addConnector(connector);
    server.setHandler(
        new Handler.Abstract() {
          @Override
          public boolean handle(Request request, Response response, Callback callback) {
            String target = request.getHttpURI().getPathQuery();
            String token = request.getHeaders().get("Authorization");
            requests.add(request.getMethod() + " " + target + " " + token);
            response.setStatus(target.startsWith("/permit") ? 200 : 403);
            response.write(true, UTF_8.encode("the server's reason"), callback);
            return true;
          }
        });
    server.start();
    url = "https://127.0.0.1:" + connector.getLocalPort();
  }

  @AfterEach
  void stopServer() throws Exception {
    server.stop();
  }

  @Test
  void deletesWithTheTokenOfTheAccount() {
    assertThat(delete(url + "/permit?dryRun=All")).isZero();

    assertThat(requests).containsExactly("DELETE /permit?dryRun=All Bearer secret");
  }

  @Test
  void reportsARefusal() {
    assertThatThrownBy(() -> delete(url + "/other"))
        .hasMessageEndingWith("403: the server's reason");
  }

  @Test
  void sendsTheTokenOnlyToAServerOfTheClustersCa() throws Exception {
    trustNewAuthority();

    assertThatThrownBy(() -> delete(url + "/permit")).hasCauseInstanceOf(SSLException.class);
    assertThatThrownBy(() -> delete(url.replace("https", "http")))
        .hasMessageContaining("only to an https URL");
    assertThat(requests).isEmpty();
  }

  private CertificateAuthority trustNewAuthority() throws Exception {
    var authority = CertificateAuthority.create(0, untilMs);
    Files.writeString(
        account.resolve("ca.crt"), ServiceCertificate.toPem(authority.root().chain()));
    return authority;
  }

  private int delete(String resource) {
    return CommandLine.populateCommand(new KubernetesDeleteCommand(), resource, account.toString())
        .call();
  }
}
