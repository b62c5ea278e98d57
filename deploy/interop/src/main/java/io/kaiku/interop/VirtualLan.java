package io.kaiku.interop;

import io.kaiku.interop.InteropCase.SkippedException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** Two hosts on a link of their own: network namespaces of Linux, which root may make. */
final class VirtualLan implements AutoCloseable {
  private static final String NAME = "kaiku-lan-" + ProcessHandle.current().pid() + "-";

  private final List<String> hosts = new ArrayList<>();

  /** Makes them; throws {@link SkippedException} if that is not possible here. */
  VirtualLan() {
    try {
      add(1);
      add(2);
      ip("link add eth0 netns " + host(1) + " type veth peer name eth0 netns " + host(2));
      for (int number = 1; number <= 2; number++) {
        in(number, "addr add 10.77.0." + number + "/24 dev eth0");
        in(number, "link set lo up");
        in(number, "link set eth0 up");
        in(number, "route add default dev eth0");
      }
    } catch (SkippedException e) {
      close();
      throw e;
    }
  }

  /** The command that runs another one on a host, 1 or 2. */
  List<String> on(int number) {
    return List.of("ip", "netns", "exec", host(number));
  }

  @Override
  public void close() {
    hosts.forEach(host -> ip("netns del " + host));
    hosts.clear();
  }

  private void add(int number) {
    ip("netns add " + host(number));
    hosts.add(host(number));
  }

  private void in(int number, String command) {
    ip("-n " + host(number) + " " + command);
  }

  private static String host(int number) {
    return NAME + number;
  }

  private static void ip(String command) {
    try {
      var process =
          new ProcessBuilder(("ip " + command).split(" ")).redirectErrorStream(true).start();
      var said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      if (process.waitFor() != 0) {
        throw new SkippedException(
            "network namespaces are not allowed here; run it as root on Linux (ip "
                + command
                + ": "
                + said.strip()
                + ")");
      }
    } catch (IOException e) {
      throw new SkippedException("it needs the command `ip` of Linux: " + e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InteropException("interrupted");
    }
  }
}
