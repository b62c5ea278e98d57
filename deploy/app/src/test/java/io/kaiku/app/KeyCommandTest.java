package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Tag("system")
class KeyCommandTest {
  @TempDir Path directory;

  @ParameterizedTest
  @CsvSource({"ed25519, 12D3KooW", "secp256k1, 16Uiu2HA", "ecdsa, Qm", "rsa, Qm"})
  void createsAndShowsAKey(String type, String prefix) throws IOException {
    var file = directory.resolve("k").toString();

    var created = KaikuProcess.run("key", "new", file, "--type", type, "--json");
    var shown = KaikuProcess.run("key", "show", file, "--json");

    assertThat(created.exitCode()).isZero();
    assertThat(created.lines()).hasSize(1).isEqualTo(shown.lines());
    var key = created.event("key");
    assertThat(key.path("peerId").asText()).startsWith(prefix);
    assertThat(key.path("cid").asText()).startsWith("b");
    assertThat(key.path("type").asText()).isEqualTo(type);
    assertThat(key.path("file").asText()).isEqualTo(file);
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(Path.of(file))))
        .isEqualTo("rw-------");
  }

  @Test
  void createsAnOwnerOnlyNetworkKeyAndNeverOverwritesIt() throws IOException {
    var file = directory.resolve("swarm.key");

    var created = KaikuProcess.run("key", "network", file.toString(), "--json");
    var text = Files.readString(file);
    var rejected = KaikuProcess.run("key", "network", file.toString());

    assertThat(created.event("networkKey").path("file").asText()).isEqualTo(file.toString());
    assertThat(text).matches("/key/swarm/psk/1.0.0/\n/base16/\n[0-9a-f]{64}\n");
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
        .isEqualTo("rw-------");
    assertThat(rejected.stderr()).contains(file + " already exists; choose another name");
    assertThat(file).hasContent(text);
  }

  @Test
  void doesNotOverwriteAnExistingFile() throws IOException {
    var file = Files.writeString(directory.resolve("k"), "mine");

    var rejected = KaikuProcess.run("key", "new", file.toString());

    assertThat(rejected.exitCode()).isEqualTo(1);
    assertThat(rejected.stderr()).contains(file + " already exists; choose another name");
    assertThat(file).hasContent("mine");
  }

  @Test
  void anEncryptedKeyNeedsItsPassword() throws IOException {
    var file = directory.resolve("k").toString();
    var password = Files.writeString(directory.resolve("password"), "correct horse\n").toString();
    var wrong = Files.writeString(directory.resolve("wrong"), "battery\n").toString();

    var created = KaikuProcess.run("key", "new", file, "--password-file", password);
    var shown = KaikuProcess.run("key", "show", file, "--password-file", password);
    var without = KaikuProcess.run("key", "show", file);
    var with = KaikuProcess.run("key", "show", file, "--password-file", wrong);

    assertThat(created.exitCode()).isZero();
    assertThat(shown.lines()).isEqualTo(created.lines());
    assertThat(without.exitCode()).isEqualTo(3);
    assertThat(without.stderr()).contains("is encrypted; give its password");
    assertThat(with.exitCode()).isEqualTo(3);
    assertThat(with.stderr()).contains("(--key)");
  }

  @Test
  void rejectsAnUnknownKeyType() {
    var rejected =
        KaikuProcess.run("key", "new", directory.resolve("k").toString(), "--type", "dsa");

    assertThat(rejected.exitCode()).isEqualTo(2);
    assertThat(rejected.stderr()).contains("use --type ed25519, secp256k1, ecdsa or rsa");
    assertThat(directory).isEmptyDirectory();
  }
}
