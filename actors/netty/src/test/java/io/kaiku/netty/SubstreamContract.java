package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.kernel.net.Transport;
import io.kaiku.netty.testing.ChunkPublisher;
import io.kaiku.netty.testing.HashingSubscriber;
import io.kaiku.netty.testing.HostPair;
import io.kaiku.netty.testing.TransportHost;
import io.kaiku.netty.testing.Wait;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.SubmissionPublisher;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/** What every substream does, whatever carries it. */
public interface SubstreamContract {
  int MIB = 1 << 20;

  /** Makes transports under test. */
  Function<Identity, Transport> transports();

  /** An address with a free port. */
  Multiaddr anywhere();

  default HostPair pair() {
    return HostPair.of(transports(), anywhere());
  }

  @Test
  default void echo() {
    try (HostPair pair = pair()) {
      Substream substream = pair.open(TransportHost.ECHO);
      HashingSubscriber reading = HashingSubscriber.all(substream.inbound());
      ChunkPublisher.of("hello, ", "substream").subscribe(substream.outbound());
      Wait.value(reading.end());
      assertThat(reading.text()).isEqualTo("hello, substream");
      assertThat(Wait.value(substream.closed()).finished()).isTrue();
    }
  }

  @Test
  default void bigTransferBothWays() {
    try (HostPair pair = pair()) {
      long size = 64L * MIB;
      Substream substream = pair.open(TransportHost.ECHO);
      HashingSubscriber reading = HashingSubscriber.all(substream.inbound());
      ChunkPublisher.random(7, size, 50_000).subscribe(substream.outbound());
      assertThat(Wait.value(reading.end())).isEqualTo(ChunkPublisher.hashOf(7, size, 50_000));
      assertThat(reading.size()).isEqualTo(size);
    }
  }

  @Test
  default void chunksLargerThanAWindow() {
    try (HostPair pair = pair()) {
      Substream substream = pair.open(TransportHost.ECHO);
      HashingSubscriber reading = HashingSubscriber.all(substream.inbound());
      ChunkPublisher.random(8, 5L * MIB, MIB).subscribe(substream.outbound());
      assertThat(Wait.value(reading.end())).isEqualTo(ChunkPublisher.hashOf(8, 5L * MIB, MIB));
      assertThat(reading.largest()).isBetween(1, 65_536);
    }
  }

  @Test
  default void aPublisherOnOtherThreads() {
    SubmissionPublisher<Bytes> publisher = new SubmissionPublisher<>();
    try (HostPair pair = pair()) {
      Substream substream = pair.open(TransportHost.ECHO);
      HashingSubscriber reading = HashingSubscriber.all(substream.inbound());
      publisher.subscribe(substream.outbound());
      int chunks = 5_000;
      for (int i = 0; i < chunks; i++) {
        publisher.submit(Bytes.utf8(" " + i));
      }
      publisher.close();
      Wait.value(reading.end());
      StringBuilder all = new StringBuilder();
      for (int i = 0; i < chunks; i++) {
        all.append(" ").append(i);
      }
      assertThat(reading.text()).isEqualTo(all.toString());
    }
  }

  @Test
  default void eachSideClosesItsHalf() {
    try (HostPair pair = pair()) {
      Substream here = pair.open(TransportHost.KEEP);
      Substream there = pair.listener().nextKept();
      ChunkPublisher.of().subscribe(here.outbound());
      Wait.value(HashingSubscriber.all(there.inbound()).end());
      HashingSubscriber reading = HashingSubscriber.all(here.inbound());
      ChunkPublisher.of("still ", "open").subscribe(there.outbound());
      Wait.value(reading.end());
      assertThat(reading.text()).isEqualTo("still open");
      assertThat(Wait.value(there.closed()).finished()).isTrue();
    }
  }

  @Test
  default void theOtherSideClosesItsHalfFirst() {
    try (HostPair pair = pair()) {
      Substream here = pair.open(TransportHost.KEEP);
      Substream there = pair.listener().nextKept();
      ChunkPublisher.of("bye").subscribe(there.outbound());
      Wait.value(HashingSubscriber.all(here.inbound()).end());
      HashingSubscriber reading = HashingSubscriber.all(there.inbound());
      ChunkPublisher.random(3, 2L * MIB, 10_000).subscribe(here.outbound());
      assertThat(Wait.value(reading.end())).isEqualTo(ChunkPublisher.hashOf(3, 2L * MIB, 10_000));
    }
  }

