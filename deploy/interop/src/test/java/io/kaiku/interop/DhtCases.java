package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.about;
import static io.kaiku.interop.PeerProcess.is;
import static io.kaiku.interop.PeerProcess.join;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/**
 * Kademlia cases, in which Kaiku and foreign peers look up each other's values, providers and
 * addresses.
 */
final class DhtCases {
  static final String[] SERVER = {"--dht", "server"};
  static final String[] CLIENT = {"--dht", "client"};
  static final String[] KAIKU_SERVER = {"--dht", "server", "--dht-open-namespace", "text"};

  /** The number of servers per foreign implementation in the mixed network. */
  private static final int SERVERS_PER_LANGUAGE = 9;

  private static final int KAIKU_SERVERS = 3;

  private static final int ATTEMPTS = 5;
  private static final Duration RETRY_PAUSE = Duration.ofSeconds(1);

  private DhtCases() {}

  /**
   * All servers are foreign, and each {@code kaiku dht} command is a new client, so every result
   * has passed through the foreign implementation. There are two servers because js-libp2p runs no
   * query without a neighbour.
   */
  static String withForeignServers(String language) {
    try (var server = PeerProcess.foreignListener(language, SERVER);
        var other = PeerProcess.foreignListener(language, joining(SERVER, List.of(server)))) {
      other.await("a connection", is("identified"));
      retry(() -> runKaiku(server, "put", "/text/ours", "from us"));
      awaitForeignResult(server, "dht-get /text/ours", "value", "from us");
      awaitForeignResult(other, "dht-put /text/theirs from them", "ok", "true");
      retry(() -> assertKaikuResult(server, "value", "from them", "get", "/text/theirs"));
      try (var provider = command(server, "provide", "song", "--listen", PeerProcess.LOCAL)) {
        provider.await("provided", is("provided"));
        awaitForeignResult(server, "dht-find-providers song", "providers", provider.peerId());
        retry(
            () -> assertKaikuResult(server, "peerId", provider.peerId(), "find-providers", "song"));
      }
      retry(
          () ->
              assertKaikuResult(
                  server, "addresses", transportAddress(other), "find-peer", other.peerId()));
      return "values, providers and peers from foreign servers";
    }
  }

  /**
   * A Kaiku node is the only server that stores records, and two foreign clients exchange them
   * through it.
   */
  static String withKaikuServer(String language) {
    try (var server = PeerProcess.kaikuNode(KAIKU_SERVER);
        var writer = PeerProcess.foreignListener(language, joining(CLIENT, List.of(server)));
        var reader = PeerProcess.foreignListener(language, joining(CLIENT, List.of(server)))) {
      writer.await("a connection", is("identified"));
      reader.await("a connection", is("identified"));
      // go-libp2p and js-libp2p report success even if no server was reached, so writes are
      // repeated, too.
      retry(
          () -> {
            awaitForeignResult(writer, "dht-put /text/theirs from them", "ok", "true");
            awaitForeignResult(reader, "dht-get /text/theirs", "value", "from them");
            awaitForeignResult(writer, "dht-provide song", "ok", "true");
            awaitForeignResult(reader, "dht-find-providers song", "providers", writer.peerId());
          });
      try (var other = PeerProcess.foreignListener(language, joining(SERVER, List.of(server)))) {
        server.await("a connection", is("connected").and(about(other)));
        awaitForeignResult(
            reader, "dht-find-peer " + other.peerId(), "addresses", transportAddress(other));
      }
      return "values, providers and peers from a Kaiku server";
    }
  }

  /** Returns the address of a peer without its PeerId. */
  private static String transportAddress(PeerProcess peer) {
    return peer.address().substring(0, peer.address().indexOf("/p2p/"));
  }

