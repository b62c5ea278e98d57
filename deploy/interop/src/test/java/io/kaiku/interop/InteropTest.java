package io.kaiku.interop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;

/** Runs the interop matrix as JUnit tests, in the Maven profile {@code interop}. */
class InteropTest {
  @BeforeAll
  static void buildPeers() throws IOException, InterruptedException {
    var build =
        new ProcessBuilder(Interop.deploy().resolve("interop/build").toString())
            .inheritIO()
            .start();

    assertThat(build.waitFor()).as("exit code of deploy/interop/build").isZero();
  }

  @TestFactory
  Stream<DynamicTest> matrix() {
    return Interop.cases(Interop.LANGUAGES, Interop.MESSAGES).stream()
        .map(
            next ->
                DynamicTest.dynamicTest(
                    next.peer() + " " + next.direction() + " " + next.name(),
                    () -> {
                      var row = next.execute();
                      assumeTrue(row.skipped() == null, row.skipped());
                      assertThat(row.error()).isNull();
                    }));
  }
}
