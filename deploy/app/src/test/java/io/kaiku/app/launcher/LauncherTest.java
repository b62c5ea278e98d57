package io.kaiku.app.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests {@code deploy/kaiku} in a temporary checkout, with stub scripts in place of the JDK and
 * Maven.
 */
@Tag("system")
class LauncherTest {
  private static final Path LAUNCHER = Path.of("..", "kaiku").toAbsolutePath().normalize();

  @TempDir Path directory;

  private Path checkout;
  private Path tools;
  private Path builds;
  private Path jdk;

  /** The exit code and output of one run of the launcher. */
  private record Result(int exitCode, String out, String err) {}

  @BeforeEach
  void checkOut() throws IOException {
    checkout = directory.resolve("check out");
    Files.createDirectories(checkout.resolve("deploy/app/src/main"));
    Files.copy(LAUNCHER, checkout.resolve("deploy/kaiku"));
    source("pom.xml", "<project/>");
    source("deploy/app/src/main/A.java", "class A {}");
    tools = Files.createDirectories(directory.resolve("tools"));
    provideTools();
    builds = directory.resolve("builds");
    jdk = jdk("newest", 99);
    script(
        tools.resolve("mvn"),
        """
        echo built >> 'BUILDS'
        mkdir -p deploy/app/target/kaiku/lib
        cp deploy/app/src/main/A.java deploy/app/target/kaiku/lib/app.jar
        """
            .replace("BUILDS", builds.toString()));
  }

  @Test
  void buildsOnlyOnFirstUse() throws IOException {
    var first = kaiku("sub", "a topic", "*");
    var second = kaiku("node");

    assertThat(first.err()).contains("building from source");
    assertThat(first.out()).contains("newest", "io.kaiku.app.Main", "<sub><a topic><*>");
    assertThat(second.err()).isEmpty();
    assertThat(second.out()).contains("<node>");
    assertThat(builds).hasContent("built");
  }

  @Test
  void rebuildsOnChangedContentButNotOnANewerTimestamp() throws IOException {
    kaiku("node");
    touch("deploy/app/src/main/A.java");
    kaiku("node");
    assertThat(builds).hasContent("built");

    source("deploy/app/src/main/A.java", "class A { int changed; }");
    touch("deploy/app/src/main/A.java");
    var changed = kaiku("node");

    assertThat(Files.readAllLines(builds)).hasSize(2);
    assertThat(changed.exitCode()).isZero();
  }

  @Test
  void aRebuildDoesNotOverwriteRunningJars() throws IOException {
    var before = kaiku("node").out().replaceAll("(?s).*<-cp><(.*?)/app\\.jar.*", "$1");
    source("deploy/app/src/main/A.java", "class A { int changed; }");
    touch("deploy/app/src/main/A.java");
    kaiku("node");

    assertThat(Path.of(before, "app.jar")).hasContent("class A {}");
  }

  @Test
  void concurrentLaunchersBuildOnce() throws IOException {
    var both = List.of(start(Map.of(), "sub"), start(Map.of(), "pub"));

    assertThat(awaitExit(both.get(0)).out()).contains("<sub>");
    assertThat(awaitExit(both.get(1)).out()).contains("<pub>");
    assertThat(builds).hasContent("built");
  }

  @Test
  void worksThroughASymlinkFromAnyDirectory() throws IOException {
    var link =
        Files.createSymbolicLink(directory.resolve("a link"), checkout.resolve("deploy/kaiku"));

    var process = process(Map.of(), link.toString(), "demo").directory(tools.toFile()).start();

    assertThat(awaitExit(process).out()).contains("<demo>");
  }

  @Test
  void runsThePreviousBuildWithoutMaven() throws IOException {
    kaiku("node");
    source("deploy/app/src/main/A.java", "class A { int changed; }");
    touch("deploy/app/src/main/A.java");
    Files.delete(tools.resolve("mvn"));

    var without = kaiku("node");

    assertThat(without.exitCode()).isZero();
    assertThat(without.err())
        .contains("Maven is needed to build")
        .contains("running the previous build");
  }

