package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.is;
import static io.kaiku.interop.PeerProcess.join;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Events each way with one foreign peer, and in a mesh of us and several. */
final class GossipCases {
  private static final String TOPIC = "interop";
  private static final String[] SAME_KEY = {"--key-seed", "7"};
  private static final Duration ASK_AGAIN = Duration.ofMillis(100);

  private final int messages;
  private final String where;
  private final String security;

  /**
   * Events over one kind of connections.
   *
   * @param messages how many go each way
   * @param where peers listen
   * @param security what connections of foreign peers are secured with over TCP
   */
  GossipCases(int messages, String where, String security) {
    this.messages = messages;
    this.where = where;
    this.security = security;
  }

  /** {@code kaiku sub} and {@code kaiku pub} dial a foreign peer. */
  String weDial(String language, String policy) {
    try (var them = foreign(language, policy)) {
      try (var us =
          PeerProcess.ours("sub", TOPIC, "--json", "--policy", policy, "--seed", them.address())) {
        awaitMesh(them, us.peerId());
        publishThere(burst("theirs", policy, them), them, us);
      }
      publish(them.address(), policy, List.of(them));
    }
    return bothWays();
  }

  /** A foreign peer dials our node, through which another of ours publishes. */
  String theyDial(String language, String policy) {
    try (var us = ourNode(policy);
        var them = foreign(language, policy, "--seed", us.address())) {
      awaitMesh(them, us.peerId());
      publishThere(burst("theirs", policy, them), them, us);
      publish(us.address(), policy, List.of(us, them));
    }
    return bothWays();
  }

  /** All foreign peers and ours, each connected with each; our node is the seed. */
  String mesh(List<String> languages, String policy) {
    try (var us = ourNode(policy)) {
      Map<String, PeerProcess> them = new LinkedHashMap<>();
      try {
        List<String> seeds = new ArrayList<>(List.of("--seed", us.address()));
        for (var language : languages) {
          var peer = foreign(language, policy, seeds.toArray(String[]::new));
          them.put(language, peer);
          seeds.addAll(List.of("--seed", peer.address()));
        }
        exchange(us, them, policy);
      } finally {
        them.values().forEach(PeerProcess::close);
      }
    }
    return messages + " events of each, each once at every other";
  }

  /**
   * Our node has a foreign peer as its seed, which is killed amid its events and comes back with
   * the same key at the same address: our node must find it again.
   */
  String weDialAgain(String language) {
    var first = foreign(language, "sign", SAME_KEY);
    try (first;
        var us = PeerProcess.ourNode("--topic", TOPIC, "--seed", first.address())) {
      var address = first.address();
      killAmidEvents(first, us);
      try (var again = back(language, address)) {
        return heardAgain(again, us);
      }
    }
  }

  /** The same with our node as the seed, which must take the other in again. */
  String theyDialAgain(String language) {
    try (var us = PeerProcess.ourNode("--topic", TOPIC)) {
      var first = foreign(language, "sign", join(List.of(SAME_KEY), "--seed", us.address()));
      try (first) {
        var address = first.address();
        killAmidEvents(first, us);
        try (var again = back(language, address, "--seed", us.address())) {
          return heardAgain(again, us);
        }
      }
    }
  }

  /** A foreign peer dials our node in a private network, and strangers dial both. */
  String withNetworkKey(String language) {
    var key = newFile();
    try (var made = PeerProcess.ours("key", "network", key)) {
      made.awaitSuccess();
    }
    try (var us = PeerProcess.ourNode("--topic", TOPIC, "--network-key", key);
        var them = foreign(language, "sign", "--psk", key, "--seed", us.address())) {
      awaitMesh(them, us.peerId());
      return withStrangers(
          language,
          List.of(us, them),
          () -> {
            publishThere(burst("theirs", "sign", them), them, us);
            publish(us.address(), "sign", List.of(us, them), "--network-key", key);
            return bothWays();
          });
    }
  }

