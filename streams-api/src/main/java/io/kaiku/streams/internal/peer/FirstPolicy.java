package io.kaiku.streams.internal.peer;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.swarm.Authorizers;
import io.kaiku.trust.TrustModule;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.slf4j.LoggerFactory;

/** The wait of a starting peer for the policy of its network. */
final class FirstPolicy {

  private static final long POLICY_WAIT_MS = 15_000;
  private static final long NEWER_POLICY_WAIT_MS = 5_000;

  private FirstPolicy() {}

  /**
   * Waits for the first seed, whose handshake brings the current policy, so that the application's
   * first operations are not denied by a missing or an older one. The stage never fails.
   */
  static CompletionStage<?> await(
      PeerHandle handle, SeedDialer seeds, PeerRuntime.Options options) {
    Authorizer authorizer = Authorizers.of(handle.swarm());
    // A peer that only dials gets the policy with its first connection.
    if (!authorizer.needsPolicy()
        || options.protocols().trust().filter(TrustModule::isAtHome).isPresent()
        || (options.seeds().isEmpty() && options.node().listen().isEmpty())) {
      return CompletableFuture.completedFuture(true);
    }
    return seeds
        .first()
        .handle((seed, failure) -> true)
        .toCompletableFuture()
        .completeOnTimeout(
            false,
            authorizer.policy() == null ? POLICY_WAIT_MS : NEWER_POLICY_WAIT_MS,
            TimeUnit.MILLISECONDS)
        .thenRun(
            () -> {
              if (Authorizers.of(handle.swarm()).policy() == null) {
                LoggerFactory.getLogger("io.kaiku.access")
                    .warn(
                        "this peer denies everything until it has a policy; apply the first one"
                            + " with `kaiku policy apply`");
              }
            });
  }
}
