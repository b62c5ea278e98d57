package io.kaiku.natlab;

import static io.kaiku.interop.PeerProcess.is;

import io.kaiku.interop.PeerProcess;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import picocli.CommandLine.Command;

/**
 * Follows a user from one machine to two sites with a replicated topic, while a stranger on another
 * host tries every port. Each user of each host has a home directory of its own.
 */
@Command(
    name = "closed",
    description = "A network with default settings keeps strangers out, and admits tickets.")
final class ClosedCase implements Runnable {
  private static final String EU = "45.1.0.2:4001";
  private static final String US = "45.2.0.2:4001";

  /** A user on a host, with a ticket or an empty string. */
  private record User(String host, String name, String ticket) {
    User with(String given) {
      return new User(host, name, given);
    }

    PeerProcess kaiku(String line, String... variables) {
      List<String> command = new ArrayList<>(List.of("env", "KAIKU_TRUST_HOME=/run/" + name));
      command.addAll(List.of(variables));
      if (!ticket.isEmpty()) {
        command.add("KAIKU_TICKET=" + ticket);
      }
      command.addAll(Lab.javaCommand(host, Lab.SMALL_JVM, io.kaiku.app.Main.class));
      return PeerProcess.start(name, command, line.split(" ", -1));
    }

    String issue(String arguments) {
      PeerProcess command = kaiku("ticket " + arguments);
      command.awaitSuccess();
      return command.awaitLog("kaikuticket");
    }
  }

  @Override
  public void run() {
    var founder = new User(Lab.site(1, "public"), "founder", "");
    var us = new User(Lab.site(2, "public"), "us", "");
    var stranger = new User(Lab.site(3, "public"), "stranger", "");
    Lab.step("one machine needs nothing, and admits nobody else", () -> alone(founder, stranger));

    String keeper = founder.issue("keeper --seed " + EU + "," + US);
    PeerProcess euNode =
        founder.with(keeper).kaiku(node("eu") + " --admin 0.0.0.0:9464 --nats 4222");
    PeerProcess usNode = us.with(keeper).kaiku(node("us"));
    User billing = new User(us.host, "billing", founder.issue("billing"));
    List.of(euNode, usNode).forEach(PeerProcess::peerId);
    Lab.step(
        "five commands have closed two sites with a replicated topic",
        () -> {
          founder.kaiku("topics create orders --sites eu,us").awaitSuccess();
          founder.kaiku("pub orders tea --data-centre eu --seed " + EU).awaitSuccess();
          billing
              .kaiku("replay orders --count 1 --follow --json --data-centre us")
              .await("the order", is("message").and(event -> event.toString().contains("tea")));
        });
    Lab.step("a stranger learns nothing at any port", () -> probe(stranger, euNode.peerId()));
    Lab.step(
        "a service cannot destroy",
        () -> refused(billing.kaiku("topics delete orders --yes --data-centre us"), "manage"));

    Lab.step(
        "clocks that are wrong by a year or by decades join",
        () ->
            Stream.of("-1y", "+1y", "+40y")
                .map(offset -> billing.kaiku("identify " + US, clockOffBy(offset)))
                .toList()
                .forEach(PeerProcess::awaitSuccess));

    PeerProcess subscriber = billing.kaiku("sub news --json --data-centre us");
    subscriber.await("a neighbour", is("connected"));
    Lab.step(
        "a revoked ticket is shut out",
        () -> {
          founder.kaiku("ticket revoke billing").awaitSuccess();
          subscriber.await("the end of its connection", is("disconnected"));
          refused(billing.kaiku("ping " + US), "revoked");
        });
  }

  private static String[] clockOffBy(String offset) {
    return new String[] {
      "LD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1",
      "FAKETIME=" + offset,
      "FAKETIME_DONT_FAKE_MONOTONIC=1",
      "FAKETIME_FORCE_MONOTONIC_FIX=0"
    };
  }

  private static String node(String site) {
    return "node --json --keeper --border --data-dir /run/data-" + site + " --data-centre " + site;
  }

  private static void alone(User founder, User stranger) {
    try (PeerProcess service = founder.kaiku("sub orders --json --listen 0.0.0.0:4001")) {
      service.peerId();
      List<PeerProcess> others =
          List.of(
              stranger.kaiku("pub orders forged --seed " + EU),
              stranger.kaiku("ping " + EU),
              stranger.kaiku("ping --open " + EU),
              new User(founder.host, "colleague", "").kaiku("ping 127.0.0.1:4001"));
      refused(others.get(0), "KAIKU_TICKET");
      refused(others.get(1), "KAIKU_TICKET");
      refused(others.get(2), "cannot reach");
      refused(others.get(3), "another user");
      founder.kaiku("pub orders tea --seed " + EU).awaitSuccess();
      Lab.require(
          service.await("the order", is("message")).toString().contains("tea"),
          "a stranger's event has arrived");
    }
  }

  private static void probe(User stranger, String node) {
    User rival = stranger.with(stranger.issue("admin"));
    PeerProcess identify = goLibp2p(stranger, node, "identify");
    PeerProcess ping = goLibp2p(stranger, node, "ping");
    PeerProcess open = stranger.kaiku("identify --open " + EU);
    refused(rival.kaiku("identify " + EU), "another network");
    refused(open, "kaiku:");
    ping.awaitFailure();
    identify.kill(); // It would go on waiting for the response.
    Lab.require(
        identify.events(event -> event.toString().contains("/kaiku/")).isEmpty(),
        "go-libp2p has learned the protocols");
    Lab.sh(
        """
        for path in metrics api/peer api/peers api/topics api/overlay api/catalogue; do
          for host in host1 host3; do
            code=$(ip netns exec $host curl -s --noproxy '*' -o /dev/null -w '%{http_code}' 45.1.0.2:9464/$path)
            case $code in 401 | 403) ;; *) echo "$path gives $host $code" >&2; exit 1 ;; esac
          done
        done
        ip netns exec host1 curl -sf --noproxy '*' -o /dev/null \\
          -H "Authorization: Bearer $(cat /run/founder/.kaiku/read.token)" 127.0.0.1:9464/metrics
        ip netns exec host1 bash -c 'exec 3<> /dev/tcp/127.0.0.1/4222
          printf "CONNECT {}\\r\\nPING\\r\\n" >&3; grep -q "^-ERR .Authorization" <&3'
        """);
  }

  private static PeerProcess goLibp2p(User user, String node, String action) {
    return PeerProcess.startIn(
        user.host, "interop/peer", "go dial /ip4/45.1.0.2/tcp/4001/p2p/" + node + " " + action);
  }

  private static void refused(PeerProcess command, String cause) {
    var unused = command.awaitLog(cause);
    command.awaitFailure();
  }
}
