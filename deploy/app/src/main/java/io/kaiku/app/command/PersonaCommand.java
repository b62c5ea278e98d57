package io.kaiku.app.command;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Logging;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.PasswordOptions;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.app.peer.AddressListConsumer;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.app.peer.ProxyMode;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.persona.Call;
import io.kaiku.persona.Card;
import io.kaiku.persona.ContactBook;
import io.kaiku.persona.Disclose;
import io.kaiku.persona.Persona;
import io.kaiku.persona.PersonaBuilder;
import io.kaiku.streams.PeerSubstream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/**
 * The {@code kaiku persona} commands, which create personas, exchange their cards and pipe data
 * through calls.
 */
@Command(
    name = "persona",
    description = "Create a persona, exchange cards, and call without publishing an address.",
    subcommands = {PersonaCommand.OfferService.class, PersonaCommand.CallService.class},
    footer = {
      "",
      "Examples: kaiku persona create bob.key",
      "          kaiku persona card --persona bob.key --card-name Bob --channel calls > bob.card",
      "          kaiku persona add --book contacts.txt bob.card"
    })
public final class PersonaCommand implements Runnable {
  private static final String PIPE = "/kaiku/persona-pipe/1.0.0";

  @Spec private CommandSpec spec = CommandSpec.create();

  @Override
  public void run() {
    throw new CommandLine.ParameterException(
        spec.commandLine(), "specify a subcommand: create, card, add, offer or call");
  }

  @Command(
      name = "create",
      description = "Generate the key of a persona, in a file that only its owner can read.")
  int create(
      @Parameters(paramLabel = "FILE", description = "The file to write; it must not exist.")
          Path file,
      @Mixin PasswordOptions password,
      @Mixin OutputOptions outputOptions) {
    String id = password.keys(file).create(KeyType.ED25519).peerId().toString();
    outputOptions
        .output()
        .event(
            JsonFields.event("persona").put("persona", id).put("file", file.toString()),
            () -> id + "  " + file);
    return ExitCode.OK;
  }

  @Command(
      name = "card",
      description = "Sign and print a card, with which others can call the persona.")
  int card(
      @Option(
              names = "--valid-days",
              converter = TimeConverter.Days.class,
              paramLabel = "DAYS",
              defaultValue = "365",
              description = "The validity of the card (default: ${DEFAULT-VALUE}).")
          Duration validity,
      @Mixin PersonaOptions options,
      @Mixin OutputOptions outputOptions) {
    options.requireReachable();
    Card card = options.builder().validFor(validity).card();
    outputOptions
        .output()
        .event(
            fields("card", card).put("card", card.text()),
            () ->
                "# "
                    + card
                    + ", valid until "
                    + card.expires()
                    + System.lineSeparator()
                    + card.text());
    return ExitCode.OK;
  }

  @Command(name = "add", description = "Verify a card and add it to an address book.")
  int add(
      @Option(
              names = "--book",
              paramLabel = "FILE",
              required = true,
              description = "The address book, which is created if necessary.")
          Path book,
      @Parameters(paramLabel = "CARD", description = "A file from `kaiku persona card`.") Path file,
      @Mixin OutputOptions outputOptions) {
    Card card = Card.read(file);
    boolean added = ContactBook.open(book).add(card);
    outputOptions
        .output()
        .event(
            fields("contact", card).put("added", added),
            () ->
                added
                    ? "added " + card
                    : "the book already has this card of " + card + ", or a newer one");
    return ExitCode.OK;
  }

  private static JsonFields fields(String event, Card card) {
    return JsonFields.event(event)
        .put("persona", card.persona().toString())
        .put("name", card.name())
        .put("purposes", card.purposes())
        .put("channels", card.channels())
        .put("doors", card.doors().stream().map(Multiaddr::toString).toList())
        .put("expires", card.expires().toString());
  }

  /** The base class of the commands that make or accept a call. */
  abstract static class Side implements Callable<Integer>, ErrorReporter.BytesOnStdout {
    @Mixin final PersonaOptions options = new PersonaOptions();

    @Option(
        names = "--book",
        paramLabel = "FILE",
        required = true,
        description = "The address book.")
    private Path book = Path.of("");

    @Option(
        names = "--relayed",
        description =
            "Hide the IP address from the other side, by connecting only through a --door relay.")
    private boolean relayed;

    @Option(
        names = "--seed",
        paramLabel = "ADDR",
        arity = "1..*",
        parameterConsumer = AddressListConsumer.class,
        description =
            "Public peers that have joined the channel, and that report the external address.")
    private List<String> seeds = new ArrayList<>();

    @Option(
        names = "--listen",
        paramLabel = "MULTIADDR",
        arity = "1..*",
        parameterConsumer = AddressListConsumer.class,
        description =
            "Listen on these addresses (default: TCP and QUIC, on free ports of all interfaces).")
    private List<String> listen = new ArrayList<>();

