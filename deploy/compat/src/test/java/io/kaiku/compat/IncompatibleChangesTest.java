package io.kaiku.compat;

import static io.kaiku.compat.WorkingTree.BUILD;
import static io.kaiku.compat.WorkingTree.RELEASE;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Each check fails when the compiled classes or resources lose something that the release's
 * documentation shows, and passes once an upgrade step names it.
 */
class IncompatibleChangesTest {
  @TempDir Path overlay;

  private interface Check {
    boolean passes(Compat compat) throws Exception;
  }

  @Tag("long")
  @Test
  void aRemovedMethodNeedsAStep() throws Exception {
    assertNeedsStep(
        new JavaSurface(),
        renamed("withoutOwn", "withoutOwX"),
        "io.kaiku.streams.topic.Buffer#withoutOwn(): METHOD_REMOVED",
        "Buffer.withoutOwn");
  }

  @Tag("long")
  @Test
  void aMethodThatTheDocumentationDoesNotShowMayBeRemoved() throws Exception {
    Build build = renamed("receivedAtMs", "receivedAtMX");

    assertThat(descriptions(RELEASE.offered(new JavaSurface()), build))
        .contains("io.kaiku.streams.topic.TopicMessage#receivedAtMs(): METHOD_REMOVED");
    assertThat(failures(new JavaSurface(), build)).isEmpty();
  }

  @Tag("long")
  @Test
  void anExampleThatNoLongerCompilesNeedsAStep(@TempDir Path examples) throws Exception {
    Files.writeString(
        examples.resolve("Example.java"),
        "class Example { void run(io.kaiku.streams.Peer peer) { peer.former(); } }");
    Check check = compat -> compat.compileExamples(examples);

    assertThat(failures(check, BUILD)).singleElement().asString().contains("peer.former()");
    assertThat(failures(check, BUILD, "Peer.former")).isEmpty();
  }

  @Tag("long")
  @Test
  void changesThatBreakPatternsFail() throws Exception {
    List<String> released =
        RELEASE.offered(new JavaSurface()).stream()
            .filter(line -> !line.startsWith("  field DROP_OLDEST Lio/kaiku/streams/topic/"))
            .filter(line -> !line.equals("  permits io/kaiku/streams/PeerChange$Connected"))
            .filter(line -> !line.equals("  component own Z -"))
            .toList();

    assertThat(descriptions(released, BUILD))
        .contains(
            "io.kaiku.streams.topic.Overflow#DROP_OLDEST: ENUM_CONSTANT_ADDED",
            "io.kaiku.streams.PeerChange#Connected: SEALED_SUBTYPE_ADDED",
            "io.kaiku.streams.topic.Buffer#<init>: RECORD_COMPONENTS_CHANGED");
  }

  @Tag("long")
  @Test
  void aNewElementOfAnAnnotationNeedsADefault() throws Exception {
    var withoutElements =
        List.of(
            "type io/kaiku/spring/KaikuListener 2601 - java/lang/Object"
                + " java/lang/annotation/Annotation");

    assertThat(descriptions(withoutElements, BUILD))
        .containsExactly("io.kaiku.spring.KaikuListener#topic(): METHOD_ABSTRACT_ADDED_TO_CLASS");
  }

  @Tag("long")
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
    Build moved = new Build(BUILD.source(), libraries).with(jar);