  @Test
  void failsWithoutMavenOrAPreviousBuild() throws IOException {
    Files.delete(tools.resolve("mvn"));

    var failed = kaiku("node");

    assertThat(failed.exitCode()).isEqualTo(69);
    assertThat(failed.err()).contains("install Maven 3.8.2 or newer");
  }

  @Test
  void reportsAFailedBuild() throws IOException {
    script(tools.resolve("mvn"), "echo 'no such dependency'; exit 1");

    var failed = kaiku("node");

    assertThat(failed.exitCode()).isEqualTo(69);
    assertThat(failed.out()).isEmpty();
    assertThat(failed.err()).contains("no such dependency").contains("the build failed");
  }

  @Test
  void prefersTheNewestJdk() throws IOException {
    var old = jdk("old", 17);
    var newer = jdk("newer", 98);

    assertThat(kaiku(Map.of("JAVA_HOME", old.toString()), "--print-java").out())
        .doesNotContain(old.toString());
    assertThat(kaiku(Map.of("JAVA_HOME", newer.toString(), "NEWEST", "no"), "--print-java").out())
        .isEqualTo(newer + "/bin/java\n");
    assertThat(kaiku(Map.of("JAVA_HOME", newer.toString()), "--print-java").out())
        .isEqualTo(jdk + "/bin/java\n");
    assertThat(kaiku(Map.of("KAIKU_JAVA_HOME", newer.toString()), "--print-java").out())
        .isEqualTo(newer + "/bin/java\n");
  }

  @Test
  void rejectsAJdkThatIsTooOld() throws IOException {
    var old = jdk("old", 17);

    var failed = kaiku(Map.of("KAIKU_JAVA_HOME", old.toString()), "node");

    assertThat(failed.exitCode()).isEqualTo(69);
    assertThat(failed.err()).contains("is not a JDK 21 or newer; point it at one");
  }

  @Test
  void createsTheAotCacheOncePerJdk() throws IOException {
    trainable(jdk);
    var first = kaiku("node");
    var second = kaiku("node");
    var older = jdk("older", 98);
    trainable(older);
    var other = kaiku(Map.of("KAIKU_JAVA_HOME", older.toString()), "node");

    assertThat(first.err()).contains("creating the AOT cache");
    assertThat(first.out()).contains("<-XX:AOTCache=").contains("<node>").doesNotContain("<train>");
    assertThat(second.err()).isEmpty();
    assertThat(second.out()).isEqualTo(first.out());
    assertThat(other.err()).contains("creating the AOT cache");
    assertThat(cacheOf(other)).isNotEqualTo(cacheOf(first));
  }

  @Test
  void aReleaseCreatesTheAotCacheBesideItsFirstCommand() throws IOException {
    Files.createDirectory(checkout.resolve("lib"));
    source("lib/app.jar", "classes");
    trainable(jdk);
    // The training cannot end before the test lets it.
    Path gate = directory.resolve("gate");
    script(
        tools.resolve("nice"),
        "until [ -e '" + gate + "' ]; do /bin/sleep 0.1; done; shift 2; exec \"$@\"");

    var first = kaiku(Map.of("KAIKU_DATA_DIR", "/data"), "node");
    assertThat(first.out()).contains("<node>").doesNotContain("AOTCache");
    assertThat(first.err()).isEmpty();

    Files.createFile(gate);
    File lib = checkout.resolve("lib").toFile();
    Wait.until(
        "the cache exists", () -> lib.list((parent, name) -> name.endsWith(".aot")).length > 0);
    assertThat(Path.of(kaiku("--print-cache").out().lines().findFirst().orElseThrow()))
        .hasContent("trained");
    assertThat(kaiku("node").out()).contains("<-XX:AOTCache=");
  }

