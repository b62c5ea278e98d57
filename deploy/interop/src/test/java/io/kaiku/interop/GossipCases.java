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

/** Gossipsub cases: events in both directions with one foreign peer, and in a mesh with several. */
final class GossipCases {
  private static final String TOPIC = "interop";
  private static final String[] SAME_KEY = {"--key-seed", "7"};
  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

  private final int messages;
  private final String listenAddress;
  private final String security;

  /**
   * Creates the cases for one transport and security protocol.
   *
   * @param messages the number of events to send in each direction
   * @param listenAddress the address on which the peers listen
   * @param security the security protocol that the foreign peers use over TCP
   */
  GossipCases(int messages, String listenAddress, String security) {
    this.messages = messages;
    this.listenAddress = listenAddress;
    this.security = security;
  }

  /** {@code kaiku sub} and {@code kaiku pub} dial a foreign peer. */
  String kaikuDials(String language, String policy) {
    try (var foreign = startForeign(language, policy)) {
      try (var kaiku =
          PeerProcess.kaiku(
              "sub", TOPIC, "--json", "--signature-policy", policy, "--seed", foreign.address())) {
        awaitMesh(foreign, kaiku.peerId());
        publishFromForeign(burst("theirs", policy, foreign), foreign, kaiku);
      }
      publish(foreign.address(), policy, List.of(foreign));
    }
    return summary();
  }

  /** A foreign peer dials a Kaiku node, and {@code kaiku pub} publishes through that node. */
  String foreignDials(String language, String policy) {
    try (var kaiku = kaikuNode(policy);
        var foreign = startForeign(language, policy, "--seed", kaiku.address())) {
      awaitMesh(foreign, kaiku.peerId());
      publishFromForeign(burst("theirs", policy, foreign), foreign, kaiku);
      publish(kaiku.address(), policy, List.of(kaiku, foreign));
    }
    return summary();
  }

  /**
   * Like {@link #foreignDials}, on a transport that Kaiku only listens on. {@code kaiku pub}
   * reaches the node over TCP, which the foreign peer cannot dial.
   */
  String foreignDialsListener(String language) {
    try (var kaiku =
            PeerProcess.kaikuNode(
                "--topic", TOPIC, "--listen", listenAddress, "--listen", PeerProcess.LOCAL);
        var foreign =
            PeerProcess.foreign(
                language, "listen", "--topic", TOPIC, "--seed", addressOf(kaiku, false))) {
      awaitMesh(foreign, kaiku.peerId());
      publishFromForeign(burst("theirs", "sign", foreign), foreign, kaiku);
      publish(addressOf(kaiku, true), "sign", List.of(kaiku, foreign));
    }
    return summary();
  }

  private static String addressOf(PeerProcess kaiku, boolean isPlainTcp) {
    return kaiku
        .await("ready", is("ready"))
        .path("addresses")
        .valueStream()
        .map(JsonNode::asText)
        .filter(address -> address.matches(".*/tcp/\\d+/p2p/.*") == isPlainTcp)
        .findFirst()
        .orElseThrow();
  }

  /** Connects all foreign peers and a Kaiku node, which is the seed, in a full mesh. */
  String mesh(List<String> languages, String policy) {
    try (var kaiku = kaikuNode(policy)) {
      Map<String, PeerProcess> foreign = new LinkedHashMap<>();
      try {
        List<String> seeds = new ArrayList<>(List.of("--seed", kaiku.address()));
        for (var language : languages) {
          var peer = startForeign(language, policy, seeds.toArray(String[]::new));
          foreign.put(language, peer);
          seeds.addAll(List.of("--seed", peer.address()));
        }
        exchange(kaiku, foreign, policy);
      } finally {
        foreign.values().forEach(PeerProcess::close);
      }
    }
    return messages + " events per peer, delivered once to every other peer";
  }

  /**
   * The foreign seed of a Kaiku node is killed while it publishes, and restarts with the same key
   * and address. The Kaiku node must reconnect.
   */
  String kaikuRedials(String language) {
    var first = startForeign(language, "sign", SAME_KEY);
    try (first;
        var kaiku = PeerProcess.kaikuNode("--topic", TOPIC, "--seed", first.address())) {
      var address = first.address();
      killWhilePublishing(first, kaiku);
      try (var restarted = restartForeign(language, address)) {
        return verifyAfterRestart(restarted, kaiku);
      }
    }
  }

