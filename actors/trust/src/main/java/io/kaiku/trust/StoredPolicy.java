package io.kaiku.trust;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.node.storage.DataDirectoryFormat;
import io.kaiku.node.storage.WatchedFile;
import io.kaiku.trust.core.SignedPolicy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The copy of the policy in a peer's data directory. It is a file of its own, because the
 * directory's database writes in the background, and a crash must not bring an older policy back.
 */
final class StoredPolicy {
  private static final Logger LOG = LoggerFactory.getLogger(StoredPolicy.class);
  private static final String FILE = "policy.pem";

  private final Optional<Path> directory;
  private volatile long savedVersion;
  private long failedVersion;

  StoredPolicy(Optional<Path> directory) {
    this.directory = directory;
  }

  /** Returns the stored policy, or null. A damaged one fails the start. */
  @Nullable SignedPolicy read(String network) {
    Optional<Path> file = directory.map(path -> path.resolve(FILE)).filter(Files::exists);
    if (file.isEmpty()) {
      return null;
    }
    SignedPolicy stored =
        new WatchedFile<>(
                DataDirectoryFormat.SETTING,
                file.get(),
                content -> {
                  SignedPolicy policy = SignedPolicy.parsePem(content);
                  if (!policy.network().equals(network)) {
                    throw new MalformedException("it is the policy of another network");
                  }
                  return policy;
                },
                "delete it, so that the peer takes the policy of the first peer that it meets")
            .value();
    savedVersion = stored.version();
    return stored;
  }

  /** Replaces the file atomically, unless it is current. After a failure, the next call retries. */
  void save(@Nullable SignedPolicy policy) {
    if (policy == null || policy.version() == savedVersion) {
      return;
    }
    if (directory.isEmpty()) {
      savedVersion = policy.version();
      return;
    }
    try {
      SafeFiles.replace(directory.get().resolve(FILE), policy.toPem(), true);
      savedVersion = policy.version();
    } catch (IOException e) {
      if (failedVersion != policy.version()) {
        failedVersion = policy.version();
        LOG.error(
            "{} is in effect but cannot be stored, so a restart could begin with an older one: {}",
            policy,
            e.toString());
      }
    }
  }

  /** Returns the latest version that needs no further saving, or 0. Any thread may call it. */
  long version() {
    return savedVersion;
  }
}
