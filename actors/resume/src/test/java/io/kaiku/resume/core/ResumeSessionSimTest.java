package io.kaiku.resume.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.resume.core.ResumeWorld.CarrierEnd;
import io.kaiku.resume.core.ResumeWorld.Side;
import io.kaiku.simkit.SeedRunner;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

class ResumeSessionSimTest {
  private static final ErrorCode APPLICATION = new ErrorCode(0x10001);

  private final ResumeWorld world = new ResumeWorld();
  private final Side opener = world.opener;
  private final Side acceptor = world.acceptor;

  ResumeSessionSimTest() throws MalformedException {}

  private static void assertFinished(ResumeWorld world) throws MalformedException {
    world.runToTheEnd();
    for (Side side : world.sides) {
      assertThat(side.end).isEqualTo(End.FINISHED);
      assertThat(side.received).isEqualTo(side.other().written);
    }
  }

  /** The second cut also hits the RESUME frames that follow the first. */
  @ParameterizedTest
  @ValueSource(strings = {"opener", "acceptor", "both"})
  void survivesTwoCutsAtAnyFrameBoundaries(String noticedBy) throws MalformedException {
    for (int first = 0; first < 16; first++) {
      for (int second = 0; second < 16; second++) {
        var cut = new ResumeWorld();
        cut.opener.write(70_000);
        cut.acceptor.write(10);
        cut.sides.forEach(Side::finish);
        runAndCut(cut, first, noticedBy);
        runAndCut(cut, second, noticedBy);
        assertFinished(cut);
      }
    }
  }

  private static void runAndCut(ResumeWorld world, int writes, String noticedBy)
      throws MalformedException {
    for (int i = 0; i < writes; i++) {
      world.sides.forEach(side -> side.read(Long.MAX_VALUE));
      world.round();
    }
    for (CarrierEnd end : List.copyOf(world.ends)) {
      end.cut();
      if (!noticedBy.equals(end.side.equals(world.opener) ? "acceptor" : "opener")) {
        end.notifyOfCut();
      }
    }
  }

  @Test
  void deliversEveryByteOnceUnderRandomFaults() {
    SeedRunner.each(
        Integer.getInteger("kaiku.sim.seeds", 150),
        seed -> {
          var random = new SplittableRandom(seed);
          var faulty = new ResumeWorld(seed % 3 == 0);
          faulty.sides.forEach(side -> side.budget = random.nextBoolean() ? 0 : 1 << 20);
          for (int i = random.nextInt(3_000); i > 0; i--) {
            randomStep(faulty, random);
          }
          faulty.sides.forEach(Side::finish);
          assertFinished(faulty);
        });
  }

  private static void randomStep(ResumeWorld world, SplittableRandom random)
      throws MalformedException {
    Side side = world.sides.get(random.nextInt(2));
    int size = 1 + random.nextInt(1 << random.nextInt(17));
    int kind = random.nextInt(1_000);
    if (kind < 150) {
      if (!side.finishing && side.session.queuedBytes() < 100_000) {
        side.write(size);
      }
    } else if (kind < 250) {
      side.read(size);
    } else if (kind < 500) {
      side.flush();
    } else if (kind < 550) {
      side.connectIfWanted();
    } else if (kind < 580) {
      world.advance(random.nextInt(300));
    } else if (kind < 585) {
      side.move();
    } else if (kind == 585) {
      side.finish();
    } else if (!world.ends.isEmpty()) {
      CarrierEnd end = world.ends.get(random.nextInt(world.ends.size()));
      if (kind < 595) {
        end.cut();
      } else if (end.cut && kind < 700) {
        end.notifyOfCut();
      } else {
        end.deliver(size);
      }
    }
  }

  @Test
  void aSubstreamThatIsReadAtOnceReservesMemoryOnlyWhileItsBytesAreInFlight()
      throws MalformedException {
    var eager = new ResumeWorld(true);
    eager.settle();

    eager.opener.write(4 << 20);
    while (eager.opener.session.queuedBytes() > 0) {
      assertThat(eager.opener.flush()).as("it needs no acknowledgement").isTrue();
    }
    assertThat(eager.opener.reserved).isGreaterThan(3 << 20);
    eager.settle();

    assertThat(eager.sides).allMatch(side -> side.reserved == 0);
  }

  @Test
  void aPlannedMovePausesForOneRoundTrip() throws MalformedException {
    world.sides.forEach(side -> side.write(100));
    opener.move();

    // In a round, one write travels in each direction.
    for (int i = 0; i < 3; i++) {
      world.round();
    }

    assertThat(world.sides).allMatch(side -> side.received == 100 && side.connects == 0);
  }

  @Test
  void anOrderlyEndReleasesBothSidesAtOnce() throws MalformedException {
    world.sides.forEach(Side::finish);
    world.settle();

    assertThat(world.sides).allMatch(side -> side.released);
    assertThat(world.ends).isEmpty();
  }

  @Test
  void aStalledReaderStopsTheWriterButNotTheOtherDirection() throws MalformedException {
    opener.write(1 << 20);
    acceptor.write(1 << 20);
    for (int i = 0; i < 100; i++) {
      world.settle();
      opener.read(Long.MAX_VALUE);
    }

    assertThat(acceptor.received).isEqualTo(ResumeWindow.INITIAL_BYTES);
    assertThat(opener.received).isEqualTo(1 << 20);
  }

