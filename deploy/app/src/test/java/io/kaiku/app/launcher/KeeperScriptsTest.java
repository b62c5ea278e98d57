package io.kaiku.app.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the scripts that install keepers, with stubs in place of kubectl and kaiku. */
@Tag("system")
class KeeperScriptsTest {
  /** Keeps each resource in a file, and fails at the call with the number $FAILING_CALL. */
  private static final String KUBECTL =
      """
      cd "$STATE"
      echo >> calls
      [[ $(wc -l < calls) -ne $FAILING_CALL ]] || exit 9
      case "$1 $2" in
        'get configmap') [[ ! -e founding ]] || echo pending ;;
        get*) [[ ! -e $2 ]] || echo "$2" ;;
        'create configmap') [[ ! -e configmap ]] && cp "${4#*=}" configmap && touch founding ;;
        'create secret') cp -r "${5#*=}" secret ;;
        'delete configmap') rm -f configmap founding ;;
        apply*) touch statefulset ;;
        exec*) touch founded ;;
        patch*) rm founding ;;
      esac
      """;

  private static final String KAIKU =
      """
      if [[ $1 = key ]]; then echo "peer$$" | tee "$3"; else echo founded >> "$STATE/founded"; fi
      """;

  @TempDir Path state;
  @TempDir Path tools;

  @BeforeEach
  void installStubs() throws IOException {
    install("kubectl", KUBECTL);
    install("kaiku", KAIKU);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10})
  void anInterruptedInstallationOnKubernetesContinues(int failingCall) throws Exception {
    assertThat(startKeepers(failingCall)).isEqualTo(9);

    assertThat(startKeepers(0)).isZero();

    String key = Files.readString(state.resolve("secret/kaiku-keeper-0.key")).strip();
    assertThat(state.resolve("configmap")).content().contains("order = topic", key);
    assertThat(state.resolve("founded")).exists();
    assertThat(state.resolve("founding")).doesNotExist();
  }

  @ParameterizedTest
  @CsvSource({"secret, 0", "statefulset, 1"})
  void existingKeepersOnKubernetesKeepTheirManifest(String other, int exitCode) throws Exception {
    Files.writeString(state.resolve("configmap"), "of release 1.0");
    Files.createFile(state.resolve(other));

    assertThat(startKeepers(0)).isEqualTo(exitCode);

    assertThat(state.resolve("configmap")).hasContent("of release 1.0");
    assertThat(state.resolve("founded")).doesNotExist();
  }

  @Test
  void theJobOfComposeFoundsAGroupOnce() throws Exception {
    runComposeJob();
    runComposeJob();

    assertThat(state.resolve("manifest.conf")).content().contains("order = topic");
    assertThat(state.resolve("founded")).hasContent("founded");
  }

  @Test
  void existingKeepersOfComposeKeepTheirManifest() throws Exception {
    Files.writeString(state.resolve("manifest.conf"), "of release 1.0");

    runComposeJob();

    assertThat(state.resolve("manifest.conf")).hasContent("of release 1.0");
    assertThat(state.resolve("founded")).doesNotExist();
  }

  private int startKeepers(int failingCall) throws Exception {
    return run(failingCall, "../kubernetes/start-keepers");
  }

  private void runComposeJob() throws Exception {
    assertThat(
            run(0, "../images/kaiku-keepers", "--found", "data", state.toString(), "eu=a", "us=b"))
        .isZero();
  }

  private int run(int failingCall, String... command) throws Exception {
    var program = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT);
    program.environment().merge("PATH", tools.toString(), (rest, first) -> first + ":" + rest);
    program.environment().put("STATE", state.toString());
    program.environment().put("FAILING_CALL", Integer.toString(failingCall));
    return program.start().waitFor();
  }

  private void install(String name, String script) throws IOException {
    Path file = Files.writeString(tools.resolve(name), "#!/usr/bin/env bash\n" + script);
    assertThat(file.toFile().setExecutable(true)).isTrue();
  }
}
