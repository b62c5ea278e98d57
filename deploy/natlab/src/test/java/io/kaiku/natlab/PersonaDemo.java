package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.interop.PeerProcess;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.lab.faults.Pause;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import picocli.CommandLine.Command;

/**
 * Shows a call with the {@code kaiku persona} commands, and checks what an observer learns from it.
 */
@Command(
    name = "personas",
    description =
        "Shows a file transfer between two personas that change networks, and what an observer saw"
            + " of it.")
final class PersonaDemo implements Callable<Integer> {
  /** The lab has a /run of its own. */
  private static final Path DIRECTORY = Path.of("/run");

  private static final String TOPIC = "calls";
  private static final String SERVICE = "photos";
  private static final int CHUNKS = 100;
  private static final int CHUNK_BYTES = 16 << 10;

  /** Feeds the file slowly, so that the transfer outlasts both moves. */
  private static final String SEND =
      "for _ in $(seq "
          + CHUNKS
          + "); do dd bs="
          + CHUNK_BYTES
          + " count=1 status=none; sleep 0.15; done < sent | \"$@\" > /dev/null";

  private static final String RECEIVE = "\"$@\" < /dev/null > received";

  private record Person(CliPersona cli, String id) {}

  @Override
  public Integer call() throws IOException, MalformedException {

    List<PeerProcess> observers =
        IntStream.rangeClosed(1, 3)
            .mapToObj(site -> Lab.java(Lab.site(site, "public"), ObserverProcess.class, TOPIC))
            .toList();
    String seeds =
        IntStream.rangeClosed(1, 3)
            .mapToObj(site -> "--seed " + Lab.tcp(site, observers.get(site - 1)))
            .collect(Collectors.joining(" "));
    String network = " --channel " + TOPIC + " " + seeds;
    var creation = CompletableFuture.supplyAsync(() -> create("Robert", 5, "restricted"));
    Person alice = create("Alice", 4, "port-restricted");
    Person bob = creation.join();
    List.of(alice.cli.addContact(bob.cli), bob.cli.addContact(alice.cli))
        .forEach(PeerProcess::awaitSuccess);
    System.out.println(
        "They know each other's cards and the topic '" + TOPIC + "', whose seeds are no relays.\n");

    byte[] file = new byte[CHUNKS * CHUNK_BYTES];
    new SplittableRandom(1).nextBytes(file);
    Files.write(DIRECTORY.resolve("sent"), file);
    PeerProcess callee = bob.cli.start(RECEIVE, "offer " + SERVICE + network);
    var unused = callee.awaitLog("waiting for a call");
    PeerProcess caller = alice.cli.start(SEND, "call Robert " + SERVICE + network);
    Lab.step("Alice calls Robert, and begins to send a file", () -> awaitProgress(caller));
    Lab.require(caller.awaitLog("connected to").endsWith("directly"), "the call is not direct");
    for (Person mover : List.of(alice, bob)) {
      Lab.step(
          mover.cli.name() + " moves to another network, and the transfer continues",
          () -> {
            move(mover.cli.site());
            awaitProgress(caller);
          });
    }
    Lab.step("the transfer ends", () -> List.of(caller, callee).forEach(PeerProcess::awaitSuccess));
    Lab.require(
        Arrays.equals(file, Files.readAllBytes(DIRECTORY.resolve("received"))),
        "the received file differs");
    System.out.println(
        "The " + file.length + " bytes that Robert has received are those that Alice has sent.\n");
    report(observers, List.of(alice, bob));
    return 0;
  }

  private Person create(String name, int site, String nat) {
    var unused = Lab.site(site, nat);
    var cli = new CliPersona(DIRECTORY, name, site);
    String id = cli.create("--channel " + TOPIC);
    System.out.println(name + " is " + id + ", behind a " + nat + " NAT.");
    return new Person(cli, id);
  }

  /** Waits for more data than can have been on its way. */
  private void awaitProgress(PeerProcess caller) {
    File received = DIRECTORY.resolve("received").toFile();
    long wanted = received.length() + 5 * CHUNK_BYTES;
    Lab.require(wanted < CHUNKS * CHUNK_BYTES, "the transfer has ended too early");
    for (int tenths = 0; received.length() < wanted; tenths++) {
      if (tenths == 900) {
        throw caller.failed("has sent nothing more");
      }
      Pause.of(Duration.ofMillis(100));
    }
  }

  /** Gives a site new local and public addresses. */
  private static void move(int site) {
    Lab.sh(
        """
        ip -n hostN address flush eth0
        "$LAB" renumber N
        ip -n hostN address add 192.168.N.7/24 dev eth0
        ip -n hostN route add default via 192.168.N.1
        """
            .replace("N", String.valueOf(site)));
  }

  private static void report(List<PeerProcess> observers, List<Person> persons)
      throws MalformedException {
    List<String> messages = seen(observers, "message", event -> event.path("hex").asText());
    List<String> clients =
        seen(
            observers,
            "client",
            event -> event.path("ip").asText() + "  " + event.path("peer").asText());
    System.out.println("The three seeds together saw these clients:");
    clients.stream()
        .filter(client -> !client.matches("45\\.[123]\\..*"))
        .sorted()
        .forEach(client -> System.out.println("  " + client));
    System.out.println("and these " + messages.size() + " messages:");
    messages.forEach(
        hex ->
            System.out.println(
                "  " + hex.length() / 2 + " bytes  " + hex.substring(0, 48) + "..."));

    List<Bytes> secrets = new ArrayList<>(List.of(Bytes.utf8(SERVICE)));
    for (Person person : persons) {
      Lab.require(
          clients.stream().noneMatch(client -> client.endsWith(person.id)),
          person.cli.name() + " has connected as the persona");
      Lab.require(
          identitiesAt(clients, "45." + person.cli.site() + ".0.9 ").count() > 0,
          "no seed saw " + person.cli.name() + " in the new network");
      Lab.require(
          identitiesAt(clients, "45." + person.cli.site() + ".0.2 ")
              .noneMatch(
                  old ->
                      identitiesAt(clients, "45." + person.cli.site() + ".0.9 ")
                          .anyMatch(old::equals)),
          "a transport identity of " + person.cli.name() + " was seen in both networks");
      secrets.add(Bytes.utf8(person.cli.name()));
      secrets.add(PeerId.parse(person.id).bytes().slice(8, 24));
      for (String ip : List.of("45.N.0.2", "45.N.0.9", "192.168.N.2", "192.168.N.7")) {
        secrets.add(
            Multiaddr.parse("/ip4/" + ip.replace("N", String.valueOf(person.cli.site()))).bytes());
      }
    }
    Lab.require(!messages.isEmpty(), "the observers have received nothing");
    for (Bytes secret : secrets) {
      Lab.require(
          messages.stream().noneMatch(hex -> hex.contains(secret.hex())),
          "a message contains " + secret.hex());
    }
    System.out.println(
        "No message contains a persona, a name, the service or an address, and no client appears in"
            + " two networks.");
    System.out.println(
        "The times of the messages still show the seeds which addresses called each other.");
  }

  private static Stream<String> identitiesAt(List<String> clients, String ip) {
    return clients.stream()
        .filter(client -> client.startsWith(ip))
        .map(client -> client.substring(ip.length()));
  }

  private static List<String> seen(
      List<PeerProcess> observers, String kind, Function<JsonNode, String> text) {
    return observers.stream()
        .flatMap(observer -> observer.events(PeerProcess.is(kind)).stream())
        .map(text)
        .distinct()
        .toList();
  }
}
