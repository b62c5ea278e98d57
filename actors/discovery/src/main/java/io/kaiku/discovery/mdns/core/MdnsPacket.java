package io.kaiku.discovery.mdns.core;

import io.kaiku.kernel.addr.Component;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/**
 * What a DNS message on a LAN says of libp2p peers (RFC 1035, RFC 6762, libp2p specs:
 * discovery/mdns.md); the rest of it is passed over.
 *
 * @param id as the sender numbered it
 * @param asks whether it asks for all peers
 * @param sightings of peers
 */
public record MdnsPacket(int id, boolean asks, List<MdnsAnnouncement> sightings) {
  /** The largest message that is read, in bytes (RFC 6762 section 17). */
  public static final int MAX_SIZE = 9_000;

  /** What all TXT strings of an answer may take, so that it fits into every packet of IPv6. */
  static final int MAX_TOLD = 850;

  /** The longest string in a TXT record (RFC 1035 section 3.3). */
  static final int MAX_STRING = 255;

  /** Records that are read; what stands behind them is not. */
  static final int MAX_RECORDS = 256;

  private static final int MAX_NAME = 255;
  private static final int MAX_PEERS = 16;
  private static final int RESPONSE = 0x8000;
  private static final int AUTHORITATIVE = 0x0400;
  private static final int IN = 1;
  private static final int A = 1;
  private static final int PTR = 12;
  private static final int TXT = 16;
  private static final int AAAA = 28;
  private static final int SRV = 33;
  private static final int ANY = 255;
  private static final String DNSADDR = "dnsaddr=";

  public MdnsPacket {
    sightings = List.copyOf(sightings);
  }

  /** The question for all peers of a service such as {@code _p2p._udp.local}. */
  public static Bytes question(int id, String service) {
    Writer out = new Writer();
    out.header(id, 0, 1, 0, 0);
    out.name(service);
    out.u16(PTR);
    out.u16(IN);
    return out.message();
  }

  /**
   * What we say of ourselves. Deployed peers read the TXT record in the additional section, and
   * only if it is one; go-libp2p also wants a host with an address, which nobody uses.
   *
   * @param name ours on the LAN, a single label
   * @param addresses where we listen; what need not be told, or does not fit, is left out
   * @param ttlSeconds for how long it holds; 0 says that we go
   * @return empty if there is nothing to tell
   */
  public static Optional<Bytes> answer(
      String service, String name, PeerId self, List<Multiaddr> addresses, int ttlSeconds) {
    List<Multiaddr> told = new ArrayList<>();
    List<Bytes> strings = new ArrayList<>();
    int size = 0;
    for (Multiaddr address : addresses) {
      Bytes string = Bytes.utf8(DNSADDR + address.withPeerId(self));
      if (MdnsAnnouncement.isTold(address)
          && string.size() <= MAX_STRING
          && size + 1 + string.size() <= MAX_TOLD) {
        size += 1 + string.size();
        told.add(address);
        strings.add(string);
      }
    }
    if (told.isEmpty()) {
      return Optional.empty();
    }
    String instance = name + "." + service;
    String host = name + ".local";
    Component ip = told.getFirst().components().getFirst();
    Writer out = new Writer();
    out.header(0, RESPONSE | AUTHORITATIVE, 0, 1, 3);
    out.record(service, PTR, ttlSeconds, () -> out.name(instance));
    out.record(
        instance,
        TXT,
        ttlSeconds,
        () -> {
          for (Bytes string : strings) {
            out.u8(string.size());
            out.bytes(string);
          }
        });
    out.record(
        instance,
        SRV,
        ttlSeconds,
        () -> {
          out.u16(0);
          out.u16(0);
          out.u16(told.getFirst().port(Protocol.TCP).orElse(0));
          out.name(host);
        });
    int type = ip.protocol() == Protocol.IP4 ? A : AAAA;
    out.record(host, type, ttlSeconds, () -> out.bytes(ip.value()));
    return Optional.of(out.message());
  }

  /**
   * Reads a message.
   *
   * @throws MalformedException if it is none
   */
  public static MdnsPacket read(Bytes message, String service) throws MalformedException {
    if (message.size() > MAX_SIZE) {
      throw new MalformedException("a DNS message of " + message.size() + " bytes is too long");
    }
    return new Reader(message).packet(service.toLowerCase(Locale.ROOT));
  }

  /** Reads from the beginning on. Work is linear in the message: a name is at most 255 bytes. */
  private static final class Reader {
    private final Bytes message;
    private int at;

    Reader(Bytes message) {
      this.message = message;
    }

    MdnsPacket packet(String service) throws MalformedException {
      int id = u16();
      boolean response = (u16() & RESPONSE) != 0;
      int questions = u16();
      int records = u16() + u16() + u16();
      boolean asks = false;
      for (int i = 0; i < Math.min(questions, MAX_RECORDS); i++) {
        String name = name();
        int type = u16();
        u16();
        asks |= !response && name.equals(service) && (type == PTR || type == ANY);
      }
      boolean isOver = !response || questions > MAX_RECORDS;
      return new MdnsPacket(id, asks, isOver ? List.of() : sightings(service, records));
    }

