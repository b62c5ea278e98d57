package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.discovery.mdns.actor.MdnsModule;
import io.kaiku.discovery.mdns.actor.MdnsSettings;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.peer.PeerProtocols;
import io.kaiku.streams.topic.TopicRules;
import io.kaiku.streams.topic.Validator;
import io.kaiku.streams.topic.Verdict;
import io.kaiku.trust.CertificateAuthority;
import io.kaiku.trust.ServiceCertificate;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.ActorRefWithCell;
import org.apache.pekko.actor.ExtendedActorSystem;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import scala.jdk.javaapi.CollectionConverters;

/** Compares the actors of a running peer with the tree that ARCHITECTURE.md draws. */
class ActorTreeTest {
  private static final Path DOCUMENT = Path.of("../ARCHITECTURE.md");
  private static final Pattern TREE = Pattern.compile("```\\w*\n(kaiku-<.*?)```", Pattern.DOTALL);
  private static final Pattern BRANCH = Pattern.compile("([│ ]*)[├└]─ (\\S+).*");
  private static final int INDENT = 3;

  /** A hole punch ends too quickly to be observed reliably. */
  private static final String PUNCH = "dcutr/punch-<PeerId>-<n>";

  @Test
  void runningActorsMatchTheDocumentInBothDirections(@TempDir Path data) throws IOException {
    List<String> documented = documentedPaths();
    Set<String> actual = new TreeSet<>(pathsOfABusyPeer(data));
    actual.addAll(pathsOfADevice());
    actual.addAll(pathsOfAService(Files.createDirectory(data.resolve("certificates"))));
    // mDNS is not started, because it would send multicast packets to the local network.
    var mdns = MdnsSettings.parse(ConfigFactory.load().getConfig("kaiku.mdns"));
    actual.add(new MdnsModule(mdns).actorPath());

    assertThat(actual)
        .filteredOn(path -> documented.stream().noneMatch(pattern -> matches(pattern, path)))
        .as("actors that the document lacks")
        .isEmpty();
    assertThat(documented)
        .filteredOn(pattern -> actual.stream().noneMatch(path -> matches(pattern, path)))
        .as("documented actors that are not running")
        .containsExactly(PUNCH);
  }

  @Test
  void applicationsCannotUseTheNameOfABuiltInActor() throws IOException {
    assertThat(documentedPaths())
        .filteredOn(path -> !path.contains("/"))
        .map(name -> name.replaceAll("<\\w+>", "x"))
        .isNotEmpty()
        .allSatisfy(
            name ->
                assertThatThrownBy(() -> PeerProtocols.checkCustomName(name))
                    .hasMessageContaining(name.contains("_") ? "not a valid" : "reserved"));
  }

  /**
   * Lists the actors of a peer that has a connection, a validated topic, a kept one, a queue group
   * and a running lookup.
   */
  private static List<String> pathsOfABusyPeer(Path data) {
    CompletableFuture<Void> lookupStarted = new CompletableFuture<>();
    CompletableFuture<Void> listed = new CompletableFuture<>();
    // Port mapping sends no request for a peer that listens only on loopback.
    try (Peer remote = Peer.builder().open().listen("127.0.0.1:0").dhtServer().startBlocking();
        Peer peer =
            Peer.builder()
                .open()
                .listen("127.0.0.1:0", "/ip4/127.0.0.1/udp/0/quic-v1")
                .config("reach.stun-service.enabled = on")
                .seeds(remote.addresses().getFirst().toString())
                .dhtServer()
                .config("dht.instances.second { mode = client, protocol = \"/second/kad/1.0.0\" }")
                .dataFolder(data)
                .keep("invoices")
                .relay(true)
                .uplinkRelay(true)
                .rendezvousPoint(true)
                .portMapping(true)
                .startBlocking()) {
      CompletableFuture<Verdict> validated = new CompletableFuture<>();
      Validator validator =
          message -> {
            validated.complete(Verdict.ACCEPT);
            return validated;
          };
      peer.topic("orders", TopicRules.signed().withValidator(validator)).join();
      Wait.value(remote.topic("orders").ready(1, Wait.TIMEOUT));
      Wait.value(remote.topic("orders").publish(Bytes.EMPTY));
      Wait.value(validated);
      Wait.value(EventBus.of(peer).topic("invoices", Codec.utf8()).durable().publish("42"));
      Wait.value(
          EventBus.of(peer)
              .topic("jobs", Codec.utf8())
              .consumer()
              .group("workers")
              .start(message -> {})
              .ready());
      Wait.until(
          "the remote peer has an actor",
          () -> pathsBelow(supervisorOf(peer), "").contains("swarm/remote-" + remote.id()));

      // The watcher runs in the lookup's actor, and keeps it alive by blocking.
      Dht paused =
          peer.dht()
              .watchedBy(
                  step -> {
                    lookupStarted.complete(null);
                    Wait.value(listed);
                  });
      var unused = paused.nearest(Bytes.utf8("key"));
      try {
        Wait.value(lookupStarted);
        return pathsBelow(supervisorOf(peer), "");
      } finally {
        listed.complete(null);
      }
    }
  }

