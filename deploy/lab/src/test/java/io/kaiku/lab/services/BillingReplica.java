package io.kaiku.lab.services;

import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.Request;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * A process with default settings that bills orders in a queue group and answers requests, until it
 * gets a signal.
 */
final class BillingReplica {
  private BillingReplica() {}

  /** The arguments are its name, the seed, and the log to which all replicas append. */
  public static void main(String[] arguments) throws IOException {
    OutputStream log = Files.newOutputStream(Path.of(arguments[2]), StandardOpenOption.APPEND);
    EventBus bus = EventBus.builder().listen("127.0.0.1:0").seeds(arguments[1]).startBlocking();
    Runtime.getRuntime().addShutdownHook(new Thread(bus::close));
    bus.requests("prices", Codec.utf8(), Codec.utf8()).respond(Request::value);
    bus.topic("orders", Codec.utf8())
        .consumer()
        .group("billing")
        .concurrency(8)
        .start(
            message -> {
              String line = arguments[0] + " " + message.value() + " " + message.key() + "\n";
              log.write(line.getBytes(StandardCharsets.UTF_8));
            });
    Wait.value(bus.peer().stopped());
  }
}
