package io.kaiku.nat.relay.actor;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.nat.relay.core.CircuitLimit;
import io.kaiku.nat.relay.core.RelayMessage;
import io.kaiku.nat.relay.core.RelayMessage.Refused;
import io.kaiku.nat.relay.core.RelayMessage.Status;
import io.kaiku.nat.relay.core.Voucher;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.carrier.InboundRequests;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.swarm.LocalPeer;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Carries what is said to a relay and by it, and joins the substreams of those who want to talk;
 * their bytes pass beside the actor.
 */
final class HopHandler implements Carrier<RelayMessage> {
  /** Of the relay, in a reservation; a message must hold them. */
  private static final int MOST_ADDRESSES = 16;

  private final Requests.Bounds bounds;
  private final AtomicLong numbers = new AtomicLong();

  /** Those who take a call, until they are joined to whoever calls. */
  private final Map<Long, FramedStream> called = new ConcurrentHashMap<>();

  @SuppressWarnings("NullAway.Init") // start comes first
  private Host<RelayMessage> host;

  @SuppressWarnings("NullAway.Init") // start comes first
  private InboundRequests<RelayMessage> questions;

  private Registration served = () -> {};

  HopHandler(Requests.Bounds bounds) {
    this.bounds = bounds;
  }

  @Override
  public void start(Host<RelayMessage> newHost) {
    host = newHost;
    questions = new InboundRequests<>(host, bounds, RelayMessage.MAX_BYTES, this::read);
    served = host.context().swarm().handle(List.of(RelayMessage.HOP), questions::serve);
  }

  @Override
  public void stop() {
    served.close();
    questions.stop();
    called.values().forEach(one -> one.reset(ErrorCode.NO_ERROR));
  }

  /** Whoever comes through a relay gets no further (specs: no relay over a relay). */
  private RelayMessage read(Substream substream, Bytes message) {
    Connection way = substream.connection();
    if (way.relayed()) {
      return new Refused(Status.PERMISSION_DENIED);
    }
    try {
      return RelayMessage.ofHop(message, nowSeconds());
    } catch (MalformedException malformed) {
      host.violated(way.remotePeer(), malformed);
      return new Refused(Status.MALFORMED_MESSAGE);
    }
  }

  @Override
  public void reply(long question, RelayMessage answer) {
    questions
        .take(question)
        .ifPresent(
            opening -> {
              PeerId peer = opening.connection().remotePeer();
              opening.write(complete(peer, answer).hop(nowSeconds()));
              opening.outbound().onComplete();
            });
  }

  /** What the machine does not know of a reservation. */
  private RelayMessage complete(PeerId peer, RelayMessage answer) {
    if (!(answer instanceof RelayMessage.Reserved reserved)) {
      return answer;
    }
    LocalPeer self = host.context().self();
    List<Multiaddr> addresses =
        self.advertisedAddresses().stream()
            .filter(address -> address.scope() != AddressScope.RELAYED)
            .limit(MOST_ADDRESSES)
            .map(address -> address.withPeerId(self.id()))
            .toList();
    long ttl = reserved.ttlSeconds();
    Bytes voucher = Voucher.sign(self.identity(), peer, nowSeconds() + ttl);
    return new RelayMessage.Reserved(ttl, addresses, voucher, reserved.limit());
  }

  @Override
  public CompletionStage<RelayMessage> ask(PeerId to, RelayMessage question) {
    return question instanceof RelayMessage.Join join ? join(join) : call(to, question);
  }

  private CompletionStage<RelayMessage> call(PeerId to, RelayMessage call) {
    return host.context()
        .swarm()
        .openConnected(to, List.of(RelayMessage.STOP))
        .thenCompose(
            substream -> {
              FramedStream opening = new FramedStream(substream, RelayMessage.MAX_BYTES);
              Registration deadline = questions.endLater(opening);
              opening.write(call.stop());
              return opening
                  .read()
                  .thenCompose(
                      bytes -> {
                        deadline.close();
                        return taken(opening, bytes);
                      });
            });
  }

  /** Answered when the circuit is over; fails if one of the two is gone already. */
  private CompletionStage<RelayMessage> join(RelayMessage.Join wish) {
    FramedStream to = called.remove(wish.way());
    FramedStream from = to == null ? null : questions.take(wish.question()).orElse(null);
    if (to == null || from == null) {
      if (to != null) {
        to.reset(ErrorCode.NO_ERROR);
      }
      return CompletableFuture.failedFuture(new IOException("one of the two is gone"));
    }
    CircuitLimit limit = wish.limit();
    from.write(new RelayMessage.Joined(limit, 0).hop(nowSeconds()));
    Splice.join(from, to, limit, bytes -> tools().counters().count("relay.bytes", bytes));
    Runnable cut =
        () -> {
          from.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
          to.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
        };
    Registration end =
        limit.seconds() == 0 ? () -> {} : tools().alarms().in(1_000 * limit.seconds(), cut);
    return from.closed()
        .thenCombine(
            to.closed(),
            (one, other) -> {
              end.close();
              return new RelayMessage.Ended();
            });
  }

  private Tools tools() {
    return host.context().tools();
  }

  private CompletionStage<RelayMessage> taken(FramedStream opening, Bytes bytes) {
    try {
      RelayMessage answer = RelayMessage.ofStop(bytes);
      if (answer instanceof RelayMessage.Joined) {
        long way = numbers.incrementAndGet();
        called.put(way, opening);
        opening.closed().thenAccept(end -> called.remove(way));
        return CompletableFuture.completedFuture(new RelayMessage.Joined(CircuitLimit.NONE, way));
      }
      opening.reset(ErrorCode.NO_ERROR);
      return CompletableFuture.completedFuture(answer);
    } catch (MalformedException malformed) {
      opening.reset(ErrorCode.PROTOCOL_VIOLATION);
      return CompletableFuture.failedFuture(malformed);
    }
  }

  private long nowSeconds() {
    return tools().clock().nowMs() / 1_000;
  }
}
