package io.kaiku.uplink.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.actor.GossipsubSettings;
import io.kaiku.gossipsub.core.Gossipsub;
import io.kaiku.gossipsub.core.GossipsubCommand;
import io.kaiku.gossipsub.core.GossipsubConfig;
import io.kaiku.gossipsub.core.GossipsubEvent;
import io.kaiku.gossipsub.core.GossipsubTimer;
import io.kaiku.gossipsub.core.NetworkStatus;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.SeedRunner;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.uplink.core.UplinkResponse.Status;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A device on a slow link, two servers and their subscribers, with the real routers. */
class UplinkSimTest {
  private static final String TOPIC = "readings";
  private static final int SERVERS = 2;
  private static final int LATENCY_MS = 40;
  private static final int BYTES_PER_SECOND_AT_64_KBIT = 8_000;
  private static final GossipsubConfig ROUTER = GossipsubSettings.load().router();

  @ParameterizedTest
  @ValueSource(longs = {0, 30_000})
  void aDeviceOn64KbitFeeds100SubscribersAlthoughItsServerIsKilled(long detectionMs) {
    SeedRunner.each(
        1,
        seed -> {
          var world = new World(seed, 100, BYTES_PER_SECOND_AT_64_KBIT);
          world.net.detectAfterMs(detectionMs);
          world.net.after(3_777, () -> world.kill(0, detectionMs));
          world.publish(80, 1_000);
          assertThat(world.confirmedBy[0]).isPositive();
          assertThat(world.confirmedBy[1]).isPositive();
          assertThat((double) world.sentBytes / world.signedBytes).isBetween(1.0, 1.2);
        });
  }

  @Test
  void messagesThatTakeLongerThanTheFailoverTimeAreSentOnce() {
    var world = new World(1, 8, BYTES_PER_SECOND_AT_64_KBIT);
    world.publish(10, 60_000);
    assertThat(world.sentBytes).isEqualTo(world.signedBytes);
  }

  @Test
  void aLinkBelowTheMinimumRateIsNotFloodedWithRepeats() {
    var world = new World(1, 8, 1_000);
    world.publish(40, 6_000);
    assertThat((double) world.sentBytes / world.signedBytes).isLessThan(1.2);
  }

  @Test
  void theStandbyDeliversAMessageOnceThatItGetsFromTheMeshAndFromTheDevice() {
    SeedRunner.each(
        10,
        seed -> {
          var world = new World(seed, 8, BYTES_PER_SECOND_AT_64_KBIT);
          world.net.command(world.net.peer(1), new GossipsubCommand.Subscribe(List.of(TOPIC)));
          world.net.runForMs(3_000);
          world.net.after(500 + 37 * seed, () -> world.kill(0, 0));
          world.publish(30, 200);
          assertThat(world.delivered.get(1)).hasSize(30).doesNotHaveDuplicates();
        });
  }

  /** Peers 0 and 1 are the servers. Each subscriber is connected to both, and to four others. */
  private static final class World implements NetworkStatus {
    final SimNetwork<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> net;
    final List<List<Bytes>> delivered = new ArrayList<>();
    final int[] confirmedBy = new int[SERVERS];
    long signedBytes;
    long sentBytes;
    private final List<Consumer<UplinkServer.Command>> servers = new ArrayList<>();
    private final Consumer<UplinkClient.Command> client;
    private final PeerId device;
    private final int subscribers;
    private final int bytesPerSecond;

    /** The number of each message at each server, which is also the token of its publish. */
    private final List<Map<Bytes, Long>> numbers = List.of(new HashMap<>(), new HashMap<>());

    private long linkFreeMs;

    World(long seed, int subscribers, int bytesPerSecond) {
      this.subscribers = subscribers;
      this.bytesPerSecond = bytesPerSecond;
      this.net =
          SimNetwork.seeded(seed, (self, random) -> new Gossipsub(self, ROUTER, this, random));
      net.latency(Latency.uniform(5, 60)).protocol("/meshsub/1.1.0").add(SERVERS + subscribers);
      net.told((peer, event) -> onRouterEvent(peer.index(), event));
      net.watch(
          (peer, in, out, nowMs) -> {
            if (in instanceof In.Received(PeerId from, Rpc rpc)
                && rpc.priority() == Rpc.Priority.PUBLISH) {
              acknowledge(peer.id(), from, rpc);
            }
          });
      for (int i = 0; i < subscribers; i++) {
        var peer = net.peer(SERVERS + i);
        net.command(peer, new GossipsubCommand.Subscribe(List.of(TOPIC)));
        for (int other :
            List.of(0, 1, SERVERS + ((i + 1) % subscribers), SERVERS + ((i + 7) % subscribers))) {
          net.connect(peer, net.peer(other));
        }
      }
      net.peers().forEach(peer -> delivered.add(new ArrayList<>()));
      for (int server = 0; server < SERVERS; server++) {
        int index = server;
        servers.add(
            net.child(
                net.peer(index),
                silent(new UplinkServer(64 << 10)),
                event -> onServerEvent(index, event)));
      }
      var devicePeer = net.add();
      this.device = devicePeer.id();
      var machine =
          new UplinkClient(
              List.of("relay", "standby"),
              new UplinkClient.Config(2_000, 4 << 10, 30_000, 8 << 10),
              new SplittableRandom(seed));
      this.client = net.child(devicePeer, silent(machine), this::onClientEvent);
      client.accept(new UplinkClient.Start());
      net.runForMs(3_000);
    }

