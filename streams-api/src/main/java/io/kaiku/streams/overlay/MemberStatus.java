package io.kaiku.streams.overlay;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.codec.Codec;
import io.kaiku.swarm.peers.PeerLabels;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.InflaterInputStream;

/**
 * What a member tells of itself. It travels as JSON in the zlib format; the signature of the
 * message says whose it is. What others send is bounded and cleaned before anybody sees it.
 *
 * @param atMs when it was so, by the clock of the member
 * @param everyMs how long it takes until the next one
 * @param sightings the traced events that it got or published lately, the oldest first
 */
record MemberStatus(Overlay.Member member, long atMs, long everyMs, List<Sighting> sightings) {

  /** Bytes of one that travels. */
  static final int MAX_BYTES = 60 * 1024;

  static final int MAX_CONNECTIONS = 100;
  static final int MAX_TOPICS = 50;
  static final int MAX_SIGHTINGS = 200;

  private static final int MAX_JSON_BYTES = 512 * 1024;
  private static final int MAX_ADDRESSES = 16;
  private static final int MAX_PROTOCOLS = 64;
  private static final int MAX_LIMITS = 8;
  private static final int MAX_MESH = 32;
  private static final int MAX_TEXT = 512;
  private static final int SHORT_ID = 8;
  private static final long MAX_NUMBER = 1L << 52;
  private static final long LONGEST_PAUSE_MS = 60_000;

  private static final Codec<MemberStatus> JSON = Codec.json(MemberStatus.class);

  /** Keeps an immutable list. */
  MemberStatus {
    sightings = List.copyOf(sightings);
  }

  Bytes encode() {
    Bytes json = JSON.encode(this);
    ByteArrayOutputStream packed = new ByteArrayOutputStream();
    try (DeflaterOutputStream deflated = new DeflaterOutputStream(packed)) {
      deflated.write(json.array(), json.offset(), json.size());
    } catch (IOException impossible) {
      throw new UncheckedIOException(impossible);
    }
    return Bytes.wrap(packed.toByteArray());
  }

  /** The JSON that a member has sent. */
  static Bytes inflate(Bytes packed) throws MalformedException {
    try (var inflated =
        new InflaterInputStream(
            new ByteArrayInputStream(packed.array(), packed.offset(), packed.size()))) {
      byte[] json = inflated.readNBytes(MAX_JSON_BYTES + 1);
      if (json.length > MAX_JSON_BYTES) {
        throw new MalformedException("a status has at most " + MAX_JSON_BYTES + " bytes");
      }
      return Bytes.wrap(json);
    } catch (IOException e) {
      throw new MalformedException("a status is packed by zlib", e);
    }
  }

  /**
   * Reads the JSON of a member.
   *
   * @param author who signed it
   */
  static MemberStatus read(PeerId author, Bytes json) throws MalformedException {
    try {
      return JSON.decode(json).cleaned(author.toString());
    } catch (RuntimeException e) {
      throw new MalformedException("it is no status of a member", e);
    }
  }

  /** This status within the bounds of every status. */
  MemberStatus cleaned(String author) {
    return new MemberStatus(
        new Overlay.Member(
            author,
            nameOf(author, PeerLabels.clean(member.name())),
            PeerLabels.clean(member.dataCentre()),
            text(member.version()),
            true,
            number(Objects.requireNonNull(member.startedMs())),
            some(member.addresses(), MAX_ADDRESSES, MemberStatus::text),
            some(member.protocols(), MAX_PROTOCOLS, MemberStatus::text),
            some(member.connections(), MAX_CONNECTIONS, MemberStatus::cleaned),
            some(member.topics(), MAX_TOPICS, MemberStatus::cleaned),
            some(member.limits(), MAX_LIMITS, MemberStatus::cleaned)),
        number(atMs),
        Math.clamp(everyMs, 1, LONGEST_PAUSE_MS),
        some(sightings, MAX_SIGHTINGS, MemberStatus::cleaned));
  }

  /** What a peer is called that may have no name: then it is the end of its PeerId. */
  static String nameOf(String id, String name) {
    return name.isEmpty() ? id.substring(Math.max(0, id.length() - SHORT_ID)) : name;
  }

  private static Overlay.Link cleaned(Overlay.Link link) {
    Double rttMs = link.rttMs();
    Double score = link.score();
    return new Overlay.Link(
        id(link.peer()),
        link.outbound(),
        text(link.transport()),
        rttMs == null ? null : time(rttMs),
        number(link.bytesIn()),
        number(link.bytesOut()),
        score != null && Math.abs(score) <= MAX_NUMBER ? score : null);
  }

  private static Overlay.Membership cleaned(Overlay.Membership topic) {
    return new Overlay.Membership(
        text(topic.name()),
        topic.subscribed(),
        some(topic.mesh(), MAX_MESH, MemberStatus::id),
        number(topic.published()),
        number(topic.received()),
        number(topic.missed()));
  }

  private static Overlay.Limit cleaned(Overlay.Limit limit) {
    return new Overlay.Limit(text(limit.name()), number(limit.held()), number(limit.most()));
  }

  private static Sighting cleaned(Sighting one) {
    return new Sighting(
        text(one.event()), text(one.topic()), id(one.publisher()), id(one.via()), time(one.atMs()));
  }

  private static <T> List<T> some(List<T> all, int most, UnaryOperator<T> clean) {
    return all.stream().limit(most).map(clean).toList();
  }

  private static String id(String said) {
    return PeerLabels.clean(said);
  }

  private static String text(String said) {
    return PeerLabels.clean(said, MAX_TEXT);
  }

  private static long number(long said) {
    return Math.clamp(said, 0, MAX_NUMBER);
  }

  /** What is no number becomes 0. */
  private static double time(double said) {
    return said >= 0 && said <= MAX_NUMBER ? said : 0;
  }
}
