package io.kaiku.trust.core;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What one peer has verified: the newest policy, and the credentials that are valid and not
 * revoked. All times are times of day. Not thread-safe.
 */
public class TrustState {
  final CredentialTable credentials = new CredentialTable();
  private final Authorizer.Observer observer;

  /** The listed members that have shown a revoked credential. The list no longer admits them. */
  private final Map<PeerId, Credential> revokedMembers = new LinkedHashMap<>();

  private TrustRules rules;
  private Set<PeerId> members = Collections.emptySet();
  private @Nullable SignedPolicy policy;
  private @Nullable String distrust;
  private long signerExpiresMs;
  private Authorizer authorizer;
  private boolean isAuthorizerStale;

  /** Counts the changes of the rules, after which earlier refusals no longer hold. */
  private int rulesRevision;

  /**
   * Creates a state without credentials.
   *
   * @param stored the policy that this peer has accepted in an earlier run, or null
   */
  public TrustState(TrustRules rules, @Nullable SignedPolicy stored, Authorizer.Observer observer) {
    this.rules = rules;
    this.policy = stored;
    this.observer = observer;
    this.authorizer = Authorizer.of(stored == null ? null : stored.policy(), observer);
    assessSigner();
  }

  /** Returns the current snapshot, which stays the same instance until a decision could change. */
  public Authorizer authorizer() {
    if (isAuthorizerStale) {
      isAuthorizerStale = false;
      Map<PeerId, String> services = new LinkedHashMap<>();
      credentials.all().forEach(one -> services.put(one.peer(), one.service()));
      Set<PeerId> listed = new LinkedHashSet<>(members);
      listed.removeAll(revokedMembers.keySet());
      authorizer = authorizer.withPeers(services, listed);
    }
    return authorizer;
  }

  public TrustRules rules() {
    return rules;
  }

  int rulesRevision() {
    return rulesRevision;
  }

  /** Returns the policy in effect, or null. */
  public @Nullable SignedPolicy policy() {
    return policy;
  }

  /**
   * Returns the version of the policy, or 0 without one. No clock bounds the version of a timeless
   * policy, so it counts as 0 once its signer is not trusted, and cannot block its successors.
   */
  public long policyVersion() {
    return policy == null || (distrust != null && policy.isTimeless()) ? 0 : policy.version();
  }

  /** Returns a number that rises whenever there is something new for other peers. */
  public long revision() {
    return credentials.latest() + policyVersion() + rulesRevision;
  }

  /** Returns the valid credential of a peer, or null. */
  public @Nullable Credential credentialOf(PeerId peer) {
    return credentials.get(peer);
  }

  /** Sets the peers that are admitted without a credential. */
  public void setMembers(Set<PeerId> listed) {
    isAuthorizerStale |= !members.equals(listed);
    members = listed;
  }

  /** Replaces the rules, and drops the credentials that they do not accept. The policy stays. */
  public void setRules(TrustRules changed, long nowMs) {
    if (!changed.equals(rules)) {
      rules = changed;
      rulesRevision++;
      List.copyOf(credentials.all()).forEach(one -> verifyAgain(one, nowMs));
      assessSigner();
    }
  }

  /** A credential ends with its CA, so the renewal of the CA can extend it. */
  private void verifyAgain(Credential held, long nowMs) {
    try {
      Credential current = verify(held.encoded(), nowMs);
      if (!current.isTimeless() && current.expiresMs() != held.expiresMs()) {
        credentials.put(current);
      }
    } catch (MalformedException e) {
      credentials.remove(held);
      isAuthorizerStale = true;
    }
  }

  /** Drops the credentials that have expired. */
  public void expire(long nowMs) {
    isAuthorizerStale |= credentials.removeIf(one -> one.hasEnded(nowMs));
  }

  /** Verifies a credential, without checking revocations or storing it. */
  Credential verify(Bytes encoded, long nowMs) throws MalformedException {
    return Credential.verify(encoded, rules.authorities(), rules.network(), nowMs);
  }

  /**
   * Verifies a credential as {@link #verify} does, and checks that it belongs to the peer that
   * presents it.
   */
  Credential verifyOf(PeerId peer, Bytes encoded, long nowMs) throws MalformedException {
    Credential known = credentials.get(peer);
    if (known != null && known.encoded().equals(encoded) && !known.hasEnded(nowMs)) {
      return known;
    }
    Credential credential = verify(encoded, nowMs);
    if (!credential.peer().equals(peer)) {
      throw new MalformedException(
          "the credential of "
              + credential.service()
              + " belongs to the peer "
              + credential.peer());
    }
    return credential;
  }

