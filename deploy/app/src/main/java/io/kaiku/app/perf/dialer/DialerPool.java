package io.kaiku.app.perf.dialer;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.identify.actor.IdentifyModule;
import io.kaiku.identify.actor.IdentifySettings;
import io.kaiku.identify.actor.PingModule;
import io.kaiku.identify.actor.PingSettings;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.node.NodeTransports;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.PeerSettings;
import io.kaiku.node.PeerSupervisor;
import io.kaiku.node.config.PekkoSettings;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.trust.TrustFiles;
import io.kaiku.trust.TrustModule;
import java.security.SecureRandom;
import java.util.ArrayList;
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
 * Many minimal peers in one process, each with its own identity. They run only identify and ping,
 * so their connections stay idle.
 */
public final class DialerPool {
  private static final long TIMEOUT_S = 120;
  private static final int DIAL_BATCH_SIZE = 20;

  private final ActorSystem<Void> system =
      ActorSystem.create(Behaviors.empty(), "kaiku", PekkoSettings.config());
  private final NodeTransports transports;
  private final PeerConfig config = PeerConfig.load().withListen(List.of());
  private final SecureRandom random = new SecureRandom();
  private List<PeerHandle> dialers = List.of();

  /** Creates a pool whose transports have these settings. */
  public DialerPool(Config settings) {
    transports = NodeTransports.start(settings);
  }

  /**
   * Starts more peers and connects them to an address. They stay connected until the process exits.
   */
  public void connect(String address, int count) {
    var target = Multiaddr.of(address);
    inBatches(start(count), DIAL_BATCH_SIZE, peer -> peer.swarm().dial(target), "dialing");
  }

  /** Starts new peers for {@link #runHandshakes}, and stops those of the previous call. */
  public void prepareDialers(int count) {
    inBatches(dialers, dialers.size(), PeerHandle::stop, "stopping");
    dialers = start(count);
  }

  /**
   * Disconnects the prepared peers, so that {@link #runHandshakes} reconnects them. The first call
   * starts them.
   */
  public void prepareReconnections(int count) {
    if (dialers.isEmpty()) {
      dialers = start(count);
    }
    for (PeerHandle dialer : dialers) {
      for (PeerState remote : dialer.swarm().peers()) {
        dialer
            .swarm()
            .disconnect(remote.peer(), new Reason(ErrorCode.NO_ERROR, "the round is over"));
        remote
            .connections()
            .forEach(
                connection ->
                    CommandFutures.await(connection.closed(), "disconnecting", TIMEOUT_S));
      }
    }
  }

  /**
   * Durations summed over all dialers.
   *
   * @param connectingNanos the time until the connection was established
   * @param respondedNanos the time until the first response arrived, including the time to connect
   */
  public record Durations(long connectingNanos, long respondedNanos) {}

  /** Connects the prepared peers one at a time, and has each send one request. */
  public Durations runHandshakes(
      String address,
      String protocol,
      BiFunction<Flow.Publisher<Bytes>, Flow.Subscriber<Bytes>, CompletionStage<?>> request) {
    var target = Multiaddr.of(address);
    long connectingNanos = 0;
    long respondedNanos = 0;
    for (PeerHandle dialer : dialers) {
      long startNanos = System.nanoTime();
      var connection = CommandFutures.await(dialer.swarm().dial(target), "connecting", TIMEOUT_S);
      connectingNanos += System.nanoTime() - startNanos;
      var response =
          dialer
              .swarm()
              .open(connection.remotePeer(), List.of(protocol))
              .thenCompose(substream -> request.apply(substream.inbound(), substream.outbound()));
      var unused = CommandFutures.await(response, "the request", TIMEOUT_S);
      respondedNanos += System.nanoTime() - startNanos;
    }
    return new Durations(connectingNanos, respondedNanos);
  }

  private List<PeerHandle> start(int count) {
    return Stream.generate(this::settings)
        .limit(count)
        .map(
            settings ->
                CommandFutures.await(
                    PeerSupervisor.start(system, settings), "starting a peer", TIMEOUT_S))
        .toList();
  }

  private PeerSettings settings() {
    List<ProtocolModule<?>> modules = new ArrayList<>();
    TrustFiles.read(ConfigFactory.load().getConfig("kaiku.trust"))
        .map(TrustModule::new)
        .ifPresent(modules::add);
    modules.add(new IdentifyModule(IdentifySettings.load()));
    modules.add(new PingModule(PingSettings.load()));
    return new PeerSettings(
        Identity.generate(KeyType.ED25519, random), config, transports, modules);
  }

  /**
   * Applies an action to all peers in batches, and waits until all have succeeded or one has
   * failed.
   */
  private static void inBatches(
      List<PeerHandle> all,
      int batchSize,
      Function<PeerHandle, CompletionStage<?>> action,
      String operation) {
    for (int from = 0; from < all.size(); from += batchSize) {
      var batch =
          all.subList(from, Math.min(all.size(), from + batchSize)).stream()
              .map(peer -> action.apply(peer).toCompletableFuture())
              .toArray(CompletableFuture<?>[]::new);
      CommandFutures.await(CompletableFuture.allOf(batch), operation, TIMEOUT_S);
    }
  }
}
