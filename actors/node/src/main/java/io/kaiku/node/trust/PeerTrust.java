package io.kaiku.node.trust;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.storage.WatchedFile;
import io.kaiku.node.trust.core.Authorities;
import io.kaiku.node.trust.core.Certified;
import io.kaiku.node.trust.core.Credential;
import io.kaiku.node.trust.core.SignedPolicy;
import io.kaiku.node.trust.core.TrustState;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Owns the {@link TrustState} of a running peer, which the handshakes, the exchange and the files
 * all change. It outlives the peer's actors. Thread-safe; {@link #authorizer}, {@link #policy} and
 * {@link #certificate} never block.
 */
public final class PeerTrust {
  private static final Logger LOG = LoggerFactory.getLogger(PeerTrust.class);

  /**
   * The number of consecutive failed reloads that are not logged. During a renewal, a poll may read
   * the new key with the old certificate, or the reverse.
   */
  private static final int TOLERATED_POLLS = 2;

  /** The remaining share of a certificate's lifetime below which its renewal is overdue. */
  private static final double OVERDUE_SHARE = 0.15;

  private static final long EXPIRY_WARNING_MS = 3_600_000;

  final PeerId self;
  final Tools tools;
  private final TrustFiles files;
  private final String network;
  private final StoredPolicy stored;
  private final OwnCredential own;
  private final TrustState state;
  private final ReentrantLock lock = new ReentrantLock();
  private final List<Runnable> authorizerListeners = new CopyOnWriteArrayList<>();
  private final LogThrottle problemLog = new LogThrottle();
  private volatile Runnable newsListener = () -> {};
  private volatile Authorizer authorizer;
  private volatile @Nullable SignedPolicy policy;
  private long revision;
  private int failedPolls;
  private long expiryWarnedMs;

  /**
   * Issues the peer's first credential, and reads its policy. Blocks.
   *
   * @param members the peers that need no certificate
   * @throws UnusableFileException if the certificate or the stored policy cannot be used
   */
  public PeerTrust(
      TrustFiles files,
      Identity identity,
      String network,
      Optional<Path> dataDirectory,
      Set<PeerId> members,
      Tools tools) {
    this.files = files;
    this.self = identity.peerId();
    this.network = network;
    this.tools = tools;
    this.own = new OwnCredential(files, identity, network, timeMs());
    this.stored = new StoredPolicy(dataDirectory);
    this.state =
        new TrustState(
            files.rules(network),
            stored.read(network),
            new DenialLog(tools.counters(), tools.clock()::nowMs));
    this.authorizer = state.authorizer();
    refresh(members, false);
  }

  /**
   * Returns the wall-clock time, on which the validity of certificates depends. It can jump
   * backwards.
   */
  static long timeMs() {
    return System.currentTimeMillis();
  }

  public Authorizer authorizer() {
    return authorizer;
  }

  /** Returns the policy in effect. */
  public Optional<SignedPolicy> policy() {
    return Optional.ofNullable(policy);
  }

  /** Returns the version of the policy in effect, or an older one while it cannot be stored. */
  long storedVersion() {
    return stored.version();
  }

  /** Returns this peer's certificate and its CA. */
  public Authorities.Validated certificate() {
    return own.validated();
  }

  /** Returns the valid credential of a peer. */
  public Optional<Credential> credentialOf(PeerId peer) {
    return update((current, encoded) -> Optional.ofNullable(current.credentialOf(peer)));
  }

  /**
   * Returns the service of a certificate whose key a TLS client has proved to hold.
   *
   * @throws MalformedException if the certificate is invalid or revoked
   */
  public String serviceOf(List<X509Certificate> chain) throws MalformedException {
    Certified.checkLimits(chain);
    String service = files.rules(network).authorities().validate(chain, timeMs()).service();
    Policy current = authorizer.policy();
    if (current != null && current.revokes(chain.getFirst().getSerialNumber().abs())) {
      throw new MalformedException("the policy has revoked this certificate of " + service);
    }
    return service;
  }

  /** Runs a listener after each change of the {@link #authorizer}. It must not block. */
  public Registration onChange(Runnable listener) {
    authorizerListeners.add(listener);
    return () -> authorizerListeners.remove(listener);
  }

  /** Sets the listener for changes that other peers should learn of. */
  void onNews(Runnable listener) {
    newsListener = listener;
  }

  /**
   * Signs a policy with this peer's certificate, and puts it into effect locally. The trust
   * exchange then sends it to other peers.
   *
   * @throws MalformedException if this peer's service is no administrator
   */
  public SignedPolicy apply(Policy next) throws MalformedException {
    lock.lock();
    try {
      long version = Math.max(timeMs(), state.policyVersion() + 1);
      SignedPolicy signed =
          SignedPolicy.open(SignedPolicy.sign(next, own.certificate(), network, version));
      var unused = state.acceptPolicy(signed, timeMs());
      return signed;
    } finally {
      publishAndUnlock();
    }
  }

  /** Runs an action on the state and this peer's current credential, and publishes its effects. */
  <T> T update(BiFunction<TrustState, Bytes, T> action) {
    lock.lock();
    try {
      if (own.renewIfDue(timeMs())) {
        presentOwn();
      }
      return action.apply(state, own.encoded());
    } finally {
      publishAndUnlock();
    }
  }

  /**
   * Applies the files as they were last read, renews this peer's credential, and drops expired
   * ones. The peer calls it every few seconds.
   *
   * @param throwsProblems whether an unusable certificate or policy is thrown instead of logged
   */
  public void refresh(Set<PeerId> members, boolean throwsProblems) {
    lock.lock();
    try {
      long nowMs = timeMs();
      state.setMembers(members);
      state.setRules(files.rules(network), nowMs);
      state.expire(nowMs);
      UnusableFileException problem = reloadCertificate(nowMs);
      UnusableFileException policyProblem = applyPolicyFile(nowMs);
      failedPolls = problem == null ? 0 : failedPolls + 1;
      var unused = own.renewIfDue(nowMs);
      presentOwn();
      if (throwsProblems && (problem != null || policyProblem != null)) {
        throw problem != null ? problem : policyProblem;
      }
      report(failedPolls > TOLERATED_POLLS ? problem : policyProblem);
      warnOfExpiry(nowMs);
    } finally {
      publishAndUnlock();
    }
  }

  private @Nullable UnusableFileException reloadCertificate(long nowMs) {
    try {
      if (own.reload(nowMs)) {
        LOG.info(
            "this peer now uses a certificate that is valid until {}",
            Authorities.format(own.validated().expiresMs()));
      }
      return null;
    } catch (UnusableFileException e) {
      return e;
    }
  }

  private @Nullable UnusableFileException applyPolicyFile(long nowMs) {
    WatchedFile<SignedPolicy> file = files.policy().orElse(null);
    try {
      if (file != null) {
        var unused = state.acceptPolicy(file.value(), nowMs);
      }
      return null;
    } catch (MalformedException e) {
      return file == null ? null : file.unusable(e.getMessage(), e);
    }
  }

  /** Adds the own credential to the state, which has lost it if it was revoked or not trusted. */
  private void presentOwn() {
    Credential held = state.credentialOf(self);
    try {
      if (held == null || !held.encoded().equals(own.encoded())) {
        state.acceptOwn(own.encoded(), timeMs());
      }
    } catch (MalformedException e) {
      logProblem("other peers refuse this peer: " + e.getMessage());
    }
  }

  private void report(@Nullable UnusableFileException problem) {
    if (problem != null) {
      logProblem(problem.getMessage());
    } else if (state.distrustOfPolicy() != null) {
      logProblem(
          "new peers refuse the policy in effect, so apply it again with a current certificate: "
              + state.distrustOfPolicy());
    }
  }

  private void logProblem(@Nullable String text) {
    if (problemLog.record(1, tools.clock().nowMs()) > 0) {
      LOG.error("{}", text);
    }
  }

  private void warnOfExpiry(long nowMs) {
    Authorities.Validated chain = own.validated();
    long lifetimeMs = Authorities.endMs(chain.leaf()) - Authorities.startMs(chain.leaf());
    if (chain.expiresMs() - nowMs < OVERDUE_SHARE * (double) lifetimeMs
        && nowMs - expiryWarnedMs >= EXPIRY_WARNING_MS) {
      expiryWarnedMs = nowMs;
      LOG.warn(
          "the certificate of {}, or its CA, expires at {}, and other peers will then refuse this"
              + " peer; renew it",
          chain.service(),
          Authorities.format(chain.expiresMs()));
    }
  }

  /**
   * Publishes the changes of the state, and releases the lock. A policy is stored before it takes
   * effect. Listeners run without the lock.
   */
  @SuppressWarnings("ReferenceEquality") // A change makes a new instance.
  private void publishAndUnlock() {
    boolean hasChanged;
    boolean hasNews;
    try {
      SignedPolicy latest = state.policy();
      stored.save(latest);
      if (latest != policy && latest != null) {
        LOG.info("{} is in effect{}", latest, latest.policy().isAudit() ? ", in audit mode" : "");
      }
      policy = latest;
      hasChanged = authorizer != state.authorizer();
      authorizer = state.authorizer();
      hasNews = revision != state.revision();
      revision = state.revision();
    } finally {
      lock.unlock();
    }
    if (hasChanged) {
      authorizerListeners.forEach(Runnable::run);
    }
    if (hasNews) {
      newsListener.run();
    }
  }
}