  @Test
  void theWindowOfAReaderThatKeepsUpDoublesInEachRoundTrip() throws MalformedException {
    for (int trip = 0; trip < 5; trip++) {
      opener.write(1 << 20);
      while (opener.flush()) {
        world.carrierOf(acceptor).deliver(Integer.MAX_VALUE);
        acceptor.read(Long.MAX_VALUE);
      }
      while (acceptor.flush()) {
        world.carrierOf(opener).deliver(Integer.MAX_VALUE);
      }
    }

    assertThat(ResumeWindow.INITIAL_BYTES + acceptor.reserved)
        .isEqualTo(32L * ResumeWindow.INITIAL_BYTES);
  }

  @Test
  void unlimitedCreditDoesNotMakeTheSenderRetainMoreThanItsBudget() {
    opener.budget = 0;
    opener.write(1 << 20);
    opener.session.onFrame(world.carrierOf(opener), new ResumeFrame.Ack(0, 1L << 62), 0);
    for (int i = 0; i < 100; i++) {
      opener.flush();
    }

    assertThat(opener.session.queuedBytes()).isEqualTo((1 << 20) - ResumeWindow.INITIAL_BYTES);
  }

  @Test
  void aResetDuringAnOutageArrivesAfterIt() throws MalformedException {
    world.carrierOf(opener).cut();
    world.carrierOf(opener).notifyOfCut();
    opener.session.reset(APPLICATION, "", world.nowMs);

    world.settle();

    assertThat(acceptor.end).isEqualTo(new End(End.By.PEER, APPLICATION, ""));
  }

  @Test
  void aSideThatHasEndedResumesToDeliverItsLastAcknowledgement() throws MalformedException {
    opener.finish();
    world.settle();
    acceptor.finish();
    acceptor.flush();
    world.carrierOf(opener).deliver(Integer.MAX_VALUE);
    assertThat(opener.end).isEqualTo(End.FINISHED);

    world.carrierOf(opener).cut();
    world.carrierOf(opener).notifyOfCut();
    world.settle();

    assertThat(acceptor.end).isEqualTo(End.FINISHED);
    assertThat(acceptor.connects).isZero();
  }

  @Test
  void creditAloneReservesNoMemory() {
    opener.session.onFrame(world.carrierOf(opener), new ResumeFrame.Ack(0, 1L << 62), 0);
    opener.write(10);
    opener.flush();

    assertThat(opener.reserved).isZero();
  }

  @Test
  void failsAfterTheTimeoutAndBacksOffUntilThen() throws MalformedException {
    world.reachable = false;
    world.carrierOf(opener).cut();

    world.runToTheEnd();

    assertThat(world.nowMs).isEqualTo(ResumeWorld.TIMEOUT_MS);
    assertThat(opener.end)
        .isEqualTo(
            new End(End.By.NETWORK, ErrorCode.NO_ERROR, "it could not be resumed within 60000 ms"));
    assertThat(opener.connects).isBetween(30, 35);
  }

  static Stream<List<ResumeFrame>> violations() {
    return Stream.of(
        List.of(new ResumeFrame.Data(Bytes.wrap(new byte[ResumeWindow.INITIAL_BYTES + 1]))),
        List.of(new ResumeFrame.Ack(1, 1)),
        List.of(new ResumeFrame.Fin(), new ResumeFrame.Fin()),
        List.of(new ResumeFrame.Fin(), new ResumeFrame.Data(Bytes.utf8("a"))),
        List.of(new ResumeFrame.Open(7, "/test/1")),
        List.of(new ResumeFrame.Resume(7, 2, new ResumeFrame.Ack(0, 0))));
  }

  @ParameterizedTest
  @MethodSource("violations")
  void aViolationResetsTheSubstream(List<ResumeFrame> frames) {
    opener.finishing = true;
    frames.forEach(frame -> acceptor.session.onFrame(world.carrierOf(acceptor), frame, 0));

    assertThat(acceptor.end).extracting(End::code).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
  }

  @Test
  void aResumeBelowTheAcknowledgedOffsetResetsTheSubstream() throws MalformedException {
    acceptor.write(1 << 20);
    world.settle();

    acceptor.session.onProposal(
        acceptor.newCarrier(), new ResumeFrame.Resume(7, 2, new ResumeFrame.Ack(0, 1 << 20)), 0);

    assertThat(acceptor.end).extracting(End::code).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
  }

  @Test
  void arbitraryControlFramesNeverThrow() {
    SeedRunner.each(
        500,
        seed -> {
          var random = new SplittableRandom(seed);
          var fuzzed = new ResumeWorld();
          Side side = fuzzed.acceptor;
          side.budget = 1 << 20;
          side.write(200_000);
          side.finish();
          long offset = 0;
          while (side.end == null) {
            offset += random.nextInt(-50, 1_000);
            var ack =
                new ResumeFrame.Ack(Math.max(0, offset), random.nextLong(1L << random.nextInt(63)));
            switch (random.nextInt(4)) {
              case 0 -> side.session.onFrame(fuzzed.carrierOf(side), ack, 0);
              case 1 ->
                  side.session.onFrame(
                      fuzzed.carrierOf(side), new ResumeFrame.Blocked(ack.limit()), 0);
              case 2 ->
                  side.session.onProposal(
                      side.newCarrier(), new ResumeFrame.Resume(7, random.nextInt(50), ack), 0);
              default -> side.flush();
            }
            side.flush();
          }
          assertThat(side.end).extracting(End::code).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
        });
  }
}
