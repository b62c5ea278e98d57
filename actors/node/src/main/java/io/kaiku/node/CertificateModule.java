package io.kaiku.node;

import com.typesafe.config.Config;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.storage.WatchedFile;
import io.kaiku.node.swarm.Authenticator;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Implemented by the protocol module that admits peers by their certificates. A peer needs one if
 * it {@linkplain Membership#usesCertificates uses certificates}.
 *
 * <p><b>Internal.</b> Any release may change or remove this type.
 */
public interface CertificateModule {
  /** Returns whether the section {@code kaiku.trust} names any file. */
  static boolean isConfigured(Config trust) {
    return Stream.of("directory", "certificate-file", "key-file", "ca-file", "policy-file")
        .anyMatch(key -> !trust.getString(key).isEmpty());
  }

  /** Returns the files that the peer rereads together with its member list. */
  List<WatchedFile<?>> files();

  /**
   * Starts the module before the peer has any connection or actor. Blocks.
   *
   * @param members the peers that need no certificate
   * @throws UnusableFileException if the certificate or the stored policy cannot be used
   */
  Authenticator start(Identity identity, PeerConfig config, Set<PeerId> members, Tools tools);

  /**
   * Applies the files as they were last read. The peer calls it every few seconds.
   *
   * @param throwsProblems whether an unusable certificate or policy is thrown instead of logged
   */
  void refresh(Set<PeerId> members, boolean throwsProblems);

  /** Removes the module's metrics after the peer has stopped, or has failed to start. */
  void stop();
}