  @Test
  default void resetCarriesItsCode() {
    try (HostPair pair = pair()) {
      Substream here = pair.open(TransportHost.KEEP);
      Substream there = pair.listener().nextKept();
      HashingSubscriber reading = HashingSubscriber.all(there.inbound());
      here.reset(ErrorCode.RATE_LIMITED);
      assertThat(Wait.failure(reading.end()))
          .isInstanceOfSatisfying(
              SubstreamResetException.class,
              e -> {
                assertThat(e.code()).isEqualTo(ErrorCode.RATE_LIMITED);
                assertThat(e.byRemote()).isTrue();
              });
      assertThat(Wait.value(here.closed()).byRemote()).isFalse();
      assertThat(Wait.value(there.closed()).code()).isEqualTo(ErrorCode.RATE_LIMITED);
    }
  }

  @Test
  default void aResetWithoutCodeIsNoOrderlyEnd() {
    try (HostPair pair = pair()) {
      Substream here = pair.open(TransportHost.KEEP);
      Substream there = pair.listener().nextKept();
      ChunkPublisher.of().subscribe(there.outbound());
      Wait.value(HashingSubscriber.all(here.inbound()).end());
      there.reset(ErrorCode.NO_ERROR);
      assertThat(Wait.value(here.closed()).finished()).isFalse();
      assertThat(Wait.value(there.closed()).finished()).isFalse();
    }
  }

  @Test
  default void theEndOfTheConnectionIsNoOrderlyEnd() {
    try (HostPair pair = pair()) {
      Substream here = pair.open(TransportHost.KEEP);
      Substream there = pair.listener().nextKept();
      ChunkPublisher.of().subscribe(there.outbound());
      Wait.value(HashingSubscriber.all(here.inbound()).end());
      there.connection().close(ErrorCode.NO_ERROR, "enough");
      assertThat(Wait.value(here.closed()).finished()).isFalse();
    }
  }

  @Test
  default void aFailingSourceResets() {
    try (HostPair pair = pair();
        SubmissionPublisher<Bytes> source = new SubmissionPublisher<>()) {
      Substream here = pair.open(TransportHost.KEEP);
      HashingSubscriber reading = HashingSubscriber.all(pair.listener().nextKept().inbound());
      source.subscribe(here.outbound());
      source.closeExceptionally(
          new SubstreamResetException(new End(End.By.US, ErrorCode.PROTOCOL_VIOLATION, "bad")));
      assertThat(((SubstreamResetException) Wait.failure(reading.end())).code())
          .isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
    }
  }

  @Test
  default void aResetStopsTheWriter() {
    try (HostPair pair = pair()) {
      ChunkPublisher endless = new ChunkPublisher(() -> Bytes.wrap(new byte[10_000]));
      Substream here = pair.open(TransportHost.KEEP);
      endless.subscribe(here.outbound());
      pair.listener().nextKept().reset(ErrorCode.GATED);
      Wait.until("the source is cancelled", endless::isOver);
      assertThat(Wait.value(here.closed()).code()).isEqualTo(ErrorCode.GATED);
    }
  }

  @Test
  default void aSlowReaderStallsOnlyItsWriter() {
    try (HostPair pair = pair()) {
      ChunkPublisher endless = new ChunkPublisher(() -> Bytes.wrap(new byte[10_000]));
      Substream stalled = pair.open(TransportHost.KEEP);
      endless.subscribe(stalled.outbound());
      List<HashingSubscriber> flowing = new ArrayList<>();
      for (int i = 0; i < 99; i++) {
        Substream substream = pair.open(TransportHost.ECHO);
        flowing.add(HashingSubscriber.all(substream.inbound()));
        ChunkPublisher.random(i, MIB, 20_000).subscribe(substream.outbound());
      }
      for (int i = 0; i < 99; i++) {
        assertThat(Wait.value(flowing.get(i).end()))
            .isEqualTo(ChunkPublisher.hashOf(i, MIB, 20_000));
      }
      long window = 256 * 1024;
      assertThat(endless.sent()).isBetween(window, 3 * window);
      HashingSubscriber late = HashingSubscriber.of(pair.listener().nextKept().inbound(), 1);
      Wait.until("the first chunk arrives", () -> late.chunks() == 1);
      late.more(Long.MAX_VALUE);
      Wait.until("it flows again", () -> late.size() > 4 * window);
      stalled.reset(ErrorCode.NO_ERROR);
      assertThat(Wait.failure(late.end())).isInstanceOf(SubstreamResetException.class);
    }
  }

