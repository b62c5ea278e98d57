package io.kaiku.nat.autonat.actor;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamHandler;
import io.kaiku.kernel.net.Transport;
import io.kaiku.nat.autonat.core.AutonatMessage;
import io.kaiku.nat.autonat.core.AutonatMessage.Data;
import io.kaiku.nat.autonat.core.AutonatMessage.DataWanted;
import io.kaiku.nat.autonat.core.AutonatMessage.Outcome;
import io.kaiku.nat.autonat.core.AutonatMessage.Paid;
import io.kaiku.nat.autonat.core.AutonatServer;
import io.kaiku.nat.autonat.core.AutonatV1;
import io.kaiku.nat.udp.Udp;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.carrier.InboundRequests;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Registration;
import java.net.InetAddress;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;

/**
 * Dials others when they ask for it, so that they learn where they can be reached. Its actor is
 * told what came of that. One instance serves one peer.
 */
public final class AutonatServerModule
    extends MachineModule<AutonatServer.Dialed, AutonatMessage, Void, AutonatServer.Dial> {
  /** Nobody opens anything on the connections that we make. */
  private static final SubstreamHandler NOTHING =
      new SubstreamHandler() {
        @Override
        public boolean supports(String protocol) {
          return false;
        }

        @Override
        public void opened(Substream substream) {
          substream.reset(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
        }
      };

  static final List<String> VERSIONS = List.of(AutonatMessage.REQUEST, AutonatV1.ID);

  private final AutonatSettings settings;
  private final Predicate<InetAddress> hasRoute;

  /** A module with these settings. */
  public AutonatServerModule(AutonatSettings settings) {
    this(settings, Udp::hasRouteTo);
  }

  /** Creates a module that learns from {@code hasRoute} whether it has a route to a host. */
  AutonatServerModule(AutonatSettings settings, Predicate<InetAddress> hasRoute) {
    super("autonat", AutonatServer.Dialed.class, VERSIONS);
    this.settings = settings;
    this.hasRoute = hasRoute;
  }

  @Override
  protected Machine<AutonatServer.Dialed, AutonatMessage, Void, AutonatServer.Dial> machine(
      ProtocolContext context) {
    return new AutonatServer(
        settings.grants(),
        new SplittableRandom(context.tools().random().nextLong()),
        context.tools().clock().nowMs());
  }

  @Override
  protected Carrier<AutonatMessage> carrier() {
    return new Dialing(settings, hasRoute);
  }

  /** Who asks need not answer such questions itself. */
  @Override
  protected boolean isForAll() {
    return true;
  }

  /** The host of a relayed peer is not known. */
  @Override
  protected boolean isForDirect() {
    return true;
  }

  @Override
  protected void happened(
      AutonatServer.Dial dial, Life<AutonatServer.Dialed, AutonatMessage> life) {
    var unused =
        ((Dialing) life.shared().carrier())
            .dial(dial)
            .thenAccept(
                answer -> life.self().tell(new AutonatServer.Dialed(dial.question(), answer)));
  }

  /** Answers, and dials from ports that nobody has seen, through which no NAT lets us. */
  private static final class Dialing implements Carrier<AutonatMessage> {
    private static final int SMALLEST_PIECE = 1_024;

    private final AutonatSettings settings;
    private final Predicate<InetAddress> hasRoute;

    @SuppressWarnings("NullAway.Init") // start comes first
    private InboundRequests<AutonatMessage> questions;

    @SuppressWarnings("NullAway.Init") // start comes first
    private ProtocolContext context;

    private List<Transport> transports = List.of();
    private Registration served = () -> {};

    Dialing(AutonatSettings settings, Predicate<InetAddress> hasRoute) {
      this.hasRoute = hasRoute;
      this.settings = settings;
    }

    @Override
    public void start(Host<AutonatMessage> host) {
      context = host.context();
      transports = context.swarm().newTransports();
      questions =
          new InboundRequests<>(host, settings.requests(), AutonatMessage.MAX_BYTES, Dialing::read);
      served = context.swarm().handle(VERSIONS, questions::serve);
    }

    private static AutonatMessage read(Substream substream, Bytes message)
        throws MalformedException {
      Connection way = substream.connection();
      return isV1(substream)
          ? AutonatV1.readQuestion(message, way.remotePeer(), way.remoteAddress())
          : AutonatMessage.decode(message);
    }

    private static boolean isV1(Substream substream) {
      return substream.protocol().equals(AutonatV1.ID);
    }

    @Override
    public void stop() {
      served.close();
      questions.stop();
      transports.forEach(Transport::close);
    }

    @Override
    public void reply(long question, AutonatMessage answer) {
      Optional<FramedStream> opening = questions.take(question);
      opening.ifPresent(one -> one.write(isV1(one) ? AutonatV1.answer(answer) : answer.encoded()));
      if (answer instanceof DataWanted wanted) {
        opening.ifPresent(one -> awaitData(question, one, wanted.bytes(), questions.endLater(one)));
      } else {
        opening.ifPresent(one -> one.outbound().onComplete());
      }
    }

    /**
     * All of it has one deadline, and comes in pieces of some size: each costs a call in a call.
     */
    private void awaitData(
        long question, FramedStream opening, long missing, Registration deadline) {
      var unused =
          opening
              .read()
              .whenComplete(
                  (bytes, cause) -> {
                    int size = cause == null ? sizeOf(bytes) : 0;
                    if (size < Math.min(SMALLEST_PIECE, missing)) {
                      opening.reset(ErrorCode.PROTOCOL_VIOLATION);
                    } else if (size < missing) {
                      awaitData(question, opening, missing - size, deadline);
                    } else {
                      deadline.close();
                      questions.askMore(opening, new Paid(question));
                    }
                  });
    }

    /** Nothing for what is no data. */
    private static int sizeOf(Bytes message) {
      try {
        return AutonatMessage.decode(message) instanceof Data data ? data.bytes() : 0;
      } catch (MalformedException malformed) {
        return 0;
      }
    }

    /** The first address that is reached answers; else one that was dialed, if any was. */
    CompletionStage<AutonatMessage> dial(AutonatServer.Dial wanted) {
      CompletableFuture<AutonatMessage> answer = new CompletableFuture<>();
      CompletionStage<Outcome> all = CompletableFuture.completedFuture(Outcome.REFUSED);
      for (Multiaddr address : wanted.addresses()) {
        CompletionStage<Outcome> one =
            dial(wanted, address)
                .whenComplete(
                    (outcome, never) -> {
                      if (outcome == Outcome.REACHED && wanted.nonce().isEmpty()) {
                        answer.complete(new AutonatMessage.ReachedAt(address));
                      }
                    });
        all = all.thenCombine(one, (before, next) -> before == Outcome.REFUSED ? next : before);
      }
      all.thenAccept(
          outcome -> answer.complete(new AutonatMessage.Response(outcome, wanted.index())));
      return answer;
    }

    private CompletionStage<Outcome> dial(AutonatServer.Dial wanted, Multiaddr address) {
      Optional<Transport> way = transports.stream().filter(one -> one.dials(address)).findFirst();
      if (way.isEmpty() || !context.swarm().mayDial(address, wanted.peer())) {
        return CompletableFuture.completedFuture(Outcome.REFUSED);
      }
      return way.get()
          .dial(Dial.to(address).expecting(wanted.peer()))
          .connection()
          .thenCompose(connection -> tellNonce(connection, wanted.nonce()))
          .exceptionally(cause -> outcomeOfFailedDial(address));
    }

    /**
     * A host without a route to an address, such as one without IPv6, cannot judge it. The dial
     * error does not reveal this: its text is localized, and Netty reports a missing local route
     * and a rejection by the remote firewall as the same exception.
     */
    private Outcome outcomeOfFailedDial(Multiaddr address) {
      return address.ip().filter(hasRoute).isPresent() ? Outcome.NOT_REACHED : Outcome.REFUSED;
    }

    private CompletionStage<Outcome> tellNonce(Connection connection, OptionalLong nonce) {
      connection.accept(NOTHING);
      if (nonce.isEmpty()) {
        connection.close(ErrorCode.NO_ERROR, "it was reached");
        return CompletableFuture.completedFuture(Outcome.REACHED);
      }
      return connection
          .open(List.of(AutonatMessage.DIAL_BACK))
          .thenCompose(
              substream -> {
                FramedStream opening = new FramedStream(substream, AutonatMessage.MAX_BYTES);
                var deadline = questions.endLater(opening);
                opening.write(AutonatMessage.nonce(nonce.getAsLong()));
                opening.outbound().onComplete();
                return opening.read().whenComplete((answer, cause) -> deadline.close());
              })
          .handle(
              (answer, cause) -> {
                connection.close(ErrorCode.NO_ERROR, "it was reached");
                return cause == null ? Outcome.REACHED : Outcome.NOT_TAKEN;
              });
    }
  }
}
