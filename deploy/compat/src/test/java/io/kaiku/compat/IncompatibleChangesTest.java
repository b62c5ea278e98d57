package io.kaiku.compat;

import static io.kaiku.compat.WorkingTree.BUILD;
import static io.kaiku.compat.WorkingTree.HOME;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Each check fails when the compiled classes or resources lose something that a release has. */
@Tag("long")
class IncompatibleChangesTest {
  @TempDir Path overlay;

  @Test
  void aRemovedMethodFails() throws Exception {
    assertThat(failures(new JavaSurface(), renamed("withoutOwn", "withoutOwX")))
        .containsExactly("java io.kaiku.streams.topic.Buffer#withoutOwn(): METHOD_REMOVED");
  }

  @Test
  void changesThatBreakPatternsFail() throws Exception {
    List<String> released =
        WorkingTree.releases().getFirst().snapshot(new JavaSurface()).stream()
            .filter(line -> !line.startsWith("  field DROP_OLDEST Lio/kaiku/streams/topic/"))
            .filter(line -> !line.equals("  permits io/kaiku/streams/PeerChange$Connected"))
            .filter(line -> !line.equals("  component own Z -"))
            .toList();

    assertThat(new JavaSurface().compare(BUILD).incompatibleWith(released))
        .contains(
            "io.kaiku.streams.topic.Overflow#DROP_OLDEST: ENUM_CONSTANT_ADDED",
            "io.kaiku.streams.PeerChange$Connected: SEALED_SUBTYPE_ADDED",
            "io.kaiku.streams.topic.Buffer: RECORD_COMPONENTS_CHANGED");
  }

  @Test
  void aNewElementOfAnAnnotationNeedsADefault() throws Exception {
    var withoutElements =
        List.of(
            "type io/kaiku/spring/KaikuListener 2601 - java/lang/Object"
                + " java/lang/annotation/Annotation");

    assertThat(new JavaSurface().compare(BUILD).incompatibleWith(withoutElements))
        .containsExactly("io.kaiku.spring.KaikuListener#topic(): METHOD_ABSTRACT_ADDED_TO_CLASS");
  }

  @Test
  void anInternalPackageMayMove() throws Exception {
    Path jar = overlay.resolve("kaiku-moved.jar");
    try (var out = new ZipOutputStream(Files.newOutputStream(jar))) {
      out.setLevel(0);
      for (var type : BUILD.classFiles().entrySet()) {
        out.putNextEntry(new ZipEntry(type.getKey().replace("/yamux/", "/moved/") + ".class"));
        String content = new String(type.getValue(), ISO_8859_1);
        out.write(content.replace("wire/yamux/", "wire/moved/").getBytes(ISO_8859_1));
      }
    }
    List<Path> libraries =
        BUILD.classPath().stream()
            .filter(entry -> Files.isRegularFile(entry))
            .filter(entry -> !entry.getFileName().toString().startsWith("kaiku-"))
            .toList();
    Build moved = new Build(BUILD.source(), BUILD.apiList(), libraries).with(jar);

    assertThat(moved.classFiles()).containsKey("io/kaiku/wire/moved/YamuxSession");
    assertThat(failures(new JavaSurface(), moved)).isEmpty();
  }

  @Test
  void aRemovedSettingFails() throws Exception {
    Files.writeString(overlay.resolve("reference.conf"), "kaiku.ping.serve.max-total = null");

    assertThat(failures(new SettingsSurface(), BUILD.with(overlay)))
        .containsExactly("settings kaiku.ping.serve.max-total: removed");
  }

  @Test
  void aRemovedDeprecatedSettingFails() throws Exception {
    assertThat(failures(new SettingsSurface(), renamed("peers.forget", "peers.forgeX")))
        .containsExactly("settings kaiku.peers.forget: removed");
  }

  @Test
  void aRemovedOptionOrCommandFails() throws Exception {
    renamed("--echo", "--echX");

    assertThat(failures(new CliSurface(), renamed("\6doctor", "\6doctoX")))
        .contains("cli kaiku node --echo: removed", "cli kaiku doctor: removed");
  }

  @Test
  void aRemovedRouteOrResponseFieldFails() throws Exception {
    try (var in = getClass().getResourceAsStream("/" + HttpSurface.DESCRIPTION)) {
      String api = new String(Objects.requireNonNull(in).readAllBytes(), UTF_8);
      write(HttpSurface.DESCRIPTION, api.replace("/livez", "/live").replace("startedMs", "since"));
    }

    assertThat(failures(new HttpSurface(), BUILD.with(overlay)))
        .contains("http GET /livez: removed", "http GET /api/peer 200 .startedMs integer: removed");
  }

  @Test
  void aRemovedMetricFails() throws Exception {
    Build build = renamed("kaiku.topic.mesh", "kaiku.topic.mesX");

    assertThat(failures(new MetricsSurface(Duration.ofSeconds(2)), build))
        .contains("metrics kaiku.topic.mesh gauge none: removed");
  }

  @Test
  void aLostOrDuplicatedEventFails() {
    assertThat(
            MixedBus.differences(
                List.of("a b 1", "a b 2", "a b 3"), List.of("a b 3", "a b 1", "a b 3")))
        .containsExactly("a b 2: received 0 times", "a b 3: received 2 times");
  }

  @Test
  void aKeeperThatReadsEventIdsDifferentlyFailsInAMixedGroup() throws Exception {
    Build changed = renamed("kaiku-event-id", "kaiku-event-iX");
    Build release = WorkingTree.releases().getFirst().build();

    assertThatThrownBy(() -> MixedGroup.run(changed, release, MixedGroup.Variant.SHORT))
        .hasMessageContaining("is a repeated ID dropped: expected [true]");
  }

  private Build renamed(String name, String replacement) throws IOException {
    return WorkingTree.renamed(overlay, name, replacement);
  }

  private void write(String name, String content) throws IOException {
    Files.writeString(file(name), content);
  }

  private Path file(String name) throws IOException {
    Path file = overlay.resolve(name);
    Files.createDirectories(file.getParent());
    return file;
  }

  /** Runs one check against every release, and returns the distinct faults of its report. */
  private static List<String> failures(Surface surface, Build build) throws Exception {
    var report = new ByteArrayOutputStream();
    boolean passed = new Compat(HOME, build, new PrintStream(report, true, UTF_8)).compare(surface);
    List<String> faults =
        report
            .toString(UTF_8)
            .lines()
            .filter(line -> line.startsWith("  "))
            .map(String::strip)
            .distinct()
            .toList();
    assertThat(passed).isEqualTo(faults.isEmpty());
    return faults;
  }
}
