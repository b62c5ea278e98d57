package io.kaiku.node.carrier;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.StateMachineAdapter;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.PipedSubstream;
import io.kaiku.node.testing.StubConnection;
import io.kaiku.node.testing.TestSwarm;
import io.kaiku.node.testing.TextStream;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.typed.ActorRef;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests a {@link MultiStepProtocolHandler} inside an actor whose state machine responds to each
 * request in upper case.
 */
class MultiStepProtocolHandlerTest {

  private static final String ID = "/steps/1.0.0";
  private static final long TIMEOUT_MS = 5_000;

  @AutoClose("shutdownTestKit")
  private static final ActorTestKit KIT = ActorTestKit.create();

  private final TestSwarm swarm = new TestSwarm();
  private final StubConnection connection = swarm.connect(Keys.of(1));
  private final BlockingQueue<String> log = new LinkedBlockingQueue<>();
  private ActorRef<String> actor;

  @BeforeEach
  void start() throws InterruptedException {
    swarm.connections.setAnnouncedProtocols(connection.remotePeer(), List.of(ID));
    actor =
        KIT.spawn(
            Incarnation.<String, String, String, Void, String>behavior(
                String.class, swarm.context("steps"), ActorAdapter::new));
    expect("connected true");
  }

  @Test
  void streamContinuesAfterTheFirstResponseWithoutADeadline() throws InterruptedException {
    TextStream client = new TextStream(connection.inbound(ID));
    client.send("one");
    client.skip("ONE");

    swarm.tools.advanceMs(TIMEOUT_MS);
    client.send("two");
    client.skip("TWO");
  }

  @Test
  void streamWithoutARequestHoldsItsSlotUntilTheDeadline() {
    PipedSubstream silent = connection.inbound(ID);
    assertThat(connection.inbound(ID).ended().code()).isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED);

    swarm.tools.advanceMs(TIMEOUT_MS);

    assertThat(silent.ended()).isNotNull();
    assertThat(connection.inbound(ID).ended()).isNull();
  }

  @Test
  void malformedRequestIsResetAndCountedAndFreesItsSlot() {
    PipedSubstream stream = connection.inbound(ID);
    new TextStream(stream).send("malformed");

    assertThat(stream.ended().code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
    assertThat(connection.inbound(ID).ended()).isNull();
    Wait.untilAsserted(() -> assertThat(swarm.tools.count("malformed")).isOne());
  }

  @Test
  void stopResetsPendingRequestsAndClosesTheResourcesOfTheShell() throws InterruptedException {
    PipedSubstream stream = connection.inbound(ID);
    new TextStream(stream).send("ignore");
    expect("ignored");

    KIT.stop(actor, Duration.ofSeconds(30));

    expect("stopped");
    assertThat(stream.ended()).isNotNull();
    assertThat(swarm.state.self().protocols()).isEmpty();
  }

  @Test
  void shellIsNotifiedWhenAPeerDisconnects() throws InterruptedException {
    connection.close(ErrorCode.NO_ERROR, "");

    expect("connected false");
  }

  private void expect(String entry) throws InterruptedException {
    assertThat(log.poll(30, TimeUnit.SECONDS)).isEqualTo(entry);
  }

  private final class ActorAdapter extends StateMachineAdapter<String, String, Void, String> {

    ActorAdapter(Incarnation<String, String> incarnation) {
      super(incarnation);
      onPeerChanged(state -> log.add("connected " + state.connected()));
      onStop(() -> log.add("stopped"));
    }

    @Override
    public List<String> protocols() {
      return List.of(ID);
    }

    @Override
    public Carrier<String> carrier() {
      return new Steps(host());
    }

    @Override
    public Machine<String, String, Void, String> machine() {
      return (in, nowMs, out) -> {
        if (in instanceof In.Asked<String, String, Void>(var from, long id, String request)) {
          if (request.equals("ignore")) {
            out.emit("ignored");
          } else {
            out.reply(id, request.toUpperCase(Locale.ROOT));
          }
        }
      };
    }

    @Override
    public void emitted(String event) {
      log.add(event);
    }
  }

  private static final class Steps extends MultiStepProtocolHandler<String> {

    Steps(Carrier.Host<String> host) {
      super(host, new Requests.Bounds(TIMEOUT_MS, new PeerQuota.Bounds(1, 1)), 100, List.of(ID));
    }

    @Override
    protected String decodeRequest(FramedStream stream, Bytes message) throws MalformedException {
      if (message.utf8().equals("malformed")) {
        throw new MalformedException("as requested");
      }
      return message.utf8();
    }

    @Override
    protected void respond(long requestId, FramedStream stream, String response) {
      stream.write(Bytes.utf8(response));
      var unused = stream.read().thenAccept(next -> continueWith(stream, next.utf8()));
    }
  }
}
