package io.kaiku.keepergroup;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.keepergroup.TestGroup.Member;
import io.kaiku.kernel.bytes.Bytes;
import java.io.File;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.util.JavaUtils;
import org.apache.ratis.util.PureJavaCrc32C;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/**
 * Fills several segments of a real log quickly, which changes how they are written and released.
 */
class BusyLogTest {
  private static final int ENTRIES = 22;

  @AutoClose private TestGroup group;
  private Member member;
  private long last;

  @BeforeEach
  void fill(@TempDir Path root) {
    group = new TestGroup(root, new RatisSettings(400, 700, 8 << 20));
    member = group.members.getFirst();
    member.open(true);
    for (int number = 0; number < ENTRIES; number++) {
      last = TestKeeper.commit(List.of(member), Bytes.utf8(number + "x".repeat(900 << 10)));
    }
  }

  private RaftLog log() throws ReflectiveOperationException {
    return ((RaftServer.Division)
            RatisInternals.read(RatisInternals.read(member.log, "server"), "division"))
        .getRaftLog();
  }

  @Test
  void closedSegmentsLeaveTheHeapAndRatisReadsThemBack() throws Exception {
    RaftLog log = log();
    var closed =
        (List<?>)
            RatisInternals.read(
                RatisInternals.read(RatisInternals.read(log, "cache"), "closedSegments"),
                "segments");
    assertThat(closed).hasSizeGreaterThanOrEqualTo(2); // A new term also closes a segment.
    Method hasCache = closed.getFirst().getClass().getDeclaredMethod("hasCache");
    hasCache.setAccessible(true);

    Wait.until(
        "no closed segment is cached",
        () ->
            closed.stream()
                .noneMatch(
                    segment ->
                        JavaUtils.callAsUnchecked(() -> (Boolean) hasCache.invoke(segment))));

    for (var entry : member.entries.entrySet()) {
      assertThat(LogStateMachine.committed(log.get(entry.getKey())).entry())
          .isEqualTo(entry.getValue());
    }
    Object writer = RatisInternals.read(RatisInternals.read(log, "fileLogWorker"), "out");
    assertThat(RatisInternals.read(writer, "checksum"))
        .isExactlyInstanceOf(FastChecksum.IS_USABLE ? FastChecksum.class : PureJavaCrc32C.class);
  }

  @Test
  void aSegmentThatWasExtendedAndNeverCutOffIsRecovered() throws Exception {
    long replica = member.log.replica();
    member.log.close();
    try (var file = new RandomAccessFile(segments().getLast().path().toFile(), "rw")) {
      file.setLength(8 << 20);
    }

    member.open(false);

    assertThat(TestKeeper.commit(List.of(member), Bytes.utf8("next"))).isGreaterThan(last);
    assertThat(member.log.replica()).isEqualTo(replica);
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  void purgedSegmentsAreDeletedAndClosed() {
    member.log.saveSnapshot(last, Bytes.utf8("tables"));

    Wait.until("the closed segments are deleted", () -> segments().size() == 1);
    Wait.until(
        "their space is freed",
        () -> Stream.of(new File("/proc/self/fd").listFiles()).noneMatch(this::isDeletedSegment));
  }

  private boolean isDeletedSegment(File descriptor) {
    try {
      Path target = Files.readSymbolicLink(descriptor.toPath());
      return target.startsWith(member.directory.root()) && target.toString().endsWith("(deleted)");
    } catch (IOException closed) {
      return false;
    }
  }

  private List<SegmentFile> segments() {
    return JavaUtils.callAsUnchecked(
        () -> SegmentFile.list(member.directory.segments(member.directory.identity())));
  }
}
