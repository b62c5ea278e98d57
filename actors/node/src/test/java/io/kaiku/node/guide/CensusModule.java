package io.kaiku.node.guide;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.node.carrier.PeerQuota;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.guide.Census.Count;
import io.kaiku.node.guide.Census.Counted;
import io.kaiku.node.guide.Census.Exchange;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.ProtocolContext;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntConsumer;

/** Runs {@link Census} as a protocol of a peer. */
public final class CensusModule extends MachineModule<Count, Exchange, Void, Counted> {
  private static final String ID = "/example/census/1.0.0";
  private static final Requests.Bounds BOUNDS =
      new Requests.Bounds(10_000, new PeerQuota.Bounds(4, 1_024));

  private final IntConsumer counted;

  /**
   * Creates a module that passes the result of each count to a callback, which runs in the actor.
   */
  public CensusModule(IntConsumer counted) {
    super("census", Count.class, List.of(ID));
    this.counted = counted;
  }

  @Override
  protected Census machine(ProtocolContext context) {
    return new Census(context.localPeer());
  }

  @Override
  protected Carrier<Exchange> carrier() {
    return new Requests<>(BOUNDS, List.of(new CensusCodec()));
  }

  @Override
  protected void happened(Counted event, Life<Count, Exchange> life) {
    counted.accept(event.peers());
  }

  /**
   * The wire format: opening a substream is the request, and the response is one message of
   * PeerIds.
   */
  private static final class CensusCodec implements Requests.Protocol<Exchange> {
    @Override
    public String id() {
      return ID;
    }

    @Override
    public Requests.Frames question() {
      return Requests.Frames.NONE;
    }

    @Override
    public Requests.Frames answer(Exchange request) {
      return Requests.Frames.one(64 << 10);
    }

    @Override
    public List<Bytes> encode(Exchange message) {
      return message instanceof Exchange.Response(var neighbours)
          ? List.of(
              Bytes.utf8(String.join(" ", neighbours.stream().map(PeerId::toString).toList())))
          : List.of();
    }

    @Override
    public Exchange readQuestion(Connection connection, List<Bytes> frames) {
      return new Exchange.Request();
    }

    @Override
    public Exchange readAnswer(Connection connection, List<Bytes> frames)
        throws MalformedException {
      List<PeerId> neighbours = new ArrayList<>();
      for (Bytes frame : frames) {
        for (String peer : frame.utf8().split(" ")) {
          neighbours.add(PeerId.parse(peer));
        }
      }
      return new Exchange.Response(neighbours);
    }
  }
}
