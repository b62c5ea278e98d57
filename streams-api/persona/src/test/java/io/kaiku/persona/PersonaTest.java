package io.kaiku.persona;

import static io.kaiku.persona.PersonaFixture.done;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.End;
import io.kaiku.persona.core.Disclosure;
import io.kaiku.persona.core.PersonaKeys;
import io.kaiku.persona.guide.MockLedger;
import io.kaiku.streams.Identification;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerSubstream;
import io.kaiku.streams.RemotePeer;
import io.kaiku.streams.internal.flow.CallerContext;
import java.time.Duration;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.Kill;
import org.apache.pekko.stream.javadsl.Keep;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests calls between real peers on loopback, and what the other peers learn from them. */
class PersonaTest {
  @AutoClose private final PersonaFixture fixture = new PersonaFixture();
  private final MockLedger ledger = new MockLedger(Duration.ZERO);

  @Test
  void bothSidesOfACallKnowThePersonaAndOtherPeersAreReset() {
    Persona alice = fixture.start(fixture.builder().channel(ledger), Disclose.NOTHING);
    Persona bob = fixture.start(fixture.builder().channel(ledger), Disclose.DIRECT);
    var inbound = new CompletableFuture<Call>();
    var unused = bob.accept((call, substream) -> inbound.complete(call), "/ring/1");

    Call call = done(alice.call(bob.card(), "weather"));
    assertThat(fixture.who(call)).isEqualTo(alice.id() + " weather");
    done(call.open("/ring/1")).subscriber().onComplete();
    assertThat(fixture.who(done(inbound))).isEqualTo(bob.id() + " weather");

    Peer outsider = fixture.start(Peer.builder().open());
    PeerId transport = done(outsider.connect(bob.transport().addresses().getFirst()));
    assertThatThrownBy(() -> fixture.read(done(outsider.open(transport, "/kaiku/persona/1.0.0"))))
        .hasMessageContaining("GATED");

    call.close();
    assertThatThrownBy(() -> done(call.open(PersonaFixture.WHO)))
        .hasMessageContaining("the call has ended");
    PersonaFixture.awaitDisconnect(bob.transport(), alice.transport().id());
    assertThat(fixture.who(done(alice.call(bob.card(), "again")))).isEqualTo(alice.id() + " again");
  }

  @Test
  @Tag("long")
  void aPolicyThatRefusesOrThrowsLooksLikeAnAbsentPersona() {
    Channel fast = withDelay(Duration.ofMillis(50));
    Persona alice = fixture.start(fixture.builder().channel(fast), Disclose.NOTHING);
    Persona refusing = fixture.start(fixture.builder().channel(fast), Disclose.NOTHING);
    Persona throwing = fixture.start(fixture.builder().channel(fast), Disclose.NOTHING);
    throwing.onCall(
        caller -> {
          throw new IllegalStateException("expected by the test");
        });

    for (var call :
        Stream.of(refusing.card(), throwing.card(), fixture.builder().channel(fast).card())
            .map(card -> alice.call(card, "x"))
            .toList()) {
      assertThatThrownBy(() -> done(call))
          .isInstanceOf(KaikuException.Unreachable.class)
          .hasMessageContaining("it is absent or has refused");
    }
    assertThat(ledger.entries()).hasSizeLessThanOrEqualTo(3 * 4);
  }

  @Test
  void callbacksRunInTheContextOfTheCaller() {
    Persona alice = fixture.start(fixture.builder().channel(ledger), Disclose.NOTHING);
    Persona bob = fixture.start(fixture.builder().channel(ledger), Disclose.DIRECT);
    Call call = done(alice.call(bob.card(), "weather"));
    var current = new ThreadLocal<String>();
    var tracer =
        CallerContext.add(
            () ->
                current.get() == null
                    ? null
                    : () -> {
                      String previous = current.get();
                      current.set("restored");
                      return () -> current.set(previous);
                    });
    current.set("caller");
    try (tracer) {
      assertThat(
              Stream.<Supplier<CompletionStage<?>>>of(
                  () -> alice.call(bob.card(), "x"),
                  () -> call.open(PersonaFixture.WHO),
                  () -> call.openDatagrams("/none/1")))
          .map(operation -> done(operation.get().handle((value, failure) -> "" + current.get())))
          .isSubsetOf("caller", "restored");
    } finally {
      current.remove();
    }
  }

