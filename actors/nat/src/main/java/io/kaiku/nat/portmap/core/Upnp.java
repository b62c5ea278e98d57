package io.kaiku.nat.portmap.core;

import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.reach.mapping.PortMappings.Inside;
import java.net.InetAddress;
import java.net.URI;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The texts of UPnP (Device Architecture 1.1, 1.3 and 3.2; WANIPConnection:1, 2.4), and one service
 * of a router. Any device of the local network can write them, so no XML parser sees them, and no
 * URL in them may lead to another host.
 *
 * @param type of the service that maps ports
 * @param control where it takes actions
 */
public record Upnp(String type, URI control) {
  /** Who is a router? Those of version 2 answer, too. */
  public static final Bytes SEARCH =
      Bytes.utf8(
          String.join(
              "\r\n",
              "M-SEARCH * HTTP/1.1",
              "HOST: 239.255.255.250:1900",
              "MAN: \"ssdp:discover\"",
              "MX: 1",
              "ST: urn:schemas-upnp-org:device:InternetGatewayDevice:1",
              "",
              ""));

  /** A mapping in the table of a gateway. */
  public record Entry(Inside port, int outside) {}

  private static final String DESCRIPTION = "Kaiku";
  private static final Pattern PORT = Pattern.compile("[1-9]\\d{0,4}");
  private static final Pattern LOCATION = Pattern.compile("(?im)^location: *(\\S{1,256})");
  private static final Pattern TYPE =
      Pattern.compile("urn:schemas-upnp-org:service:WAN(IP|PPP)Connection:[12]");

  /** Where the sender of an answer to {@link #SEARCH} describes itself. */
  public static Optional<URI> location(InetAddress sender, Bytes answer) {
    URI base = URI.create("http://" + sender.getHostAddress() + "/");
    return LOCATION
        .matcher(answer.utf8())
        .results()
        .findFirst()
        .flatMap(found -> sameHost(base, found.group(1)));
  }

  /** The first few services in a description that map ports; some may have no line. */
  public static List<Upnp> services(URI location, String description) {
    URI base = sameHost(location, field(description, "URLBase")).orElse(location);
    return Arrays.stream(description.split("<service>"))
        .filter(service -> TYPE.matcher(field(service, "serviceType")).matches())
        .flatMap(
            service ->
                sameHost(base, field(service, "controlURL"))
                    .map(url -> new Upnp(field(service, "serviceType"), url))
                    .stream())
        .limit(4)
        .toList();
  }

  /** The text of the first element of this name; empty if there is none. */
  public static String field(String xml, String name) {
    Matcher element =
        Pattern.compile("[<:]" + name + "(?: [^>]{0,256})?>([^<]{0,256})<").matcher(xml);
    return element.find() ? element.group(1).strip() : "";
  }

  /** The arguments that name a mapping. */
  public static String mapping(Inside port, int outside) {
    return argument("RemoteHost", "")
        + argument("ExternalPort", outside)
        + argument("Protocol", port.transport().name());
  }

  /** Those that make one; 0 seconds are for ever. */
  public static String mapping(Inside port, int outside, InetAddress self, int seconds) {
    return mapping(port, outside)
        + argument("InternalPort", port.port())
        + argument("InternalClient", self.getHostAddress())
        + argument("Enabled", 1)
        + argument("PortMappingDescription", DESCRIPTION)
        + argument("LeaseDuration", seconds);
  }

  /** Returns the arguments of {@code GetGenericPortMappingEntry}. */
  public static String entryAt(int index) {
    return argument("PortMappingIndex", index);
  }

  /**
   * Parses a response to {@code GetGenericPortMappingEntry}; empty unless it describes a permanent
   * mapping that Kaiku has made for this host.
   */
  public static Optional<Entry> ownPermanentEntry(String response, InetAddress self) {
    String transport = field(response, "NewProtocol");
    int inside = port(field(response, "NewInternalPort"));
    int outside = port(field(response, "NewExternalPort"));
    boolean isOwn =
        field(response, "NewPortMappingDescription").equals(DESCRIPTION)
            && field(response, "NewInternalClient").equals(self.getHostAddress())
            && field(response, "NewLeaseDuration").equals("0");
    return isOwn && inside > 0 && outside > 0 && List.of("TCP", "UDP").contains(transport)
        ? Optional.of(new Entry(new Inside(Protocol.valueOf(transport), inside), outside))
        : Optional.empty();
  }

  /** Returns a port number, or 0 if the text is not one. */
  private static int port(String text) {
    int number = PORT.matcher(text).matches() ? Integer.parseInt(text) : 0;
    return number < 65_536 ? number : 0;
  }

  /** The body that asks for an action. */
  public String envelope(String action, String arguments) {
    return "<?xml version=\"1.0\"?><s:Envelope"
        + " xmlns:s=\"http://schemas.xmlsoap.org/soap/envelope/\""
        + " s:encodingStyle=\"http://schemas.xmlsoap.org/soap/encoding/\"><s:Body>"
        + ("<u:" + action + " xmlns:u=\"" + type + "\">" + arguments + "</u:" + action + ">")
        + "</s:Body></s:Envelope>";
  }

  private static String argument(String name, Object value) {
    return "<New" + name + ">" + value + "</New" + name + ">";
  }

  private static Optional<URI> sameHost(URI base, String url) {
    try {
      return Optional.of(base.resolve(url))
          .filter(
              at ->
                  "http".equals(at.getScheme())
                      && at.getPort() < 65_536
                      && base.getHost().equals(at.getHost()));
    } catch (IllegalArgumentException noUrl) {
      return Optional.empty();
    }
  }
}
