package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.is;
import static io.kaiku.interop.PeerProcess.join;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/** A DHT of our peers and foreign ones, in which each finds what the others have. */
final class DhtCases {
  static final String[] SERVER = {"--dht", "server"};
  static final String[] CLIENT = {"--dht", "client"};
  static final String[] OUR_SERVER = {"--dht", "server", "--dht-open", "text"};

  /** Servers of each foreign language in the large network, and ours. */
  private static final int MANY = 9;

  private static final int OURS = 3;

  private static final int ATTEMPTS = 5;
  private static final Duration RETRY_PAUSE = Duration.ofSeconds(1);

  private DhtCases() {}

  /**
   * All servers are foreign, and each of our commands is a new client, so every result has passed
   * through the foreign implementation. There are two, because js runs no query without a
   * neighbour.
   */
  static String theyServe(String language) {
    try (var server = PeerProcess.foreignListener(language, SERVER);
        var other = PeerProcess.foreignListener(language, joining(SERVER, List.of(server)))) {
      other.await("a connection", is("identified"));
      patiently(() -> ask(server, "put", "/text/ours", "from us"));
      told(server, "dht-get /text/ours", "value", "from us");
      told(other, "dht-put /text/theirs from them", "ok", "true");
      patiently(() -> found(server, "value", "from them", "get", "/text/theirs"));
      try (var provider = command(server, "provide", "song", "--listen", PeerProcess.LOCAL)) {
        provider.await("provided", is("provided"));
        told(server, "dht-find-providers song", "providers", provider.peerId());
        patiently(() -> found(server, "peerId", provider.peerId(), "find-providers", "song"));
      }
      patiently(
          () -> found(server, "addresses", listenAddress(other), "find-peer", other.peerId()));
      return "values, providers and peers from their servers";
    }
  }

  /** Our node is the only server that holds records; two foreign clients meet only through it. */
  static String weServe(String language) {
    try (var server = PeerProcess.ourNode(OUR_SERVER);
        var writer = PeerProcess.foreignListener(language, joining(CLIENT, List.of(server)));
        var reader = PeerProcess.foreignListener(language, joining(CLIENT, List.of(server)))) {
      writer.await("a connection", is("identified"));
      reader.await("a connection", is("identified"));
      // go and js report success even if no server was reached, so writes are repeated, too.
      patiently(
          () -> {
            told(writer, "dht-put /text/theirs from them", "ok", "true");
            told(reader, "dht-get /text/theirs", "value", "from them");
            told(writer, "dht-provide song", "ok", "true");
            told(reader, "dht-find-providers song", "providers", writer.peerId());
          });
      try (var other = PeerProcess.foreignListener(language, joining(SERVER, List.of(server)))) {
        server.await("a connection", is("connected").and(about(other)));
        told(reader, "dht-find-peer " + other.peerId(), "addresses", listenAddress(other));
      }
      return "values, providers and peers from our server";
    }
  }

  private static Predicate<JsonNode> about(PeerProcess peer) {
    String id = peer.peerId();
    return event -> event.path("peerId").asText().equals(id);
  }

  /** Returns the address of a peer without its PeerId. */
  private static String listenAddress(PeerProcess peer) {
    return peer.address().substring(0, peer.address().indexOf("/p2p/"));
  }

  /** A few of ours among many foreign ones, thirty servers with three languages. */
  static String mixed(List<String> languages) {
    var all = new ArrayList<PeerProcess>();
    try {
      all.add(PeerProcess.ourNode(OUR_SERVER));
      for (int number = 0; number < MANY; number++) {
        for (var language : languages) {
          all.add(PeerProcess.foreignListener(language, joining(SERVER, all)));
        }
      }
      var newest = List.copyOf(all.subList(all.size() - languages.size(), all.size()));
      for (int number = 1; number < OURS; number++) {
        all.add(PeerProcess.ourNode(joining(OUR_SERVER, all)));
      }
      all.forEach(PeerProcess::peerId);
      for (var them : newest) {
        exchange(all.getLast(), them);
        find(all.getFirst(), them, all.get(1));
      }
      // Without our servers, the values can only come from foreign ones.
      all.getFirst().close();
      all.subList(all.size() - OURS + 1, all.size()).forEach(PeerProcess::close);
      for (var them : newest) {
        patiently(() -> found(them, "value", "from us", "get", "/text/ours-" + them.peerId()));
      }
      return all.size() + " servers";
    } finally {
      all.forEach(PeerProcess::close);
    }
  }

  /** Each knows one other at first, somewhere in the middle of those that are there. */
  static String[] joining(String[] options, List<PeerProcess> others) {
    return join(List.of(options), "--seed", others.get(others.size() / 2).address());
  }

  /** Each finds what the other one stores and provides. */
  private static void exchange(PeerProcess us, PeerProcess them) {
    var name = them.peerId();
    patiently(() -> ask(us, "put", "/text/ours-" + name, "from us"));
    told(them, "dht-get /text/ours-" + name, "value", "from us");
    told(them, "dht-put /text/theirs-" + name + " from them", "ok", "true");
    patiently(() -> found(us, "value", "from them", "get", "/text/theirs-" + name));
    told(them, "dht-provide " + name, "ok", "true");
    patiently(() -> found(us, "peerId", name, "find-providers", name));
    try (var providing = command(us, "provide", "ours-" + name)) {
      providing.await("provided", is("provided"));
      told(them, "dht-find-providers ours-" + name, "providers", providing.peerId());
    }
  }

  /** Each finds a third one. */
  private static void find(PeerProcess us, PeerProcess them, PeerProcess third) {
    told(them, "dht-find-peer " + third.peerId(), "addresses", "/ip4/127.0.0.1/tcp/");
    patiently(() -> found(us, "addresses", "/ip4/127.0.0.1/tcp/", "find-peer", third.peerId()));
  }

  /** Peers say that they have told others before these have heard it. */
  static void patiently(Runnable attempt) {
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
  static void found(PeerProcess seed, String field, String text, String... what) {
    var answer = ask(seed, what);
    if (!answer.path(field).toString().contains(text)) {
      throw new InteropException("kaiku dht " + String.join(" ", what) + " prints " + answer);
    }
  }

  /** The first thing that one of our commands says, as a client of the seed. */
  private static JsonNode ask(PeerProcess seed, String... what) {
    try (var command = command(seed, what)) {
      var answer = command.await("an answer", is("ready").negate());
      command.awaitSuccess();
      return answer;
    }
  }

  static PeerProcess command(PeerProcess seed, String... what) {
    return PeerProcess.ours(
        join(List.of("dht"), join(List.of(what), "--seed", seed.address(), "--json")));
  }

  /** Gives a command to a foreign peer until its answer has something, and returns that answer. */
  static JsonNode told(PeerProcess them, String line, String field, String text) {
    var op = line.substring(0, line.indexOf(' '));
    Predicate<JsonNode> isAnswer = event -> event.path("op").asText().equals(op);
    patiently(
        () -> {
          int before = them.events(isAnswer).size();
          them.command(line);
          var answer = them.awaitCount("an answer to " + line, before + 1, isAnswer).getLast();
          if (!answer.path(field).toString().contains(text)) {
            them.eventsFrom(Integer.MAX_VALUE, RETRY_PAUSE);
            throw them.failed("answers " + line + " with " + answer);
          }
        });
    return them.events(isAnswer).getLast();
  }
}
