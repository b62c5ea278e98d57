package io.kaiku.interop;

import io.kaiku.interop.InteropCase.SkippedException;
import io.kaiku.kernel.error.Causes;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** Two hosts on a dedicated link, built from Linux network namespaces. Requires root. */
final class VirtualLan implements AutoCloseable {
  private static final String NAME = "kaiku-lan-" + ProcessHandle.current().pid() + "-";

  private final List<String> hosts = new ArrayList<>();

  /**
   * Creates the hosts.
   *
   * @throws SkippedException if network namespaces are unavailable
   */
  VirtualLan() {
    try {
      add(1);
      add(2);
      ip("link add eth0 netns " + host(1) + " type veth peer name eth0 netns " + host(2));
      for (int number = 1; number <= 2; number++) {
        ipOnHost(number, "addr add 10.77.0." + number + "/24 dev eth0");
        ipOnHost(number, "link set lo up");
        ipOnHost(number, "link set eth0 up");
        ipOnHost(number, "route add default dev eth0");
      }
    } catch (SkippedException e) {
      close();
      throw e;
    }
  }

  /** Returns the command prefix that runs a program on host 1 or 2. */
  List<String> execPrefix(int number) {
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

  private void ipOnHost(int number, String command) {
    ip("-n " + host(number) + " " + command);
  }

  private static String host(int number) {
    return NAME + number;
  }

  private static void ip(String command) {
    try {
      var process =
          new ProcessBuilder(("ip " + command).split(" ")).redirectErrorStream(true).start();
      var output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      if (process.waitFor() != 0) {
        throw new SkippedException(
            "network namespaces are not allowed here; run it as root on Linux (ip "
                + command
                + ": "
                + output.strip()
                + ")");
      }
    } catch (IOException e) {
      throw Causes.attach(
          new SkippedException("the Linux command `ip` is required: " + e.getMessage()), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InteropException("interrupted");
    }
  }
}
