package io.kaiku.nat.portmap.actor;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.nat.portmap.core.Pcp;
import io.kaiku.nat.portmap.core.PortMapper;
import io.kaiku.nat.portmap.core.PortMapper.Lease;
import io.kaiku.nat.portmap.core.Upnp;
import io.kaiku.nat.udp.UdpClient;
import io.kaiku.reach.Port;
import io.kaiku.reach.mapping.PortMappings.Inside;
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
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A blocking client of the default gateway. It tries PCP, NAT-PMP and UPnP until one of them maps a
 * port. Not thread-safe. It must run on a virtual thread, so that an interrupt aborts its socket
 * I/O.
 */
final class RouterClient {
  private static final Logger LOG = LoggerFactory.getLogger(RouterClient.class);
  private static final Path ROUTES = Path.of("/proc/net/route");
  private static final InetSocketAddress SSDP = new InetSocketAddress("239.255.255.250", 1900);
  private static final int HTTP_TIMEOUT_MS = 3_000;
  private static final int MAX_DOCUMENT_BYTES = 128 << 10;
  private static final String ERROR_CONFLICT = "718";
  private static final String ERROR_ONLY_PERMANENT = "725";

  /** How many entries of the router's table are searched for stale mappings. */
  private static final int MAX_ENTRIES = 128;

  private enum MappingProtocol {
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

  /** The order of the attempts. The protocol that last succeeded is first. */
  private final List<MappingProtocol> protocols =
      new ArrayList<>(List.of(MappingProtocol.values()));

  /** The external ports that were granted. A renewal requests the same ones. */
  private final Map<Inside, Integer> externalPorts = new LinkedHashMap<>();

  private final @Nullable InetAddress fixedGateway;
  private final InetSocketAddress ssdp;
  private final BiPredicate<InetAddress, Inside> isFree;
  private @Nullable Upnp service;

  /** Whether the router has refused a UPnP lease, so that its mappings never expire. */
  private boolean isPermanent;

  private boolean hasRemovedStale;

  /** Uses the default gateway. */
  RouterClient() {
    fixedGateway = null;
    ssdp = SSDP;
    isFree = RouterClient::isFree;
  }

  /**
   * Uses only UPnP, with the router that responds to SSDP searches at this address.
   *
   * @param isFree replaces {@link #isFree(InetAddress, Inside)}
   */
  RouterClient(InetSocketAddress ssdp, BiPredicate<InetAddress, Inside> isFree) {
    this.fixedGateway = ssdp.getAddress();
    this.ssdp = ssdp;
    this.isFree = isFree;
    protocols.retainAll(List.of(MappingProtocol.UPNP));
  }

  /** Creates or renews mappings. */
  PortMapper.MappingResult map(List<Inside> ports) {
    Map<Inside, Lease> leases = new LinkedHashMap<>();
    Set<String> failures = new TreeSet<>();
    for (MappingProtocol protocol : List.copyOf(protocols)) {
      for (Inside port : ports) {
        try {
          Lease lease = requestMapping(protocol, port, PortMapper.LEASE_SECONDS);
          leases.put(port, lease);
          externalPorts.put(port, Port.numberOf(lease.external()));
        } catch (MalformedException | IllegalArgumentException refused) {
          failures.add(protocol + ": " + Causes.describe(refused));
        } catch (IOException unreachable) {
          failures.add(protocol + ": " + Causes.describe(unreachable));
          break;
        }
      }
      if (!leases.isEmpty()) {
        Collections.swap(protocols, 0, protocols.indexOf(protocol));
        boolean permanent = protocol == MappingProtocol.UPNP && isPermanent;
        if (permanent && !hasRemovedStale) {
          hasRemovedStale = true;
          LOG.warn(
              "the router supports only permanent port mappings; if this process is killed, they"
                  + " stay open until a peer on this host maps its ports again");
          removeStale();
        }
        return new PortMapper.MappingResult(
            leases, "by " + protocol + (permanent ? ", permanent" : ""));
      }
      service = null;
    }
    return new PortMapper.MappingResult(
        leases,
        "the router did not map any port "
            + failures
            + "; enable one of these protocols on it, or forward a port manually and set"
            + " kaiku.node.announce");
  }

  /** Deletes the permanent mappings that killed peers of this host have left behind. */
  private void removeStale() {
    try {
      Upnp upnp = Objects.requireNonNull(service);
      InetAddress self = UdpClient.sourceAddressFor(gateway());
      List<Upnp.Entry> own = new ArrayList<>();
      for (int index = 0; index < MAX_ENTRIES; index++) {
        String response = invoke(upnp, "GetGenericPortMappingEntry", Upnp.entryAt(index));
        if (!response.contains("GetGenericPortMappingEntryResponse")) {
          break; // the end of the table
        }
        Upnp.ownPermanentEntry(response, self).ifPresent(own::add);
      }
      for (Upnp.Entry entry : own) {
        Integer current = externalPorts.get(entry.port());
        if (current == null ? isFree.test(self, entry.port()) : current != entry.externalPort()) {
          var unused =
              invoke(upnp, "DeletePortMapping", Upnp.mapping(entry.port(), entry.externalPort()));
        }
      }
    } catch (IOException e) {
      LOG.warn("stale port mappings could not be removed from the router: {}", Causes.describe(e));
    }
  }

