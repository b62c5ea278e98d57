package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.streams.overlay.Overlay;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.net.HttpURLConnection;
import java.net.URI;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** A node that runs already, as a command asks it over HTTP. */
final class AdminClient {
  private static final int CONNECT_MS = 3_000;

  /** A stream of news says something at least every 10 s. */
  private static final int SILENCE_MS = 30_000;

  private static final JsonMapper JSON =
      JsonMapper.builder().disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES).build();

  private static final String DATA = "data: ";

  @Option(
      names = "--admin",
      paramLabel = "[HOST:]PORT",
      required = true,
      description =
          "The node's admin server: its own --admin, or the http(s) URL of a proxy in front of it.")
  private String address = "";

  private TokenFile readToken = new TokenFile(null);

  static AdminClient at(String address) {
    AdminClient node = new AdminClient();
    node.address = address;
    return node;
  }

  /** Sets the token for reads. It is sent only after the node has demanded one. */
  void readWith(TokenFile token) {
    readToken = token;
  }

  String url(String path) {
    if (!address.contains("://")) {
      return AdminAddress.parse(address).reachable().url(path);
    }
    if (!address.matches("https?://[\\w.:\\[\\]-]+(/[\\w./~-]*)?")) {
      throw new CommandException(
          ExitCode.USAGE,
          "--admin is [HOST:]PORT or an http(s) URL without a query, not " + address);
    }
    return address.replaceFirst("/$", "") + path;
  }

  /** What it answers. */
  String get(String path) {
    return ask(path, null, null);
  }

  /** What it answers to who has the token. */
  String get(String path, TokenFile token) {
    return ask(path, token, null);
  }

  /** What it answers to who has the token, and sends something. */
  String post(String path, TokenFile token, byte[] body) {
    return ask(path, token, body);
  }

  JsonNode json(String text) {
    return read(text, JsonNode.class);
  }

  /** The overlay once members have told of themselves. */
  Overlay overlay() {
    return read(get("/api/overlay"), Overlay.class);
  }

  /** Passes each new overlay and its members' report times to a watcher until that returns true. */
  void follow(BiPredicate<Overlay, Map<String, Long>> hasEnough) {
    var path = "/api/stream";
    try (var lines = new BufferedReader(new InputStreamReader(open(path, null, null), UTF_8))) {
      for (var line = lines.readLine(); line != null; line = lines.readLine()) {
        if (line.length() > DATA.length() && line.startsWith(DATA)) {
          var data = line.substring(DATA.length());
          if (hasEnough.test(read(data, Overlay.class), reportTimes(json(data)))) {
            return;
          }
        }
      }
      throw new IOException("it has ended");
    } catch (IOException e) {
      throw gone(e);
    }
  }

  private static Map<String, Long> reportTimes(JsonNode overlay) {
    var times = new HashMap<String, Long>();
    for (var peer : overlay.path("peers")) {
      if (peer.hasNonNull("reportedMs")) {
        times.put(peer.path("id").asText(), peer.path("reportedMs").asLong());
      }
    }
    return times;
  }

  private String ask(String path, @Nullable TokenFile token, byte @Nullable [] body) {
    try (var answer = open(path, token, body)) {
      return new String(answer.readAllBytes(), UTF_8);
    } catch (IOException e) {
      throw gone(e);
    }
  }

  private InputStream open(String path, @Nullable TokenFile token, byte @Nullable [] body)
      throws IOException {
    var connection = (HttpURLConnection) URI.create(url(path)).toURL().openConnection();
    connection.setConnectTimeout(CONNECT_MS);
    connection.setReadTimeout(SILENCE_MS);
    if (token != null) {
      connection.setRequestProperty("Authorization", token.authorization());
    }
    if (body != null) {
      connection.setDoOutput(true);
      connection.setFixedLengthStreamingMode(body.length); // else it may be sent a second time
      connection.getOutputStream().write(body);
    }
    int status = connection.getResponseCode();
    if (status == HttpURLConnection.HTTP_OK) {
      return connection.getInputStream();
    }
    if (status != HttpURLConnection.HTTP_UNAUTHORIZED) {
      throw new CommandException(
          ExitCode.FAILED, "the node refuses: " + reason(connection.getErrorStream()));
    }
    connection.disconnect();
    if (token == null && readToken.exists()) {
      return open(path, readToken, body);
    }
    throw new CommandException(
        ExitCode.FAILED,
        token == null
            ? "the node requires a token for reading; name its file with --admin-token-file"
            : "this is not the token of the node; name the file that its own --admin-token-file"
                + " does");
  }

  private String reason(@Nullable InputStream body) throws IOException {
    var said = body == null ? "" : new String(body.readAllBytes(), UTF_8);
    return json(said).path("error").asText("it does not say why");
  }

  private <T> T read(String json, Class<T> type) {
    try {
      return JSON.readValue(json, type);
    } catch (JsonProcessingException e) {
      throw new CommandException(
          ExitCode.UNREACHABLE,
          "no node, but something else answers at " + url("/") + "; correct --admin",
          e);
    }
  }

  private CommandException gone(IOException why) {
    return new CommandException(
        ExitCode.UNREACHABLE,
        "no node answers at "
            + url("/")
            + " ("
            + why.getMessage()
            + "); see whether it runs, and what its own --admin says",
        why);
  }
}
