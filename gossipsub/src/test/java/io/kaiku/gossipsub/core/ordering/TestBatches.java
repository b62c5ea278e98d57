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

  private static final class Evictable extends CachedBatch {
    volatile Bytes encoded;

    Evictable(Batch batch) {
      super(batch.first(), batch.count(), batch.message().encodedSize(), 0);
      encoded = batch.message().encoded();
    }

    @Override
    public boolean isEvicted() {
      return encoded == null;
    }

    @Override
    Bytes load() {
      return encoded;
    }
  }

  public TestBatches(int number) {
    this.author = SimPeer.numbered(number);
    this.writer =
        new StreamWriter(
            "t",
            new MessageAuthor(author.bytes(), Bytes.EMPTY, signed -> Bytes.EMPTY, 1),
            new SplittableRandom(number));
  }

  public static void evict(OrderingEvent.Deliver events) {
    ((Evictable) events.cached()).encoded = null;
  }

  /** Returns the memory that the cache charges for a signed batch with one event. */
  public static long costOfOneEvent(int bytes) {
    Identity identity = Identity.ed25519(Bytes.wrap(new byte[32]));
    var writer =
        new StreamWriter("orders", MessageAuthor.of(identity, 1L << 60), new SplittableRandom(1));
    var log = new CachedBatches();
    var pool = new PagePool();
    for (long nowMs = 1_800_000_000_000L; log.size() < 500; nowMs += 200) {
      writer.add(new Batch.Entry(Bytes.EMPTY, Bytes.wrap(new byte[bytes])));
      var unused =
          log.append(writer.seal(SignaturePolicy.STRICT_SIGN, false, nowMs).validBatch(), 0, pool);
    }
    return log.cost() / log.size();
  }

  public PeerId author() {
    return author;
  }

  public OrderingEvent.Deliver next(String... events) {
    List.of(events).forEach(event -> writer.add(new Batch.Entry(Bytes.EMPTY, Bytes.utf8(event))));
    Batch batch = writer.seal(SignaturePolicy.HOP_BY_HOP, false, 0).validBatch();
    return new OrderingEvent.Deliver(batch, new Evictable(batch), null, author, false);
  }
}
