package io.kaiku.node;

import com.typesafe.config.Config;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.storage.WatchedFile;
import io.kaiku.node.swarm.Authenticator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Implemented by the protocol module that admits peers by their certificates. A peer needs one if
 * it {@linkplain Membership#usesCertificates uses certificates}.
 *
 * <p><b>Internal.</b> Any release may change or remove this type.
 */
public interface CertificateModule {
  /** The environment variable with a ticket. */
  String TICKET_VARIABLE = "KAIKU_TICKET";

  /** The value of {@code kaiku.trust.ticket} with which a peer ignores that variable. */
  String NO_TICKET = "off";

  /**
   * Returns whether the section {@code kaiku.trust} or the environment gives a peer a certificate.
   */
  static boolean isConfigured(Config trust) {
    return namesCertificates(trust)
        || !List.of("", NO_TICKET).contains(trust.getString("ticket"))
        || Stream.of("ticket-file", "policy-file").anyMatch(key -> !trust.getString(key).isEmpty())
        || ticketInEnvironment(trust).isPresent();
  }

  /** Returns whether the section names the file of a certificate or a key. */
  static boolean namesCertificates(Config trust) {
    return Stream.of("directory", "certificate-file", "key-file", "ca-file")
        .anyMatch(key -> !trust.getString(key).isEmpty());
  }

  /**
   * Returns the value of {@link #TICKET_VARIABLE}, unless the section overrides it. An empty value
   * counts, so that a secret which failed to load does not leave the peer open.
   */
  static Optional<String> ticketInEnvironment(Config trust) {
    return trust.getString("ticket").isEmpty() && !namesCertificates(trust)
        ? Optional.ofNullable(System.getenv(TICKET_VARIABLE))
        : Optional.empty();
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
