package io.kaiku.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.spi.ILoggingEvent;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.harness.CapturedLog;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.storage.WatchedFile;
import io.kaiku.simkit.SimPeer;
import io.kaiku.trust.CertificateAuthority;
import io.kaiku.trust.ServiceCertificate;
import io.kaiku.trust.TrustFiles;
import io.kaiku.trust.TrustModule;
import io.kaiku.trust.core.SignedPolicy;
import io.kaiku.wire.pnet.NetworkKey;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Damages each file that a setting of {@code kaiku.node} or {@code kaiku.trust} names. */
@Isolated("It reconfigures a shared logger")
class ReloadedFilesTest {
  private static Map<String, String> contents;

  @TempDir private Path directory;
  private List<WatchedFile<?>> certificateFiles;

  @AutoClose
  private final CapturedLog log = new CapturedLog(Level.INFO, WatchedFile.class.getName());

  static List<String> settings() {
    return ConfigFactory.defaultReference().getConfig("kaiku").entrySet().stream()
        .map(Map.Entry::getKey)
        .filter(key -> key.matches("(node|trust)\\..*-file"))
        .filter(key -> !key.equals("trust.ticket-file")) // It is read only at the start.
        .sorted()
        .toList();
  }

  @BeforeAll
  static void createContents() throws Exception {
    long nowMs = System.currentTimeMillis();
    var ca = CertificateAuthority.create(nowMs, nowMs + 86_400_000);
    ServiceCertificate admin = ca.issue("admin", List.of(), nowMs, nowMs + 86_400_000);
    Bytes policy = SignedPolicy.sign(Policy.parse(Bytes.utf8("a may call b")), admin, "", nowMs);
    contents =
        Map.of(
            "node.network-key-file", NetworkKey.generate(new Random(1)).encoded(),
            "node.members-file", SimPeer.numbered(1).toString(),
            "trust.certificate-file", ServiceCertificate.toPem(admin.chain()),
            "trust.key-file", admin.keyPem(),
            "trust.ca-file", ServiceCertificate.toPem(ca.root().chain()),
            "trust.policy-file", SignedPolicy.open(policy).toPem());
    assertThat(contents).containsOnlyKeys(settings());
  }

  @BeforeEach
  void writeFiles() throws IOException {
    for (var file : contents.entrySet()) {
      Files.writeString(directory.resolve(file.getKey()), file.getValue());
    }
  }

  @ParameterizedTest
  @MethodSource("settings")
  void eachProblemIsLoggedOnceInTheWordsOfTheStart(String setting) throws IOException {
    Membership running = start();
    certificateFiles = readCertificateFiles();
    Path file = directory.resolve(setting);
    for (int round = 0; round < 2; round++) {
      Files.writeString(file, "damaged");
      assertPollsLog(running, file, catchThrowable(this::start).getMessage());
      Files.delete(file);
      assertPollsLog(running, file, catchThrowable(this::start).getMessage());
      Files.writeString(file, contents.get(setting));
      assertPollsLog(running, file, "reloaded");
    }
  }

  @ParameterizedTest
  @MethodSource("settings")
  void aReloadAppliesAllOtherFiles(String setting) throws IOException {
    Membership running = start();
    certificateFiles = readCertificateFiles();
    Files.writeString(directory.resolve(setting), "damaged");

    assertThatThrownBy(() -> running.reload(certificateFiles))
        .hasMessage(catchThrowable(this::start).getMessage());
    assertThat(log.events())
        .extracting(ILoggingEvent::getFormattedMessage)
        .hasSameElementsAs(
            settings().stream()
                .filter(other -> !other.equals(setting))
                .map(other -> "reloaded " + directory.resolve(other))
                .toList());
  }

  private void assertPollsLog(Membership running, Path file, String message) {
    log.clear();
    for (int i = 0; i < 4; i++) {
      var unused = running.poll(certificateFiles);
    }
    assertThat(log.events()).singleElement().asString().contains(message, file.toString());
  }

  private Membership start() {
    var unused = readCertificateFiles();
    return Membership.read(config());
  }

  private List<WatchedFile<?>> readCertificateFiles() {
    return new TrustModule(TrustFiles.read(config().getConfig("kaiku.trust")).orElseThrow())
        .files();
  }

  private Config config() {
    Map<String, String> paths =
        contents.keySet().stream()
            .collect(Collectors.toMap(key -> key, key -> directory.resolve(key).toString()));
    return ConfigFactory.parseMap(paths)
        .atKey("kaiku")
        .withFallback(ConfigFactory.defaultReference());
  }
}