  @Test
  default void chunksArriveUnderDemandOnly() {
    try (HostPair pair = pair()) {
      Substream here = pair.open(TransportHost.KEEP);
      ChunkPublisher.random(1, 4L * MIB, 50_000).subscribe(here.outbound());
      HashingSubscriber reading = HashingSubscriber.of(pair.listener().nextKept().inbound(), 0);
      for (int i = 1; i <= 20; i++) {
        int wanted = i;
        reading.more(1);
        Wait.until("chunk " + i, () -> reading.chunks() == wanted);
      }
      Wait.value(pair.connection().ping());
      assertThat(reading.chunks()).isEqualTo(20);
      reading.more(Long.MAX_VALUE);
      assertThat(Wait.value(reading.end())).isEqualTo(ChunkPublisher.hashOf(1, 4L * MIB, 50_000));
    }
  }

  @Test
  default void whoCancelsReadingStillWrites() {
    try (HostPair pair = pair()) {
      Substream here = pair.open(TransportHost.KEEP);
      ChunkPublisher feed = ChunkPublisher.random(1, 4L * MIB, 50_000);
      feed.subscribe(here.outbound());
      Substream there = pair.listener().nextKept();
      HashingSubscriber.of(there.inbound(), 1).cancel();
      Wait.until("all is taken", () -> feed.sent() == 4L * MIB && feed.isOver());
      HashingSubscriber reading = HashingSubscriber.all(here.inbound());
      ChunkPublisher.of("answer").subscribe(there.outbound());
      Wait.value(reading.end());
      assertThat(reading.text()).isEqualTo("answer");
    }
  }

  @Test
  default void aSecondReaderIsRefused() {
    try (HostPair pair = pair()) {
      Substream here = pair.open(TransportHost.ECHO);
      HashingSubscriber first = HashingSubscriber.all(here.inbound());
      assertThat(Wait.failure(HashingSubscriber.all(here.inbound()).end()))
          .isInstanceOf(IllegalStateException.class);
      ChunkPublisher.of("one").subscribe(here.outbound());
      Wait.value(first.end());
      assertThat(first.text()).isEqualTo("one");
    }
  }

  @Test
  default void aLazilyNegotiatedSubstream() {
    try (HostPair pair = pair()) {
      Substream known = Wait.value(pair.connection().openKnown(TransportHost.ECHO));
      HashingSubscriber reading = HashingSubscriber.all(known.inbound());
      ChunkPublisher.of("at ", "once").subscribe(known.outbound());
      Wait.value(reading.end());
      assertThat(reading.text()).isEqualTo("at once");
    }
  }

  @Test
  default void aLazilyNegotiatedSubstreamThatOnlyReads() {
    try (HostPair pair = pair()) {
      Substream known = Wait.value(pair.connection().openKnown(TransportHost.KEEP));
      HashingSubscriber reading = HashingSubscriber.all(known.inbound());
      ChunkPublisher.of("for you").subscribe(pair.listener().nextKept().outbound());
      Wait.value(reading.end());
      assertThat(reading.text()).isEqualTo("for you");
    }
  }