  /** Returns a message if the policy revokes a credential, or else null. */
  @Nullable String revocationOf(Credential credential) {
    return policy == null ? null : credential.revocationBy(policy.policy());
  }

  /**
   * Verifies a credential and stores it, unless a later one of its peer is known.
   *
   * @throws MalformedException if it is invalid or revoked, or there is no room for it
   */
  public void acceptCredential(Bytes encoded, long nowMs) throws MalformedException {
    accept(verify(encoded, nowMs));
  }

  /**
   * Does the same for a credential that a neighbour has {@linkplain Credential#passedOn passed on}.
   */
  void acceptPassedOn(Bytes encoded, long remainingMs, long nowMs) throws MalformedException {
    Credential credential = verify(encoded, nowMs).passedOn(remainingMs, nowMs);
    if (!credential.hasEnded(nowMs)) {
      accept(credential);
    }
  }

  /**
   * Verifies and stores this peer's own credential. It also replaces one with a later time of
   * issue, which exists if the clock has been set back.
   */
  public void acceptOwn(Bytes encoded, long nowMs) throws MalformedException {
    Credential own = verify(encoded, nowMs);
    isAuthorizerStale |=
        credentials.removeIf(
            one -> one.peer().equals(own.peer()) && one.issuedMs() > own.issuedMs());
    accept(own);
  }

  void accept(Credential credential) throws MalformedException {
    String revocation = revocationOf(credential);
    if (revocation != null) {
      noteRevoked(credential);
      throw new MalformedException(revocation);
    }
    Credential known = credentials.get(credential.peer());
    if (known == null || credential.issuedMs() > known.issuedMs()) {
      credentials.put(credential);
      isAuthorizerStale |= known == null || !known.service().equals(credential.service());
    }
  }

  private void noteRevoked(Credential credential) {
    if (members.contains(credential.peer())) {
      isAuthorizerStale |= revokedMembers.put(credential.peer(), credential) == null;
    }
  }

  /**
   * Puts a policy into effect, and drops the credentials that it revokes.
   *
   * @return false if the same or a later version is in effect, so that nothing has changed
   * @throws MalformedException if no administrator has signed it for this network
   */
  public boolean acceptPolicy(SignedPolicy signed, long nowMs) throws MalformedException {
    if (signed.version() <= policyVersion()) {
      return false;
    }
    // A version far in the future would block all later ones.
    if (!signed.isTimeless() && signed.version() > nowMs + Authorities.CLOCK_SKEW_MS) {
      throw new MalformedException(
          "the policy was signed more than five minutes in the future; correct the clocks");
    }
    long expiresMs = rules.validateSigner(signed, nowMs).expiresMs();
    // The signer chooses the date, so the key of an expired certificate could sign a false one.
    if (policy != null && expiresMs <= nowMs) {
      throw new MalformedException(
          "the certificate of the policy's signer expired at "
              + Authorities.format(expiresMs)
              + "; apply the policy again with a current certificate");
    }
    // The revocations of a signer that the rules no longer accept must not bar its successor.
    String revocation =
        policy == null || distrustOfPolicy() != null ? null : signed.revocationBy(policy.policy());
    if (revocation != null) {
      throw new MalformedException(revocation + ", with which the new policy is signed");
    }
    policy = signed;
    distrust = null;
    signerExpiresMs = expiresMs;
    Policy next = signed.policy();
    revokedMembers.values().removeIf(one -> one.revocationBy(next) == null);
    credentials.all().stream()
        .filter(one -> one.revocationBy(next) != null)
        .forEach(this::noteRevoked);
    var unused = credentials.removeIf(one -> one.revocationBy(next) != null);
    authorizer = Authorizer.of(next, observer);
    isAuthorizerStale = true;
    return true;
  }

  /** Returns why a new peer with the same rules would refuse the policy in effect, or null. */
  public @Nullable String distrustOfPolicy() {
    return distrust;
  }

  /** Returns when the chain of the policy's signer expires, or 0 without a trusted policy. */
  public long signerExpiresMs() {
    return signerExpiresMs;
  }

  private void assessSigner() {
    try {
      signerExpiresMs =
          policy == null ? 0 : rules.validateSigner(policy, Long.MAX_VALUE).expiresMs();
      distrust = null;
    } catch (MalformedException e) {
      signerExpiresMs = 0;
      distrust = e.getMessage();
    }
  }
}
