package io.kaiku.trust;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.access.ServiceNames;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.Tools;
import io.kaiku.node.storage.ParsedSource;
import io.kaiku.trust.core.Authorities;
import io.kaiku.trust.core.Certified;
import io.kaiku.trust.core.Credential;
import io.kaiku.trust.core.SignedPolicy;
import io.kaiku.trust.core.TrustState;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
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

  final PeerId self;
  final Tools tools;
  private final TrustFiles files;
  private final String network;
  private final StoredPolicy stored;
  private final OwnCredential own;
  private final TrustState state;
  private final ReentrantLock lock = new ReentrantLock();
  private final List<Runnable> authorizerListeners = new CopyOnWriteArrayList<>();
  private final Map<Source, Problem> problems = new EnumMap<>(Source.class);
  private final LogThrottle sharedNameLog = new LogThrottle();
  private final ExpiryWarnings expiryWarnings = new ExpiryWarnings();
  private volatile Runnable newsListener = () -> {};
  private volatile Authorizer authorizer;
  private volatile @Nullable SignedPolicy policy;
  private long revision;
  private int failedPolls;
  private long fileVersion;
  private volatile long signerExpiresMs;

  private enum Source {
    CERTIFICATE_FILES,
    POLICY_FILE,
    HOME,
    CREDENTIAL,
    SIGNER
  }

  private record Problem(String text, LogThrottle log) {}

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
            own.rules(),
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

  /** Returns when the chain of the policy's signer expires, or 0 without a trusted policy. */
  long signerExpiresMs() {
    return signerExpiresMs;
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
    String service = own.rules().authorities().validate(chain, timeMs()).service();
    Policy current = authorizer.policy();
    if (current != null && current.revokes(chain.getFirst().getSerialNumber().abs())) {
      throw new MalformedException("the policy has revoked this certificate of " + service);
    }
    checkName(service, "a TLS client");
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
      // If the predecessor is ahead of the clock, two administrators must not choose one version.
      long version = Math.max(timeMs(), state.policyVersion() + tools.random().nextLong(1, 10_000));
      SignedPolicy signed =
          SignedPolicy.open(SignedPolicy.sign(next, own.certificate(), network, version));
      var unused = state.acceptPolicy(signed, timeMs());
      return signed;
    } finally {
      publishAndUnlock();
    }
  }

  /** Puts a policy into effect if it is newer and belongs to this network. */
  void offer(SignedPolicy signed) {
    lock.lock();
    try {
      var unused = state.acceptPolicy(signed, timeMs());
      report(Source.HOME, null);
    } catch (MalformedException e) {
      report(Source.HOME, "the policy in the home directory is refused: " + e.getMessage());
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
      UnusableFileException problem = reloadCertificate(nowMs);
      state.setRules(own.rules(), nowMs);
      state.expire(nowMs);
      UnusableFileException policyProblem = applyPolicyFile(nowMs);
      failedPolls = problem == null ? 0 : failedPolls + 1;
      var unused = own.renewIfDue(nowMs);
      presentOwn();
      if (throwsProblems && (problem != null || policyProblem != null)) {
        throw problem != null ? problem : policyProblem;
      }
      report(
          Source.CERTIFICATE_FILES,
          problem != null && failedPolls > TOLERATED_POLLS ? problem.getMessage() : null);
      report(Source.POLICY_FILE, policyProblem == null ? null : policyProblem.getMessage());
      String distrust = state.distrustOfPolicy();
      report(
          Source.SIGNER,
          distrust == null
              ? null
              : "new peers refuse the policy in effect, so apply it again with a current"
                  + " certificate: "
                  + distrust);
      expiryWarnings.checkOwn(own.validated(), nowMs);
    } finally {
      publishAndUnlock();
    }
  }

  private @Nullable UnusableFileException reloadCertificate(long nowMs) {
    try {
      own.reload(nowMs);
      return null;
    } catch (UnusableFileException e) {
      return e;
    }
  }

  private @Nullable UnusableFileException applyPolicyFile(long nowMs) {
    ParsedSource<SignedPolicy> file = files.policy().orElse(null);
    try {
      if (file != null) {
        SignedPolicy signed = file.value();
        boolean hasChanged = fileVersion != 0 && fileVersion != signed.version();
        fileVersion = signed.version();
        if (hasChanged && fileVersion < state.policyVersion()) {
          LOG.warn(
              "the changed {} has no effect, because {} is newer; sign it again",
              file.setting(),
              state.policy());
        }
        var unused = state.acceptPolicy(signed, nowMs);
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
      report(Source.CREDENTIAL, "other peers refuse this peer: " + e.getMessage());
    }
  }

  /** Logs a problem when it is new, and then once a minute. No source hides another. */
  private void report(Source source, @Nullable String text) {
    if (text == null) {
      problems.remove(source);
      return;
    }
    Problem problem = problems.get(source);
    if (problem == null || !problem.text.equals(text)) {
      problem = new Problem(text, new LogThrottle());
      problems.put(source, problem);
    }
    if (problem.log.record(1, tools.clock().nowMs()) > 0) {
      LOG.error("{}", text);
    }
  }

  /** Warns of a remote peer or a TLS client whose name is not that of one service. */
  void checkName(@Nullable String service, Object holder) {
    if (service != null
        && ServiceNames.isShared(service)
        && sharedNameLog.record(1, tools.clock().nowMs()) > 0) {
      LOG.warn(
          "{} has the service name {}, and shares its rights with every certificate that begins"
              + " with that DNS name; issue one that begins with the service's own name",
          holder,
          service);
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
        if (latest.policy().admitsAnyone()) {
          LOG.warn("peers without a ticket may join, read and publish until `kaiku close` has run");
        }
        latest.policy().warnings().forEach(warning -> LOG.warn("{}: {}", latest, warning));
      }
      signerExpiresMs = state.signerExpiresMs();
      if (latest != null) {
        expiryWarnings.checkSigner(latest, signerExpiresMs, timeMs());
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
