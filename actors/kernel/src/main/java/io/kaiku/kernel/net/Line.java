package io.kaiku.kernel.net;

import io.kaiku.kernel.addr.Multiaddr;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;

/**
 * A link as a peer has configured it.
 *
 * @param name the path of a serial device, or the name that the application has chosen
 * @param bitsPerSecond the rate of the line, on which a byte takes ten bits
 */
public record Line(String name, int bitsPerSecond, ByteLink link) {

  /** The transport name of the connections on a line, and of the circuits over them. */
  public static final String TRANSPORT = "link";

  /** Returns the address of the peer at the other end. */
  public Multiaddr address() {
    return Multiaddr.of(
        "/link/" + URLEncoder.encode(name, StandardCharsets.UTF_8).replace("+", "%20"));
  }

  /** Returns the time that some bytes take. */
  public long nanosFor(int bytes) {
    return TimeUnit.SECONDS.toNanos(10L * bytes) / bitsPerSecond;
  }
}
