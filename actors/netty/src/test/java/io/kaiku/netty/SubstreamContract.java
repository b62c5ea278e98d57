package io.kaiku.netty;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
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
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.SubmissionPublisher;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/** The behaviour of substreams on every transport. */
public interface SubstreamContract {
  int MIB = 1 << 20;

  /** Returns the factory of the transports under test. */
  Function<Identity, Transport> transports();

  /** Returns a listen address with an ephemeral port. */
  Multiaddr anyAddress();

  default HostPair pair() {
    return HostPair.of(transports(), anyAddress());
  }

  @Test
  default void echo() {
    try (HostPair pair = pair()) {
      Substream substream = pair.open(TransportHost.ECHO);
      HashingSubscriber reader = HashingSubscriber.all(substream.inbound());
      ChunkPublisher.of("hello, ", "substream").subscribe(substream.outbound());
      Wait.value(reader.hash());
      assertThat(reader.text()).isEqualTo("hello, substream");
      assertThat(Wait.value(substream.closed()).finished()).isTrue();
    }
  }

  @Test
  default void bigTransferBothWays() {
    try (HostPair pair = pair()) {
      long size = 64L * MIB;
      Substream substream = pair.open(TransportHost.ECHO);
      HashingSubscriber reader = HashingSubscriber.all(substream.inbound());
      ChunkPublisher.random(7, size, 50_000).subscribe(substream.outbound());
      assertThat(Wait.value(reader.hash())).isEqualTo(ChunkPublisher.hashOf(7, size, 50_000));
      assertThat(reader.size()).isEqualTo(size);
    }
  }

  @Test
  default void chunksLargerThanAWindow() {
    try (HostPair pair = pair()) {
      Substream substream = pair.open(TransportHost.ECHO);
      HashingSubscriber reader = HashingSubscriber.all(substream.inbound());
      ChunkPublisher.random(8, 5L * MIB, MIB).subscribe(substream.outbound());
      assertThat(Wait.value(reader.hash())).isEqualTo(ChunkPublisher.hashOf(8, 5L * MIB, MIB));
      assertThat(reader.largestChunk()).isBetween(1, 65_536);
    }
  }

  @Test
  default void sourceMaySignalFromOtherThreads() {
    SubmissionPublisher<Bytes> publisher = new SubmissionPublisher<>();
    try (HostPair pair = pair()) {
      Substream substream = pair.open(TransportHost.ECHO);
      HashingSubscriber reader = HashingSubscriber.all(substream.inbound());
      publisher.subscribe(substream.outbound());
      int chunks = 5_000;
      for (int i = 0; i < chunks; i++) {
        publisher.submit(Bytes.utf8(" " + i));
      }
      publisher.close();
      Wait.value(reader.hash());
      StringBuilder all = new StringBuilder();
      for (int i = 0; i < chunks; i++) {
        all.append(" ").append(i);
      }
      assertThat(reader.text()).isEqualTo(all.toString());
    }
  }

  @Test
  default void openerCanHalfCloseFirst() {
    try (HostPair pair = pair()) {
      Substream local = pair.open(TransportHost.KEEP);
      Substream remote = pair.listener().nextKept();
      ChunkPublisher.of().subscribe(local.outbound());
      Wait.value(HashingSubscriber.all(remote.inbound()).hash());
      HashingSubscriber reader = HashingSubscriber.all(local.inbound());
      ChunkPublisher.of("still ", "open").subscribe(remote.outbound());
      Wait.value(reader.hash());
      assertThat(reader.text()).isEqualTo("still open");
      assertThat(Wait.value(remote.closed()).finished()).isTrue();
    }
  }

  @Test
  default void acceptorCanHalfCloseFirst() {
    try (HostPair pair = pair()) {
      Substream local = pair.open(TransportHost.KEEP);
      Substream remote = pair.listener().nextKept();
      ChunkPublisher.of("bye").subscribe(remote.outbound());
      Wait.value(HashingSubscriber.all(local.inbound()).hash());
      HashingSubscriber reader = HashingSubscriber.all(remote.inbound());
      ChunkPublisher.random(3, 2L * MIB, 10_000).subscribe(local.outbound());
      assertThat(Wait.value(reader.hash())).isEqualTo(ChunkPublisher.hashOf(3, 2L * MIB, 10_000));
    }
  }

  @Test
  default void resetCarriesItsCode() {
    try (HostPair pair = pair()) {
      Substream local = pair.open(TransportHost.KEEP);
      Substream remote = pair.listener().nextKept();
      HashingSubscriber reader = HashingSubscriber.all(remote.inbound());
      local.reset(ErrorCode.RATE_LIMITED);
      assertThat(Wait.failure(reader.hash()))
          .isInstanceOfSatisfying(
              SubstreamResetException.class,
              e -> {
                assertThat(e.code()).isEqualTo(ErrorCode.RATE_LIMITED);
                assertThat(e.byRemote()).isTrue();
              });
      assertThat(Wait.value(local.closed()).byRemote()).isFalse();
      assertThat(Wait.value(remote.closed()).code()).isEqualTo(ErrorCode.RATE_LIMITED);
    }
  }