  private static List<String> pathsOfADevice() {
    try (Peer relay = Peer.builder().listen("127.0.0.1:0").uplinkRelay(true).startBlocking();
        Peer device =
            Peer.builder()
                .listen()
                .system(relay.system())
                .uplink(relay.addresses().getFirst().toString())
                .startBlocking()) {
      return pathsBelow(supervisorOf(device), "");
    }
  }

  private static List<String> pathsOfAService(Path files) throws IOException {
    long nowMs = System.currentTimeMillis();
    var ca = CertificateAuthority.create(nowMs, nowMs + 3_600_000);
    ServiceCertificate issued = ca.issue("billing", List.of(), nowMs, Long.MAX_VALUE);
    Files.writeString(files.resolve("ca.crt"), ServiceCertificate.toPem(ca.root().chain()));
    Files.writeString(files.resolve("tls.crt"), ServiceCertificate.toPem(issued.chain()));
    Files.writeString(files.resolve("tls.key"), issued.keyPem());
    try (Peer service = Peer.builder().listen().serviceCertificates(files).startBlocking()) {
      return pathsBelow(supervisorOf(service), "");
    }
  }

  private static ActorRef supervisorOf(Peer peer) {
    ActorRef guardian = ((ExtendedActorSystem) peer.system().classicSystem()).systemGuardian();
    return children(guardian).stream()
        .filter(actor -> actor.path().name().startsWith("kaiku-" + peer.id()))
        .findFirst()
        .orElseThrow();
  }

  private static List<String> pathsBelow(ActorRef parent, String prefix) {
    List<String> paths = new ArrayList<>();
    for (ActorRef child : children(parent)) {
      String path = prefix + child.path().name();
      paths.add(path);
      paths.addAll(pathsBelow(child, path + "/"));
    }
    return paths;
  }

  private static Collection<ActorRef> children(ActorRef actor) {
    return CollectionConverters.asJavaCollection(((ActorRefWithCell) actor).children());
  }

  /** Returns the paths in the drawing, relative to its root. */
  private static List<String> documentedPaths() throws IOException {
    Matcher tree = TREE.matcher(Files.readString(DOCUMENT));
    assertThat(tree.find()).as("%s has a code block that starts with kaiku-<", DOCUMENT).isTrue();
    List<String> paths = new ArrayList<>();
    List<String> ancestors = new ArrayList<>();
    for (String line : tree.group(1).lines().toList()) {
      Matcher branch = BRANCH.matcher(line);
      if (branch.matches()) {
        ancestors.subList(branch.group(1).length() / INDENT, ancestors.size()).clear();
        ancestors.add(branch.group(2));
        paths.add(String.join("/", ancestors));
      }
    }
    return paths;
  }

  /** Matches a path against a pattern in which {@code <placeholder>} stands for part of a name. */
  private static boolean matches(String pattern, String path) {
    return path.matches(pattern.replaceAll("<\\w+>", "[^/]+"));
  }
}
