package io.kaiku.nat.autonat.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.nat.StateMachineDriver;
import io.kaiku.nat.autonat.core.AutonatMessage.DataComplete;
import io.kaiku.nat.autonat.core.AutonatMessage.DataRequest;
import io.kaiku.nat.autonat.core.AutonatMessage.Outcome;
import io.kaiku.nat.autonat.core.AutonatMessage.Request;
import io.kaiku.nat.autonat.core.AutonatMessage.Response;
import io.kaiku.nat.autonat.core.AutonatServer.DialResult;
import io.kaiku.nat.autonat.core.AutonatServer.StartDial;
import io.kaiku.reach.Port;
import io.kaiku.simkit.SeedRunner;
import java.util.Collections;
import java.util.List;
import java.util.OptionalLong;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests which addresses the server dials, its amplification defense and its rate limits. */
class AutonatServerTest {
  private static final List<PeerId> CLIENTS =
      Stream.generate(StateMachineDriver::newPeer).limit(10).toList();
  private static final Multiaddr OWN_HOST = Multiaddr.of("/ip4/8.8.8.8/tcp/4001");
  private static final Multiaddr OTHER_HOST = Multiaddr.of("/ip4/9.9.9.9/tcp/4001");

  private final StateMachineDriver<DialResult, AutonatMessage, Void, StartDial> server =
      new StateMachineDriver<>(
          new AutonatServer(
              new AutonatServer.RateLimits(60, 12, 2), false, new SplittableRandom(1), 0));
  private long requestId;

  @BeforeEach
  void connectClients() {
    CLIENTS.forEach(client -> server.peerUp(client, OWN_HOST.toString()));
  }

  @Test
  void anotherHostIsDialedOnlyAfterDialData() {
    var dataRequest = (DataRequest) ((Out.Reply<?, ?, ?>) request(0, OTHER_HOST)).answer();
    assertThat(dataRequest.bytes()).isBetween(30_000L, 100_000L);

    DataComplete complete = new DataComplete(requestId);
    assertThat(send(0, complete)).containsExactly(startDial(OTHER_HOST));
    assertThat(send(0, complete)).as("the data pays for one dial").isEmpty();
  }

  @Test
  void theClientsOwnHostIsDialedAtOnce() {
    assertThat(request(0, OWN_HOST)).isEqualTo(startDial(OWN_HOST));
    assertThat(complete(server.events.getLast(), Outcome.OK))
        .containsExactly(response(Outcome.OK, 0));
  }

  @Test
  void theFirstDialableAddressIsChosen() {
    List<Multiaddr> addresses =
        List.of(
            Multiaddr.EMPTY,
            Multiaddr.of("/ip4/192.168.1.1/tcp/1"),
            Multiaddr.of("/ip4/127.0.0.1/tcp/1"),
            Multiaddr.of("/dns4/example.com/tcp/1"),
            OWN_HOST);
    assertThat(send(0, new Request(addresses, 42))).containsExactly(startDial(OWN_HOST));
    assertThat(complete(server.events.getLast(), Outcome.OK))
        .containsExactly(response(Outcome.OK, 4));
    assertThat(send(0, new Request(addresses.subList(0, 4), 42)))
        .containsExactly(response(Outcome.DIAL_REFUSED, 0));
  }

  @Test
  void dialsAreLimitedConcurrentlyAndPerMinute() {
    request(0, OWN_HOST);
    request(0, OWN_HOST);
    assertThat(request(0, OWN_HOST)).isEqualTo(response(Outcome.REQUEST_REJECTED, 0));
    server.events.forEach(dial -> complete(dial, Outcome.DIAL_ERROR));

    assertThat(dialsFor(0, 100)).as("per peer, after the first three").isEqualTo(9);
    int total = IntStream.range(1, 10).map(client -> dialsFor(client, 100)).sum();
    assertThat(total).as("in total, after those of the first peer").isEqualTo(60 - 3 - 9);
    server.advance(60_000);
    assertThat(dialsFor(0, 100)).isEqualTo(12);
  }

  @Test
  void version1RespondsOnceWhateverTheOrderOfItsDialResults() {
    List<Outcome> possible = List.of(Outcome.OK, Outcome.DIAL_ERROR, Outcome.DIAL_REFUSED);
    var addresses =
        IntStream.range(0, 6).mapToObj(i -> Port.withNumber(OWN_HOST, 4001 + i)).toList();
    SeedRunner.each(
        200,
        seed -> {
          var random = new SplittableRandom(seed);
          server.advance(60_000);
          server.events.clear();
          server.sent.clear();
          send(0, new AutonatMessage.RequestV1(addresses));
          assertThat(server.events).hasSize(4);
          Collections.shuffle(server.events, random);
          List<Outcome> outcomes = random.ints(4, 0, 3).mapToObj(possible::get).toList();

          IntStream.range(0, 4).forEach(i -> complete(server.events.get(i), outcomes.get(i)));

          int success = outcomes.indexOf(Outcome.OK);
          Outcome failure =
              outcomes.contains(Outcome.DIAL_ERROR) ? Outcome.DIAL_ERROR : Outcome.DIAL_REFUSED;
          assertThat(server.sent)
              .containsExactly(
                  success < 0
                      ? response(failure, 0)
                      : new Out.Reply<>(
                          requestId,
                          new AutonatMessage.SuccessV1(server.events.get(success).address())));
        });
  }

  private int dialsFor(int client, int requests) {
    int dials = 0;
    for (int i = 0; i < requests; i++) {
      if (request(client, OWN_HOST) instanceof Out.Emit) {
        dials++;
        complete(server.events.getLast(), Outcome.DIAL_ERROR);
      }
    }
    return dials;
  }

  private Out<AutonatMessage, Void, StartDial> startDial(Multiaddr address) {
    return new Out.Emit<>(
        new StartDial(requestId, CLIENTS.getFirst(), address, OptionalLong.of(42)));
  }

  private Out<AutonatMessage, Void, StartDial> response(Outcome outcome, int addressIndex) {
    return new Out.Reply<>(requestId, new Response(outcome, addressIndex));
  }

  private Out<AutonatMessage, Void, StartDial> request(int client, Multiaddr address) {
    return send(client, new Request(List.of(address), 42)).getFirst();
  }

  private List<Out<AutonatMessage, Void, StartDial>> send(int client, AutonatMessage message) {
    return server.handle(new In.Asked<>(CLIENTS.get(client), ++requestId, message));
  }

  private List<Out<AutonatMessage, Void, StartDial>> complete(StartDial dial, Outcome outcome) {
    return server.handle(new In.Do<>(new DialResult(dial, outcome)));
  }
}