  @Test
  void aRestartOfTheActorFailsTheCallsInProgressAndKeepsTheOffers() throws Exception {
    Identity key = Identity.generate(KeyType.ED25519, new SplittableRandom(1));
    Persona alice =
        fixture.start(fixture.builder().identity(key).channel(ledger), Disclose.NOTHING);
    Persona bob = fixture.start(fixture.builder().channel(ledger), Disclose.NOTHING);
    var offers = new LinkedBlockingQueue<Offer>();
    var unused = bob.onOffer(offers::add);
    var unusedOffer = alice.offer("weather", "");
    var asked = new CompletableFuture<Caller>();
    bob.onCall(caller -> asked.complete(caller) ? Disclose.NOTHING : Disclose.DIRECT);
    CompletionStage<Call> pending = alice.call(bob.card(), "x");
    assertThat(done(asked).persona()).isEqualTo(offers.take().card().persona());

    String actor = "/system/kaiku-" + new PersonaKeys(key).door().peerId() + "-*/persona";
    alice
        .system()
        .classicSystem()
        .actorSelection(actor)
        .tell(Kill.getInstance(), ActorRef.noSender());
    assertThatThrownBy(() -> done(pending)).hasMessageContaining("its actor was restarted");
    assertThat(offers.take().service()).isEqualTo("weather");
    assertThat(fixture.who(done(alice.call(bob.card(), "again")))).endsWith(" again");
  }

  @Test
  void settingsThatWouldRevealAPersonaAreOverridden() {
    String revealing =
        "kaiku { dht.instances.lan { mode = server, protocol = \"/lan/kad/1.0.0\" },"
            + " dht.instances.wan { mode = server, protocol = \"/wan/kad/1.0.0\" },"
            + " swarm.dial.resume-sessions = on, relay.auto-relays = 2, relay.serve.enabled = on,"
            + " uplink.relays = [\"127.0.0.1:1\"] }";
    Channel topic = Channel.topic("calls", fixture.address);
    Peer transport =
        fixture
            .start(fixture.builder().channel(topic).config(revealing), Disclose.NOTHING)
            .transport();

    assertThatThrownBy(() -> transport.dht("lan")).hasMessageContaining("no DHT");
    assertThatThrownBy(() -> transport.dht("wan")).hasMessageContaining("no DHT");
    assertThat(transport.settings())
        .containsEntry("kaiku.relay.auto-relays", "0")
        .containsEntry("kaiku.uplink.relays", "[]")
        .containsEntry("kaiku.swarm.dial.resume-sessions", "\"off\"")
        .containsEntry("kaiku.relay.serve.enabled", "\"off\"");
    assertThat(
            Double.parseDouble(
                transport.settings().get("kaiku.gossipsub.score.thresholds.accept-px")))
        .isGreaterThan(1e9);
    assertThatThrownBy(() -> fixture.builder().channel(topic).start())
        .hasMessageContaining("another persona uses this instance");
  }

  @Test
  void anIdleCallerIsDisconnectedAndCallsAgainWhenItNeedsTo() {
    Persona alice = fixture.start(fixture.builder().channel(ledger), Disclose.NOTHING);
    Persona bob = fixture.start(fixture.builder().channel(ledger), Disclose.DIRECT);
    Call call = done(alice.call(bob.card(), "x"));
    PersonaFixture.awaitConnection(bob.transport(), alice.transport().id(), true);
    // The callee may still be setting the call up, during which it is never idle.
    while (done(bob.transport().peers()).stream().anyMatch(RemotePeer::connected)) {
      bob.switchboard().calls().closeIdleLinks();
    }
    // Both have dialed, so the slower dial can still connect them again.
    Wait.until(
        "the caller has noticed",
        () ->
            alice.transport().runtime().handle().swarm().peer(bob.transport().id()).isEmpty()
                || bob.transport()
                    .runtime()
                    .handle()
                    .swarm()
                    .peer(alice.transport().id())
                    .isPresent());

    assertThat(fixture.who(call)).endsWith(" x");
  }

