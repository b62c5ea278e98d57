package io.kaiku.nat.portmap.actor;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.nat.portmap.core.Pcp;
import io.kaiku.nat.portmap.core.Upnp;
import io.kaiku.nat.udp.Udp;
import io.kaiku.reach.Port;
import io.kaiku.reach.mapping.PortMappings;
import io.kaiku.reach.mapping.PortMappings.Inside;
import io.kaiku.reach.mapping.PortMappings.Lease;
import io.kaiku.reach.nat.StunMessage;
import java.io.IOException;
import java.io.InputStream;
import java.net.DatagramSocket;
import java.net.HttpURLConnection;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.DatagramChannel;
import java.nio.channels.NetworkChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Our default gateway, asked by PCP, NAT-PMP and UPnP until one of them maps a port. It blocks, and
 * is for one virtual thread at a time; an interrupt ends what it waits for.
 */
final class GatewayClient {
  private static final Logger LOG = LoggerFactory.getLogger(GatewayClient.class);
  private static final Path ROUTES = Path.of("/proc/net/route");
  private static final InetSocketAddress SSDP = new InetSocketAddress("239.255.255.250", 1900);
  private static final int HTTP_MS = 3_000;
  private static final int LONGEST_DOCUMENT = 128 << 10;
  private static final String PORT_IS_TAKEN = "718";
  private static final String ONLY_PERMANENT = "725";

  /** How many entries of the gateway's table are searched for stale mappings. */
  private static final int MAX_ENTRIES = 128;

  private enum Dialect {
    PCP,
    NAT_PMP,
    UPNP;

    @Override
    public String toString() {
      return this == UPNP ? "UPnP" : name().replace('_', '-');
    }
  }

  private final SecureRandom random = new SecureRandom();
  private final Bytes nonce = StunMessage.newId(random);

  /** The one that has worked last comes first. */
  private final List<Dialect> dialects = new ArrayList<>(List.of(Dialect.values()));

  /** The outside ports that we have had, which we ask for again. */
  private final Map<Inside, Integer> held = new LinkedHashMap<>();

  private final @Nullable InetAddress fixedGateway;
  private final InetSocketAddress ssdp;
  private @Nullable Upnp service;

  /** Whether the gateway has refused a UPnP lease, so that its mappings never expire. */
  private boolean isPermanent;

  private boolean hasRemovedStale;

  /** Uses the default gateway. */
  GatewayClient() {
    fixedGateway = null;
    ssdp = SSDP;
  }

  /** Uses only UPnP, with the gateway that answers SSDP searches at this address. */
  GatewayClient(InetSocketAddress ssdp) {
    this.fixedGateway = ssdp.getAddress();
    this.ssdp = ssdp;
    dialects.retainAll(List.of(Dialect.UPNP));
  }

  /** Makes or renews mappings. */
  PortMappings.Granted map(List<Inside> ports) {
    Map<Inside, Lease> leases = new LinkedHashMap<>();
    Set<String> failures = new TreeSet<>();
    for (Dialect dialect : List.copyOf(dialects)) {
      for (Inside port : ports) {
        try {
          Lease lease = ask(dialect, port, PortMappings.LEASE_SECONDS);
          leases.put(port, lease);
          held.put(port, Port.numberOf(lease.outside()));
        } catch (MalformedException | IllegalArgumentException refused) {
          failures.add(dialect + ": " + refused.getMessage());
        } catch (IOException silent) {
          failures.add(dialect + ": " + silent.getMessage());
          break;
        }
      }
      if (!leases.isEmpty()) {
        Collections.swap(dialects, 0, dialects.indexOf(dialect));
        boolean permanent = dialect == Dialect.UPNP && isPermanent;
        if (permanent && !hasRemovedStale) {
          hasRemovedStale = true;
          LOG.warn(
              "the gateway supports only permanent port mappings; if this process is killed, they"
                  + " stay open until a peer on this host maps its ports again");
          removeStale();
        }
        return new PortMappings.Granted(leases, "by " + dialect + (permanent ? ", permanent" : ""));
      }
      service = null;
    }
    return new PortMappings.Granted(
        leases,
        "the router maps no port "
            + failures
            + "; allow one of them there, or forward a port by hand and name it in"
            + " kaiku.node.announce");
  }

  /** Deletes the permanent mappings that killed peers of this host have left behind. */
  private void removeStale() {
    try {
      Upnp known = Objects.requireNonNull(service);
      InetAddress self = Udp.sourceTo(gateway());
      List<Upnp.Entry> own = new ArrayList<>();
      for (int index = 0; index < MAX_ENTRIES; index++) {
        String response = act(known, "GetGenericPortMappingEntry", Upnp.entryAt(index));
        if (!response.contains("GetGenericPortMappingEntryResponse")) {
          break; // the end of the table
        }
        Upnp.ownPermanentEntry(response, self).ifPresent(own::add);
      }
      for (Upnp.Entry entry : own) {
        Integer current = held.get(entry.port());
        if (current == null ? isFree(self, entry.port()) : current != entry.outside()) {
          var unused = act(known, "DeletePortMapping", Upnp.mapping(entry.port(), entry.outside()));
        }
      }
    } catch (IOException e) {
      LOG.warn("stale port mappings could not be removed from the gateway: {}", e.getMessage());
    }
  }

  /** Returns whether no process of this host, such as another peer, uses a port. */
  private static boolean isFree(InetAddress self, Inside port) {
    try (NetworkChannel probe =
        port.transport() == Protocol.TCP ? SocketChannel.open() : DatagramChannel.open()) {
      probe.bind(new InetSocketAddress(self, port.port()));
      return true;
    } catch (IOException inUse) {
      return false;
    }
  }

