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
import java.util.random.RandomGenerator;

/**
 * The libp2p content of an mDNS message, and its codec (RFC 1035, RFC 6762; libp2p specs,
 * discovery/mdns.md). Other content is skipped.
 *
 * @param id the DNS message ID
 * @param isQuery whether the message queries for the peers of the service
 * @param announcements the peers that the message announces
 */
public record MdnsPacket(int id, boolean isQuery, List<MdnsAnnouncement> announcements) {
  /** The maximum size of an inbound message in bytes (RFC 6762, section 17). */
  public static final int MAX_SIZE = 9_000;

  /**
   * The maximum total size of the TXT strings in a response, so that it fits the minimum IPv6 MTU.
   */
  static final int MAX_TXT_BYTES = 850;

  /** The longest string in a TXT record (RFC 1035 section 3.3). */
  static final int MAX_STRING = 255;

  /**
   * The maximum number of DNS records that are read from a message. Further records are ignored.
   */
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
    announcements = List.copyOf(announcements);
  }

  /** Returns a random instance name, which the spec recommends to have at least 32 characters. */
  public static String randomInstanceName(RandomGenerator random) {
    StringBuilder name = new StringBuilder();
    while (name.length() < 32) {
      name.append(Character.forDigit(random.nextInt(36), 36));
    }
    return name.toString();
  }

  /** Encodes a query for all peers of a service such as {@code _p2p._udp.local}. */
  public static Bytes query(int id, String service) {
    Writer out = new Writer();
    out.header(id, 0, 1, 0, 0);
    out.name(service);
    out.u16(PTR);
    out.u16(IN);
    return out.message();
  }

  /**
   * Encodes a response that announces the local peer. All addresses go into a single TXT record in
   * the additional section, because rust-libp2p reads only that section and go-libp2p only the last
   * TXT record. go-libp2p also requires an SRV record and an address record, although it does not
   * use them.
   *
   * @param name the instance name, a single DNS label
   * @param addresses the listen addresses; those that are useless on a LAN or do not fit are
   *     omitted
   * @param ttlSeconds the TTL of the records; 0 announces the peer's departure
   * @return empty if no address remains
   */
  public static Optional<Bytes> response(
      String service, String name, PeerId self, List<Multiaddr> addresses, int ttlSeconds) {
    List<Multiaddr> advertised = new ArrayList<>();
    List<Bytes> strings = new ArrayList<>();
    int size = 0;
    for (Multiaddr address : addresses) {
      Bytes string = Bytes.utf8(DNSADDR + address.withPeerId(self));
      if (MdnsAnnouncement.isAdvertisable(address)
          && string.size() <= MAX_STRING
          && size + 1 + string.size() <= MAX_TXT_BYTES) {
        size += 1 + string.size();
        advertised.add(address);
        strings.add(string);
      }
    }
    if (advertised.isEmpty()) {
      return Optional.empty();
    }
    String instance = name + "." + service;
    String host = name + ".local";
    Component ip = advertised.getFirst().components().getFirst();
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
          out.u16(advertised.getFirst().port(Protocol.TCP).orElse(0));
          out.name(host);
        });
    int type = ip.protocol() == Protocol.IP4 ? A : AAAA;
    out.record(host, type, ttlSeconds, () -> out.bytes(ip.value()));
    return Optional.of(out.message());
  }

  /**
   * Decodes a message.
   *
   * @throws MalformedException if it is too long or not valid DNS
   */
  public static MdnsPacket read(Bytes message, String service) throws MalformedException {
    if (message.size() > MAX_SIZE) {
      throw new MalformedException("a DNS message of " + message.size() + " bytes is too long");
    }
    return new Reader(message).packet(service.toLowerCase(Locale.ROOT));
  }

  /**
   * A sequential decoder. Its work is linear in the message size, because a name has at most 255
   * bytes.
   */
  private static final class Reader {
    private final Bytes message;
    private int position;

    Reader(Bytes message) {
      this.message = message;
    }

    MdnsPacket packet(String service) throws MalformedException {
      int id = u16();
      boolean isResponse = (u16() & RESPONSE) != 0;
      int questions = u16();
      int records = u16() + u16() + u16();
      boolean isQuery = false;
      for (int i = 0; i < Math.min(questions, MAX_RECORDS); i++) {
        String name = name();
        int type = u16();
        u16();
        isQuery |= !isResponse && name.equals(service) && (type == PTR || type == ANY);
      }
      boolean skipRecords = !isResponse || questions > MAX_RECORDS;
      return new MdnsPacket(id, isQuery, skipRecords ? List.of() : announcements(service, records));
    }

    /** Joins the instance names in the service's PTR records with the addresses in TXT records. */
    private List<MdnsAnnouncement> announcements(String service, int records)
        throws MalformedException {
      Map<String, Long> ttls = new LinkedHashMap<>();
      Map<String, List<Multiaddr>> advertised = new LinkedHashMap<>();
      for (int i = 0; i < Math.min(records, MAX_RECORDS); i++) {
        String name = name();
        int type = u16();
        u16();
        long ttlSeconds = (long) u16() << Short.SIZE | u16();
        int size = u16();
        int end = position + size;
        if (type == PTR && name.equals(service) && ttls.size() < MAX_PEERS) {
          ttls.put(name(), ttlSeconds);
        } else if (type == TXT) {
          addresses(end, advertised.computeIfAbsent(name, absent -> new ArrayList<>()));
        }
        if (position > end || end > message.size()) {
          throw new MalformedException("a DNS record exceeds its declared length or the message");
        }
        position = end;
      }
      List<MdnsAnnouncement> announcements = new ArrayList<>();
      ttls.forEach(
          (name, ttl) ->
              announcement(advertised.getOrDefault(name, List.of()), ttl)
                  .ifPresent(announcements::add));
      return announcements;
    }

    /**
     * Returns the announcement of the first peer in the list. Addresses of other peers are dropped.
     */
    private static Optional<MdnsAnnouncement> announcement(
        List<Multiaddr> advertised, long ttlSeconds) {
      return advertised.stream()
          .findFirst()
          .flatMap(Multiaddr::peerId)
          .map(
              peer ->
                  new MdnsAnnouncement(
                      peer,
                      advertised.stream()
                          .filter(address -> address.peerId().equals(Optional.of(peer)))
                          .map(Multiaddr::withoutPeerId)
                          .filter(MdnsAnnouncement::isOnLan)
                          .distinct()
                          .toList(),
                      ttlSeconds));
    }

    /** Collects the valid {@code dnsaddr} strings of a TXT record. */
    private void addresses(int end, List<Multiaddr> into) throws MalformedException {
      while (position < end) {
        int size = u8();
        Bytes string = bytes(size);
        if (string.startsWith(Bytes.utf8(DNSADDR))) {
          try {
            into.add(Multiaddr.parse(string.slice(DNSADDR.length()).utf8()));
          } catch (MalformedException e) {
            // Skip the address: it may use an unknown protocol.
          }
        }
      }
    }

    /**
     * Reads a name and returns it in lower case. Each compression pointer must point before the
     * previous one, which rules out loops (RFC 1035, section 4.1.4).
     */
    private String name() throws MalformedException {
      StringBuilder name = new StringBuilder();
      int limit = position;
      int after = -1;
      for (int size = u8(); size != 0; size = u8()) {
        if (size >= 0xc0) {
          int target = (size & 0x3f) << Byte.SIZE | u8();
          if (target >= limit) {
            throw new MalformedException("a DNS name points forward");
          }
          after = after < 0 ? position : after;
          limit = target;
          position = target;
        } else if (size >= 0x40 || name.length() + size >= MAX_NAME) {
          throw new MalformedException("a DNS name is too long");
        } else {
          name.append(name.isEmpty() ? "" : ".");
          name.append(new String(bytes(size).toArray(), StandardCharsets.ISO_8859_1));
        }
      }
      position = after < 0 ? position : after;
      return name.toString().toLowerCase(Locale.ROOT);
    }

    private int u8() throws MalformedException {
      return bytes(1).unsignedAt(0);
    }

    private int u16() throws MalformedException {
      return bytes(2).beU16(0);
    }

    private Bytes bytes(int size) throws MalformedException {
      if (size > message.size() - position) {
        throw new MalformedException("the DNS message is truncated");
      }
      position += size;
      return message.slice(position - size, position);
    }
  }

  /** An encoder with name compression. */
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
          (position, length) -> {
            message[position] = (byte) (length >>> Byte.SIZE);
            message[position + 1] = (byte) (int) length;
          });
      return Bytes.wrap(message);
    }
  }
}
