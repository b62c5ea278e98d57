package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.Output;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import javax.net.ssl.HttpsURLConnection;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/**
 * Deletes a Kubernetes resource. The chart's job deletes its permit to found a group with this
 * command, because the image has no other HTTPS client.
 */
@Command(name = "kubernetes-delete", hidden = true, description = "Delete a Kubernetes resource.")
public final class KubernetesDeleteCommand implements Callable<Integer> {
  private static final int TIMEOUT_MS = 30_000;
  private static final int MAX_REASON_BYTES = 1024;

  @Parameters(index = "0", paramLabel = "URL", description = "The resource at the API server.")
  private URI resource = URI.create("");

  @Parameters(
      index = "1",
      paramLabel = "DIR",
      description = "The directory with the token of a service account, and the cluster's ca.crt.")
  private Path account = Path.of("");

  @Override
  public Integer call() {
    if (!"https".equals(resource.getScheme())) {
      throw new CommandException(
          ExitCode.USAGE, "the token is sent only to an https URL, not to " + resource);
    }
    try {
      delete();
      return ExitCode.OK;
    } catch (IOException e) {
      throw new CommandException(ExitCode.FAILED, "cannot delete " + resource + ": " + e, e);
    }
  }

  private void delete() throws IOException {
    var connection = (HttpsURLConnection) resource.toURL().openConnection();
    connection.setSSLSocketFactory(
        AdminCaOptions.trusting(account.resolve("ca.crt")).getSocketFactory());
    connection.setConnectTimeout(TIMEOUT_MS);
    connection.setReadTimeout(TIMEOUT_MS);
    connection.setInstanceFollowRedirects(false);
    connection.setRequestMethod("DELETE");
    connection.setRequestProperty("Accept", "application/json");
    connection.setRequestProperty(
        "Authorization", "Bearer " + Files.readString(account.resolve("token")).strip());
    int status = connection.getResponseCode();
    if (status / 100 != 2) {
      try (InputStream body = connection.getErrorStream()) {
        String reason = body == null ? "" : new String(body.readNBytes(MAX_REASON_BYTES), UTF_8);
        throw new CommandException(
            ExitCode.FAILED,
            "the API server has refused to delete "
                + resource
                + ", with status "
                + status
                + ": "
                + Output.escapeLine(reason.strip()));
      }
    }
  }
}