  /** Ends all mappings. */
  void unmap() throws IOException, MalformedException {
    for (Inside port : held.keySet()) {
      var unused = ask(dialects.getFirst(), port, 0);
    }
  }

  private Lease ask(Dialect dialect, Inside port, int seconds)
      throws IOException, MalformedException {
    InetAddress gateway = gateway();
    int outside = held.getOrDefault(port, port.port());
    return switch (dialect) {
      case PCP -> {
        Bytes question = Pcp.map(Udp.sourceTo(gateway), nonce, port, outside, seconds);
        yield Pcp.mapped(question, exchange(gateway, question), port);
      }
      case NAT_PMP -> {
        Bytes question = Pcp.pmpMap(port, outside, seconds);
        yield Pcp.pmpMapped(
            question, exchange(gateway, question), exchange(gateway, Pcp.PMP_ADDRESS), port);
      }
      case UPNP -> byUpnp(gateway, port, outside, seconds);
    };
  }

  private static Bytes exchange(InetAddress gateway, Bytes question) throws IOException {
    return fromGateway(gateway, new InetSocketAddress(gateway, Pcp.PORT), question);
  }

  /** What other devices answer is not looked at. */
  private static Bytes fromGateway(InetAddress gateway, InetSocketAddress to, Bytes question)
      throws IOException {
    try (DatagramSocket socket = new DatagramSocket(0, Udp.sourceTo(gateway))) {
      return Udp.ask(
              socket,
              to,
              question,
              socket,
              (sender, packet) -> Optional.of(packet).filter(any -> sender.equals(gateway)))
          .orElseThrow(() -> new IOException("no answer"));
    }
  }

  private Lease byUpnp(InetAddress gateway, Inside port, int wanted, int seconds)
      throws IOException, MalformedException {
    Upnp known = service == null ? find(gateway) : service;
    service = known;
    InetAddress host = Component.parse(Protocol.IP4, addressOf(known)).ip();
    int outside = wanted;
    int lease = seconds;
    for (int left = 4; ; left--) {
      String answer =
          seconds == 0
              ? act(known, "DeletePortMapping", Upnp.mapping(port, outside))
              : act(
                  known,
                  "AddPortMapping",
                  Upnp.mapping(port, outside, Udp.sourceTo(gateway), lease));
      String error = Upnp.field(answer, "errorCode").replaceAll("\\D", "");
      if (answer.contains("PortMappingResponse")) {
        return new Lease(Multiaddr.of(host, port.transport(), outside), seconds);
      } else if (left > 0 && error.equals(PORT_IS_TAKEN)) {
        outside = random.nextInt(10_000, 65_536);
      } else if (left > 0 && error.equals(ONLY_PERMANENT)) {
        lease = 0;
        isPermanent = true;
      } else {
        throw new MalformedException("it refuses with code " + error);
      }
    }
  }

  private Upnp find(InetAddress gateway) throws IOException {
    URI location =
        Upnp.location(gateway, fromGateway(gateway, ssdp, Upnp.SEARCH))
            .orElseThrow(() -> new IOException("it names no description of itself"));
    for (Upnp candidate : Upnp.services(location, read(open(location)))) {
      if (addressOf(candidate).matches("[1-9].*")) {
        return candidate;
      }
    }
    throw new IOException("it has no connection with a public address");
  }

  private static String addressOf(Upnp service) throws IOException {
    return Upnp.field(act(service, "GetExternalIPAddress", ""), "NewExternalIPAddress");
  }

  private static String act(Upnp service, String action, String arguments) throws IOException {
    HttpURLConnection http = open(service.control());
    http.setRequestProperty("Content-Type", "text/xml; charset=\"utf-8\"");
    http.setRequestProperty("SOAPAction", "\"" + service.type() + "#" + action + "\"");
    http.setDoOutput(true);
    http.getOutputStream()
        .write(service.envelope(action, arguments).getBytes(StandardCharsets.UTF_8));
    return read(http);
  }

  private static HttpURLConnection open(URI url) throws IOException {
    HttpURLConnection http = (HttpURLConnection) url.toURL().openConnection(Proxy.NO_PROXY);
    http.setInstanceFollowRedirects(false);
    http.setConnectTimeout(HTTP_MS);
    http.setReadTimeout(HTTP_MS);
    return http;
  }

  private static String read(HttpURLConnection http) throws IOException {
    try (InputStream body =
        http.getResponseCode() < 400 ? http.getInputStream() : http.getErrorStream()) {
      return body == null
          ? ""
          : new String(body.readNBytes(LONGEST_DOCUMENT), StandardCharsets.UTF_8);
    } finally {
      http.disconnect();
    }
  }

  /** Java does not know routes. Linux lists them in a file; elsewhere x.y.z.1 is assumed. */
  private InetAddress gateway() throws IOException {
    if (fixedGateway != null) {
      return fixedGateway;
    }
    if (!Files.isReadable(ROUTES)) {
      byte[] own =
          Udp.sourceTo(InetAddress.getByAddress(new byte[] {(byte) 192, 0, 2, 1})).getAddress();
      own[3] = 1;
      return InetAddress.getByAddress(own);
    }
    for (String route : Files.readAllLines(ROUTES)) {
      String[] columns = route.split("\\s+");
      if (columns.length > 2 && columns[1].equals("00000000") && !columns[2].equals("00000000")) {
        ByteBuffer ip = ByteBuffer.allocate(4).order(ByteOrder.nativeOrder());
        return InetAddress.getByAddress(
            ip.putInt(Integer.parseUnsignedInt(columns[2], 16)).array());
      }
    }
    throw new IOException("there is no default route");
  }
}
