package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.manage.Inspection;
import io.kaiku.durable.core.manage.Intervention;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Announce;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Forwarded;
import io.kaiku.durable.core.rpc.DurableMessage.Grant;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Located;
import io.kaiku.durable.core.rpc.DurableMessage.Manage;
import io.kaiku.durable.core.rpc.DurableMessage.Managed;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.Pull;
import io.kaiku.durable.core.rpc.DurableMessage.Supply;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.simkit.SeedRunner;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Mutates the messages of a real run. They must be rejected as malformed, or be handled without an
 * exception.
 */
class MessageFuzzTest {

  @Test
  void mutatedMessagesCrashNoMachine() {
    SeedRunner.each(2, MessageFuzzTest::fuzzClients);
  }

  @Test
  @Tag("long")
  void manyMutatedMessagesCrashNoMachine() {
    SeedRunner.each(8, MessageFuzzTest::fuzzClients);
  }

  private static void fuzzClients(long seed) {
    var world = new DurableWorld(seed, seed % 2 == 0 ? 1 : 3);
    world.addPublisher();
    SimMember failing =
        world.addMember(member -> member.isPoison = event -> event.number() % 5 == 0);
    world.addMember();
    new SimClient<>(
        world,
        (config, own) -> new Replay(config, StartPoint.atTime(0), true),
        new Replay.Demand(Long.MAX_VALUE));
    Set<Class<?>> kinds = mutateSome(world);

    world.publishFor(13_000);
    new SimClient<>(
                world,
                (config, own) -> new Intervention(config),
                new Intervention.Request("billing", true, null, failing.retries()))
            .tamper =
        failing.tamper;
    new SimClient<>(world, (config, own) -> new Inspection(config), new Inspection.Request(false));
    world.publishFor(2_000);

    assertThat(kinds)
        .contains(Append.class, Page.class, Heartbeat.class, Grant.class, Located.class);
  }

  @Test
  void mutatedMessagesOfIdleMembersCrashNoMachine() {
    SeedRunner.each(
        8,
        seed -> {
          var world = DurableWorld.ordered(seed, 1);
          world.addMember();
          world.addMember();
          Set<Class<?>> kinds = mutateSome(world.run(10_000));
          world.run(60_000);
          assertThat(kinds).contains(DurableMessage.Renew.class, DurableMessage.Renewed.class);
        });
  }

  @Test
  void mutatedMessagesOfOrderedTopicsCrashNoMachine() {
    SeedRunner.each(2, MessageFuzzTest::fuzzGroup);
  }

  @Test
  @Tag("long")
  void manyMutatedMessagesOfOrderedTopicsCrashNoMachine() {
    SeedRunner.each(60, MessageFuzzTest::fuzzGroup);
  }

  @Test
  void mutatedMessagesBetweenSitesCrashNoMachine() {
    SeedRunner.each(1, MessageFuzzTest::fuzzSites);
  }

  @Test
  @Tag("long")
  void manyMutatedMessagesBetweenSitesCrashNoMachine() {
    SeedRunner.each(100, MessageFuzzTest::fuzzSites);
  }

  private static void fuzzSites(long seed) {
    SiteWorld sites = SiteWorld.of(seed, 1, 1, 1);
    sites.sites.keySet().forEach(sites::addPublisher);
    sites.addMember("ap", "index", OriginFilter.ALL);
    sites.cut("eu", "ap");
    Set<Class<?>> kinds = mutateSome(sites.world);
    sites.world.publishFor(15_000);
    assertThat(kinds).contains(Pull.class, Supply.class);

    SiteWorld idle = SiteWorld.of(seed, 1, 1);
    kinds = mutateSome(idle.world.run(10_000));
    idle.world.run(300_000);
    assertThat(kinds).contains(DurableMessage.IdleReport.class);
  }

  private static void fuzzGroup(long seed) {
    var world = DurableWorld.ordered(seed, 3);
    SimPublisher direct = world.addPublisher();
    world.addPublisher(forwarded -> forwarded.mutedTo = world.keeper(0).id::equals);
    world.addMember();
    new SimClient<>(
        world,
        (config, own) -> new Replay(config, StartPoint.atOffset(1), true),
        new Replay.Demand(Long.MAX_VALUE));
    List<CatalogueRequest> requests =
        List.of(
            CatalogueRequest.status(),
            CatalogueRequest.list(""),
            CatalogueRequest.declare("other", DurableWorld.SPEC),
            CatalogueRequest.change(
                DurableWorld.TOPIC,
                world.operator().find(DurableWorld.TOPIC).version(),
                DurableWorld.SPEC),
            world.operator().requestFor(SimOperator.planOf(world.keepers, "")));
    Set<Class<?>> kinds = mutateSome(world);

    for (int i = 0; i < 30; i++) {
      requests.forEach(request -> world.operator().send(world.any(world.keepers), request));
      direct.publishWithIdOf(direct.publishWithIdOf(null));
      world.publishFor(200);
    }

    assertThat(kinds)
        .contains(
            Announce.class, Manage.class, Managed.class, Forwarded.class, Ack.class, Page.class);
  }

  /** Mutates a tenth of the messages from now on. The result collects the kinds that are sent. */
  private static Set<Class<?>> mutateSome(DurableWorld world) {
    Set<Class<?>> kinds = new HashSet<>();
    for (SimProcess<?, ?, ?> process : world.processes) {
      process.tamper =
          message -> {
            kinds.add(message.getClass());
            return world.random.nextInt(10) == 0 ? mutate(message, world.random) : message;
          };
    }
    return kinds;
  }

  private static DurableMessage mutate(DurableMessage message, RandomGenerator random) {
    var envelope = new Envelope(DurableWorld.TOPIC, message);
    byte[] encoded = envelope.encode().toArray();
    assertThat(envelope.encodeDelimited()).isEqualTo(Varint.delimited(envelope.encode()));
    try {
      assertThat(Envelope.decode(Bytes.copyOf(encoded)))
          .isEqualTo(new Envelope(DurableWorld.TOPIC, message));
    } catch (MalformedException e) {
      throw new AssertionError(e);
    }
    for (int i = random.nextInt(1, 4); i > 0; i--) {
      encoded[random.nextInt(encoded.length)] ^= (byte) (1 << random.nextInt(8));
    }
    try {
      Envelope decoded =
          Envelope.decode(
              Bytes.wrap(encoded, 0, encoded.length - (random.nextInt(10) == 0 ? 1 : 0)));
      return decoded == null ? message : decoded.message();
    } catch (MalformedException rejected) {
      return message;
    }
  }
}
