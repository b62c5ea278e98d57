package io.kaiku.app.command;

import io.kaiku.app.cli.AsTyped;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.CallException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.ApiStages;
import io.kaiku.streams.rpc.CallOptions;
import io.kaiku.streams.rpc.Replies;
import io.kaiku.streams.rpc.RequestTopic;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code kaiku request}: sends one request, and prints the response or those of all responders. */
@Command(
    name = "request",
    description = "Send a request and print the response.",
    footer = {"", "Example: kaiku request prices '{\"sku\":\"7\"}' --seed eu-1.example.org:4001"})
public final class RequestCommand implements Callable<Integer> {
  private static final int MAX_STDIN_BYTES = 64 << 20;

  @Parameters(index = "0", paramLabel = "SUBJECT", description = "The name of the request topic.")
  private String subject = "";

  @Parameters(
      index = "1",
      arity = "0..1",
      paramLabel = "BODY",
      converter = AsTyped.class,
      description = "The request (default: all of stdin).")
  private @Nullable Bytes body;

  @Option(
      names = "--all",
      description = "Ask every responder, and print each response after its PeerId.")
  private boolean all;

  @Option(
      names = "--timeout",
      converter = TimeConverter.Seconds.class,
      paramLabel = "SECONDS",
      defaultValue = "10",
      description = "Maximum time to wait for the response (default: ${DEFAULT-VALUE}).")
  private Duration timeout = Duration.ZERO;

  @Option(
      names = "--header",
      paramLabel = "NAME=VALUE",
      description = "A header of the request. Repeat it for more.")
  private List<String> headers = new ArrayList<>();

  @Option(
      names = "--to",
      paramLabel = "PEER",
      description =
          "Ask only this peer: a PeerId, an address that ends in one, or a name in the address"
              + " book.")
  private String target = "";

  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() throws IOException {
    if (timeout.toMillis() < 1) {
      throw new CommandException(ExitCode.USAGE, "--timeout must be at least 0.001 seconds");
    }
    if (!options.canFindPeers() && !target.startsWith("/")) {
      throw new CommandException(
          ExitCode.USAGE, "no peer could receive the request; specify one with --seed");
    }
    CallOptions call = EventFormat.callOptions(headers).withTimeout(timeout).withTarget(target);
    // A longer input is refused by the size limit of a message.
    Bytes request = body == null ? Bytes.wrap(System.in.readNBytes(MAX_STDIN_BYTES + 1)) : body;
    var output = outputOptions.output();
    try (var live = CommandPeer.start(options.builder())) {
      RequestTopic<Bytes, Bytes> topic =
          EventBus.of(live.peer()).requests(subject, Codec.bytes(), Codec.bytes());
      try {
        return all
            ? printAll(ApiStages.join(topic.requestAll(request, call)), output)
            : print(ApiStages.join(topic.request(request, call)), output);
      } catch (CallException failure) {
        options.throwIfSeedsAreDown(live.peer());
        throw new CommandException(
            failure instanceof CallException.NoResponders ? ExitCode.UNREACHABLE : ExitCode.FAILED,
            describe(failure),
            failure);
      }
    }
  }

  private static int print(Bytes response, Output output) {
    output.event(
        EventFormat.withData(JsonFields.event("response"), response),
        () -> EventFormat.payload(response));
    return ExitCode.OK;
  }

  private static int printAll(Replies<Bytes> replies, Output output) {
    replies
        .values()
        .forEach(
            (peer, response) ->
                output.event(
                    EventFormat.withData(JsonFields.event("response").put("from", peer), response),
                    () -> peer + " " + EventFormat.payload(response).replaceAll("\\R", "$0  ")));
    replies
        .failures()
        .forEach(
            (peer, failure) ->
                output.notice(
                    EventFormat.withFailure(JsonFields.event("failure").put("from", peer), failure),
                    () -> describe(failure)));
    return replies.failures().isEmpty() ? ExitCode.OK : ExitCode.FAILED;
  }

  private static String describe(CallException failure) {
    return failure.operation()
        + (failure.server().isEmpty() ? "" : " at " + failure.server())
        + " failed with "
        + failure.code()
        + ": "
        + (failure.description() + (failure.details().isEmpty() ? "" : " " + failure.details()))
            .replaceAll("\\R", " ");
  }
}
