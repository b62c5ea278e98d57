package io.kaiku.architecture.access;

import com.typesafe.config.ConfigUtil;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.trust.CertificateAuthority;
import io.kaiku.trust.ServiceCertificate;
import io.kaiku.trust.core.SignedPolicy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Gives the owner of a site a certificate and a policy instead of lists. */
final class SitePolicy {
  private SitePolicy() {}

  /** Writes the files, and returns the settings that name them. */
  static String settingsOf(Site site, List<String> members) throws IOException {
    long nowMs = System.currentTimeMillis();
    var ca = CertificateAuthority.create(nowMs, nowMs + 86_400_000);
    ServiceCertificate owner = ca.issue("admin", List.of(), nowMs, Long.MAX_VALUE);
    Path files = site.directory;
    Files.writeString(files.resolve("ca.crt"), ServiceCertificate.toPem(ca.root().chain()));
    Files.writeString(files.resolve("tls.crt"), ServiceCertificate.toPem(owner.chain()));
    Files.writeString(files.resolve("tls.key"), owner.keyPem());
    try {
      Policy policy = Policy.parse(Bytes.utf8(textOf(site)));
      String signed = SignedPolicy.open(SignedPolicy.sign(policy, owner, "", nowMs)).toPem();
      return setting("trust.directory", files)
          + setting("trust.policy-file", Files.writeString(files.resolve("signed"), signed))
          + setting("node.members-file", Files.write(files.resolve("members"), members));
    } catch (MalformedException e) {
      throw new AssertionError(e);
    }
  }

  private static String textOf(Site site) {
    var text =
        new StringBuilder(
            """
            admin may keep *
            * may subscribe marker-*
            @members may subscribe marker-*, kaiku.overlay
            """);
    text.append("admin, ")
        .append(String.join(", ", site.listed))
        .append(" may publish, consume, manage, call, serve * as *\n");
    for (Route route : Route.values()) {
      String others =
          switch (route.role) {
            case PUBLISHERS -> "consume, manage, call, serve %s as *";
            case SUBSCRIBERS -> "publish, call, serve %s";
            case MEMBERS -> "publish, consume %s as other";
            case CALLERS -> "publish, subscribe, serve %s";
            case SERVERS -> "publish, subscribe, call %s";
          };
      text.append("@members may ").append(others.replace("%s", route.target())).append('\n');
    }
    return text.toString();
  }

  private static String setting(String key, Path path) {
    return "kaiku." + key + " = " + ConfigUtil.quoteString(path.toString()) + "\n";
  }
}
