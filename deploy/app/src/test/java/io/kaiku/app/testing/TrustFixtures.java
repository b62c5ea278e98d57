package io.kaiku.app.testing;

import com.typesafe.config.ConfigFactory;
import io.kaiku.app.trust.CaDirectory;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.trust.TrustFiles;
import io.kaiku.trust.core.SignedPolicy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/** Does the work of {@code kaiku ca new} and {@code kaiku policy sign} without a process. */
public final class TrustFixtures {
  private TrustFixtures() {}

  /** Creates a CA, and returns the directory of its service {@code admin}. */
  public static Path createAdministrator(Path directory) {
    var authority = new CaDirectory(directory);
    authority.create();
    authority.issue("admin", List.of(), Duration.ofDays(90));
    return directory.resolve("admin");
  }

  /** Returns a signed policy in PEM. */
  public static String sign(String text, Path administrator) throws MalformedException {
    var trust =
        ConfigFactory.parseMap(Map.of("directory", administrator.toString()))
            .withFallback(ConfigFactory.defaultReference().getConfig("kaiku.trust"));
    long nowMs = System.currentTimeMillis();
    var signer = TrustFiles.read(trust).orElseThrow().certificate(nowMs);
    return SignedPolicy.open(SignedPolicy.sign(Policy.parse(Bytes.utf8(text)), signer, "", nowMs))
        .toPem();
  }
}