    @Option(
        names = "--static-relay",
        paramLabel = "MULTIADDR",
        arity = "1..*",
        parameterConsumer = AddressListConsumer.class,
        description = "Connect through these circuit relays if no hole punch succeeds.")
    private List<String> relays = new ArrayList<>();

    @Option(
        names = "--proxy",
        paramLabel = "URL",
        description =
            "Make all connections through this SOCKS5 proxy, such as socks5://127.0.0.1:9050 for"
                + " Tor. Calls then need --door or --static-relay.")
    private @Nullable String proxy;

    ContactBook readBook() {
      if (Files.notExists(book)) {
        throw new CommandException(
            ExitCode.USAGE,
            "the address book " + book + " does not exist; create it with `kaiku persona add`");
      }
      return ContactBook.open(book);
    }

    Persona start(ContactBook contacts) {
      if (options.hasTopics() && seeds.isEmpty()) {
        throw new CommandException(
            ExitCode.USAGE, "--channel needs a peer that has joined the topic; add --seed");
      }
      if (relayed && !options.hasDoors()) {
        throw new CommandException(ExitCode.USAGE, "--relayed needs a relay; add --door");
      }
      Logging.initialize();
      PersonaBuilder builder =
          options
              .builder(seeds.toArray(String[]::new))
              .book(contacts)
              .seeds(seeds.toArray(String[]::new))
              .relays(relays.toArray(String[]::new));
      if (proxy != null) {
        builder.proxy(proxy);
      }
      if (!listen.isEmpty()) {
        builder.listen(listen.toArray(String[]::new));
      } else if (!ProxyMode.isOn(proxy)) {
        builder.listen(new PeerOptions().wildcardAddresses(0));
      }
      return builder.start();
    }

    Disclose disclosure() {
      return relayed ? Disclose.RELAYED : Disclose.DIRECT;
    }

    /** Reports a call on stderr, because stdout carries its data. */
    void report(Persona me, Call call) {
      String name =
          me.book().card(call.persona()).map(Card::toString).orElse(call.persona().toString());
      System.err.println(
          "connected to " + name + (call.isDirect() ? " directly" : " through a relay"));
    }
  }

  @Command(
      name = "offer",
      description =
          "Wait for a call from a persona in the address book, and connect it to stdin and stdout.",
      footer = {
        "",
        "Example: kaiku persona offer files --persona bob.key --book contacts.txt --channel calls"
            + " --seed seed.example.org:4001 | tar x"
      })
  static final class OfferService extends Side {
    private record Inbound(Call call, PeerSubstream substream) {}

    @Parameters(paramLabel = "SERVICE", description = "The service that callers must request.")
    private String service = "";

    @Option(
        names = "--public",
        paramLabel = "TERMS",
        description =
            "Publish the card, the service and these terms on the channel, and accept any caller."
                + " The seeds then learn which IP address the persona has.")
    private @Nullable String terms;

    @Override
    public Integer call() throws Exception {
      options.requireReachable();
      var first = new CompletableFuture<Inbound>();
      try (Persona me = start(readBook())) {
        var unused =
            me.accept(
                (call, substream) -> {
                  if (!first.complete(new Inbound(call, substream))) {
                    substream.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
                  }
                },
                PIPE);
        me.onCall(
            caller ->
                // The caller calls again when either side has changed networks.
                (!first.isDone() || first.join().call.persona().equals(caller.persona()))
                        && caller.service().equals(service)
                        && (terms != null || me.book().knows(caller))
                    ? disclosure()
                    : Disclose.NOTHING);
        if (terms != null) {
          var unusedOffer = me.offer(service, terms);
        }
        System.err.println("waiting for a call to " + me.id());
        Inbound inbound = first.get();
        report(me, inbound.call);
        return StdioPipe.run(me.transport(), inbound.substream);
      }
    }
  }

  @Command(
      name = "call",
      description = "Call a persona in the address book, and connect it to stdin and stdout.",
      footer = {
        "",
        "Example: tar c . | kaiku persona call Bob files --persona alice.key --book contacts.txt"
            + " --channel calls --seed seed.example.org:4001"
      })
  static final class CallService extends Side {
    private static final long TIMEOUT_S = 300;

    @Parameters(
        index = "0",
        paramLabel = "CONTACT",
        description = "The name on its card, or its ID.")
    private String contact = "";

    @Parameters(index = "1", paramLabel = "SERVICE", description = "The service that it offers.")
    private String service = "";

    @Override
    public Integer call() {
      ContactBook contacts = readBook();
      Card card =
          contacts
              .find(contact)
              .orElseThrow(
                  () ->
                      new CommandException(
                          ExitCode.USAGE,
                          "the address book has no card of "
                              + contact
                              + "; add one with `kaiku persona add`"));
      try (Persona me = start(contacts)) {
        Call call =
            CommandFutures.await(me.call(card, service, disclosure()), "the call", TIMEOUT_S);
        report(me, call);
        return StdioPipe.run(
            me.transport(),
            CommandFutures.await(call.open(PIPE), "opening a substream", TIMEOUT_S));
      }
    }
  }
}
