package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.util.List;
import java.util.SplittableRandom;

/** Creates the deliveries of one author's stream, for tests of the stages after the router. */
public final class TestBatches {

  private final PeerId author;
  private final StreamWriter writer;

  public TestBatches(int number) {
    this.author = SimPeer.numbered(number);
    this.writer =
        new StreamWriter(
            "t",
            new MessageAuthor(author.bytes(), Bytes.EMPTY, signed -> Bytes.EMPTY, 1),
            new SplittableRandom(number));
  }

  public static void evict(OrderingEvent.Deliver events) {
    events.cached().evict(new PagePool());
  }

  /** Returns the memory that the cache charges for a signed batch with one event. */
  public static long costOfOneEvent(int bytes) {
    Identity identity = Identity.ed25519(Bytes.wrap(new byte[32]));
    var writer =
        new StreamWriter("orders", MessageAuthor.of(identity, 1L << 60), new SplittableRandom(1));
    long cost = 0;
    for (long nowMs = 1_800_000_000_000L; nowMs < 1_800_000_100_000L; nowMs += 50_000) {
      writer.add(new Batch.Entry(Bytes.EMPTY, Bytes.wrap(new byte[bytes])));
      cost =
          new CachedBatch(
                  writer.seal(SignaturePolicy.STRICT_SIGN, false, nowMs).validBatch(),
                  identity.peerId(),
                  0,
                  new PagePool())
              .cost();
    }
    return cost;
  }

  public PeerId author() {
    return author;
  }

  public OrderingEvent.Deliver next(String... events) {
    List.of(events).forEach(event -> writer.add(new Batch.Entry(Bytes.EMPTY, Bytes.utf8(event))));
    Batch batch = writer.seal(SignaturePolicy.HOP_BY_HOP, false, 0).validBatch();
    return new OrderingEvent.Deliver(
        batch, new CachedBatch(batch, author, 0, new PagePool()), null, author, false);
  }
}