    /** The names of peers stand in PTR records of the service, their addresses in TXT records. */
    private List<MdnsAnnouncement> sightings(String service, int records)
        throws MalformedException {
      Map<String, Long> ttls = new LinkedHashMap<>();
      Map<String, List<Multiaddr>> told = new LinkedHashMap<>();
      for (int i = 0; i < Math.min(records, MAX_RECORDS); i++) {
        String name = name();
        int type = u16();
        u16();
        long ttlSeconds = (long) u16() << Short.SIZE | u16();
        int size = u16();
        int end = at + size;
        if (type == PTR && name.equals(service) && ttls.size() < MAX_PEERS) {
          ttls.put(name(), ttlSeconds);
        } else if (type == TXT) {
          addresses(end, told.computeIfAbsent(name, any -> new ArrayList<>()));
        }
        if (at > end || end > message.size()) {
          throw new MalformedException("a DNS record is longer than it says");
        }
        at = end;
      }
      List<MdnsAnnouncement> sightings = new ArrayList<>();
      ttls.forEach(
          (name, ttl) ->
              sighting(told.getOrDefault(name, List.of()), ttl).ifPresent(sightings::add));
      return sightings;
    }

    /** One name stands for one peer, the first that it names. */
    private static Optional<MdnsAnnouncement> sighting(List<Multiaddr> told, long ttlSeconds) {
      return told.stream()
          .findFirst()
          .flatMap(Multiaddr::peerId)
          .map(
              peer ->
                  new MdnsAnnouncement(
                      peer,
                      told.stream()
                          .filter(address -> address.peerId().equals(Optional.of(peer)))
                          .map(Multiaddr::withoutPeerId)
                          .filter(MdnsAnnouncement::isOnLan)
                          .distinct()
                          .toList(),
                      ttlSeconds));
    }

    /** The addresses among the strings of a TXT record; what is none is passed over. */
    private void addresses(int end, List<Multiaddr> into) throws MalformedException {
      while (at < end) {
        int size = u8();
        Bytes string = bytes(size);
        if (string.startsWith(Bytes.utf8(DNSADDR))) {
          try {
            into.add(Multiaddr.parse(string.slice(DNSADDR.length()).utf8()));
          } catch (MalformedException e) {
            // an address of a kind that we do not know says nothing about the others
          }
        }
      }
    }

    /**
     * A name in lower case. A pointer only leads back, to before where it was met last, so that it
     * ends (RFC 1035 section 4.1.4).
     */
    private String name() throws MalformedException {
      StringBuilder name = new StringBuilder();
      int limit = at;
      int after = -1;
      for (int size = u8(); size != 0; size = u8()) {
        if (size >= 0xc0) {
          int target = (size & 0x3f) << Byte.SIZE | u8();
          if (target >= limit) {
            throw new MalformedException("a DNS name points forward");
          }
          after = after < 0 ? at : after;
          limit = target;
          at = target;
        } else if (size >= 0x40 || name.length() + size >= MAX_NAME) {
          throw new MalformedException("a DNS name is too long");
        } else {
          name.append(name.isEmpty() ? "" : ".");
          name.append(new String(bytes(size).toArray(), StandardCharsets.ISO_8859_1));
        }
      }
      at = after < 0 ? at : after;
      return name.toString().toLowerCase(Locale.ROOT);
    }

    private int u8() throws MalformedException {
      return bytes(1).unsignedAt(0);
    }

    private int u16() throws MalformedException {
      return bytes(2).beU16(0);
    }

    private Bytes bytes(int size) throws MalformedException {
      if (size > message.size() - at) {
        throw new MalformedException("a DNS message ends early");
      }
      at += size;
      return message.slice(at - size, at);
    }
  }

  /** Writes a message; a name that stands there already is pointed to. */
  private static final class Writer {
    private static final int POINTER = 0xc000;

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final Map<String, Integer> names = new LinkedHashMap<>();
    private final Map<Integer, Integer> lengths = new LinkedHashMap<>();

    void header(int id, int flags, int questions, int answers, int additional) {
      u16(id);
      u16(flags);
      u16(questions);
      u16(answers);
      u16(0);
      u16(additional);
    }

    void record(String name, int type, int ttlSeconds, Runnable data) {
      name(name);
      u16(type);
      u16(IN);
      u16(ttlSeconds >>> Short.SIZE);
      u16(ttlSeconds);
      int length = out.size();
      u16(0);
      data.run();
      lengths.put(length, out.size() - length - 2);
    }

    void name(String name) {
      Integer known = names.get(name);
      if (known != null) {
        u16(POINTER | known);
        return;
      }
      names.put(name, out.size());
      int dot = name.indexOf('.');
      Bytes label = Bytes.utf8(dot < 0 ? name : name.substring(0, dot));
      u8(label.size());
      bytes(label);
      if (dot < 0) {
        u8(0);
      } else {
        name(name.substring(dot + 1));
      }
    }

    void u8(int value) {
      out.write(value);
    }

    void u16(int value) {
      out.write(value >>> Byte.SIZE);
      out.write(value);
    }

    void bytes(Bytes bytes) {
      out.write(bytes.array(), bytes.offset(), bytes.size());
    }

    Bytes message() {
      byte[] message = out.toByteArray();
      lengths.forEach(
          (at, length) -> {
            message[at] = (byte) (length >>> Byte.SIZE);
            message[at + 1] = (byte) (int) length;
          });
      return Bytes.wrap(message);
    }
  }
}