  /** Runs a few Kaiku servers among many foreign ones: 30 in total with three implementations. */
  static String mixed(List<String> languages) {
    var all = new ArrayList<PeerProcess>();
    try {
      all.add(PeerProcess.kaikuNode(KAIKU_SERVER));
      for (int number = 0; number < SERVERS_PER_LANGUAGE; number++) {
        for (var language : languages) {
          all.add(PeerProcess.foreignListener(language, joining(SERVER, all)));
        }
      }
      var newest = List.copyOf(all.subList(all.size() - languages.size(), all.size()));
      for (int number = 1; number < KAIKU_SERVERS; number++) {
        all.add(PeerProcess.kaikuNode(joining(KAIKU_SERVER, all)));
      }
      all.forEach(PeerProcess::peerId);
      for (var foreign : newest) {
        exchange(all.getLast(), foreign);
        find(all.getFirst(), foreign, all.get(1));
      }
      // Without the Kaiku servers, the values can come only from foreign ones.
      all.getFirst().close();
      all.subList(all.size() - KAIKU_SERVERS + 1, all.size()).forEach(PeerProcess::close);
      for (var foreign : newest) {
        retry(
            () ->
                assertKaikuResult(
                    foreign, "value", "from us", "get", "/text/ours-" + foreign.peerId()));
      }
      return all.size() + " servers";
    } finally {
      all.forEach(PeerProcess::close);
    }
  }

  /** Adds a seed to the options, taken from the middle of the peers that are already running. */
  static String[] joining(String[] options, List<PeerProcess> others) {
    return join(List.of(options), "--seed", others.get(others.size() / 2).address());
  }

  /** Checks that each side finds the values and provider records that the other publishes. */
  private static void exchange(PeerProcess kaiku, PeerProcess foreign) {
    var name = foreign.peerId();
    retry(() -> runKaiku(kaiku, "put", "/text/ours-" + name, "from us"));
    awaitForeignResult(foreign, "dht-get /text/ours-" + name, "value", "from us");
    awaitForeignResult(foreign, "dht-put /text/theirs-" + name + " from them", "ok", "true");
    retry(() -> assertKaikuResult(kaiku, "value", "from them", "get", "/text/theirs-" + name));
    awaitForeignResult(foreign, "dht-provide " + name, "ok", "true");
    retry(() -> assertKaikuResult(kaiku, "peerId", name, "find-providers", name));
    try (var providing = command(kaiku, "provide", "ours-" + name)) {
      providing.await("provided", is("provided"));
      awaitForeignResult(
          foreign, "dht-find-providers ours-" + name, "providers", providing.peerId());
    }
  }

  /** Checks that each side finds the address of a third peer. */
  private static void find(PeerProcess kaiku, PeerProcess foreign, PeerProcess third) {
    awaitForeignResult(
        foreign, "dht-find-peer " + third.peerId(), "addresses", "/ip4/127.0.0.1/tcp/");
    retry(
        () ->
            assertKaikuResult(
                kaiku, "addresses", "/ip4/127.0.0.1/tcp/", "find-peer", third.peerId()));
  }

  /**
   * Retries an attempt, because a peer may report a write as complete before the servers have
   * stored it.
   */
  static void retry(Runnable attempt) {
    for (int left = ATTEMPTS; ; left--) {
      try {
        attempt.run();
        return;
      } catch (InteropException e) {
        if (left == 0) {
          throw e;
        }
      }
    }
  }

  /** Runs a {@code kaiku dht} command, and fails unless a field of its result contains the text. */
  static void assertKaikuResult(PeerProcess seed, String field, String text, String... arguments) {
    var response = runKaiku(seed, arguments);
    if (!response.path(field).toString().contains(text)) {
      throw new InteropException(
          "kaiku dht " + String.join(" ", arguments) + " printed " + response);
    }
  }

  /** Runs a {@code kaiku dht} command as a client of the seed, and returns its first result. */
  private static JsonNode runKaiku(PeerProcess seed, String... arguments) {
    try (var command = command(seed, arguments)) {
      var response = command.await("a result", is("ready").negate());
      command.awaitSuccess();
      return response;
    }
  }

  static PeerProcess command(PeerProcess seed, String... arguments) {
    return PeerProcess.kaiku(
        join(List.of("dht"), join(List.of(arguments), "--seed", seed.address(), "--json")));
  }

  /**
   * Sends a command to a foreign peer until a field of its response contains the text, and returns
   * that response.
   */
  static JsonNode awaitForeignResult(PeerProcess foreign, String line, String field, String text) {
    var op = line.substring(0, line.indexOf(' '));
    Predicate<JsonNode> isResponse = PeerProcess.has("op", op);
    retry(
        () -> {
          var response = foreign.request(line, isResponse);
          if (!response.path(field).toString().contains(text)) {
            foreign.eventsFrom(Integer.MAX_VALUE, RETRY_PAUSE);
            throw foreign.failed("responded to " + line + " with " + response);
          }
        });
    return foreign.events(isResponse).getLast();
  }
}