  /**
   * A foreign peer is killed while it publishes, restarts, and dials its Kaiku seed, which must
   * accept it again.
   */
  String foreignRedials(String language) {
    try (var kaiku = PeerProcess.kaikuNode("--topic", TOPIC)) {
      var first =
          startForeign(language, "sign", join(List.of(SAME_KEY), "--seed", kaiku.address()));
      try (first) {
        var address = first.address();
        killWhilePublishing(first, kaiku);
        try (var restarted = restartForeign(language, address, "--seed", kaiku.address())) {
          return verifyAfterRestart(restarted, kaiku);
        }
      }
    }
  }

  /** A foreign peer dials a Kaiku node in a private network, while non-members dial both. */
  String withNetworkKey(String language) {
    var key = newFile();
    try (var made = PeerProcess.kaiku("key", "network", key)) {
      made.awaitSuccess();
    }
    try (var kaiku = PeerProcess.kaikuNode("--topic", TOPIC, "--network-key", key);
        var foreign = startForeign(language, "sign", "--psk", key, "--seed", kaiku.address())) {
      awaitMesh(foreign, kaiku.peerId());
      return withOutsiders(
          language,
          List.of(kaiku, foreign),
          () -> {
            publishFromForeign(burst("theirs", "sign", foreign), foreign, kaiku);
            publish(kaiku.address(), "sign", List.of(kaiku, foreign), "--network-key", key);
            return summary();
          });
    }
  }