  @Test
  default void resetWithoutACodeIsNotAGracefulClose() {
    try (HostPair pair = pair()) {
      Substream local = pair.open(TransportHost.KEEP);
      Substream remote = pair.listener().nextKept();
      ChunkPublisher.of().subscribe(remote.outbound());
      Wait.value(HashingSubscriber.all(local.inbound()).hash());
      remote.reset(ErrorCode.NO_ERROR);
      assertThat(Wait.value(local.closed()).finished()).isFalse();
      assertThat(Wait.value(remote.closed()).finished()).isFalse();
    }
  }

  @Test
  default void connectionCloseIsNotAGracefulSubstreamClose() {
    try (HostPair pair = pair()) {
      Substream local = pair.open(TransportHost.KEEP);
      Substream remote = pair.listener().nextKept();
      ChunkPublisher.of().subscribe(remote.outbound());
      Wait.value(HashingSubscriber.all(local.inbound()).hash());
      remote.connection().close(ErrorCode.NO_ERROR, "enough");
      assertThat(Wait.value(local.closed()).finished()).isFalse();
    }
  }

  @Test
  default void aFailingSourceResets() {
    try (HostPair pair = pair();
        SubmissionPublisher<Bytes> source = new SubmissionPublisher<>()) {
      Substream local = pair.open(TransportHost.KEEP);
      HashingSubscriber reader = HashingSubscriber.all(pair.listener().nextKept().inbound());
      source.subscribe(local.outbound());
      source.closeExceptionally(
          new SubstreamResetException(new End(End.By.US, ErrorCode.PROTOCOL_VIOLATION, "bad")));
      assertThat(((SubstreamResetException) Wait.failure(reader.hash())).code())
          .isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
    }
  }