  @Test
  void aRelayIsTheLastResort() {
    Persona alice = fixture.start(fixture.builder().channel(ledger).listen(), Disclose.NOTHING);
    Persona bob =
        fixture.start(
            fixture.builder().channel(ledger).listen().relays(fixture.address), Disclose.DIRECT);
    assertThat(Endpoints.awaitReservation(new Endpoint(bob.transport()))).isTrue();

    Call call = done(alice.call(bob.card(), "weather"));
    assertThat(call.isDirect()).isFalse();
    assertThat(fixture.who(call)).isEqualTo(alice.id() + " weather");
  }

  @Test
  void aDoorTakesTheRequestForADirectCall() {
    Persona alice = fixture.start(fixture.builder(), Disclose.NOTHING);
    Persona bob = fixture.start(fixture.builder().doors(fixture.address), Disclose.DIRECT);

    Call call = done(alice.call(bob.card(), "weather"));
    assertThat(call.isDirect()).isTrue();
    assertThat(fixture.who(call)).isEqualTo(alice.id() + " weather");
    assertThat(done(fixture.server.peers()))
        .extracting(RemotePeer::id)
        .doesNotContain(alice.id(), bob.id(), alice.transport().id(), bob.transport().id());
  }

  @Test
  void aRelayedSideNeverMeetsTheOtherWithItsTransportIdentity() {
    Persona hidden = fixture.start(fixture.builder().doors(fixture.address), Disclose.RELAYED);
    Persona open = fixture.start(fixture.builder().doors(fixture.address), Disclose.DIRECT);
    Persona alsoHidden = fixture.start(fixture.builder().doors(fixture.address), Disclose.RELAYED);

    var calls =
        List.of(
            open.call(hidden.card(), "x"),
            hidden.call(open.card(), "x", Disclose.RELAYED),
            hidden.call(alsoHidden.card(), "x", Disclose.RELAYED));
    for (var call : calls) {
      assertThat(fixture.who(done(call))).endsWith(" x");
      assertThat(done(call).isDirect()).isFalse();
    }
    assertThat(done(hidden.transport().peers())).isEmpty();
    assertThat(done(open.transport().peers()))
        .filteredOn(peer -> !peer.id().equals(fixture.server.id()))
        .hasSize(2)
        .flatExtracting(RemotePeer::addresses)
        .allMatch(address -> address.has(Protocol.P2P_CIRCUIT));
  }

  @Test
  @Tag("long")
  void strangersGetOnlyAFewOfTheFreshDoors() {
    var factory = new PeerFactory(List.of(), builder -> {}, List.of(Multiaddr.of(fixture.address)));
    var endpoints =
        new Endpoints(factory, new Endpoint(fixture.server), door -> {}, peer -> List.of());
    try {
      assertThat(Stream.generate(() -> endpoints.acquire(Disclose.RELAYED, true)).limit(4).toList())
          .doesNotHaveDuplicates();
      assertThatThrownBy(() -> endpoints.acquire(Disclose.RELAYED, true))
          .hasMessageContaining("too many calls");
      assertThat(endpoints.acquire(Disclose.RELAYED, false).peer().addresses()).isNotEmpty();
    } finally {
      endpoints.close();
    }
  }

  @Test
  void aDoorShowsNoAddressAndIgnoresThoseThatItIsGiven() {
    var factory = new PeerFactory(List.of(), builder -> {}, List.of(Multiaddr.of(fixture.address)));
    try (Peer door = factory.door().system(fixture.server.system()).startBlocking()) {
      var endpoint = new Endpoint(door);
      assertThat(Endpoints.awaitReservation(endpoint)).isTrue();
      Peer visitor = fixture.start(Peer.builder().open());
      Identification shown =
          done(visitor.connect(door.addresses().getFirst()).thenCompose(visitor::identify));
      assertThat(shown.addresses()).isEmpty();
      assertThat(shown.protocols())
          .noneMatch(
              id -> id.contains("dcutr") || id.contains("autonat") || id.contains("/peers/"));

      Peer lure = fixture.start(Peer.builder().open());
      var key = lure.runtime().handle().self().identity().publicKey();
      assertThatThrownBy(
              () -> done(endpoint.dial(new Disclosure(key, Bytes.EMPTY, lure.addresses()))))
          .hasMessageContaining("no reservation");
      assertThat(done(lure.peers())).isEmpty();
    }
  }

