package io.kaiku.durable.core;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.kernel.machine.Machine;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiFunction;
import java.util.random.RandomGenerator;

/** A process that runs a replay or a change of a subscription, and collects its events. */
final class SimClient<C, T, E> extends SimProcess<C, T, E> {
  final List<E> events = new ArrayList<>();
  private final BiFunction<ClientConfig, RandomGenerator, Machine<C, DurableMessage, T, E>> factory;
  private final C command;

  SimClient(
      DurableWorld world,
      BiFunction<ClientConfig, RandomGenerator, Machine<C, DurableMessage, T, E>> factory,
      C command) {
    this(world, DurableWorld.TOPIC, factory, command);
  }

  SimClient(
      DurableWorld world,
      String topic,
      BiFunction<ClientConfig, RandomGenerator, Machine<C, DurableMessage, T, E>> factory,
      C command) {
    this(world, "eu", topic, factory, command);
  }

  SimClient(
      DurableWorld world,
      String dataCentre,
      String topic,
      BiFunction<ClientConfig, RandomGenerator, Machine<C, DurableMessage, T, E>> factory,
      C command) {
    super(world, dataCentre);
    this.topic = topic;
    this.factory = factory;
    this.command = command;
    start();
  }

  @Override
  Machine<C, Envelope, T, E> create(RandomGenerator random) {
    return onTopic(factory.apply(config(), random));
  }

  @Override
  C startCommand() {
    return command;
  }

  @Override
  void onEvent(E event) {
    events.add(event);
  }
}