  /** What is opened while the muxer is at work has its proposal sent, too. */
  @Test
  default void aLazilyNegotiatedSubstreamThatTheEndOfAnotherOpens() {
    try (HostPair pair = pair()) {
      Substream first = pair.open(TransportHost.KEEP);
      ChunkPublisher.of().subscribe(pair.listener().nextKept().outbound());
      Wait.value(HashingSubscriber.all(first.inbound()).end());
      CompletionStage<Substream> second =
          first.closed().thenCompose(end -> pair.connection().openKnown(TransportHost.KEEP));
      ChunkPublisher.of().subscribe(first.outbound());
      HashingSubscriber reading = HashingSubscriber.all(Wait.value(second).inbound());
      ChunkPublisher.of("for you").subscribe(pair.listener().nextKept().outbound());
      Wait.value(reading.end());
      assertThat(reading.text()).isEqualTo("for you");
    }
  }

  @Test
  default void aLazyProposalMayBeRefused() {
    try (HostPair pair = pair()) {
      Substream unknown = Wait.value(pair.connection().openKnown("/nobody/1"));
      ChunkPublisher.of("anybody?").subscribe(unknown.outbound());
      End refused = Wait.value(unknown.closed());
      assertThat(refused.by()).isEqualTo(End.By.PEER);
      assertThat(refused.code()).isEqualTo(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
      assertThat(Wait.failure(HashingSubscriber.all(unknown.inbound()).end()))
          .isInstanceOf(SubstreamResetException.class)
          .hasMessageContaining(refused.sentence());
    }
  }

  @Test
  default void twoThousandAtOnce() {
    try (HostPair pair = pair()) {
      List<CompletableFuture<String>> echoes = new ArrayList<>();
      for (int i = 0; i < 2_000; i++) {
        String text = "number " + i;
        echoes.add(
            pair.connection()
                .open(List.of(TransportHost.ECHO))
                .thenCompose(
                    substream -> {
                      HashingSubscriber reading = HashingSubscriber.all(substream.inbound());
                      ChunkPublisher.of(text).subscribe(substream.outbound());
                      return reading.end().thenApply(hash -> reading.text());
                    })
                .toCompletableFuture());
      }
      for (int i = 0; i < 2_000; i++) {
        assertThat(Wait.value(echoes.get(i))).isEqualTo("number " + i);
      }
      Wait.until("all have ended", () -> pair.connection().stats().substreamsOpen() == 0);
      assertThat(pair.connection().stats().substreamsOutbound()).isEqualTo(2_000);
    }
  }

  @Test
  default void aReaderThatThrowsCostsItsSubstreamOnly() {
    try (HostPair pair = pair()) {
      Substream here = pair.open(TransportHost.KEEP);
      pair.listener().nextKept().inbound().subscribe(new Throwing());
      ChunkPublisher.of("boom").subscribe(here.outbound());
      assertThat(Wait.value(here.closed()).byRemote()).isTrue();
      Substream next = pair.open(TransportHost.ECHO);
      HashingSubscriber reading = HashingSubscriber.all(next.inbound());
      ChunkPublisher.of("fine").subscribe(next.outbound());
      Wait.value(reading.end());
      assertThat(reading.text()).isEqualTo("fine");
    }
  }

  @Test
  default void aSourceThatThrowsWhenCancelledHidesNoEnd() {
    try (HostPair pair = pair()) {
      Substream here = pair.open(TransportHost.KEEP);
      HashingSubscriber reading = HashingSubscriber.all(here.inbound());
      here.outbound().onSubscribe(new ThrowingSubscription());
      pair.listener().nextKept().reset(ErrorCode.GATED);
      assertThat(Wait.failure(reading.end())).isInstanceOf(SubstreamResetException.class);
      assertThat(Wait.value(here.closed()).code()).isEqualTo(ErrorCode.GATED);
      assertThat(Wait.value(pair.connection().ping())).isPositive();
    }
  }

  /** Breaks rule 3.15. */
  final class ThrowingSubscription implements Flow.Subscription {
    @Override
    public void request(long n) {}

    @Override
    public void cancel() {
      throw new IllegalStateException("a bug in an application");
    }
  }

  /** Breaks rule 2.13. */
  final class Throwing implements Flow.Subscriber<Bytes> {
    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      subscription.request(1);
    }

    @Override
    public void onNext(Bytes chunk) {
      throw new IllegalStateException("a bug in an application");
    }

    @Override
    public void onError(Throwable cause) {}

    @Override
    public void onComplete() {}
  }
}
