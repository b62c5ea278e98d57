package io.kaiku.durable.actor;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.MailboxCipher;
import io.kaiku.durable.core.client.MemoryShare;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Enforcement;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.gossipsub.core.rpc.MessageVerifier;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Tools;
import java.util.List;
import java.util.random.RandomGenerator;

/** A publisher, a reader or a request of one durable topic. */
abstract class TopicClient<C, T, E> extends ChildActor<C, DurableMessage, T, E>
    implements KeeperFinder.Listener {
  final DurableModule module;
  final String topic;

  /** The start of its actor's name. */
  final String role;

  private final MemoryShare memory;
  private long id;

  TopicClient(DurableModule module, String topic, String role) {
    this.module = module;
    this.topic = topic;
    this.role = role;
    this.memory = module.budget.newShare();
  }

  /** Creates the machine of a new incarnation. */
  abstract Machine<C, DurableMessage, T, E> createMachine(
      ClientConfig config, RandomGenerator random);

  List<PeerId> seeds(ProtocolContext context) {
    return module.finder.locate(topic, context);
  }

  @Override
  public String siteAmong(List<String> sites) {
    return module.sites.siteAmong(topic, sites);
  }

  @Override
  public void onManifest(Manifest manifest, Tools tools) {
    // The writes of a table can go to another site than its reads.
    if ((this instanceof TopicPublisher && manifest.table() == null)
        || this instanceof SubscriptionClient) {
      module.sites.onManifest(topic, manifest, tools);
    }
  }

  @Override
  public void onEnforcement(PeerId keeper, Enforcement enforcement) {
    module.known.add(topic);
    module.lists().onEnforcement(topic, keeper, enforcement);
  }

  long newId(RandomGenerator random) {
    return random.nextLong(1, Long.MAX_VALUE);
  }

  /** Handles the loss of the machine's state, because its actor has ended. */
  abstract void onInterrupted();

  /** Ends what is still in progress, because the peer has stopped. */
  abstract void abort();

  @Override
  final Machine<C, DurableMessage, T, E> createMachine(ProtocolContext context) {
    RandomGenerator random = context.tools().random();
    id = newId(random);
    var config =
        new ClientConfig(
            topic,
            id,
            module.dataCentre,
            () -> seeds(context),
            new MessageVerifier()::verify,
            nowMs -> System.currentTimeMillis(),
            () ->
                Mailbox.isPostbox(topic)
                    ? new MailboxCipher(context.self().identity(), topic).signedKey()
                    : Bytes.EMPTY,
            module.finder.trustFor(topic, this, context),
            memory);
    Machine<C, DurableMessage, T, E> machine = createMachine(config, random);
    module.clients.routes.put(id, this);
    return machine;
  }

  @Override
  final void onStop() {
    module.clients.routes.remove(id);
    memory.resize(0);
    onInterrupted();
  }

  @Override
  final void finish() {
    module.clients.all.remove(this);
    super.finish();
  }

  final void receive(PeerId from, DurableMessage message, Runnable release) {
    offer(new In.Received<>(from, message), release);
  }
}