  /** Our node dials a foreign peer, the only one on its list; strangers dial our node. */
  String withList(String language) {
    var members = newFile();
    try (var them = foreign(language, "sign")) {
      Files.writeString(Path.of(members), them.peerId());
      try (var us =
          PeerProcess.ourNode("--topic", TOPIC, "--members", members, "--seed", them.address())) {
        awaitMesh(them, us.peerId());
        return withStrangers(
            language,
            List.of(us),
            () -> {
              publishThere(burst("theirs", "sign", them), them, us);
              return messages + " events of the member, each once";
            });
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Members exchange events while a foreign peer and one of ours try to join, and hear nothing. */
  private static String withStrangers(
      String language, List<PeerProcess> closed, Supplier<String> exchange) {
    List<String> seeds = new ArrayList<>(List.of("--topic", TOPIC));
    closed.forEach(member -> seeds.addAll(List.of("--seed", member.address())));
    try (var ours = PeerProcess.ourNode(seeds.toArray(String[]::new));
        var theirs = PeerProcess.foreignListener(language, "--topic", TOPIC)) {
      closed.forEach(member -> theirs.command("dial " + member.address()));
      theirs.awaitCount("answer", closed.size(), is("dialed").or(is("error")));
      ours.peerId();
      var exchanged = exchange.get();
      for (var stranger : List.of(ours, theirs)) {
        var heard = stranger.events(is("identified").or(is("subscribed")).or(is("message")));
        if (!heard.isEmpty()) {
          throw stranger.failed("is no member, and hears " + heard.getFirst());
        }
      }
      return exchanged + "; strangers hear nothing";
    }
  }

  private static String newFile() {
    try {
      var folder = Files.createTempDirectory("kaiku-interop");
      var file = folder.resolve("file");
      folder.toFile().deleteOnExit();
      file.toFile().deleteOnExit();
      return file.toString();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static PeerProcess back(String language, String address, String... more) {
    int end = address.indexOf("/p2p/");
    return PeerProcess.foreign(
        language,
        join(
            List.of("listen", "--listen", address.substring(0, end), "--topic", TOPIC),
            join(List.of(SAME_KEY), more)));
  }

  private void killAmidEvents(PeerProcess them, PeerProcess us) {
    awaitMesh(them, us.peerId());
    burst("before", "sign", them).publishedBy(them);
    us.await("message", is("message"));
    them.kill();
  }

  private String heardAgain(PeerProcess again, PeerProcess us) {
    again.peerId();
    long startNanos = System.nanoTime();
    awaitMesh(again, us.peerId());
    long millis = (System.nanoTime() - startNanos) / 1_000_000;
    publishThere(burst("again", "sign", again), again, us);
    publish(us.address(), "sign", List.of(us, again));
    return "in the mesh " + millis + " ms after its restart; " + bothWays();
  }

  private void exchange(PeerProcess us, Map<String, PeerProcess> them, String policy) {
    var everybody = new ArrayList<>(them.values());
    everybody.add(us);
    them.values().forEach(peer -> awaitMesh(peer, othersThan(peer, everybody)));
    Map<PeerProcess, Burst> bursts = new LinkedHashMap<>();
    them.forEach((language, peer) -> bursts.put(peer, burst(language, policy, peer)));
    bursts.forEach((peer, burst) -> burst.publishedBy(peer));
    bursts.forEach((peer, burst) -> burst.awaitPublished(peer));
    bursts.forEach(
        (publisher, burst) ->
            everybody.stream().filter(peer -> peer != publisher).forEach(burst::awaitAll));
    publish(us.address(), policy, everybody);
    bursts.forEach((publisher, burst) -> everybody.forEach(burst::check));
  }

  /** Has a foreign peer publish events, and waits until ours has heard all. */
  private static void publishThere(Burst theirs, PeerProcess them, PeerProcess us) {
    theirs.publishedBy(them);
    theirs.awaitPublished(them);
    theirs.awaitAll(us);
  }

  /** Publishes by {@code kaiku pub} to a seed until all have heard all. */
  private void publish(String seed, String policy, List<PeerProcess> hearers, String... more) {
    var pub = List.of("pub", TOPIC, "--json", "--policy", policy, "--seed", seed);
    try (var us = PeerProcess.ours(join(pub, more))) {
      var ours = burst("ours", policy, us);
      us.write(ours.lines());
      us.endInput();
      hearers.forEach(ours::awaitAll);
      us.awaitSuccess();
    }
  }

  private Burst burst(String prefix, String policy, PeerProcess author) {
    return new Burst(TOPIC, prefix, messages, signer(policy, author));
  }

  private static @Nullable String signer(String policy, PeerProcess author) {
    return policy.equals("sign") ? author.peerId() : null;
  }

  /**
   * Waits until the mesh of a foreign peer holds all of these: go sends an event that it publishes
   * before that to nobody.
   */
  static void awaitMesh(PeerProcess foreign, String... wanted) {
    long deadlineNanos = System.nanoTime() + PeerProcess.PATIENCE.toNanos();
    int asked = foreign.events(is("peers")).size(); // earlier answers are out of date
    while (true) {
      foreign.command("peers");
      asked++;
      var mesh = foreign.awaitCount("peers", asked, is("peers")).getLast().path("mesh").path(TOPIC);
      if (holds(mesh, wanted)) {
        return;
      }
      if (System.nanoTime() - deadlineNanos > 0) {
        throw foreign.failed("has a mesh of " + mesh + ", not " + String.join(", ", wanted));
      }
      foreign.eventsFrom(Integer.MAX_VALUE, ASK_AGAIN);
    }
  }

  private static boolean holds(JsonNode mesh, String... wanted) {
    List<String> members = new ArrayList<>();
    mesh.forEach(member -> members.add(member.asText()));
    return members.containsAll(List.of(wanted));
  }

  private static String[] othersThan(PeerProcess peer, List<PeerProcess> everybody) {
    return everybody.stream()
        .filter(other -> other != peer)
        .map(PeerProcess::peerId)
        .toArray(String[]::new);
  }

  private PeerProcess ourNode(String policy) {
    return PeerProcess.ourNode("--topic", TOPIC, "--policy", policy, "--listen", where);
  }

  private PeerProcess foreign(String language, String policy, String... more) {
    return PeerProcess.foreignListener(
        language,
        join(
            List.of(
                "--topic", TOPIC, "--policy", policy, "--listen", where, "--security", security),
            more));
  }

  private String bothWays() {
    return messages + " events each way, each once";
  }
}
