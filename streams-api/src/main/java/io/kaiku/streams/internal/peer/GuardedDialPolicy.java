package io.kaiku.streams.internal.peer;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.belief.Odds;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.swarm.dial.DialPlan;
import io.kaiku.swarm.dial.DialPolicy;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Wraps an application's dial policy. If a call throws, the failure is logged and the default
 * policy handles that call.
 */
public record GuardedDialPolicy(DialPolicy policy, LogThrottle failureLog) implements DialPolicy {
  private static final Logger LOG = LoggerFactory.getLogger(GuardedDialPolicy.class);

  @Override
  public List<Multiaddr> resolve(PeerId peer, List<Multiaddr> known) {
    return call(delegate -> List.copyOf(delegate.resolve(peer, known)));
  }

  @Override
  public List<DialPlan.Step> rank(Map<Multiaddr, Odds> candidates) {
    return call(delegate -> List.copyOf(delegate.rank(candidates)));
  }

  @Override
  public boolean admits(Multiaddr next, List<Multiaddr> inProgress) {
    return call(delegate -> delegate.admits(next, inProgress));
  }

  @Override
  public int merit(Multiaddr address) {
    return call(delegate -> delegate.merit(address));
  }

  private <T> T call(Function<DialPolicy, T> operation) {
    try {
      return operation.apply(policy);
    } catch (RuntimeException thrown) {
      if (failureLog.isDue()) {
        LOG.warn("the dial policy threw; using the default policy for this decision", thrown);
      }
      return operation.apply(DEFAULT);
    }
  }
}