  @Test
  void runsWithoutAnAotCacheIfTrainingFails() throws IOException {
    var first = kaiku("node");
    var second = kaiku("node");

    assertThat(first.out()).contains("<node>").doesNotContain("AOTCache");
    assertThat(second.out()).isEqualTo(first.out());
    assertThat(second.err()).isEmpty();
  }

  @Test
  void skipsTheAotCacheIfTheUserSetsCacheOptions() throws IOException {
    trainable(jdk);
    var result = kaiku(Map.of("KAIKU_JAVA_OPTS", "-Xshare:off"), "node");

    assertThat(result.out()).contains("<-Xshare:off>").doesNotContain("AOTCache");
  }

  @ParameterizedTest
  @CsvSource({
    "node --keeper, KAIKU_JAVA_OPTS, -Xmx256m, true",
    "node --keep orders, KAIKU_JAVA_OPTS, -Xmx2g, true",
    "node, KAIKU_KEEP, orders, true",
    "node, KAIKU_KEEPER, false, false",
    "sub orders, KAIKU_KEEP, orders, false",
    "node --keeper, KAIKU_JAVA_OPTS, -XX:MaxRAMPercentage=10, false",
    "node --keeper, KAIKU_JAVA_OPTS, -XX:MaxRAMPercentage=50, true",
    "node --keeper, KAIKU_JAVA_OPTS, @options, false",
    "node --keeper, _JAVA_OPTIONS, -Xmaxf0.4, false",
    "node --await-group, KAIKU_JAVA_OPTS, -Xmx128m, false",
    "node --border, KAIKU_JAVA_OPTS, -Xmx1g, true",
    "node, KAIKU_BORDER, true, true",
    "node, KAIKU_BORDER, false, false",
    "node --border, KAIKU_JAVA_OPTS, -Xmx128m, false",
    "node --keeper, JAVA_TOOL_OPTIONS, -XX:MaxHeapFreeRatio=40, false"
  })
  void aKeeperOrBorderNodeGetsARoomyHeapUnlessTheUserHasTunedIt(
      String command, String variable, String value, boolean isRoomy) throws IOException {
    assertThat(
            kaiku(Map.of(variable, value), command.split(" "))
                .out()
                .contains("<-XX:MinHeapFreeRatio=80>"))
        .isEqualTo(isRoomy);
  }

  @Test
  void aKeeperInASmallContainerKeepsATightHeap() throws IOException {
    script(
        tools.resolve("cat"),
        "case $1 in /sys/*) echo 536870912 ;; *) exec /bin/cat \"$@\" ;; esac");

    assertThat(kaiku("node", "--keeper").out())
        .contains("<-XX:MinHeapFreeRatio=10>")
        .doesNotContain("G1HeapRegionSize");
  }

  @Test
  void aKeeperInlinesLessUnlessTheUserOverridesThat() throws IOException {
    assertThat(kaiku(Map.of("KAIKU_JAVA_OPTS", "-XX:FreqInlineSize=325"), "node", "--keeper").out())
        .containsSubsequence(
            "<-XX:FreqInlineSize=80>", "<-XX:FreqInlineSize=35>", "<-XX:FreqInlineSize=325>");
    assertThat(kaiku("node").out()).doesNotContain("MaxInlineLevel");
  }

  @Test
  void aBorderNodeInlinesLikeAKeeperButKeepsItsAllocator() throws IOException {
    assertThat(kaiku("node", "--border").out())
        .contains("<-XX:FreqInlineSize=35>", "<-XX:MaxInlineLevel=5>")
        .doesNotContain("lowMemory");
  }

