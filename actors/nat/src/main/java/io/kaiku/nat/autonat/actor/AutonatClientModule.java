package io.kaiku.nat.autonat.actor;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.net.Substream;
import io.kaiku.nat.autonat.core.AutonatClient;
import io.kaiku.nat.autonat.core.AutonatMessage;
import io.kaiku.nat.autonat.core.AutonatMessage.Data;
import io.kaiku.nat.autonat.core.AutonatMessage.DataWanted;
import io.kaiku.nat.autonat.core.AutonatMessage.Outcome;
import io.kaiku.nat.autonat.core.AutonatMessage.Request;
import io.kaiku.nat.autonat.core.AutonatMessage.Response;
import io.kaiku.nat.autonat.core.AutonatV1;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Registration;
import io.kaiku.reach.Port;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Has others dial this peer, so that it tells nobody of addresses at which it is not reached. Its
 * actor is told nothing. One instance serves one peer.
 */
public final class AutonatClientModule
    extends MachineModule<
        AutonatClient.Own, AutonatMessage, AutonatClient.Look, AutonatClient.Reached> {
  private static final Logger LOG = LoggerFactory.getLogger(AutonatClientModule.class);

  private final AutonatSettings settings;

  /** A module with these settings. */
  public AutonatClientModule(AutonatSettings settings) {
    super("reachability", AutonatClient.Own.class, AutonatServerModule.VERSIONS);
    this.settings = settings;
  }

  @Override
  protected Machine<AutonatClient.Own, AutonatMessage, AutonatClient.Look, AutonatClient.Reached>
      machine(ProtocolContext context) {
    return new AutonatClient(new SplittableRandom(context.tools().random().nextLong()));
  }

  @Override
  protected Carrier<AutonatMessage> carrier() {
    return new Asking(settings.requests().deadlineMs());
  }

  @Override
  protected boolean isServed() {
    return false;
  }

  @Override
  protected boolean isForDirect() {
    return true;
  }

  @Override
  protected AutonatClient.Own whenSelfChanges(ProtocolContext context) {
    return new AutonatClient.Own(
        context.self().candidates().stream().filter(this::isTested).toList());
  }

  private boolean isTested(Multiaddr address) {
    return Port.isOutside(address, settings.grants().isLocal());
  }

  @Override
  protected void happened(
      AutonatClient.Reached event, Life<AutonatClient.Own, AutonatMessage> life) {
    ProtocolContext context = life.context();
    boolean reached = event.addresses().getOrDefault(event.address(), false);
    var decision =
        new Beliefs.Decision(
            context.tools().clock().nowMs(),
            (reached ? "advertise " : "do not advertise ") + event.address(),
            event.odds());
    context.swarm().beliefs().decided(context.localPeer(), decision);
    LOG.info(
        "others {} peer {} at {}: {}",
        reached ? "reach" : "do not reach",
        context.localPeer(),
        event.address(),
        event.odds());
    context.self().verdicts(event.addresses());
  }

  /** Asks, pays with data where that is wanted, and knows by its nonce who dials back. */
  private static final class Asking implements Carrier<AutonatMessage> {
    private static final int PIECE = 4_096;
    private static final long MOST_BYTES = 100_000;

    private final long deadlineMs;

    /** Of questions that are not answered, and of those that were heard of them. */
    private final Set<Long> awaited = ConcurrentHashMap.newKeySet();

    private final Set<Long> heard = ConcurrentHashMap.newKeySet();

    @SuppressWarnings("NullAway.Init") // start comes first
    private ProtocolContext context;

    private Registration served = () -> {};

    Asking(long deadlineMs) {
      this.deadlineMs = deadlineMs;
    }

    @Override
    public void start(Host<AutonatMessage> host) {
      context = host.context();
      served = context.swarm().handle(List.of(AutonatMessage.DIAL_BACK), this::dialedBack);
    }

    @Override
    public void stop() {
      served.close();
    }

    private void dialedBack(Substream substream) {
      FramedStream opening = new FramedStream(substream, AutonatMessage.MAX_BYTES);
      Registration deadline = endLater(opening);
      var unused =
          opening
              .read()
              .whenComplete(
                  (bytes, cause) -> {
                    deadline.close();
                    boolean dialed =
                        substream.connection().direction() == Direction.INBOUND
                            && !substream.connection().relayed();
                    if (cause == null && dialed && isAwaited(bytes)) {
                      opening.write(AutonatMessage.taken());
                      opening.outbound().onComplete();
                    } else {
                      opening.reset(ErrorCode.PROTOCOL_VIOLATION);
                    }
                  });
    }

    private boolean isAwaited(Bytes bytes) {
      try {
        long nonce = AutonatMessage.nonceOf(bytes);
        return awaited.contains(nonce) && heard.add(nonce);
      } catch (MalformedException malformed) {
        return false;
      }
    }

    @Override
    public CompletionStage<AutonatMessage> ask(PeerId to, AutonatMessage question) {
      return context
          .swarm()
          .openConnected(to, AutonatServerModule.VERSIONS)
          .thenCompose(
              substream -> {
                FramedStream opening = new FramedStream(substream, AutonatMessage.MAX_BYTES);
                var unused = endLater(opening);
                Request request = (Request) question;
                return substream.protocol().equals(AutonatV1.ID)
                    ? askV1(opening, request.addresses().getFirst())
                    : askV2(opening, request);
              });
    }

    private CompletionStage<AutonatMessage> askV1(FramedStream opening, Multiaddr address) {
      opening.write(AutonatV1.question(context.localPeer(), address));
      opening.outbound().onComplete();
      return opening.read(bytes -> AutonatV1.readAnswer(bytes, address));
    }

    private CompletionStage<AutonatMessage> askV2(FramedStream opening, Request request) {
      awaited.add(request.nonce());
      opening.write(request.encoded());
      return answer(opening, true)
          .thenApply(answer -> believed(answer, heard.contains(request.nonce())))
          .whenComplete(
              (answer, cause) -> {
                awaited.remove(request.nonce());
                heard.remove(request.nonce());
              });
    }

    /** Pays once at most. */
    private CompletionStage<AutonatMessage> answer(FramedStream opening, boolean pays) {
      return opening
          .read(AutonatMessage::decode)
          .thenCompose(
              answer -> {
                if (pays && answer instanceof DataWanted wanted && wanted.bytes() <= MOST_BYTES) {
                  pay(opening, wanted.bytes());
                  return answer(opening, false);
                }
                opening.outbound().onComplete();
                return CompletableFuture.completedFuture(answer);
              });
    }

    private static void pay(FramedStream opening, long bytes) {
      Bytes piece = new Data(PIECE).encoded();
      for (long sent = 0; sent < bytes; sent += PIECE) {
        opening.write(piece);
      }
    }

    /** Who says that we were reached has not reached us if we have not heard of it. */
    private static AutonatMessage believed(AutonatMessage answer, boolean wasHeard) {
      boolean isClaim = answer instanceof Response said && said.outcome() == Outcome.REACHED;
      return isClaim && !wasHeard ? new Response(Outcome.FAILED, 0) : answer;
    }

    private Registration endLater(FramedStream opening) {
      return opening.deadline(context.tools().alarms(), deadlineMs);
    }
  }
}