  /** A Kaiku node dials the only peer on its member list, while non-members dial the Kaiku node. */
  String withMemberList(String language) {
    var members = newFile();
    try (var foreign = startForeign(language, "sign")) {
      Files.writeString(Path.of(members), foreign.peerId());
      try (var kaiku =
          PeerProcess.kaikuNode(
              "--topic", TOPIC, "--members", members, "--seed", foreign.address())) {
        awaitMesh(foreign, kaiku.peerId());
        return withOutsiders(
            language,
            List.of(kaiku),
            () -> {
              publishFromForeign(burst("theirs", "sign", foreign), foreign, kaiku);
              return messages + " events from the member, delivered once";
            });
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Runs the exchange while a foreign and a Kaiku non-member try to join. Neither may receive
   * anything.
   */
  private static String withOutsiders(
      String language, List<PeerProcess> members, Supplier<String> exchange) {
    List<String> seeds = new ArrayList<>(List.of("--topic", TOPIC));
    members.forEach(member -> seeds.addAll(List.of("--seed", member.address())));
    try (var kaikuOutsider = PeerProcess.kaikuNode(seeds.toArray(String[]::new));
        var foreignOutsider = PeerProcess.foreignListener(language, "--topic", TOPIC)) {
      members.forEach(member -> foreignOutsider.command("dial " + member.address()));
      foreignOutsider.awaitCount("dial result", members.size(), is("dialed").or(is("error")));
      kaikuOutsider.peerId();
      var exchanged = exchange.get();
      for (var outsider : List.of(kaikuOutsider, foreignOutsider)) {
        var received = outsider.events(is("identified").or(is("subscribed")).or(is("message")));
        if (!received.isEmpty()) {
          throw outsider.failed("is not a member but received " + received.getFirst());
        }
      }
      return exchanged + "; non-members receive nothing";
    }
  }

  private static String newFile() {
    try {
      var directory = Files.createTempDirectory("kaiku-interop");
      var file = directory.resolve("file");
      directory.toFile().deleteOnExit();
      file.toFile().deleteOnExit();
      return file.toString();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static PeerProcess restartForeign(String language, String address, String... options) {
    int end = address.indexOf("/p2p/");
    return PeerProcess.foreign(
        language,
        join(
            List.of("listen", "--listen", address.substring(0, end), "--topic", TOPIC),
            join(List.of(SAME_KEY), options)));
  }

  private void killWhilePublishing(PeerProcess foreign, PeerProcess kaiku) {
    awaitMesh(foreign, kaiku.peerId());
    burst("before", "sign", foreign).publishFrom(foreign);
    kaiku.await("message", is("message"));
    foreign.kill();
  }

  private String verifyAfterRestart(PeerProcess restarted, PeerProcess kaiku) {
    restarted.peerId();
    long startNanos = System.nanoTime();
    awaitMesh(restarted, kaiku.peerId());
    long millis = (System.nanoTime() - startNanos) / 1_000_000;
    publishFromForeign(burst("again", "sign", restarted), restarted, kaiku);
    publish(kaiku.address(), "sign", List.of(kaiku, restarted));
    return "in the mesh " + millis + " ms after its restart; " + summary();
  }

  private void exchange(PeerProcess kaiku, Map<String, PeerProcess> foreign, String policy) {
    var allPeers = new ArrayList<>(foreign.values());
    allPeers.add(kaiku);
    foreign.values().forEach(peer -> awaitMesh(peer, peerIdsExcept(peer, allPeers)));
    Map<PeerProcess, Burst> bursts = new LinkedHashMap<>();
    foreign.forEach((language, peer) -> bursts.put(peer, burst(language, policy, peer)));
    bursts.forEach((peer, burst) -> burst.publishFrom(peer));
    bursts.forEach((peer, burst) -> burst.awaitPublished(peer));
    bursts.forEach(
        (publisher, burst) ->
            allPeers.stream().filter(peer -> peer != publisher).forEach(burst::awaitAll));
    publish(kaiku.address(), policy, allPeers);
    bursts.forEach((publisher, burst) -> allPeers.forEach(burst::check));
  }

  /**
   * Commands the foreign peer to publish the burst, and waits until the Kaiku peer has received it.
   */
  private static void publishFromForeign(Burst burst, PeerProcess foreign, PeerProcess kaiku) {
    burst.publishFrom(foreign);
    burst.awaitPublished(foreign);
    burst.awaitAll(kaiku);
  }

  /**
   * Publishes with {@code kaiku pub} through a seed, and waits until all subscribers have all
   * events.
   */
  private void publish(
      String seed, String policy, List<PeerProcess> subscribers, String... options) {
    var pub = List.of("pub", TOPIC, "--json", "--signature-policy", policy, "--seed", seed);
    try (var kaiku = PeerProcess.kaiku(join(pub, options))) {
      var burst = burst("ours", policy, kaiku);
      kaiku.write(burst.lines());
      kaiku.endInput();
      subscribers.forEach(burst::awaitAll);
      kaiku.awaitSuccess();
    }
  }

  private Burst burst(String prefix, String policy, PeerProcess author) {
    return new Burst(TOPIC, prefix, messages, signer(policy, author));
  }

  private static @Nullable String signer(String policy, PeerProcess author) {
    return policy.equals("sign") ? author.peerId() : null;
  }

  /**
   * Waits until the foreign peer's mesh contains the given peers. Until then, go-libp2p would not
   * send the events that it publishes to any peer.
   */
  static void awaitMesh(PeerProcess foreign, String... wanted) {
    long deadlineNanos = System.nanoTime() + PeerProcess.TIMEOUT.toNanos();

    while (true) {
      var mesh = foreign.request("peers", is("peers")).path("mesh").path(TOPIC);
      if (containsAll(mesh, wanted)) {
        return;
      }
      if (System.nanoTime() - deadlineNanos > 0) {
        throw foreign.failed("has a mesh of " + mesh + ", not " + String.join(", ", wanted));
      }
      foreign.eventsFrom(Integer.MAX_VALUE, POLL_INTERVAL);
    }
  }

  private static boolean containsAll(JsonNode mesh, String... wanted) {
    List<String> members = new ArrayList<>();
    mesh.forEach(member -> members.add(member.asText()));
    return members.containsAll(List.of(wanted));
  }

  private static String[] peerIdsExcept(PeerProcess peer, List<PeerProcess> allPeers) {
    return allPeers.stream()
        .filter(other -> other != peer)
        .map(PeerProcess::peerId)
        .toArray(String[]::new);
  }

  private PeerProcess kaikuNode(String policy) {
    return PeerProcess.kaikuNode(
        "--topic", TOPIC, "--signature-policy", policy, "--listen", listenAddress);
  }

  private PeerProcess startForeign(String language, String policy, String... options) {
    return PeerProcess.foreignListener(
        language,
        join(
            List.of(
                "--topic",
                TOPIC,
                "--policy",
                policy,
                "--listen",
                listenAddress,
                "--security",
                security),
            options));
  }

  private String summary() {
    return messages + " events in each direction, delivered once";
  }
}
