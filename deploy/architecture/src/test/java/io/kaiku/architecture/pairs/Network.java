package io.kaiku.architecture.pairs;

import com.typesafe.config.ConfigUtil;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.trust.CertificateAuthority;
import io.kaiku.trust.ServiceCertificate;
import io.kaiku.trust.core.SignedPolicy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;

/** A hub that keeps a topic, serves uplinks and has a gateway, and the peers that reach it. */
final class Network implements AutoCloseable {
  static final Duration TIMEOUT = Duration.ofMinutes(1);

  /** Each service has only the rights that its cells need. */
  private static final String POLICY =
      """
      hub     may keep, publish, subscribe, call, serve *
      hub     may consume * as *
      hub     may act-for client
      client  may publish live-up, group-up, durable-up
      client  may subscribe live-down
      client  may consume group-down, durable-down as workers
      client  may call request-up
      client  may serve request-down
      relay   may subscribe nothing
      """;

  private final long untilMs = System.currentTimeMillis() + 86_400_000;
  private final CertificateAuthority authority = CertificateAuthority.create(0, untilMs);
  private final Deque<AutoCloseable> resources = new ArrayDeque<>();
  private final Path directory;
  final boolean hasPolicy;

  Network(Path directory, boolean hasPolicy) {
    this.directory = directory;
    this.hasPolicy = hasPolicy;
  }

  PeerBuilder hub() throws IOException, MalformedException {
    return peer("hub")
        .listen("127.0.0.1:0")
        .dataFolder(directory.resolve("data"))
        .keepOrdered("durable-up", "durable-down")
        .uplinkRelay(true);
  }

  /** Returns a peer that does not listen, so that the hub cannot dial it in another way. */
  PeerBuilder peer(String service) throws IOException, MalformedException {
    PeerBuilder builder = Peer.builder().listen().config("gossipsub.publish.min-ack-timeout = 15s");
    if (!hasPolicy) {
      return builder;
    }
    Path own = Files.createDirectories(directory.resolve(service));
    ServiceCertificate issued = authority.issue(service, List.of(), 0, untilMs);
    Files.writeString(own.resolve("tls.crt"), ServiceCertificate.toPem(issued.chain()));
    Files.writeString(own.resolve("tls.key"), issued.keyPem());
    Files.writeString(own.resolve("ca.crt"), ServiceCertificate.toPem(authority.root().chain()));
    Path policy = directory.resolve("policy");
    if (Files.notExists(policy)) {
      Bytes signed =
          SignedPolicy.sign(
              Policy.parse(Bytes.utf8(POLICY)),
              authority.issue("admin", List.of(), 0, untilMs),
              "",
              System.currentTimeMillis());
      Files.writeString(policy, SignedPolicy.open(signed).toPem());
    }
    return builder
        .serviceCertificates(own)
        .config("trust.policy-file = " + ConfigUtil.quoteString(policy.toString()));
  }

  EventBus start(PeerBuilder builder) {
    return closing(EventBus.of(builder.startBlocking()));
  }

  <T extends AutoCloseable> T closing(T resource) {
    resources.push(resource);
    return resource;
  }

  static String addressOf(EventBus bus) {
    return bus.peer().addresses().getFirst().withPeerId(bus.peer().id()).toString();
  }

  static <T> T done(CompletionStage<T> stage) {
    return stage.toCompletableFuture().orTimeout(TIMEOUT.toSeconds(), TimeUnit.SECONDS).join();
  }

  @Override
  public void close() {
    for (AutoCloseable resource : resources) {
      try {
        resource.close();
      } catch (Exception e) {
        throw new IllegalStateException("a part of the network has not closed", e);
      }
    }
  }
}
