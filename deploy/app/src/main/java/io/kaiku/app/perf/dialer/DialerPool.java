package io.kaiku.app.perf.dialer;

import com.typesafe.config.ConfigFactory;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.identify.actor.IdentifyModule;
import io.kaiku.identify.actor.IdentifySettings;
import io.kaiku.identify.actor.PingModule;
import io.kaiku.identify.actor.PingSettings;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.node.NodeTransports;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.PeerSettings;
import io.kaiku.node.PeerSupervisor;
import io.kaiku.node.config.PekkoSettings;
import java.security.SecureRandom;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/**
 * Many small peers in one process, each with an identity of its own, which speak identify and ping
 * and nothing else, so that the connections to them stay idle.
 */
public final class DialerPool {
  private static final long START_S = 120;
  private static final int AT_ONCE = 20;

  private final ActorSystem<Void> system =
      ActorSystem.create(Behaviors.empty(), "kaiku", PekkoSettings.config());
  private final NodeTransports transports = NodeTransports.start(ConfigFactory.load());
  private final PeerConfig config = PeerConfig.load().withListen(List.of());
  private final SecureRandom random = new SecureRandom();
  private List<PeerHandle> dialers = List.of();

  /** Starts so many more peers and connects them, for as long as the process lives. */
  public void connect(String address, int count) {
    var target = Multiaddr.of(address);
    inBatches(start(count), AT_ONCE, peer -> peer.swarm().dial(target), "dialing");
  }

  /** Starts so many peers for {@link #handshakes}, in place of those before. */
  public void prepare(int count) {
    inBatches(dialers, dialers.size(), PeerHandle::stop, "stopping");
    dialers = start(count);
  }

  /**
   * How long all together took.
   *
   * @param connectingNanos until they had their connections
   * @param answeredNanos until each had an answer over its connection, too
   */
  public record Took(long connectingNanos, long answeredNanos) {}

  /** Connects the peers that are prepared, one after the other, and has each ask something. */
  public Took handshakes(
      String address,
      String protocol,
      BiFunction<Flow.Publisher<Bytes>, Flow.Subscriber<Bytes>, CompletionStage<?>> question) {
    var target = Multiaddr.of(address);
    long connectingNanos = 0;
    long answeredNanos = 0;
    for (PeerHandle dialer : dialers) {
      long beganNanos = System.nanoTime();
      var connection = CommandFutures.await(dialer.swarm().dial(target), "connecting", START_S);
      connectingNanos += System.nanoTime() - beganNanos;
      var answer =
          dialer
              .swarm()
              .open(connection.remotePeer(), List.of(protocol))
              .thenCompose(substream -> question.apply(substream.inbound(), substream.outbound()));
      var unused = CommandFutures.await(answer, "an answer", START_S);
      answeredNanos += System.nanoTime() - beganNanos;
    }
    return new Took(connectingNanos, answeredNanos);
  }

  private List<PeerHandle> start(int count) {
    return Stream.generate(this::settings)
        .limit(count)
        .map(
            settings ->
                CommandFutures.await(
                    PeerSupervisor.start(system, settings), "starting a peer", START_S))
        .toList();
  }

  private PeerSettings settings() {
    return new PeerSettings(
        Identity.generate(KeyType.ED25519, random),
        config,
        transports,
        List.of(new IdentifyModule(IdentifySettings.load()), new PingModule(PingSettings.load())));
  }

  /**
   * Has all do the same, a few at a time, and waits until all have succeeded, or one has failed.
   */
  private static void inBatches(
      List<PeerHandle> all, int atOnce, Function<PeerHandle, CompletionStage<?>> act, String what) {
    for (int from = 0; from < all.size(); from += atOnce) {
      var batch =
          all.subList(from, Math.min(all.size(), from + atOnce)).stream()
              .map(peer -> act.apply(peer).toCompletableFuture())
              .toArray(CompletableFuture<?>[]::new);
      CommandFutures.await(CompletableFuture.allOf(batch), what, START_S);
    }
  }
}
