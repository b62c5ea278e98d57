package io.kaiku.compat.probe;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.Socket;
import java.net.URI;

/**
 * A blocking NATS client for requests in ASCII. The official client is not on the class path of a
 * release.
 */
final class NatsClient implements AutoCloseable {
  private static final String INBOX = "_INBOX.sample";

  private final Socket socket;
  private final InputStream in;

  /** A received message. Its headers are the whole block, which begins with the status line. */
  record Received(String subject, String replyTo, String headers, String payload) {}

  NatsClient(URI gateway) throws IOException {
    socket = new Socket(gateway.getHost(), gateway.getPort());
    in = new BufferedInputStream(socket.getInputStream());
    send("CONNECT {\"headers\":true,\"no_responders\":true,\"verbose\":false}");
    send("SUB " + INBOX + " 1");
  }

  /** Calls the JetStream API. The body is JSON with single quotes. */
  JsonNode api(String operation, String body) throws IOException {
    return json(request("$JS.API." + operation, body.replace('\'', '"')));
  }

  static JsonNode json(Received response) throws IOException {
    return new ObjectMapper().readTree(response.payload());
  }

  /** Publishes a message with header lines, and returns the next message of the inbox. */
  Received request(String subject, String payload, String... headers) throws IOException {
    if (headers.length == 0) {
      send("PUB " + subject + " " + INBOX + " " + payload.length(), payload);
    } else {
      String block = "NATS/1.0\r\n" + String.join("\r\n", headers) + "\r\n\r\n";
      String sizes = block.length() + " " + (block.length() + payload.length());
      send("HPUB " + subject + " " + INBOX + " " + sizes, block + payload);
    }
    return receive();
  }

  private Received receive() throws IOException {
    while (true) {
      String line = readLine();
      String[] words = line.split(" +");
      switch (words[0]) {
        case "PING" -> send("PONG");
        case "-ERR" -> throw new IOException("the gateway has sent " + line);
        case "MSG", "HMSG" -> {
          int sizes = words[0].equals("MSG") ? 1 : 2;
          int headers = sizes == 1 ? 0 : Integer.parseInt(words[words.length - 2]);
          var content =
              new String(in.readNBytes(Integer.parseInt(words[words.length - 1])), ISO_8859_1);
          return new Received(
              words[1],
              words.length > 3 + sizes ? words[3] : "",
              content.substring(0, headers),
              content.substring(headers));
        }
        default -> {
          // INFO, and the line break after a payload.
        }
      }
    }
  }

  private String readLine() throws IOException {
    var line = new StringBuilder();
    for (int next; (next = in.read()) != '\n'; line.append((char) next)) {
      if (next < 0) {
        throw new EOFException("the gateway has closed the connection");
      }
    }
    return line.toString().strip();
  }

  private void send(String... lines) throws IOException {
    socket.getOutputStream().write((String.join("\r\n", lines) + "\r\n").getBytes(ISO_8859_1));
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
