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
      if [[ $1 = auth ]]; then [[ -e no-roles ]] && echo no || echo yes; exit; fi
      echo >> calls
      [[ $(wc -l < calls) -ne $FAILING_CALL ]] || exit 9
      case $* in
        'get configmap kaiku-founding'*) [[ ! -e permit ]] || echo permit ;;
        get*) [[ ! -e ${2%/*} ]] || echo "$2" ;;
        'create configmap kaiku-founding'*) [[ ! -e permit ]] && touch permit ;;
        'create configmap'*) [[ ! -e configmap ]] && cp "${4#*=}" configmap ;;
        'create secret'*) cp -r "${5#*=}" secret ;;
        'delete configmap kaiku-founding') rm permit ;;
        'delete configmap'*) rm configmap ;;
        'apply -f -') cat > role ;;
        apply*) touch statefulset ;;
        exec*) touch founded ;;
      esac
      """;

  private static final String KAIKU =
      """
      if [[ $1 = key ]]; then echo "peer$$" | tee "$3"; else echo founded >> "$STATE/founded"; fi
      """;

  private static final String CREATE_IDENTITIES = "../kubernetes/create-identities";

  @TempDir Path state;
  @TempDir Path tools;

  @BeforeEach
  void installStubs() throws IOException {
    install("kubectl", KUBECTL);
    install("kaiku", KAIKU);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13})
  void anInterruptedInstallationOnKubernetesContinues(int failingCall) throws Exception {
    assertThat(startKeepers(failingCall)).isEqualTo(9);

    assertThat(startKeepers(0)).isZero();

    String key = Files.readString(state.resolve("secret/kaiku-keeper-0.key")).strip();
    assertThat(state.resolve("configmap")).content().contains(key);
    assertThat(state.resolve("founded")).exists();
    assertThat(state.resolve("role")).exists();
    assertThat(state.resolve("permit")).doesNotExist();
  }

  @Test
  void keepersOnKubernetesThatHaveLostEverythingButTheirIdentitiesFoundNoGroup() throws Exception {
    assertThat(startKeepers(0)).isZero();
    Files.delete(state.resolve("founded"));
    Files.delete(state.resolve("statefulset"));

    assertThat(startKeepers(0)).isZero();

    assertThat(state.resolve("founded")).doesNotExist();
  }

  @Test
  void aUserWhoMayNotGrantRolesCanStartKeepers() throws Exception {
    Files.createFile(state.resolve("no-roles"));

    assertThat(startKeepers(0)).isZero();

    assertThat(tools.resolve("stderr")).content().contains("you may not grant roles");
    assertThat(state.resolve("role")).doesNotExist();
    assertThat(state.resolve("founded")).exists();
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
  void theGroupOfASiteIsListedInItsDataCentre() throws Exception {
    assertThat(run(0, CREATE_IDENTITIES, "--site", "us", "keepers")).isZero();

    assertThat(Files.readAllLines(state.resolve("configmap")))
        .filteredOn(line -> line.contains(".keepers."))
        .hasSize(3)
        .allMatch(line -> line.contains(".keepers.us "));
    assertThat(state.resolve("permit")).exists();
  }

  @Test
  void theLoneKeeperOfASiteGetsNoPermit() throws Exception {
    assertThat(run(0, CREATE_IDENTITIES, "--site", "us", "--lone", "keepers")).isZero();

    assertThat(state.resolve("configmap"))
        .content()
        .containsOnlyOnce(".keepers.")
        .contains(".keepers.us ", "kaiku-keeper-0");
    assertThat(state.resolve("permit")).doesNotExist();
    assertThat(state.resolve("role")).doesNotExist();
  }

  @ParameterizedTest
  @ValueSource(strings = {"--lone", "--site", "--site --lone", "--site a=b"})
  void identitiesWithoutAValidSiteAreRefused(String arguments) throws Exception {
    assertThat(run(0, (CREATE_IDENTITIES + " " + arguments).split(" "))).isEqualTo(2);

    assertThat(tools.resolve("stderr")).content().contains("--site");
    assertThat(state).isEmptyDirectory();
  }

  @Test
  void theJobOfComposeFoundsAGroupOnce() throws Exception {
    runComposeJob();
    runComposeJob();

    assertThat(state.resolve("manifest.conf")).content().contains("topic.keepers");
    assertThat(state.resolve("founded")).hasContent("founded");
  }

  @Test
  void theJobOfComposeFoundsNoGroupWithRestoredKeys() throws Exception {
    runComposeJob();
    Files.delete(state.resolve("manifest.conf"));

    runComposeJob();

    assertThat(tools.resolve("stderr")).content().contains("no group is founded");
    assertThat(state.resolve("manifest.conf")).exists();
    assertThat(state.resolve("founded")).hasContent("founded");
  }

  @Test
  void anInterruptedJobOfComposeContinues() throws Exception {
    install("kaiku", "[[ $1 = key ]] || exit 1\n" + KAIKU);
    assertThat(tryComposeJob()).isOne();
    install("kaiku", KAIKU);

    runComposeJob();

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
    assertThat(tryComposeJob()).isZero();
  }

  private int tryComposeJob() throws Exception {
    return run(0, "../images/kaiku-keepers", "--found", "data", state.toString(), "eu=a", "us=b");
  }

  private int run(int failingCall, String... command) throws Exception {
    var program = new ProcessBuilder(command).redirectError(tools.resolve("stderr").toFile());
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