  /** Returns whether no process of this host, such as another peer, uses a port. */
  static boolean isFree(InetAddress self, Inside port) {
    try (NetworkChannel probe =
        port.transport() == Protocol.TCP ? SocketChannel.open() : DatagramChannel.open()) {
      probe.bind(new InetSocketAddress(self, port.port()));
      return true;
    } catch (IOException inUse) {
      return false;
    }
  }

  /** Deletes all mappings. */
  void unmap() throws IOException, MalformedException {
    for (Inside port : externalPorts.keySet()) {
      var unused = requestMapping(protocols.getFirst(), port, 0);
    }
  }

  private Lease requestMapping(MappingProtocol protocol, Inside port, int seconds)
      throws IOException, MalformedException {
    InetAddress gateway = gateway();
    int externalPort = externalPorts.getOrDefault(port, port.port());
    return switch (protocol) {
      case PCP -> {
        Bytes request =
            Pcp.encodeMap(UdpClient.sourceAddressFor(gateway), nonce, port, externalPort, seconds);
        yield Pcp.decodeMap(request, exchange(gateway, request), port);
      }
      case NAT_PMP -> {
        Bytes request = Pcp.encodePmpMap(port, externalPort, seconds);
        yield Pcp.decodePmpMap(
            request, exchange(gateway, request), exchange(gateway, Pcp.PMP_ADDRESS_REQUEST), port);
      }
      case UPNP -> requestUpnpMapping(gateway, port, externalPort, seconds);
    };
  }

  private static Bytes exchange(InetAddress gateway, Bytes request) throws IOException {
    return exchange(gateway, new InetSocketAddress(gateway, Pcp.PORT), request);
  }

  /** Sends a request and returns the router's response. Packets from other hosts are ignored. */
  private static Bytes exchange(InetAddress gateway, InetSocketAddress to, Bytes request)
      throws IOException {
    try (DatagramSocket socket = new DatagramSocket(0, UdpClient.sourceAddressFor(gateway))) {
      return UdpClient.request(
              socket,
              to,
              request,
              socket,
              (sender, packet) -> Optional.of(packet).filter(any -> sender.equals(gateway)))
          .orElseThrow(() -> new IOException("no response"));
    }
  }

  private Lease requestUpnpMapping(InetAddress gateway, Inside port, int preferredPort, int seconds)
      throws IOException, MalformedException {
    Upnp upnp = service == null ? discoverService(gateway) : service;
    service = upnp;
    InetAddress host = Component.parse(Protocol.IP4, externalAddressOf(upnp)).ip();
    int externalPort = preferredPort;
    int lease = seconds;
    for (int retries = 4; ; retries--) {
      String response =
          seconds == 0
              ? invoke(upnp, "DeletePortMapping", Upnp.mapping(port, externalPort))
              : invoke(
                  upnp,
                  "AddPortMapping",
                  Upnp.mapping(port, externalPort, UdpClient.sourceAddressFor(gateway), lease));
      String error = Upnp.field(response, "errorCode").replaceAll("\\D", "");
      if (response.contains("PortMappingResponse")) {
        return new Lease(Multiaddr.of(host, port.transport(), externalPort), seconds);
      } else if (retries > 0 && error.equals(ERROR_CONFLICT)) {
        externalPort = random.nextInt(10_000, 65_536);
      } else if (retries > 0 && error.equals(ERROR_ONLY_PERMANENT)) {
        lease = 0;
        isPermanent = true;
      } else {
        throw new MalformedException("the router refused with error code " + error);
      }
    }
  }

  private Upnp discoverService(InetAddress gateway) throws IOException {
    URI location =
        Upnp.location(gateway, exchange(gateway, ssdp, Upnp.SEARCH))
            .orElseThrow(() -> new IOException("the SSDP response has no valid LOCATION"));
    for (Upnp candidate : Upnp.services(location, read(open(location)))) {
      if (externalAddressOf(candidate).matches("[1-9].*")) {
        return candidate;
      }
    }
    throw new IOException("the router has no WAN connection with an external address");
  }

  private static String externalAddressOf(Upnp service) throws IOException {
    return Upnp.field(invoke(service, "GetExternalIPAddress", ""), "NewExternalIPAddress");
  }

  private static String invoke(Upnp service, String action, String arguments) throws IOException {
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
    http.setConnectTimeout(HTTP_TIMEOUT_MS);
    http.setReadTimeout(HTTP_TIMEOUT_MS);
    return http;
  }

  private static String read(HttpURLConnection http) throws IOException {
    try (InputStream body =
        http.getResponseCode() < 400 ? http.getInputStream() : http.getErrorStream()) {
      return body == null
          ? ""
          : new String(body.readNBytes(MAX_DOCUMENT_BYTES), StandardCharsets.UTF_8);
    } finally {
      http.disconnect();
    }
  }

  /**
   * Returns the default gateway. Java has no API for routes, so this reads the routing table on
   * Linux, and elsewhere assumes that the router is x.y.z.1.
   */
  private InetAddress gateway() throws IOException {
    if (fixedGateway != null) {
      return fixedGateway;
    }
    if (!Files.isReadable(ROUTES)) {
      byte[] own =
          UdpClient.sourceAddressFor(InetAddress.getByAddress(new byte[] {(byte) 192, 0, 2, 1}))
              .getAddress();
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