  @Test
  void aSimulationKeepsItsOptionsUnlessTheUserChoosesACollector() throws IOException {
    assertThat(kaiku(Map.of("KAIKU_JAVA_OPTS", "-Xmx20g"), "sim").out())
        .containsSubsequence("<-XX:+UseParallelGC>", "<-XX:+UseCompactObjectHeaders>", "<-Xmx20g>");
    assertThat(kaiku(Map.of("KAIKU_JAVA_OPTS", "-XX:+UseZGC"), "sim").out())
        .contains("<-XX:+UseZGC>")
        .doesNotContain("ParallelGC");
  }

  @Test
  void jdk25NeitherStoresNorLoadsMachineCodeInTheCache() throws IOException {
    var affected = jdk("affected", 25);
    script(
        affected.resolve("bin/java"),
        """
        for option; do
          case $option in -XX:AOTCacheOutput=*) printf '<%s>' "$@" > "${option#*=}" ;; esac
        done
        printf '<%s>' "$@"
        """);

    var run = kaiku(Map.of("KAIKU_JAVA_HOME", affected.toString()), "node");

    var options = "<-XX:+UnlockDiagnosticVMOptions><-XX:-AOTAdapterCaching>";
    assertThat(run.out()).contains(options);
    assertThat(Files.readString(Path.of(cacheOf(run)))).as("training run").contains(options);
  }

  @Test
  void withoutFlockTheLockOfAKilledLauncherIsReleased() throws IOException {
    Files.deleteIfExists(tools.resolve("flock"));
    var maven = Files.readString(tools.resolve("mvn"));
    script(tools.resolve("mvn"), "echo started; exec sleep 60");
    var killed = start(Map.of(), "node");
    assertThat(killed.errorReader(StandardCharsets.UTF_8).lines().anyMatch("started"::equals))
        .isTrue();
    var children = killed.descendants().toList();
    killed.destroyForcibly().onExit().join();
    children.forEach(ProcessHandle::destroyForcibly);
    Files.writeString(tools.resolve("mvn"), maven);
    assertThat(lockDirectory()).exists();

    var next = start(Map.of(), "node");

    assertThat(next.onExit()).succeedsWithin(Duration.ofSeconds(60));
    assertThat(awaitExit(next).out()).contains("<node>");
    assertThat(lockDirectory()).doesNotExist();
  }

  @Test
  void withoutFlockALockWithoutAHolderIsReleased() throws IOException {
    Files.deleteIfExists(tools.resolve("flock"));
    Files.createDirectories(lockDirectory());

    var launcher = start(Map.of(), "node");

    assertThat(launcher.onExit()).succeedsWithin(Duration.ofSeconds(60));
    assertThat(awaitExit(launcher).out()).contains("<node>");
  }

  @Test
  void withoutFlockAFailedCommandReleasesTheLock() throws IOException {
    Files.deleteIfExists(tools.resolve("flock"));
    script(tools.resolve("cp"), "case $1 in -Rp) echo 'disk full' >&2; exit 1 ;; esac");

    var failed = kaiku("node");

    assertThat(failed.err()).endsWith("disk full\n");
    assertThat(lockDirectory()).doesNotExist();
  }

