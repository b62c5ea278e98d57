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
 * A port mapping service of a UPnP router, and the codec of its messages (UPnP Device Architecture
 * 1.1, sections 1.3 and 3.2; WANIPConnection:1, section 2.4). Any device on the local network can
 * forge these messages, so they are never passed to an XML parser, and URLs that point to another
 * host are ignored.
 *
 * @param type the service type
 * @param control the URL to which SOAP actions are posted
 */
public record Upnp(String type, URI control) {
  /** The SSDP search for routers. Routers of IGD version 2 respond to it too. */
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

  /** A mapping in the table of a router. */
  public record Entry(Inside port, int externalPort) {}

  private static final String DESCRIPTION = "Kaiku";
  private static final Pattern PORT = Pattern.compile("[1-9]\\d{0,4}");
  private static final Pattern LOCATION = Pattern.compile("(?im)^location: *(\\S{1,256})");
  private static final Pattern TYPE =
      Pattern.compile("urn:schemas-upnp-org:service:WAN(IP|PPP)Connection:[12]");

  /** Returns the URL of the device description in a response to {@link #SEARCH}. */
  public static Optional<URI> location(InetAddress sender, Bytes response) {
    URI base = URI.create("http://" + sender.getHostAddress() + "/");
    return LOCATION
        .matcher(response.utf8())
        .results()
        .findFirst()
        .flatMap(found -> sameHost(base, found.group(1)));
  }

  /** Returns up to four port mapping services of a device. Some may have no WAN connection. */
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

  /** Returns the text of the first element with this name, or an empty string. */
  public static String field(String xml, String name) {
    Matcher element =
        Pattern.compile("[<:]" + name + "(?: [^>]{0,256})?>([^<]{0,256})<").matcher(xml);
    return element.find() ? element.group(1).strip() : "";
  }

  /** Returns the arguments of {@code DeletePortMapping}, which identify a mapping. */
  public static String mapping(Inside port, int externalPort) {
    return argument("RemoteHost", "")
        + argument("ExternalPort", externalPort)
        + argument("Protocol", port.transport().name());
  }

  /** Returns the arguments of {@code AddPortMapping}. A lease of 0 seconds is permanent. */
  public static String mapping(Inside port, int externalPort, InetAddress self, int seconds) {
    return mapping(port, externalPort)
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
    int internalPort = port(field(response, "NewInternalPort"));
    int externalPort = port(field(response, "NewExternalPort"));
    boolean isOwn =
        field(response, "NewPortMappingDescription").equals(DESCRIPTION)
            && field(response, "NewInternalClient").equals(self.getHostAddress())
            && field(response, "NewLeaseDuration").equals("0");
    return isOwn
            && internalPort > 0
            && externalPort > 0
            && List.of("TCP", "UDP").contains(transport)
        ? Optional.of(
            new Entry(new Inside(Protocol.valueOf(transport), internalPort), externalPort))
        : Optional.empty();
  }

  /** Returns a port number, or 0 if the text is not one. */
  private static int port(String text) {
    int number = PORT.matcher(text).matches() ? Integer.parseInt(text) : 0;
    return number < 65_536 ? number : 0;
  }

  /** Returns the SOAP envelope that invokes an action. */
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
    } catch (IllegalArgumentException invalidUrl) {
      return Optional.empty();
    }
  }
}
