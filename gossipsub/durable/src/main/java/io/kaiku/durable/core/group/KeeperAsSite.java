package io.kaiku.durable.core.group;

import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.keeper.OrderedTopics;
import io.kaiku.durable.core.order.LogCommand;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.sites.SiteHost;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** A keeper as replication between sites sees it. */
final class KeeperAsSite extends SiteHost {
  private final GroupContext context;

  KeeperAsSite(GroupContext context) {
    this.context = context;
  }

  Log logOf(Proposer proposer, Barriers barriers, CatalogueServer server) {
    return new Log() {
      @Override
      public void propose(LogCommand command) {
        proposer.add(command, context.medianClockMs());
      }

      @Override
      public void proposeOnce(Object key, LogCommand command) {
        barriers.proposeOnce(key, command);
      }

      @Override
      public long generation() {
        return proposer.generation();
      }

      @Override
      public long openBytes() {
        return proposer.openBytes();
      }

      @Override
      public void rejoin(String topic, DurableMessage.Pull pull) {
        server.rejoin(topic, pull);
      }
    };
  }

  @Override
  protected long nowMs() {
    return context.nowMs;
  }

  @Override
  protected long clockMs() {
    return context.clockMs;
  }

  @Override
  protected RandomGenerator random() {
    return context.random;
  }

  @Override
  protected OrderedTopics topics() {
    return context.topics;
  }

  @Override
  protected @Nullable Manifest manifestOf(String topic) {
    return context.topics.has(topic) ? context.host.manifest(topic) : null;
  }

  @Override
  protected @Nullable Sequencer sequencer() {
    return context.isStopped() ? null : context.sequencer();
  }

  @Override
  protected long storedRevision() {
    return context.storedRevision();
  }

  @Override
  protected @Nullable Leadership leader() {
    return context.leader();
  }

  @Override
  protected boolean leads() {
    return context.leads();
  }

  @Override
  protected boolean isLone() {
    return context.isLone();
  }

  @Override
  protected boolean isInDoubt() {
    return context.isInDoubt();
  }

  @Override
  protected boolean isJustRestored() {
    return context.role() instanceof KeeperRole.Lone lone && lone.isJustRestored(context.nowMs);
  }

  @Override
  protected boolean knowsTime() {
    return context.clock.knowsTime();
  }

  @Override
  protected boolean isLogFull() {
    return context.checkpoints.usage().isReached();
  }

  @Override
  protected boolean hasExcessKeys() {
    Sequencer sequencer = context.sequencer();
    return sequencer != null && context.limits.excludesImportedKeys(sequencer);
  }

  @Override
  protected List<PeerId> keepersIn(String site, String topic) {
    return context.config.policy().keepersIn(site, topic).stream()
        .filter(peer -> !peer.equals(context.self) && !context.isFellow(peer))
        .toList();
  }

  @Override
  protected void send(PeerId to, String topic, DurableMessage message) {
    context.send(to, topic, message);
  }

  @Override
  protected void dial(PeerId peer) {
    context.out.dial(peer);
  }

  @Override
  protected void emit(String topic, KeeperEvent event) {
    context.emit(topic, event);
  }

  @Override
  protected void warn(String topic, String text) {
    context.warn(topic, text);
  }
}
