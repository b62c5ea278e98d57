package io.kaiku.keepergroup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.durable.core.group.GroupLog.Committed;
import io.kaiku.durable.core.group.GroupLog.Event;
import io.kaiku.durable.core.group.GroupLog.Snapshot;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import org.apache.ratis.util.FileUtils;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Works on the sample of format 1: a founder's log of two terms, with a snapshot in the first. */
@Execution(ExecutionMode.CONCURRENT)
class LogRecoveryTest {
  private static final Path SAMPLE = Path.of("src/test/resources/format-1");
  private static final List<Event> EVENTS =
      List.of(
          new Snapshot(1, Bytes.utf8("tables")),
          new Committed(2, Bytes.utf8("second")),
          new Committed(4, Bytes.utf8("third")));

  @AutoClose private TestGroup group;
  private TestGroup.Member member;
  private LogDirectory directory;
  private ReplicaIdentity identity;
  private Path openSegment;

  @BeforeEach
  void copySample(@TempDir Path root) throws IOException {
    group = new TestGroup(root, TestGroup.FAST);
    member = group.members.getFirst();
    directory = member.directory;
    try (Stream<Path> files = Files.walk(SAMPLE)) {
      for (Path file : files.toList()) {
        Files.copy(file, directory.root().resolve(SAMPLE.relativize(file)));
      }
    }
    identity = directory.identity();
    openSegment = directory.segments(identity).resolve("log_inprogress_3");
  }

  @Test
  void continuesAfterATornWriteAndWithADamagedConfiguration() throws IOException {
    Files.write(
        openSegment, Arrays.copyOf(new byte[] {100, 8, 2, 16}, 4_096), StandardOpenOption.APPEND);
    Files.write(
        openSegment.resolveSibling("raft-meta.conf"),
        RaftMessages.configuration(1, 99).toByteArray());
    assertThat(read(TestKeeper.GROUP)).isEqualTo(EVENTS);

    member.open(false);
    group.commit("fourth");

    assertThat(member.voters).containsExactly(identity.voter());
    assertThat(member.snapshot).isEqualTo(EVENTS.getFirst());
    assertThat(member.entries.values()).map(Bytes::utf8).startsWith("second", "third", "fourth");
  }

  /** A power loss can undo the cut of a closed segment, and leave a hole in the last write. */
  @Test
  void continuesWithSegmentsThatAreStillExtended() throws IOException {
    for (Path segment : List.of(openSegment, openSegment.resolveSibling("log_0-2"))) {
      try (var file = new RandomAccessFile(segment.toFile(), "rw")) {
        file.setLength(RatisSettings.DEFAULT.segmentBytes());
        file.seek(1 << 20);
        file.write(segment.equals(openSegment) ? 1 : 0);
      }
    }

    member.open(false);
    group.commit("fourth");

    assertThat(member.voters).containsExactly(identity.voter());
    assertThat(member.entries.values()).map(Bytes::utf8).startsWith("second", "third", "fourth");
  }

  @Test
  void detectsFlippedBitsTruncatedFilesAndMissingFiles() throws IOException {
    var random = new SplittableRandom(1);
    for (Path file :
        List.of(
            openSegment,
            openSegment.resolveSibling("log_0-2"),
            directory.snapshots().resolve("1"),
            directory.log().resolve("identity"))) {
      byte[] intact = Files.readAllBytes(file);
      for (int round = 0; round < 25; round++) {
        byte[] flipped = intact.clone();
        flipped[random.nextInt(intact.length)] ^= (byte) (1 << random.nextInt(8));
        Files.write(file, flipped);
        assertDamaged(0);
        Files.write(file, Arrays.copyOf(intact, random.nextInt(intact.length)));
        assertDamaged(0);
      }
      // The sample's segments begin at the first entry, so they can do without the snapshot.
      if (!file.startsWith(directory.snapshots())) {
        Files.delete(file);
        assertDamaged(0);
      }
      Files.write(file, intact);
    }
    assertThat(new LogRecovery(directory, identity).recover(4).isAlone()).isTrue();
  }

  @Test
  void detectsALogThatIsOlderThanTheStore() {
    assertDamaged(5);
  }

  @Test
  void detectsALostTermOrVote() throws IOException {
    try (var watermark = new Watermark(directory.watermark())) {
      watermark.onVoted(3, Checksums.of(Bytes.utf8("a")));
    }
    Path file = openSegment.resolveSibling("raft-meta");
    for (String content :
        List.of(
            "",
            "term=3",
            "term=x\nvotedFor=a",
            "term=2\nvotedFor=a",
            "term=3\nvotedFor=",
            "term=3\nvotedFor=b")) {
      Files.writeString(file, content);
      assertDamaged(0);
    }
    Files.writeString(file, "term=3\nvotedFor=a");
    assertThat(new LogRecovery(directory, identity).recover(0).identity()).isEqualTo(identity);
  }

  @Test
  void readsUpToTheDamage() throws IOException {
    FileUtils.truncateFile(openSegment.toFile(), Files.size(openSegment) - 1);
    List<Event> events = new ArrayList<>();

    assertThatThrownBy(
            () -> new RatisLogProvider().read(directory.root(), TestKeeper.GROUP, events::add))
        .hasMessageEndingWith("only up to entry 3, but has held entry 4");
    assertThat(events).isEqualTo(EVENTS.subList(0, 2));
  }

  @Test
  void setsAsideTheLogOfAnotherGroupAndKeepsOneCopy() throws IOException {
    var foreign =
        new ReplicaIdentity(Bytes.wrap(new byte[GroupLog.ID_BYTES]), identity.voter(), true, 0);
    new RatisLogProvider().setAside(directory.root());
    directory.create(foreign);
    assertThat(read(TestKeeper.GROUP)).isEmpty();

    member.open(true);

    assertThat(group.commit("first")).isEqualTo(1);
    assertThat(LogVolume.list(directory.root())).containsOnly(directory.log(), directory.aside());
    assertThat(ReplicaIdentity.read(directory.aside().resolve("identity"))).isEqualTo(foreign);
  }

  @Test
  void leavesANewerFormatAlone() throws IOException {
    Files.write(
        directory.log().resolve("identity"), Checksums.seal(ByteBuffer.allocate(8).putInt(2)));

    try (var log =
        RatisLog.open(
            directory,
            new RatisLog.Options(
                member.id, TestKeeper.GROUP, true, 0, TestGroup.FAST, Optional.empty()),
            member,
            () -> {})) {
      Wait.until("the log fails", () -> log.failure().isPresent());
      assertThat(log.failure().orElseThrow()).contains("format 2, which needs a newer release");
    }
    assertThat(openSegment).exists();
  }

  private void assertDamaged(long appliedIndex) {
    assertThatThrownBy(() -> new LogRecovery(directory, directory.identity()).recover(appliedIndex))
        .isInstanceOf(DamagedLogException.class);
  }

  private List<Event> read(Bytes id) throws IOException {
    List<Event> events = new ArrayList<>();
    new RatisLogProvider().read(directory.root(), id, events::add);
    return events;
  }
}
