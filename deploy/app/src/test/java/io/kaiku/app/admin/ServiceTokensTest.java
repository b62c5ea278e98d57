package io.kaiku.app.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.kaiku.app.testing.KaikuProcess;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Iterator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Uses the tokens of services at a real node, over TLS. */
@Tag("long")
@Timeout(180)
class ServiceTokensTest {
  private static final String POLICY =
      """
      gateway may act-for orders, billing
      gateway may keep *
      orders, outsider may publish orders
      """;

  @TempDir Path directory;
  private HttpClient client;
  private String url;

  private String[] arguments(String command) {
    return command.replace("@", directory + "/").split(" ");
  }

  private void succeed(String command) {
    KaikuProcess process = KaikuProcess.run(arguments(command));
    assertThat(process.exitCode()).as("%s", process).isZero();
  }

  private String tokenOption(String service) throws IOException {
    Files.writeString(directory.resolve(service + ".token"), service.repeat(4));
    return " --admin-service-token " + service + "=@" + service + ".token";
  }

  private HttpRequest request(String service, String method, String path) {
    return HttpRequest.newBuilder(URI.create(url + path))
        .header("Authorization", "Bearer " + service.repeat(4))
        .method(method, HttpRequest.BodyPublishers.ofString(method.equals("POST") ? "tea" : ""))
        .build();
  }

  private String send(String service, String method, String path) throws Exception {
    HttpResponse<String> response =
        client.send(request(service, method, path), BodyHandlers.ofString());
    return response.statusCode() + " " + response.body();
  }

  @Test
  void aTokenHasOnlyTheRightsOfItsService() throws Exception {
    succeed("ca new @pki gateway --host 127.0.0.1");
    Files.writeString(directory.resolve("policy"), POLICY + "billing may consume orders");
    succeed("policy sign @policy @signed --service-certificates @pki/admin");
    String command =
        "node --json --service-certificates @pki/gateway --policy-file @signed --keep orders"
            + " --data-dir @data --admin 0 --admin-certificate @pki/gateway/tls.crt"
            + " --admin-certificate-key @pki/gateway/tls.key --listen "
            + KaikuProcess.LOOPBACK
            + tokenOption("orders")
            + tokenOption("billing")
            + tokenOption("outsider");
    try (var node = KaikuProcess.start(arguments(command));
        var secure =
            HttpClient.newBuilder()
                .sslContext(AdminCaOptions.trusting(directory.resolve("pki/ca.crt")))
                .build()) {
      client = secure;
      url = node.await("admin").path("url").asText() + "api/";
      String events = "durable/orders/events";

      assertThat(send("orders", "POST", events + "?header=Kaiku-Acting-For=billing"))
          .startsWith("200");
      assertThat(send("billing", "POST", events))
          .startsWith("403")
          .contains("billing may not publish");
      assertThat(send("outsider", "POST", events)).contains("gateway may not act-for outsider");
      assertThat(send("orders", "GET", events)).contains("orders may not subscribe");
      assertThat(send("billing", "DELETE", "durable/orders/subscriptions/audit"))
          .contains("billing may not consume orders as audit");
      assertThat(send("billing", "POST", "reload")).contains("does not cover this route");

      Iterator<String> stream =
          client
              .send(
                  request(
                      "billing",
                      "GET",
                      "durable/orders/subscriptions/billing/events?from=beginning"),
                  BodyHandlers.ofLines())
              .body()
              .filter(line -> line.contains("\"tea\""))
              .iterator();
      assertThat(stream.next()).contains("\"service\":\"orders\"");
      Files.writeString(directory.resolve("policy"), POLICY + "gateway may consume * as *");
      succeed("policy apply @policy --service-certificates @pki/admin --seed " + node.address());
      assertThat(catchThrowable(stream::next)).as("the end of the stream").isNotNull();

      assertServesTls();
    }
  }

  private void assertServesTls() throws Exception {
    String port = String.valueOf(URI.create(url).getPort());
    succeed("health --admin " + port);
    succeed("health --admin " + port + " --admin-ca-file @pki/ca.crt");
    url = url.replace("https:", "http:");
    assertThat(send("orders", "GET", "peers")).startsWith("403").contains("requires TLS");

    succeed("ca rotate @pki");
    succeed("ca issue @pki gateway admin");
    succeed("ca retire @pki");
    succeed("health --admin " + port + " --admin-ca-file @pki/ca.crt");
  }
}
