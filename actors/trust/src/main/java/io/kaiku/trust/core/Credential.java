package io.kaiku.trust.core;

import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.record.SignedEnvelope;
import io.kaiku.kernel.x509.CertificateFiles;
import io.kaiku.trust.proto.StatementMessage;
import java.math.BigInteger;
import java.security.cert.X509Certificate;
import org.jspecify.annotations.Nullable;

/**
 * A verified, short-lived statement that a peer is a process of a service.
 *
 * <p>The peer's key signs the network, the times and the hash of the certificate, and the
 * certificate's key signs that envelope. Neither party can therefore bind the other without its
 * consent.
 *
 * @param serial the serial number of the service's certificate
 * @param expiresMs the end of the statement or of a certificate, whichever is earlier
 * @param isTimeless whether the certificates never expire. The statement's times then only order
 *     the credentials of a peer, and {@code expiresMs} is a time of the verifier's own clock
 * @param holdsSubstreams whether the peer holds the substreams that follow a stranger's handshake.
 *     Release 1.2 refuses the connection instead
 */
public record Credential(
    PeerId peer,
    String service,
    BigInteger serial,
    long issuedMs,
    long expiresMs,
    boolean isTimeless,
    boolean holdsSubstreams,
    Bytes encoded) {

  /** The size limit of an encoded credential. */
  public static final int MAX_BYTES = 13 << 10;

  /** How long a statement is valid. Verifiers refuse longer ones. */
  public static final long LIFETIME_MS = 3_600_000;

  private static final String DOMAIN = "kaiku-service-credential";

  /** Signs a credential, and returns its encoded form. */
  public static Bytes issue(Identity peer, Certified.Signer signer, String network, long nowMs) {
    var statement =
        StatementMessage.newBuilder()
            .setNetwork(network)
            .setCertificateHash(ProtoBytes.toByteString(hashOf(signer.chain().getFirst())))
            .setIssuedMs(nowMs)
            .setExpiresMs(nowMs + LIFETIME_MS)
            .setHoldsSubstreams(true)
            .build();
    SignedEnvelope envelope =
        SignedEnvelope.seal(peer, DOMAIN, Bytes.EMPTY, ProtoBytes.encode(statement));
    return Certified.seal(signer, DOMAIN, envelope.encoded());
  }

  /**
   * Verifies a credential. It does not check revocations.
   *
   * @throws MalformedException with the reason why it is not valid now
   */
  public static Credential verify(
      Bytes encoded, Authorities authorities, String network, long nowMs)
      throws MalformedException {
    if (encoded.size() > MAX_BYTES) {
      throw new MalformedException("a credential can have at most " + MAX_BYTES + " bytes");
    }
    Certified certified = Certified.decode(encoded);
    // The chain comes first, so that no key of an unknown party is ever used.
    Authorities.Validated chain = authorities.validate(certified.chain(), nowMs);
    certified.verify(DOMAIN);
    SignedEnvelope envelope = SignedEnvelope.open(certified.payload(), DOMAIN);
    StatementMessage statement =
        TrustLimits.STATEMENT_MESSAGE.parse(envelope.payload(), StatementMessage.parser());
    String subject = "the credential of " + chain.service();
    if (!ProtoBytes.fromByteString(statement.getCertificateHash()).equals(hashOf(chain.leaf()))) {
      throw new MalformedException(subject + " was signed by its peer for another certificate");
    }
    Certified.requireNetwork(subject, statement.getNetwork(), network);
    if (!chain.isTimeless()) {
      checkTimes(subject, statement, nowMs);
    }
    return new Credential(
        envelope.signer(),
        chain.service(),
        chain.leaf().getSerialNumber().abs(),
        statement.getIssuedMs(),
        chain.isTimeless()
            ? nowMs + LIFETIME_MS
            : Math.min(statement.getExpiresMs(), chain.expiresMs()),
        chain.isTimeless(),
        statement.getHoldsSubstreams(),
        encoded.compact());
  }

  /**
   * Returns this credential as another peer has passed it on. A timeless one must end when that
   * peer's copy does, or the peers would renew it for each other for ever.
   *
   * @param remainingMs the remaining lifetime of that copy, or a negative number if the peer has
   *     not stated it
   */
  Credential passedOn(long remainingMs, long nowMs) {
    long endMs = remainingMs < 0 ? issuedMs + LIFETIME_MS : nowMs + remainingMs;
    return isTimeless
        ? new Credential(
            peer,
            service,
            serial,
            issuedMs,
            Math.min(expiresMs, endMs),
            true,
            holdsSubstreams,
            encoded)
        : this;
  }

  /** Returns whether it has ended, or would last too long because the clock has been set back. */
  boolean hasEnded(long nowMs) {
    return expiresMs <= nowMs || (isTimeless && expiresMs > nowMs + 2 * LIFETIME_MS);
  }

  private static void checkTimes(String subject, StatementMessage statement, long nowMs)
      throws MalformedException {
    long issuedMs = statement.getIssuedMs();
    if (issuedMs < 0 || issuedMs > nowMs + Authorities.CLOCK_SKEW_MS) {
      throw new MalformedException(
          subject + " was issued more than five minutes in the future; correct the clocks");
    }
    if (statement.getExpiresMs() > issuedMs + LIFETIME_MS) {
      throw new MalformedException(subject + " claims to be valid for more than an hour");
    }
    if (statement.getExpiresMs() <= nowMs) {
      throw new MalformedException(
          subject
              + " expired at "
              + Authorities.format(statement.getExpiresMs())
              + "; check the clocks");
    }
  }

  private static Bytes hashOf(X509Certificate certificate) {
    return Sha256.of(CertificateFiles.encode(certificate));
  }

  /**
   * Returns a message if a policy revokes this credential's peer, service or certificate, or else
   * null.
   */
  @Nullable String revocationBy(Policy policy) {
    if (policy.revokes(peer)) {
      return "the policy has revoked the peer " + peer;
    }
    return revocationBy(policy, service, serial);
  }

  static @Nullable String revocationBy(Policy policy, String service, BigInteger serial) {
    if (policy.revokes(service)) {
      return "the policy has revoked the service " + service;
    }
    return policy.revokes(serial) ? "the policy has revoked this certificate of " + service : null;
  }
}