    assertThat(moved.classFiles()).containsKey("io/kaiku/wire/moved/YamuxSession");
    assertThat(failures(new JavaSurface(), moved)).isEmpty();
  }

  @Test
  void aRemovedSettingNeedsAStep() throws Exception {
    write("reference.conf", "kaiku.ping.serve.max-total = null");

    assertNeedsStep(
        new SettingsSurface(),
        BUILD.with(overlay),
        "kaiku.ping.serve.max-total: removed",
        "kaiku.ping.serve.max-total");
  }

  @Tag("long")
  @Test
  void aChangedDefaultNeedsAStep() throws Exception {
    write("reference.conf", "kaiku.services.timeout = 11s");

    assertNeedsStep(
        new SettingsSurface(),
        BUILD.with(overlay),
        "kaiku.services.timeout = \"10s\": is now \"11s\"",
        "kaiku.services.timeout");
  }

  @Tag("long")
  @Test
  void aRemovedSpringPropertyNeedsAStep() throws Exception {
    assertNeedsStep(
        new SpringSurface(),
        renamed("getMembersFile", "getMembersFilX"),
        "kaiku.bus.members-file: removed",
        "kaiku.bus.members-file");
  }

  @Tag("long")
  @Test
  void aRemovedCommandNeedsAStep() throws Exception {
    assertNeedsStep(
        new CliSurface(), renamed("\6doctor", "\6doctoX"), "kaiku doctor: removed", "kaiku doctor");
  }

  @Tag("long")
  @Test
  void oneStepCoversAnOptionOfAllCommands() throws Exception {
    Build build = renamed("--network-key", "--network-keX");

    assertThat(failures(new CliSurface(), build))
        .contains(fault("kaiku node --network-key VALUE: removed", "kaiku node --network-key"));
    assertThat(failures(new CliSurface(), build, "kaiku node --network-key")).isNotEmpty();
    assertThat(failures(new CliSurface(), build, "--network-key")).isEmpty();
  }

  @Tag("long")
  @Test
  void aRemovedRouteOrResponseFieldNeedsAStep() throws Exception {
    try (var in = getClass().getResourceAsStream("/" + HttpSurface.DESCRIPTION)) {
      String api = new String(Objects.requireNonNull(in).readAllBytes(), UTF_8);
      write(
          HttpSurface.DESCRIPTION,
          api.replace("/livez", "/live").replace("\"duplicate\"", "\"repeated\""));
    }
    Build build = BUILD.with(overlay);

    assertThat(failures(new HttpSurface(), build))
        .contains(fault("GET /livez: removed", "GET /livez"))
        .anyMatch(fault -> fault.endsWith("`duplicate`"));
    assertThat(failures(new HttpSurface(), build, "GET /livez", "duplicate")).isEmpty();
  }

  @Tag("long")
  @Test
  void aRemovedMetricNeedsAStep() throws Exception {
    assertNeedsStep(
        new MetricsSurface(),
        renamed("kaiku.topic.mesh", "kaiku.topic.mesX"),
        "kaiku.topic.mesh gauge none: removed",
        "kaiku_topic_mesh");
  }

  @Test
  void aLostOrDuplicatedEventFails() {
    assertThat(
            MixedBus.differences(
                List.of("a b 1", "a b 2", "a b 3"), List.of("a b 3", "a b 1", "a b 3")))
        .containsExactly("a b 2: received 0 times", "a b 3: received 2 times");
  }

  @Tag("long")
  @Test
  void aKeeperThatReadsEventIdsDifferentlyFailsInAMixedGroup() throws Exception {
    Build changed = renamed("kaiku-event-id", "kaiku-event-iX");
    Build release = RELEASE.build();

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

  private static List<String> descriptions(List<String> released, Build build) throws IOException {
    return new JavaSurface()
        .breaks(released, build).stream().map(Surface.Break::description).toList();
  }

  private static void assertNeedsStep(Surface surface, Build build, String change, String name)
      throws Exception {
    assertThat(failures(surface, build)).containsExactly(fault(change, name));
    assertThat(failures(surface, build, name)).isEmpty();
  }

  private static String fault(String change, String name) {
    return change + "; no upgrade step names `" + name + "`";
  }

  private static List<String> failures(Surface surface, Build build, String... named)
      throws Exception {
    return failures(compat -> compat.compare(surface), build, named);
  }

  /** Returns the faults of a check, with the changelog's steps and one for each further name. */
  private static List<String> failures(Check check, Build build, String... named) throws Exception {
    var changelog = new StringBuilder("### Upgrade steps\n");
    for (String name : named) {
      changelog.append("- `").append(name).append("` has changed. **Upgrade:** Replace it.\n");
    }
    changelog.append(Files.readString(BUILD.source().resolve("CHANGELOG.md")));
    UpgradeSteps steps = UpgradeSteps.after(RELEASE.version(), changelog.toString());
    var report = new ByteArrayOutputStream();
    boolean passed =
        check.passes(new Compat(RELEASE, build, steps, new PrintStream(report, true, UTF_8)));
    List<String> faults =
        report
            .toString(UTF_8)
            .lines()
            .filter(line -> line.startsWith("  "))
            .map(String::strip)
            .toList();
    assertThat(passed).isEqualTo(faults.isEmpty());
    return faults;
  }
}
