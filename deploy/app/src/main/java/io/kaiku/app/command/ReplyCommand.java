package io.kaiku.app.command;

import io.kaiku.app.cli.AsTyped;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.Request;
import io.kaiku.streams.rpc.ServiceRules;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code kaiku reply}: answers the requests on a subject, and prints them. */
@Command(
    name = "reply",
    description = "Answer requests, and print them.",
    footer = {"", "Example: kaiku reply prices '{\"cents\":1999}' --seed eu-1.example.org:4001"})
public final class ReplyCommand implements Callable<Integer> {
  @Parameters(index = "0", paramLabel = "SUBJECT", description = "The name of the request topic.")
  private String subject = "";

  @Parameters(
      index = "1",
      arity = "0..1",
      paramLabel = "RESPONSE",
      converter = AsTyped.class,
      description = "The response (default: the request itself).")
  private @Nullable Bytes response;

  @Option(
      names = "--count",
      paramLabel = "N",
      description = "Exit after this many requests (default: no limit).")
  private long count;

  @Option(
      names = "--caller",
      paramLabel = "PEER",
      description =
          "Accept only this caller: a PeerId or a name in the address book. Repeat it for more.")
  private List<String> callers = new ArrayList<>();

  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() throws ExecutionException, InterruptedException {
    if (count < 0) {
      throw new CommandException(ExitCode.USAGE, "--count must be positive, or 0 for no limit");
    }
    ServiceRules rules =
        callers.isEmpty()
            ? ServiceRules.open()
            : ServiceRules.open().withCallers(callers.toArray(String[]::new));
    var output = outputOptions.output();
    var answered = new AtomicLong();
    var done = new CompletableFuture<Void>();
    try (var live = CommandPeer.start(options.builder(CommandPeer.ALL_INTERFACES))) {
      var unused =
          EventBus.of(live.peer())
              .requests(subject, Codec.bytes(), Codec.bytes(), rules)
              .respond(
                  request -> {
                    print(request, output);
                    if (answered.incrementAndGet() == count || output.isBroken()) {
                      done.complete(null);
                    }
                    return response == null ? request.value() : response;
                  });
      live.announce(output, output.isJson());
      done.get();
      return ExitCode.OK;
    }
  }

  private void print(Request<Bytes> request, Output output) {
    var fields =
        JsonFields.event("request")
            .put("subject", subject)
            .put("from", request.from())
            .put("service", EventFormat.emptyToNull(request.service()))
            .put("dataCentre", request.dataCentre())
            .put("headers", request.headers());
    output.event(
        EventFormat.withData(fields, request.value()), () -> EventFormat.payload(request.value()));
  }
}
