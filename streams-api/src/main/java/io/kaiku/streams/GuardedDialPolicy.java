package io.kaiku.streams;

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

/** The dial policy of an application. Where it throws, that is logged, and the default decides. */
record GuardedDialPolicy(DialPolicy policy, LogThrottle complaints) implements DialPolicy {
  private static final Logger LOG = LoggerFactory.getLogger(GuardedDialPolicy.class);

  @Override
  public List<Multiaddr> resolve(PeerId peer, List<Multiaddr> known) {
    return ask(one -> List.copyOf(one.resolve(peer, known)));
  }

  @Override
  public List<DialPlan.Step> rank(Map<Multiaddr, Odds> candidates) {
    return ask(one -> List.copyOf(one.rank(candidates)));
  }

  @Override
  public boolean admits(Multiaddr next, List<Multiaddr> underWay) {
    return ask(one -> one.admits(next, underWay));
  }

  @Override
  public int merit(Multiaddr address) {
    return ask(one -> one.merit(address));
  }

  private <T> T ask(Function<DialPolicy, T> question) {
    try {
      return question.apply(policy);
    } catch (RuntimeException thrown) {
      if (complaints.record(1, System.currentTimeMillis()) > 0) {
        LOG.warn("the dial policy threw; the default one decides in its place", thrown);
      }
      return question.apply(DEFAULT);
    }
  }
}