  @Test
  void aSeedSeesTheSameFieldsOfEveryTransportIdentity() {
    String revealing = "kaiku { node.name = laptop, peers.data-centre = home }";
    Persona alice = fixture.start(fixture.onTopic().config(revealing), Disclose.NOTHING);
    Persona bob = fixture.start(fixture.onTopic(), Disclose.DIRECT);
    assertThat(fixture.who(done(alice.call(bob.card(), "x")))).endsWith(" x");

    List<Identification> shown =
        Stream.of(alice, bob)
            .map(persona -> done(fixture.server.identify(persona.transport().id())))
            .toList();
    assertThat(shown.getFirst().addresses()).isEmpty();
    assertThat(shown.getFirst().protocols())
        .isEqualTo(shown.getLast().protocols())
        .noneMatch(id -> id.contains("/peers/") || id.equals(PersonaFixture.WHO));
    assertThat(done(fixture.server.peers()))
        .extracting(RemotePeer::id)
        .containsExactlyInAnyOrder(alice.transport().id(), bob.transport().id());
    assertThat(fixture.server.dataCentre(alice.transport().id())).isEmpty();
    assertThat(fixture.server.runtime().handle().swarm().signedRecord(alice.transport().id()))
        .isEqualTo(Bytes.EMPTY);
  }

  @Test
  void aReplacedTransportIdentityServesItsCallsAndThenStops() {
    Persona alice = fixture.start(fixture.onTopic(), Disclose.NOTHING);
    Persona bob = fixture.start(fixture.onTopic(), Disclose.DIRECT);
    Call first = done(alice.call(bob.card(), "first"));
    Peer old = bob.transport();

    bob.rotate();
    assertThat(bob.transport().id()).isNotEqualTo(old.id());
    assertThat(fixture.who(first)).endsWith(" first");
    first.close();
    done(old.stopped());
    assertThat(fixture.who(done(alice.call(bob.card(), "second")))).endsWith(" second");
  }

  @Test
  void aSubstreamContinuesWhenEitherSideLosesItsTransportIdentity() {
    Persona alice = fixture.start(fixture.builder().channel(ledger), Disclose.NOTHING);
    Persona bob = fixture.start(fixture.builder().channel(ledger), Disclose.DIRECT);
    var decisions = new AtomicInteger();
    bob.onCall(
        caller -> {
          decisions.incrementAndGet();
          return Disclose.DIRECT;
        });
    var unused =
        bob.accept(
            (call, substream) -> substream.publisher().subscribe(substream.subscriber()),
            "/echo/1");
    PeerSubstream echo = done(done(alice.call(bob.card(), "echo")).open("/echo/1"));
    var ends =
        Source.<ByteString>queue(16)
            .via(echo.flow())
            .toMat(Sink.queue(), Keep.both())
            .run(alice.system());

    for (Persona moving : List.of(alice, bob, alice)) {
      Peer old = moving.transport();
      moving.rotate();
      old.close();
      ByteString sent = ByteString.fromString(old.id().toString());
      ends.first().offer(sent);
      assertThat(done(ends.second().pull())).contains(sent);
    }
    assertThat(decisions).hasValue(4);
  }

