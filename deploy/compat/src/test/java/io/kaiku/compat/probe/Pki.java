package io.kaiku.compat.probe;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.Jvm;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** The directory of a CA, as the {@code kaiku} command on a class path manages it. */
public record Pki(String classPath, Path directory) {

  /** Creates the CA, the administrator and the given services. */
  public void create(String... services) throws IOException, InterruptedException {
    run(List.of("ca", "new", directory.toString()), services);
  }

  public void issue(String... services) throws IOException, InterruptedException {
    run(List.of("ca", "issue", directory.toString()), services);
  }

  /** Replaces the signed policy. */
  public void sign(String policy) throws IOException, InterruptedException {
    Path text = Files.writeString(directory.resolve("policy.txt"), policy);
    run(
        List.of("policy", "sign", text.toString(), signedPolicy()),
        "--service-certificates",
        directory.resolve("admin").toString());
  }

  /** Returns the settings of a service that has no policy file. */
  public String settingsOf(String service) {
    return "kaiku.trust.directory = "
        + ConfigUtil.quoteString(directory.resolve(service).toString())
        + "\n";
  }

  public String settingsWithPolicyOf(String service) {
    return settingsOf(service)
        + "kaiku.trust.policy-file = "
        + ConfigUtil.quoteString(signedPolicy())
        + "\n";
  }

  private String signedPolicy() {
    return directory.resolve("policy.pem").toString();
  }

  private void run(List<String> subcommand, String... arguments)
      throws IOException, InterruptedException {
    List<String> command = Jvm.command(Jvm.shortLived("-cp", classPath));
    command.add("io.kaiku.app.Main");
    command.addAll(subcommand);
    command.addAll(List.of(arguments));
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    if (process.waitFor() != 0) {
      throw new IOException("kaiku " + String.join(" ", subcommand) + " failed: " + output);
    }
  }
}