  @Test
  void withoutFlockALiveHolderIsAwaitedWithAMessage() throws IOException {
    Files.deleteIfExists(tools.resolve("flock"));
    var holder =
        Files.createFile(
            Files.createDirectories(lockDirectory())
                .resolve(Long.toString(ProcessHandle.current().pid())));

    var launcher = start(Map.of(), "node");

    assertThat(launcher.errorReader(StandardCharsets.UTF_8).readLine())
        .contains("waiting for another launcher", "kaiku.lock.held");
    assertThat(builds).doesNotExist();
    Files.delete(holder);
    assertThat(awaitExit(launcher).out()).contains("<node>");
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  void theCLocaleBecomesUtf8AndOtherLocalesStay() throws IOException {
    script(jdk.resolve("bin/java"), "printf '<%s>' \"$LC_ALL\"");

    assertThat(kaiku(Map.of("LC_ALL", "C"), "node").out()).isEqualTo("<C.UTF-8>");
    assertThat(kaiku(Map.of("LC_ALL", "xx_XX.UTF-8"), "node").out()).isEqualTo("<C.UTF-8>");
    assertThat(kaiku(Map.of("LC_ALL", "fi_FI"), "node").out()).isEqualTo("<fi_FI>");
  }

  private Path lockDirectory() {
    return checkout.resolve("deploy/app/target/kaiku.lock.held");
  }

  private static String cacheOf(Result result) {
    return result.out().replaceAll("(?s).*<-XX:AOTCache=([^>]*)>.*", "$1");
  }

  /** Makes a stub JDK write the file that {@code -XX:AOTCacheOutput} names. */
  private static void trainable(Path home) throws IOException {
    var java = home.resolve("bin/java");
    script(
        java,
        """
        for option; do
          case $option in -XX:AOTCacheOutput=*) echo "trained${KAIKU_DATA_DIR:-}" > "${option#*=}" ;; esac
        done
        """
            + Files.readString(java).replaceFirst("#!/bin/sh\n", ""));
  }

  private Result kaiku(String... arguments) throws IOException {
    return kaiku(Map.of(), arguments);
  }

  private Result kaiku(Map<String, String> environment, String... arguments) throws IOException {
    return awaitExit(start(environment, arguments));
  }

  private Process start(Map<String, String> environment, String... arguments) throws IOException {
    var command = new ArrayList<>(List.of(checkout.resolve("deploy/kaiku").toString()));
    command.addAll(List.of(arguments));
    return process(environment, command.toArray(String[]::new)).start();
  }

  /** Prepares a launcher process. The newest JDK is on its PATH unless NEWEST is set. */
  private ProcessBuilder process(Map<String, String> environment, String... command) {
    var builder = new ProcessBuilder(command);
    var variables = builder.environment();
    variables.keySet().removeIf(name -> name.startsWith("KAIKU_") || name.equals("JAVA_HOME"));
    variables.put("HOME", directory.toString());
    var newest = environment.containsKey("NEWEST") ? "" : ":" + jdk.resolve("bin");
    variables.put("PATH", tools + newest);
    variables.putAll(environment);
    return builder;
  }

  private static Result awaitExit(Process process) throws IOException {
    var out = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    var err = new String(process.getErrorStream().readAllBytes(), StandardCharsets.UTF_8);
    try {
      assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
    return new Result(process.exitValue(), out, err);
  }

  private Path jdk(String name, int version) throws IOException {
    var home = Files.createDirectories(directory.resolve("jdks").resolve(name)).toRealPath();
    Files.createDirectories(home.resolve("bin"));
    Files.writeString(home.resolve("release"), "JAVA_VERSION=\"" + version + ".0.1\"\n");
    script(home.resolve("bin/java"), "echo " + name + "; printf '<%s>' \"$@\"\n");
    return home;
  }

  /** Provides the standard Unix tools on the PATH, but neither Java nor Maven. */
  private void provideTools() throws IOException {
    var names =
        ("bash cat cksum cp cut dirname env find flock mkdir mv readlink rm rmdir sed sleep sort"
                + " touch")
            .split(" ");
    for (var name : names) {
      for (var bin : List.of("/usr/bin", "/bin")) {
        var tool = Path.of(bin, name);
        if (Files.exists(tool)) {
          script(tools.resolve(name), "exec " + tool + " \"$@\"");
        }
      }
    }
  }

  private void source(String name, String content) throws IOException {
    Files.writeString(checkout.resolve(name), content);
  }

  /** Makes a source file newer than any build output. */
  private void touch(String name) throws IOException {
    Files.setLastModifiedTime(
        checkout.resolve(name), FileTime.from(Instant.now().plusSeconds(3_600)));
  }

  private static void script(Path file, String body) throws IOException {
    Files.writeString(file, "#!/bin/sh\n" + body);
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
  }
}
