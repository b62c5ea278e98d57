package io.kaiku.app.demo;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.io.OutputStream;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/**
 * The child process that consumes the demo's named subscription. It exits when its stdin closes, so
 * it never outlives the demo.
 */
@Command(
    name = "demo-consumer",
    hidden = true,
    description = "Run the durable consumer of the demo.")
public final class DemoConsumerCommand implements Callable<Integer> {
  /** The line that the process prints once its consumer has started. */
  static final String STARTED = "started";

  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() throws IOException {
    try (var live = CommandPeer.start(options.builder())) {
      var unusedConsumer =
          EventBus.of(live.peer())
              .topic(CatchUpDemo.TOPIC, Codec.bytes())
              .durable()
              .consumer(CatchUpDemo.SUBSCRIPTION)
              .start(message -> EventFormat.print(message, false, outputOptions.output()));
      outputOptions.output().event(JsonFields.event(STARTED), () -> STARTED);
      var unused = System.in.transferTo(OutputStream.nullOutputStream());
      return ExitCode.OK;
    }
  }
}
