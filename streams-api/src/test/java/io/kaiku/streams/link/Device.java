package io.kaiku.streams.link;

import io.kaiku.harness.ChildProcess;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Random;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/** The application of a device. For each command, it calls a service and publishes the response. */
final class Device {

  static final String UPLOAD = "/upload/1.0.0";

  private Device() {}

  /**
   * Runs on a serial device with some settings and a key file, and prints its PeerId when it is
   * connected.
   */
  public static void main(String[] arguments) throws IOException {
    var builder = EventBus.builder().config(arguments[1]);
    builder.peer().neighbour(arguments[0]).keyFile(Path.of(arguments[2]));
    EventBus bus = builder.startBlocking();
    serve(bus);
    System.out.println(bus.id());
    ChildProcess.exitWithParent();
  }

  static void serve(EventBus bus) {
    var unusedUpload =
        bus.peer()
            .handle(
                UPLOAD,
                remote ->
                    Flow.of(ByteString.class)
                        .take(1)
                        .flatMapConcat(
                            size -> Source.single(content(Integer.parseInt(size.utf8String())))));
    var unusedCommands =
        bus.topic("commands", Codec.utf8())
            .subscribe(
                command ->
                    bus.requests("prices", Codec.utf8(), Codec.utf8())
                        .request(command.value())
                        .thenCompose(bus.topic("readings", Codec.utf8())::publish)
                        .toCompletableFuture()
                        .join());
  }

  static ByteString content(int size) {
    byte[] bytes = new byte[size];
    new Random(size).nextBytes(bytes);
    return ByteString.fromArray(bytes);
  }
}
