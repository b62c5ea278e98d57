package io.kaiku.wire.yamux;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import org.junit.jupiter.api.Test;

/** How a session reserves and releases memory in the shared budget. */
class YamuxMemoryTest {
  private static final int KIB = 1024;

  private final Pool pool = new Pool();
  private final SessionDriver driver = SessionDriver.sharing(pool);

  @Test
  void unreadBytesAreReservedAndReleased() {
    YamuxStream stream = received(200 * KIB);
    assertThat(pool.reserved).isBetween(184L * KIB, 256L * KIB);

    stream.consumed(200 * KIB, 0);

    assertThat(pool.reserved).isZero();
  }

  @Test
  void furtherDataExtendsTheReservation() {
    YamuxStream stream = received(100 * KIB);
    driver.receive(ReferenceFrame.data(0, 1, SessionDriver.zeros(100 * KIB)));
    assertThat(pool.reserved).isBetween(184L * KIB, 256L * KIB);

    stream.consumed(200 * KIB, 0);

    assertThat(pool.reserved).isZero();
  }

  @Test
  void smallAmountsNeedNoReservation() {
    received(MemoryReservation.FREE);
    assertThat(pool.reserved).isZero();
  }

  @Test
  void dataBeyondTheBudgetResetsItsSubstream() {
    pool.available = 200 * KIB;
    received(100 * KIB);
    driver.receive(ReferenceFrame.data(SessionDriver.SYN, 3, Bytes.wrap(new byte[200 * KIB])));

    assertThat(driver.sent())
        .filteredOn(frame -> frame.id() == 3)
        .singleElement()
        .satisfies(
            frame -> {
              assertThat(frame.flags()).isEqualTo(SessionDriver.RST);
              assertThat(frame.length()).isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED.value());
            });
    assertThat(driver.violationCount(YamuxSession.Violation.UNREAD_LIMIT)).isEqualTo(1);
    assertThat(driver.session.isEnded()).isFalse();
  }

  @Test
  void aStalledSubstreamMakesRoomForOneThatIsBeingRead() {
    pool.available = 200 * KIB;
    YamuxStream stalled = received(200 * KIB);
    driver.receive(ReferenceFrame.window(SessionDriver.SYN, 3, 0));
    driver.opened().accept();

    driver.receive(ReferenceFrame.data(0, 3, SessionDriver.zeros(50 * KIB)));

    assertThat(stalled.isEnded()).isTrue();
    assertThat(driver.sent())
        .filteredOn(frame -> frame.flags() == SessionDriver.RST)
        .extracting(ReferenceFrame::id)
        .containsExactly(1L);
    assertThat(driver.session.unreadBytes).isEqualTo(50 * KIB);
  }

  @Test
  void resetAndSessionEndReleaseTheReservation() {
    received(200 * KIB).reset(ErrorCode.NO_ERROR);
    assertThat(pool.reserved).isZero();

    driver.receive(ReferenceFrame.data(SessionDriver.SYN, 3, Bytes.wrap(new byte[200 * KIB])));
    assertThat(pool.reserved).isPositive();
    driver.session.transportClosed("the test is over");

    assertThat(pool.reserved).isZero();
  }

  /** A writer may queue as much as the budget allows, and after that only small amounts. */
  @Test
  void queuedBytesAreReserved() {
    YamuxStream stream = received(10);
    assertThat(stream.write(Bytes.wrap(new byte[128 * KIB]))).isTrue();
    assertThat(pool.reserved).isBetween(112L * KIB, 192L * KIB);
    driver.sent();
    assertThat(pool.reserved).isZero();

    pool.available = 0;

    assertThat(stream.write(Bytes.wrap(new byte[128 * KIB]))).isFalse();
    driver.sent();
    assertThat(stream.isWritable()).isTrue();
  }

  /** Opens and accepts inbound substream 1 with this many unread bytes. */
  private YamuxStream received(int bytes) {
    driver.receive(ReferenceFrame.data(SessionDriver.SYN, 1, Bytes.wrap(new byte[bytes])));
    YamuxStream stream = driver.opened();
    stream.accept();
    driver.events();
    return stream;
  }

  private static final class Pool implements ReceiveBudget {
    long available = Long.MAX_VALUE;
    long reserved;

    @Override
    public boolean reserve(long bytes, long held) {
      if (bytes > available) {
        return false;
      }
      available -= bytes;
      reserved += bytes;
      return true;
    }

    @Override
    public boolean reserveGrowth(long bytes, long held) {
      return reserve(bytes, held);
    }

    @Override
    public void release(long bytes) {
      available += bytes;
      reserved -= bytes;
    }
  }
}