  @Test
  default void aResetStopsTheWriter() {
    try (HostPair pair = pair()) {
      ChunkPublisher endless = new ChunkPublisher(() -> Bytes.wrap(new byte[10_000]));
      Substream local = pair.open(TransportHost.KEEP);
      endless.subscribe(local.outbound());
      pair.listener().nextKept().reset(ErrorCode.GATED);
      Wait.until("the source is cancelled", endless::isDone);
      assertThat(Wait.value(local.closed()).code()).isEqualTo(ErrorCode.GATED);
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
        assertThat(Wait.value(flowing.get(i).hash()))
            .isEqualTo(ChunkPublisher.hashOf(i, MIB, 20_000));
      }
      long window = 256 * 1024;
      assertThat(endless.sent()).isBetween(window, 3 * window);
      HashingSubscriber late = HashingSubscriber.of(pair.listener().nextKept().inbound(), 1);
      Wait.until("the first chunk arrives", () -> late.chunks() == 1);
      late.request(Long.MAX_VALUE);
      Wait.until("data flows again", () -> late.size() > 4 * window);
      stalled.reset(ErrorCode.NO_ERROR);
      assertThat(Wait.failure(late.hash())).isInstanceOf(SubstreamResetException.class);
    }
  }

  @Test
  default void chunksArriveUnderDemandOnly() {
    try (HostPair pair = pair()) {
      Substream local = pair.open(TransportHost.KEEP);
      ChunkPublisher.random(1, 4L * MIB, 50_000).subscribe(local.outbound());
      HashingSubscriber reader = HashingSubscriber.of(pair.listener().nextKept().inbound(), 0);
      for (int i = 1; i <= 20; i++) {
        int wanted = i;
        reader.request(1);
        Wait.until("chunk " + i, () -> reader.chunks() == wanted);
      }
      Wait.value(pair.connection().ping());
      assertThat(reader.chunks()).isEqualTo(20);
      reader.request(Long.MAX_VALUE);
      assertThat(Wait.value(reader.hash())).isEqualTo(ChunkPublisher.hashOf(1, 4L * MIB, 50_000));
    }
  }

  @Test
  default void writingContinuesAfterReadingIsCancelled() {
    try (HostPair pair = pair()) {
      Substream local = pair.open(TransportHost.KEEP);
      ChunkPublisher publisher = ChunkPublisher.random(1, 4L * MIB, 50_000);
      publisher.subscribe(local.outbound());
      Substream remote = pair.listener().nextKept();
      HashingSubscriber.of(remote.inbound(), 1).cancel();
      Wait.until("all data is sent", () -> publisher.sent() == 4L * MIB && publisher.isDone());
      HashingSubscriber reader = HashingSubscriber.all(local.inbound());
      ChunkPublisher.of("response").subscribe(remote.outbound());
      Wait.value(reader.hash());
      assertThat(reader.text()).isEqualTo("response");
    }
  }

  @Test
  default void aSecondReaderIsRefused() {
    try (HostPair pair = pair()) {
      Substream local = pair.open(TransportHost.ECHO);
      HashingSubscriber first = HashingSubscriber.all(local.inbound());
      assertThat(Wait.failure(HashingSubscriber.all(local.inbound()).hash()))
          .isInstanceOf(IllegalStateException.class);
      ChunkPublisher.of("one").subscribe(local.outbound());
      Wait.value(first.hash());
      assertThat(first.text()).isEqualTo("one");
    }
  }

  @Test
  default void lazySubstreamEchoes() {
    try (HostPair pair = pair()) {
      Substream known = Wait.value(pair.connection().openKnown(TransportHost.ECHO));
      HashingSubscriber reader = HashingSubscriber.all(known.inbound());
      ChunkPublisher.of("at ", "once").subscribe(known.outbound());
      Wait.value(reader.hash());
      assertThat(reader.text()).isEqualTo("at once");
    }
  }

  @Test
  default void lazySubstreamIsProposedWithoutAWrite() {
    try (HostPair pair = pair()) {
      Substream known = Wait.value(pair.connection().openKnown(TransportHost.KEEP));
      HashingSubscriber reader = HashingSubscriber.all(known.inbound());
      ChunkPublisher.of("for you").subscribe(pair.listener().nextKept().outbound());
      Wait.value(reader.hash());
      assertThat(reader.text()).isEqualTo("for you");
    }
  }

  /** A substream that is opened during a flush must still have its proposal sent. */
  @Test
  default void lazySubstreamOpenedFromACloseCallbackIsProposed() {
    try (HostPair pair = pair()) {
      Substream first = pair.open(TransportHost.KEEP);
      ChunkPublisher.of().subscribe(pair.listener().nextKept().outbound());
      Wait.value(HashingSubscriber.all(first.inbound()).hash());
      CompletionStage<Substream> second =
          first.closed().thenCompose(end -> pair.connection().openKnown(TransportHost.KEEP));
      ChunkPublisher.of().subscribe(first.outbound());
      HashingSubscriber reader = HashingSubscriber.all(Wait.value(second).inbound());
      ChunkPublisher.of("for you").subscribe(pair.listener().nextKept().outbound());
      Wait.value(reader.hash());
      assertThat(reader.text()).isEqualTo("for you");
    }
  }

  @Test
  default void aLazyProposalMayBeRefused() {
    try (HostPair pair = pair()) {
      Substream unknown = Wait.value(pair.connection().openKnown("/unknown/1"));
      ChunkPublisher.of("request").subscribe(unknown.outbound());
      End refused = Wait.value(unknown.closed());
      assertThat(refused.by()).isEqualTo(End.By.PEER);
      assertThat(refused.code()).isEqualTo(ErrorCode.PROTOCOL_NEGOTIATION_FAILED);
      assertThat(Wait.failure(HashingSubscriber.all(unknown.inbound()).hash()))
          .isInstanceOf(SubstreamResetException.class)
          .hasMessageContaining(refused.sentence());
    }
  }

  @Test
  default void twoThousandConcurrentSubstreams() {
    try (HostPair pair = pair()) {
      List<CompletableFuture<String>> echoes = new ArrayList<>();
      for (int i = 0; i < 2_000; i++) {
        String text = "number " + i;
        echoes.add(
            pair.connection()
                .open(List.of(TransportHost.ECHO))
                .thenCompose(
                    substream -> {
                      HashingSubscriber reader = HashingSubscriber.all(substream.inbound());
                      ChunkPublisher.of(text).subscribe(substream.outbound());
                      return reader.hash().thenApply(hash -> reader.text());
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
  default void throwingSubscriberResetsOnlyItsSubstream() {
    try (HostPair pair = pair()) {
      Substream local = pair.open(TransportHost.KEEP);
      pair.listener().nextKept().inbound().subscribe(new ThrowingSubscriber());
      ChunkPublisher.of("boom").subscribe(local.outbound());
      assertThat(Wait.value(local.closed()).byRemote()).isTrue();
      Substream next = pair.open(TransportHost.ECHO);
      HashingSubscriber reader = HashingSubscriber.all(next.inbound());
      ChunkPublisher.of("fine").subscribe(next.outbound());
      Wait.value(reader.hash());
      assertThat(reader.text()).isEqualTo("fine");
    }
  }

  @Test
  default void substreamClosesEvenIfCancelThrows() {
    try (HostPair pair = pair()) {
      Substream local = pair.open(TransportHost.KEEP);
      HashingSubscriber reader = HashingSubscriber.all(local.inbound());
      local.outbound().onSubscribe(new ThrowingSubscription());
      pair.listener().nextKept().reset(ErrorCode.GATED);
      assertThat(Wait.failure(reader.hash())).isInstanceOf(SubstreamResetException.class);
      assertThat(Wait.value(local.closed()).code()).isEqualTo(ErrorCode.GATED);
      assertThat(Wait.value(pair.connection().ping())).isPositive();
    }
  }

  /** Violates Reactive Streams rule 3.15. */
  final class ThrowingSubscription implements Flow.Subscription {
    @Override
    public void request(long n) {}

    @Override
    public void cancel() {
      throw new IllegalStateException("a bug in an application");
    }
  }

  /** Violates Reactive Streams rule 2.13. */
  final class ThrowingSubscriber implements Flow.Subscriber<Bytes> {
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
