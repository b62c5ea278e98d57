package io.kaiku.trust;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigValueFactory;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.trust.core.Credential;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Reads the files that a real {@code openssl} writes, under the names of other issuers. */
@Tag("system")
class TrustFilesTest {
  private static final String EC = "ecparam -name prime256v1 -genkey";

  @TempDir Path directory;

  private void issue(String keyCommand, String names, String crt, String key, String ca)
      throws IOException, InterruptedException {
    String script =
        String.format(
            Locale.ROOT,
            """
            new='openssl req -x509 -days 2 -newkey ec -pkeyopt ec_paramgen_curve:P-384 -nodes'
            $new -subj /CN=root -keyout root.key -out %5$s
            $new -subj /CN=middle -keyout middle.key -out middle.crt -CA %5$s -CAkey root.key
            openssl %1$s > %4$s
            openssl req -new -key %4$s -subj /O=shop | openssl x509 -req -days 1 -CA middle.crt \
              -CAkey middle.key -extfile <(echo '%2$s') -text > %3$s
            cat middle.crt >> %3$s
            sed -i 's/$/\\r/' %5$s
            """,
            keyCommand,
            names,
            crt,
            key,
            ca);
    Process shell =
        new ProcessBuilder("bash", "-euc", script)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .start();
    String output = Bytes.wrap(shell.getInputStream().readAllBytes()).utf8();
    assertThat(shell.waitFor()).as(output).isZero();
  }

  private Credential credential() throws Exception {
    TrustFiles files =
        TrustFiles.read(
                ConfigFactory.load()
                    .getConfig("kaiku.trust")
                    .withValue("directory", ConfigValueFactory.fromAnyRef(directory.toString())))
            .orElseThrow();
    long nowMs = System.currentTimeMillis();
    Identity peer = Identity.ed25519(Bytes.wrap(new byte[32]));
    return Credential.verify(
        Credential.issue(peer, files.certificate(nowMs), "", nowMs),
        files.rules("").authorities(),
        "",
        nowMs);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          genrsa -traditional 2048         | DNS:Billing.shop.svc,DNS:other     | tls.crt    | tls.key      | ca.crt          | billing.shop.svc
          ecparam -name prime256v1 -genkey | DNS:a,URI:spiffe://shop/sa/billing | svid.pem   | svid_key.pem | svid_bundle.pem | spiffe://shop/sa/billing
          genpkey -algorithm ed25519       | IP:127.0.0.1,DNS:billing           | svid.0.pem | svid.0.key   | bundle.0.pem    | billing
          """)
  void theFilesOfOtherIssuersWorkAsTheyAre(
      String keyCommand, String names, String crt, String key, String ca, String service)
      throws Exception {
    issue(keyCommand, "subjectAltName=" + names, crt, key, ca);

    assertThat(credential().service()).isEqualTo(service);
  }

  @Test
  void unusableFilesAreNamedWithTheirProblem() throws Exception {
    assertUnusable("there is no file");
    issue(EC, "keyUsage=digitalSignature", "tls.crt", "tls.key", "ca.crt");
    assertUnusable("names no service");
    issue(EC, "subjectAltName=DNS:billing", "tls.crt", "tls.key", "ca.crt");
    Files.write(directory.resolve("tls.key"), Files.readAllBytes(directory.resolve("root.key")));
    assertUnusable("belongs to another certificate");
    issue("genrsa 1024", "subjectAltName=DNS:billing", "tls.crt", "tls.key", "ca.crt");
    assertUnusable("2,048");
  }

  private void assertUnusable(String problem) {
    assertThatThrownBy(this::credential)
        .isInstanceOf(UnusableFileException.class)
        .hasMessageContainingAll("tls.crt", problem);
  }
}
