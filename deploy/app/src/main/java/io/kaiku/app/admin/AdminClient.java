package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.peer.ProxyMode;
import io.kaiku.streams.internal.spi.SiteMap;
import io.kaiku.streams.overlay.Overlay;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * The HTTP client with which commands query the admin server of a running node, and its {@code
 * --admin} option.
 */
final class AdminClient {
  private static final int CONNECT_TIMEOUT_MS = 3_000;

  /** The read timeout. It exceeds the 10 s between the keep-alive comments of the event stream. */
  private static final int READ_TIMEOUT_MS = 30_000;

  /** A change may need several requests to keepers, each of which has ten seconds. */
  private static final Duration CHANGE_TIMEOUT = Duration.ofMinutes(2);

  private static final JsonMapper JSON =
      JsonMapper.builder().disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES).build();

  private static final String DATA = "data: ";
  private static final Pattern HIDDEN_URL =
      Pattern.compile("(?i)https?://[^/]*\\.(onion|i2p)\\.?([:/].*)?");
  private static final Pattern LOOPBACK_URL =
      Pattern.compile("(?i)https?://(localhost|127(\\.\\d+){3}|\\[::1])(:\\d+)?(/.*)?");

  @Option(
      names = "--admin",
      paramLabel = "[HOST:]PORT",
      required = true,
      description =
          "The address of the node's admin server, as in its own --admin, or the http(s) URL of a"
              + " proxy in front of it.")
  private String address = "";

  @Mixin private AdminCaOptions authorities = new AdminCaOptions();

  private TokenFile readToken = new TokenFile(null);

  private boolean proxied = ProxyMode.isInEnvironment();

  /** Creates a client for a command that has its own options, including {@code --proxy}. */
  static AdminClient at(String address, boolean proxied, AdminCaOptions authorities) {
    AdminClient node = new AdminClient();
    node.authorities = authorities;
    node.proxied = proxied;
    node.address = address;
    return node;
  }

  /** Sets the token for reads. It is sent only after the node has demanded one. */
  void setReadToken(TokenFile token) {
    readToken = token;
  }

  /** Returns a named token, or else the one that this user's nodes on this machine create. */
  TokenFile orOwn(TokenFile named, HomeTokens own) {
    return !named.isConfigured()
            && LOOPBACK_URL.matcher(url("/")).matches()
            && HomeTokens.isClaimed(URI.create(url("/")).getPort())
        ? own.find()
        : named;
  }

  /** Returns the URL of a path, unless a direct request to it would bypass a proxy or Tor. */
  String url(String path) {
    String url = uncheckedUrl(path);
    if (HIDDEN_URL.matcher(url).matches() || (proxied && !LOOPBACK_URL.matcher(url).matches())) {
      throw new CommandException(
          ExitCode.USAGE,
          "admin requests do not use a SOCKS5 proxy, so "
              + address
              + " would be contacted directly; forward a loopback port to it");
    }
    return url;
  }

  private String uncheckedUrl(String path) {
    if (!address.contains("://")) {
      return AdminAddress.parse(address).forClient().url(authorities.isSet(), path);
    }
    if (!address.matches("https?://[\\w.:\\[\\]-]+(/[\\w./~-]*)?")) {
      throw new CommandException(
          ExitCode.USAGE,
          "--admin must be [HOST:]PORT or an http(s) URL without a query, not " + address);
    }
    return address.replaceFirst("/$", "") + path;
  }

  /** Sends a GET request and returns the response body. */
  String get(String path) {
    return request(path, null, null);
  }

  /** Sends a GET request with a token and returns the response body. */
  String get(String path, TokenFile token) {
    return request(path, token, null);
  }

  /** Sends a POST request with a token and returns the response body. */
  String post(String path, TokenFile token, byte[] body) {
    return request(path, token, body);
  }

  /**
   * Sends a request with a JSON body, and returns the response. It uses {@link HttpClient}, which
   * takes longer to load than {@link HttpURLConnection}, but supports PATCH.
   */
  JsonNode send(String method, String path, TokenFile token, String body) {
    var request =
        HttpRequest.newBuilder(URI.create(url(path)))
            .timeout(CHANGE_TIMEOUT)
            .header("Content-Type", "application/json")
            .method(method, HttpRequest.BodyPublishers.ofString(body));
    if (token.isConfigured()) {
      request.header("Authorization", token.authorization());
    }
    var builder =
        HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .connectTimeout(Duration.ofMillis(CONNECT_TIMEOUT_MS));
    authorities.context().ifPresent(builder::sslContext);
    try (var client = builder.build()) {
      var response = client.send(request.build(), HttpResponse.BodyHandlers.ofString());
      JsonNode result = json(response.body());
      String error = result.path("error").asText("the node gave no reason");
      return switch (response.statusCode()) {
        case HttpURLConnection.HTTP_OK -> result;
        case HttpURLConnection.HTTP_UNAUTHORIZED ->
            throw new CommandException(
                ExitCode.FAILED,
                "this needs the node's token; pass the same --admin-token-file as the node uses");
        case HttpURLConnection.HTTP_BAD_REQUEST ->
            throw new CommandException(ExitCode.USAGE, withoutSetting(error));
        default -> throw new CommandException(ExitCode.FAILED, withoutSetting(error));
      };
    } catch (IOException e) {
      throw unreachable(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CommandException(ExitCode.FAILED, "the request was interrupted", e);
    }
  }

  /** Removes the name in the Java API with which the message of an exception ends. */
  private static String withoutSetting(String error) {
    return error.replaceFirst(" \\[[a-z][\\w.]*]$", "");
  }

  JsonNode json(String text) {
    return read(text, JsonNode.class);
  }

  /** Fetches the overlay. The node responds once its members have had time to report. */
  Overlay overlay() {
    return read(get("/api/overlay"), Overlay.class);
  }

  /** Passes each new snapshot of the overlay to a listener until that returns true. */
  void streamOverlay(Predicate<Snapshot> listener) {
    var path = "/api/stream";
    try (var lines = new BufferedReader(new InputStreamReader(open(path, null, null), UTF_8))) {
      for (var line = lines.readLine(); line != null; line = lines.readLine()) {
        if (line.length() > DATA.length() && line.startsWith(DATA)) {
          var data = line.substring(DATA.length());
          JsonNode document = json(data);
          SiteMap sites = read(data, SiteMap.class);
          if (listener.test(
              new Snapshot(read(data, Overlay.class), reportTimes(document), sites))) {
            return;
          }
        }
      }
      throw new IOException("the node closed the event stream");
    } catch (IOException e) {
      throw unreachable(e);
    }
  }

  /** One event of the overlay stream. */
  record Snapshot(Overlay overlay, Map<String, Long> reportTimes, SiteMap sites) {}

  private static Map<String, Long> reportTimes(JsonNode overlay) {
    var times = new HashMap<String, Long>();
    for (var peer : overlay.path("peers")) {
      if (peer.hasNonNull("reportedMs")) {
        times.put(peer.path("id").asText(), peer.path("reportedMs").asLong());
      }
    }
    return times;
  }

  private String request(String path, @Nullable TokenFile token, byte @Nullable [] body) {
    try (var response = open(path, token, body)) {
      return new String(response.readAllBytes(), UTF_8);
    } catch (IOException e) {
      throw unreachable(e);
    }
  }

  /** Returns an unopened connection that trusts the CAs of the options. */
  HttpURLConnection connectionTo(String url) throws IOException {
    var connection = (HttpURLConnection) URI.create(url).toURL().openConnection();
    if (connection instanceof HttpsURLConnection secure) {
      authorities.context().ifPresent(tls -> secure.setSSLSocketFactory(tls.getSocketFactory()));
    }
    return connection;
  }

  private InputStream open(String path, @Nullable TokenFile token, byte @Nullable [] body)
      throws IOException {
    var connection = connectionTo(url(path));
    connection.setConnectTimeout(CONNECT_TIMEOUT_MS);
    connection.setReadTimeout(READ_TIMEOUT_MS);
    if (token != null) {
      connection.setRequestProperty("Authorization", token.authorization());
    }
    if (body != null) {
      connection.setDoOutput(true);
      connection.setFixedLengthStreamingMode(body.length); // prevents a silent retry of the POST
      connection.getOutputStream().write(body);
    }
    int status = connection.getResponseCode();
    if (status == HttpURLConnection.HTTP_OK) {
      return connection.getInputStream();
    }
    if (status != HttpURLConnection.HTTP_UNAUTHORIZED) {
      throw new CommandException(
          ExitCode.FAILED, "the node rejected the request: " + reason(connection.getErrorStream()));
    }
    connection.disconnect();
    TokenFile forReading = orOwn(readToken, HomeTokens.READ);
    if (token == null && forReading.isConfigured()) {
      return open(path, forReading, body);
    }
    throw new CommandException(
        ExitCode.FAILED,
        token == null
            ? "the node requires a token for reading; pass its file with --admin-token-file"
            : "the node rejected the token; pass the same --admin-token-file as the node uses");
  }

  private String reason(@Nullable InputStream body) throws IOException {
    var text = body == null ? "" : new String(body.readAllBytes(), UTF_8);
    return json(text).path("error").asText("no reason given");
  }

  private <T> T read(String json, Class<T> type) {
    try {
      return JSON.readValue(json, type);
    } catch (JsonProcessingException e) {
      throw new CommandException(
          ExitCode.UNREACHABLE,
          "a server other than a Kaiku node responded at " + url("/") + "; correct --admin",
          e);
    }
  }

  private CommandException unreachable(IOException cause) {
    return new CommandException(
        ExitCode.UNREACHABLE,
        "cannot reach a node at "
            + url("/")
            + " ("
            + Objects.requireNonNullElse(cause.getMessage(), "the connection failed")
            + (cause instanceof SSLException
                ? "); check that it serves TLS for this host name, and that --admin-ca-file has its"
                    + " CA"
                : "); check that it is running with this --admin address"),
        cause);
  }
}