    /**
     * Publishes a backlog, and checks that it is confirmed and that each subscriber receives each
     * message once.
     */
    void publish(int count, int payloadBytes) {
      var author =
          new MessageAuthor(
              device.bytes(),
              Bytes.wrap(new byte[36]),
              signed -> Bytes.wrap(new byte[64]),
              1L << 60);
      for (int token = 1; token <= count; token++) {
        Bytes message =
            author
                .create(
                    TOPIC, Bytes.wrap(new byte[payloadBytes]), SignaturePolicy.STRICT_SIGN, false)
                .encoded();
        signedBytes += message.size();
        client.accept(new UplinkClient.Publish(token, UplinkFrame.of(message)));
      }
      assertThat(net.runUntil(() -> confirmedBy[0] + confirmedBy[1] == count, 600_000)).isTrue();
      net.runForMs(5_000);
      assertThat(delivered.subList(SERVERS, SERVERS + subscribers))
          .allSatisfy(ids -> assertThat(ids).hasSize(count).doesNotHaveDuplicates());
    }

    void kill(int server, long detectionMs) {
      net.kill(net.peer(server));
      net.after(
          detectionMs + LATENCY_MS,
          () -> client.accept(new UplinkClient.Ended(server, false, "lost")));
    }

    private boolean onClientEvent(UplinkClient.Event event) {
      switch (event) {
        case UplinkClient.Open(int server) -> {
          servers.get(server).accept(new UplinkServer.Opened(1));
          servers.get(server).accept(new UplinkServer.Decided(1, null));
        }
        case UplinkClient.Send(int server, long token, UplinkFrame frame) -> {
          Bytes message = frame.encode();
          sentBytes += message.size();
          linkFreeMs = Math.max(linkFreeMs, net.nowMs()) + 1_000L * message.size() / bytesPerSecond;
          net.after(
              linkFreeMs - net.nowMs() + LATENCY_MS,
              () -> servers.get(server).accept(new UplinkServer.Received(1, message)));
        }
        case UplinkClient.Finished finished -> {
          assertThat(finished.status()).as(finished.reason()).isEqualTo(Status.CONFIRMED);
          confirmedBy[finished.server()]++;
        }
        default -> {}
      }
      return true;
    }

    private boolean onServerEvent(int server, UplinkServer.Event event) {
      switch (event) {
        case UplinkServer.Pace pace -> servers.get(server).accept(new UplinkServer.Paced(1));
        case UplinkServer.Publish(long uplink, long number, Bytes encoded) -> {
          GossipMessage message = decode(encoded);
          numbers.get(server).put(message.id(MessageIdFunction.ORIGIN), number);
          net.command(net.peer(server), new GossipsubCommand.Publish(number, message));
          servers.get(server).accept(new UplinkServer.Queued(1));
        }
        case UplinkServer.Respond respond ->
            net.after(
                LATENCY_MS,
                () -> {
                  if (net.peer(server).alive()) {
                    client.accept(new UplinkClient.Responded(server, respond.response()));
                  }
                });
        case UplinkServer.Released released -> throw new AssertionError(released);
      }
      return true;
    }

    private void onRouterEvent(int peer, GossipsubEvent event) {
      switch (event) {
        case GossipsubEvent.Validate request ->
            net.command(
                net.peer(peer),
                new GossipsubCommand.CompleteValidation(
                    request.ticket(), GossipsubCommand.ValidationResult.ACCEPT));
        case GossipsubEvent.Delivered message -> delivered.get(peer).add(message.id());
        case GossipsubEvent.Published(long token, var result) ->
            servers.get(peer).accept(new UplinkServer.Completed(1, token, null, ""));
        case GossipsubEvent.PublishRejected rejected -> throw new AssertionError(rejected);
        default -> {}
      }
    }

    private void acknowledge(PeerId subscriber, PeerId sender, Rpc rpc) {
      int server = sender.equals(net.peer(0).id()) ? 0 : 1;
      Bytes id = Objects.requireNonNull(rpc.messageId());
      net.after(
          LATENCY_MS,
          () -> {
            servers
                .get(server)
                .accept(
                    new UplinkServer.Copied(
                        1, Objects.requireNonNull(numbers.get(server).get(id)), true));
            net.command(
                net.peer(server),
                new GossipsubCommand.SendCompleted(
                    subscriber, id, GossipsubCommand.SendOutcome.ACKNOWLEDGED));
          });
    }

    private static GossipMessage decode(Bytes encoded) {
      try {
        return GossipMessage.decode(encoded);
      } catch (MalformedException e) {
        throw new AssertionError(e);
      }
    }

    /** Gives a machine that exchanges no messages the message type of the network. */
    @SuppressWarnings("unchecked") // no value of that type exists
    private static <C, T, E> Machine<C, Rpc, T, E> silent(Machine<C, Void, T, E> machine) {
      return (Machine<C, Rpc, T, E>) (Machine<C, ?, T, E>) machine;
    }

    @Override
    public long roundTripMs(PeerId peer) {
      return 0;
    }

    @Override
    public boolean isSlow(PeerId peer) {
      return false;
    }

    @Override
    public Bytes signedRecord(PeerId peer) {
      return Bytes.EMPTY;
    }

    @Override
    public long ackTimeoutMs(PeerId peer) {
      return 300;
    }
  }
}