  @Test
  void hangingUpEndsTheCallAndItsSubstreamsOnTheOtherSide() throws InterruptedException {
    Persona alice = fixture.start(fixture.builder().channel(ledger), Disclose.NOTHING);
    Persona bob = fixture.start(fixture.builder().channel(ledger), Disclose.DIRECT);
    var inbound = new CompletableFuture<Call>();
    var unused = bob.accept((call, substream) -> inbound.complete(call), "/ring/1");
    Call call = done(alice.call(bob.card(), "x"));
    PeerSubstream ring = done(call.open("/ring/1"));
    done(alice.call(bob.card(), "another")).close();
    PersonaFixture.awaitSetups(bob);
    assertThat(ring.closed()).isNotDone();

    done(inbound).close();
    assertThat(done(ring.closed()).sentence()).contains("the call has ended");
    assertThatThrownBy(() -> done(call.open("/ring/1"))).hasMessageContaining("the call has ended");
  }

  @Test
  void hangingUpResetsTheSubstreamsOnAConnectionThatANewCallNeeds() throws InterruptedException {
    Persona alice = fixture.start(fixture.builder().channel(ledger), Disclose.NOTHING);
    Persona bob = fixture.start(fixture.builder().channel(ledger), Disclose.DIRECT);
    var inbound = new CompletableFuture<Call>();
    var unused = bob.accept((call, substream) -> inbound.complete(call), "/ring/1");
    Call call = done(alice.call(bob.card(), "x"));
    PeerSubstream ring = done(call.open("/ring/1"));
    PersonaFixture.awaitSetups(bob);
    CallTable calls = bob.switchboard().calls();
    Endpoint local = bob.switchboard().endpoints().acquire(Disclose.DIRECT, false);
    var setup = calls.link(local, alice.transport().id(), calls.inbound(alice.id(), "new"));

    done(inbound).close();
    assertThat(done(ring.closed())).isEqualTo(new End(End.By.PEER, ErrorCode.SHUTDOWN, ""));

    setup.close();
    local.release();
    assertThat(fixture.who(call)).isEqualTo(alice.id() + " new");
  }

  @Test
  @Tag("long")
  void aChannelThatFailsDoesNoHarm() {
    var broken =
        new Channel() {
          @Override
          public String name() {
            return "broken";
          }

          @Override
          public Duration maxDelay() {
            return Duration.ofMillis(50);
          }

          @Override
          public CompletionStage<Void> publish(Bytes message) {
            throw new IllegalStateException("expected by the test");
          }

          @Override
          public Flow.Publisher<Bytes> messages() {
            throw new IllegalStateException("expected by the test");
          }
        };
    Persona alice =
        fixture.start(fixture.builder().channel(broken).channel(ledger), Disclose.NOTHING);
    Persona bob = fixture.start(fixture.builder().channel(broken).channel(ledger), Disclose.DIRECT);
    assertThat(fixture.who(done(alice.call(bob.card(), "x")))).endsWith(" x");
  }

  @Test
  void unusableCallsAreRejectedAndStoppingFailsThoseInProgress() {
    Persona alice = fixture.start(fixture.builder().channel(ledger), Disclose.NOTHING);
    Card absent = fixture.builder().channel(ledger).card();

    assertThatThrownBy(() -> done(alice.call(alice.card(), "x")))
        .hasMessageContaining("cannot call itself");
    assertThatThrownBy(() -> done(alice.call(absent, "a\nb")))
        .hasMessageContaining("control character");
    assertThatThrownBy(() -> done(alice.call(absent, "x", Disclose.RELAYED)))
        .hasMessageContaining("PersonaBuilder.doors");
    assertThatThrownBy(() -> done(alice.call(fixture.onTopic().card(), "x")))
        .hasMessageContaining("none of the channels [topic/calls]");

    CompletionStage<Call> pending = alice.call(absent, "x");
    alice.close();
    assertThatThrownBy(() -> done(pending)).isInstanceOf(KaikuException.Stopped.class);
  }

  private Channel withDelay(Duration delay) {
    record Hurried(String name, Duration maxDelay, Channel target) implements Channel {
      @Override
      public CompletionStage<Void> publish(Bytes message) {
        return target.publish(message);
      }

      @Override
      public Flow.Publisher<Bytes> messages() {
        return target.messages();
      }
    }
    return new Hurried(ledger.name(), delay, ledger);
  }
}
