package io.kaiku.natlab;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.interop.PeerProcess;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * A device behind a NAT and a slow link feeds many subscribers through an uplink server, which is
 * then killed.
 */
@Command(
    name = "uplink",
    description =
        "A device on 64 kbit/s feeds 100 subscribers, go and js among them, and loses nothing when"
            + " its uplink server is killed; needs `deploy/interop/build go js`.")
final class UplinkCase implements Runnable {
  private static final List<String> LANGUAGES = List.of("go", "js");
  private static final int STEPS = 10;
  private static final int SUBSCRIBERS = 100;
  private static final String SHAPER = "root tbf rate 64kbit burst 1600 latency 2s";

  /** The limit for the bytes on the device's link, with all headers, per signed byte. */
  private static final double MAX_RATIO = 1.2;

  @Option(names = "--messages", description = "Their number (default: ${DEFAULT-VALUE}).")
  private int messages = 200;

  @Option(names = "--bytes", description = "The size of a payload (default: ${DEFAULT-VALUE}).")
  private int payloadBytes = 1_000;

  @Override
  public void run() {
    PeerProcess server = Lab.java(Lab.site(1, "private"), UplinkProcess.class, "server");
    PeerProcess standby = Lab.java(Lab.site(2, "private"), UplinkProcess.class, "server");
    List<String> servers = List.of(address(1, 4001, server), address(2, 4001, standby));
    String host = Lab.site(3, "private");
    List<String> arguments =
        new ArrayList<>(List.of("subscribers", "" + (SUBSCRIBERS - LANGUAGES.size())));
    arguments.addAll(servers);
    List<PeerProcess> foreign = new ArrayList<>();
    for (String language : LANGUAGES) {
      int port = 4_001 + foreign.size();
      String listen = language + " listen --listen /ip4/10.3.0.2/tcp/" + port;
      String options =
          " --topic " + UplinkProcess.TOPIC + " --seed " + String.join(" --seed ", servers);
      foreign.add(PeerProcess.startIn(host, "interop/peer", listen + options));
      arguments.add(address(3, port, foreign.getLast()));
    }
    PeerProcess kaiku =
        PeerProcess.start(
            "subscribers",
            Lab.javaCommand(
                Lab.site(4, "private"),
                List.of("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx1g"),
                UplinkProcess.class),
            arguments.toArray(String[]::new));
    Lab.step(
        SUBSCRIBERS + " subscribers have joined",
        () -> List.of(server, standby).forEach(each -> await(each, "subscribers", SUBSCRIBERS)));

    String deviceHost = Lab.site(5, "port-restricted");
    Lab.sh(
        "tc -n host5 qdisc add dev eth0 "
            + SHAPER
            + "; tc -n router5 qdisc add dev host5 "
            + SHAPER);
    PeerProcess device =
        Lab.java(deviceHost, UplinkProcess.class, "device", servers.get(0), servers.get(1));
    Lab.step("the device has two uplinks", () -> await(device, "servers", 2));

    int first = messages / 4;
    long signedBytes = signedBytes();
    Lab.step(
        first + " messages arrive",
        () -> {
          publish(device, 0, first);
          await(device, "confirmed", first);
          awaitDelivery(kaiku, foreign, first);
        });
    long deliveredBytes = signedBytes * first * SUBSCRIBERS;
    Lab.step(
        "the server has accounted for the " + deliveredBytes + " bytes delivered",
        () ->
            requireEqual(await(server, "accounted", deliveredBytes), "accounted", deliveredBytes));

    Lab.step(
        "all " + messages + " arrive although the server is killed",
        () -> {
          publish(device, first, messages - first);
          await(device, "confirmed", messages / 2);
          server.kill();
          await(device, "confirmed", messages);
          awaitDelivery(kaiku, foreign, messages);
        });
    Lab.require(
        await(standby, "accounted", 1).path("accounted").asLong() > 0, "the standby was not used");

    long sentBytes =
        PeerProcess.start(
                "tc", List.of("tc", "-n", "host5", "-s", "-j", "qdisc", "show", "dev", "eth0"))
            .await("statistics", JsonNode::isArray)
            .path(0)
            .required("bytes")
            .asLong();
    double ratio = (double) sentBytes / (double) (signedBytes * messages);
    System.out.printf(
        Locale.ROOT,
        "the device has sent %d bytes of Ethernet frames for %d signed bytes: %.3f times as many%n",
        sentBytes,
        signedBytes * messages,
        ratio);
    Lab.require(ratio <= MAX_RATIO, "the ratio exceeds " + MAX_RATIO);
  }

  private void publish(PeerProcess device, int first, int count) {
    device.command("publish " + first + " " + count + " " + payloadBytes);
  }

  private void awaitDelivery(PeerProcess kaiku, List<PeerProcess> foreign, int count) {
    long expected = (long) count * (SUBSCRIBERS - foreign.size());
    JsonNode state = await(kaiku, "delivered", expected);
    requireEqual(state, "delivered", expected);
    requireEqual(state, "duplicates", 0);
    for (PeerProcess peer : foreign) {
      long distinct =
          peer.awaitCount("a message", count, PeerProcess.is("message")).stream()
              .map(message -> message.path("data").asText())
              .distinct()
              .count();
      Lab.require(distinct == count, "a foreign peer has received duplicates");
    }
  }

  /** Waits until a number in the state of a process has reached a value. */
  private static JsonNode await(PeerProcess process, String field, long value) {
    // Waiting in steps lets a busy machine take its time, as long as there is progress.
    for (int step = 1; step < STEPS; step++) {
      var unused = awaitOnce(process, field, value * step / STEPS);
    }
    return awaitOnce(process, field, value);
  }

  private static JsonNode awaitOnce(PeerProcess process, String field, long value) {
    JsonNode state =
        Lab.awaitState(
            process,
            field + " = " + value,
            next -> next.path(field).asLong() >= value || !next.path("failure").asText().isEmpty());
    Lab.require(state.path("failure").asText().isEmpty(), "a publish has failed: " + state);
    return state;
  }

  private static void requireEqual(JsonNode state, String field, long value) {
    Lab.require(
        state.path(field).asLong() == value, "expected " + field + " = " + value + " in " + state);
  }

  private static String address(int site, int port, PeerProcess peer) {
    return "/ip4/10." + site + ".0.2/tcp/" + port + "/p2p/" + peer.peerId();
  }

  /** Returns the size of one message, which is the same for all Ed25519 keys. */
  private long signedBytes() {
    return MessageAuthor.of(Identity.generate(KeyType.ED25519, new SecureRandom()), 1)
        .create(
            UplinkProcess.TOPIC,
            Bytes.wrap(new byte[payloadBytes]),
            SignaturePolicy.STRICT_SIGN,
            false)
        .encodedSize();
  }
}
