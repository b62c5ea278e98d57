package io.kaiku.architecture.pairs;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.MessageHandler;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Origins;
import io.kaiku.streams.cluster.Owner;
import io.kaiku.streams.cluster.Scope;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.RpcService;
import io.kaiku.streams.rpc.ServiceDefinition;
import io.kaiku.streams.rpc.ServiceRules;
import java.time.Duration;
import java.util.function.Consumer;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.stream.javadsl.JavaFlowSupport;
import org.apache.pekko.stream.javadsl.Sink;

/** A service with the Java API. */
record BusParty(EventBus bus, boolean isDevice, ActorSystem<?> system) implements Party {
  /** The service of an entity. */
  public interface Echo {
    String take(String text);
  }

  /** The entities at the hub. */
  @RpcService(name = "entity-up")
  public interface Up extends Echo {}

  /** The entities at the client. */
  @RpcService(name = "entity-down")
  public interface Down extends Echo {}

  @Override
  public void receive(Mode mode, String name, Consumer<String> consumer) {
    EventTopic<String> topic = bus.topic(name, Codec.utf8());
    MessageHandler<String> handler = message -> consumer.accept(message.value());
    switch (mode) {
      case LIVE -> Wait.value(topic.consumer().start(handler).ready());
      case GROUP -> Wait.value(topic.consumer().group("workers").start(handler).ready());
      case DURABLE -> Wait.value(topic.durable().consumer("workers").start(handler).ready());
      case REPLICATED ->
          Wait.value(
              topic
                  .durable()
                  .consumer("workers")
                  .origins(Origins.allSites())
                  .start(handler)
                  .ready());
      case REQUEST ->
          bus.requests(name, Codec.utf8(), Codec.utf8())
              .respond(
                  request -> {
                    consumer.accept(request.value());
                    return "ok";
                  });
      case TABLE ->
          JavaFlowSupport.Source.fromPublisher(
                  Wait.value(bus.table(name, Codec.utf8()).view()).changes())
              .to(Sink.foreach(row -> consumer.accept(row.value())))
              .run(system);
      case ENTITY -> serveByKey(name, consumer);
      case TIMER ->
          Wait.value(
              bus.timers(name, Codec.utf8()).onDue(due -> consumer.accept(due.value())).ready());
    }
  }

  private void serveByKey(String name, Consumer<String> consumer) {
    Echo echo =
        text -> {
          consumer.accept(text);
          return "ok";
        };
    Owner owner =
        name.endsWith("-up")
            ? entities(Up.class).serveByKey((key, term) -> echo::take)
            : entities(Down.class).serveByKey((key, term) -> echo::take);
    Wait.value(owner.ready());
  }

  private <S> ServiceDefinition<S> entities(Class<S> type) {
    return bus.rpc().service(type, ServiceRules.open().withScope(Scope.decidedIn("eu")));
  }

  @Override
  public void send(Mode mode, String name, String text) {
    EventTopic<String> topic = bus.topic(name, Codec.utf8());
    if (mode == Mode.REQUEST) {
      assertThat(Wait.value(bus.requests(name, Codec.utf8(), Codec.utf8()).request(text)))
          .isEqualTo("ok");
    } else if (mode == Mode.ENTITY) {
      Class<? extends Echo> type = name.endsWith("-up") ? Up.class : Down.class;
      assertThat(entities(type).clientByKey().apply("key").take(text)).isEqualTo("ok");
    } else if (mode == Mode.TABLE) {
      Wait.value(bus.table(name, Codec.utf8()).put("key", text));
    } else if (mode == Mode.TIMER) {
      Wait.value(bus.timers(name, Codec.utf8()).schedule(text, Duration.ZERO, text));
    } else if (mode.isStored() && !isDevice) {
      Wait.value(topic.durable().publish(text, Meta.key("key")));
    } else {
      Wait.value(topic.publish(text, Meta.key("key")));
    }
  }
}
