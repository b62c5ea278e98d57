package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.is;
import static io.kaiku.interop.PeerProcess.join;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/**
 * Ping, identify, echo and {@code kaiku listen} with one foreign peer, dialed by us or by it.
 *
 * @param where the one listens whom the other dials
 * @param security what connections of the foreign peer are secured with over TCP
 */
record ConnectivityCases(String where, String security) {
  private static final int PINGS = 5;

  private PeerProcess listener(String language) {
    return PeerProcess.shared(
        language + where + security,
        () -> PeerProcess.foreignListener(language, "--listen", where, "--security", security));
  }

  String wePing(String language) {
    var them = listener(language);
    try (var us = PeerProcess.ours("ping", them.address(), "--count", "" + PINGS, "--json")) {
      var pongs = us.awaitCount("pong", PINGS, is("pong"));
      us.awaitSuccess();
      for (var pong : pongs) {
        if (!(pong.path("rttMillis").asDouble() > 0)) {
          throw us.failed("measured nothing: " + pong);
        }
      }
      return "rttMillis " + pongs.getLast().path("rttMillis").asText();
    }
  }

  String weIdentify(String language) {
    var them = listener(language);
    try (var us = PeerProcess.ours("identify", them.address(), "--json")) {
      var answer = us.await("identify", is("identify"));
      us.awaitSuccess();
      if (!answer.path("peerId").asText().equals(them.peerId())
          || !contains(answer.path("protocols"), StdioEcho.PROTOCOL)
          || answer.path("addresses").isEmpty()
          || !answer
              .path("observedAddress")
              .asText()
              .startsWith(where.substring(0, where.indexOf("/0") + 1))
          || answer.path("signedRecord").asBoolean() != signsRecords(language)) {
        throw us.failed("identified " + answer);
      }
      return answer.path("agentVersion").asText();
    }
  }

  String weEcho(String language) {
    return StdioEcho.through(listener(language).address());
  }

  String theyPing(String language) {
    return "rttMillis " + theirs(language, "ping").path("rttMillis");
  }

  String theyIdentify(String language) {
    var result = theirs(language, "identify");
    if (!contains(result.path("protocols"), StdioEcho.PROTOCOL)
        || result.path("listenAddrs").isEmpty()
        || result.path("signedRecord").asBoolean() != signsRecords(language)) {
      throw new InteropException("they identified us as " + result);
    }
    return result.path("agentVersion").asText();
  }

  String theyEcho(String language) {
    return echoed(theirs(language, "echo", "--bytes", "" + StdioEcho.BYTES));
  }

  /** An echo of theirs goes through the standard input and output of {@code kaiku listen}. */
  String theyEchoThroughListen(String language) {
    return echoed(
        StdioEcho.mirrored(
            address -> tried(language, address, "echo", "--bytes", "" + StdioEcho.BYTES)));
  }

  private static String echoed(JsonNode result) {
    if (result.path("bytes").asInt() != StdioEcho.BYTES) {
      throw new InteropException("not all came back: " + result);
    }
    return result.path("bytes").asText() + " B, sha256 " + result.path("sha256").asText();
  }

  /** The result of what a foreign peer tries with us. */
  private JsonNode theirs(String language, String... probe) {
    var us =
        PeerProcess.shared("ours" + where, () -> PeerProcess.ourNode("--echo", "--listen", where));
    return tried(language, us.address(), probe);
  }

  private JsonNode tried(String language, String address, String... probe) {
    var dial = join(List.of("dial", address), probe);
    try (var them = PeerProcess.foreign(language, join(List.of(dial), "--security", security))) {
      var result = them.await("result", is("result"));
      if (!result.path("ok").asBoolean()) {
        throw them.failed("says " + result);
      }
      them.awaitSuccess();
      return result;
    }
  }

  /** Signed peer records of rust-libp2p have a form of their own; see the README. */
  private static boolean signsRecords(String language) {
    return !language.equals("rust");
  }

  private static boolean contains(JsonNode list, String text) {
    for (var item : list) {
      if (item.asText().equals(text)) {
        return true;
      }
    }
    return false;
  }
}
