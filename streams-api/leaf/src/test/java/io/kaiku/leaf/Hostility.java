package io.kaiku.leaf;

import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Changes;
import io.kaiku.durable.core.rpc.DurableMessage.Cursor;
import io.kaiku.durable.core.rpc.DurableMessage.Describe;
import io.kaiku.durable.core.rpc.DurableMessage.Description;
import io.kaiku.durable.core.rpc.DurableMessage.Grant;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.DurableMessage.Locate;
import io.kaiku.durable.core.rpc.DurableMessage.Located;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.Progress;
import io.kaiku.durable.core.rpc.DurableMessage.Read;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.Generation;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.StreamState;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.leaf.HostileServer.Script;
import io.kaiku.leaf.HostileServer.Victim;
import io.kaiku.leaf.core.ServerEnd;
import io.kaiku.uplink.core.UplinkResponse;
import java.io.EOFException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * What a hostile uplink server does, and the reason with which the sync must then fail.
 *
 * @param reads whether the leaf has a subscription, or else an event in its outbox
 */
record Hostility(String name, boolean reads, String reason, Script script) {
  static final String TOPIC = "commands";

  /** The message with which the leaf's handler ends a flood. */
  static final String ENOUGH = "enough";

  private static final PeerId KEEPER = ServerEnd.IDENTITY.peerId();
  private static final Generation GENERATION = new Generation(1, 1, 1);
  private static final StreamId LOG = new LogStream(1, 0, 1, 0, 1).idIn(TOPIC);
  private static final Cursor CURSOR = new Cursor(1, 1);
  static final String TIMEOUT = "within the timeout";
  private static final String TOO_MANY_STREAMS = "more than 1024 streams";

  /** Returns the cases that the leaf ends at once. */
  static List<Hostility> refused() {
    return List.of(
        new Hostility(
            "a web server",
            false,
            "not a libp2p peer",
            victim -> victim.raw(Bytes.utf8("HTTP/1.1 400 Bad Request\r\n\r\n"))),
        uplink("a huge response", "exceeds the limit", out -> out.write(Varint.encode(1 << 30))),
        uplink(
            "a result for nothing",
            "unexpected response",
            victim -> victim.frame(confirmation(1).encode())),
        uplink(
            "terminal escapes",
            "denies the uplink: ?[2J",
            victim -> victim.frame(Bytes.utf8("\3\1\33[2J"))),
        reading(
            "a huge page",
            "exceeds the limit",
            victim -> victim.write(Varint.encode(Envelope.MAX_BYTES))),
        keeper(
            "ever more streams",
            TOO_MANY_STREAMS,
            read -> page(read, states(read.request() * 100, 100, 1), List.of())),
        keeper(
            "a batch of unknown fields",
            "unknown fields",
            read -> page(read, states(0, 1, 1), List.of(Bytes.fromHex("7800".repeat(500_000))))),
        ordered(
            "a record of unknown fields",
            "unknown fields",
            read ->
                recordPage(
                    read,
                    List.of(
                        record(1, Bytes.EMPTY, batch(0, 1, 1, Bytes.EMPTY, 1))
                            .encoded()
                            .concat(Bytes.fromHex("7800".repeat(500_000)))))),
        ordered(
            "a record with a long header",
            "beyond its end",
            read -> recordPage(read, List.of(Bytes.fromHex("0001ff7f")))),
        ordered(
            "records that are no chain",
            "rolled back",
            read ->
                recordPage(
                    read,
                    read.wants().stream()
                        .map(
                            want ->
                                record(
                                        want.first(),
                                        Bytes.EMPTY,
                                        batch(0, want.first(), 1, Bytes.EMPTY, 1))
                                    .encoded())
                        .toList())),
        keeper(
            "a batch of headers",
            "keys, subjects and headers",
            read -> page(read, states(0, 1, 1), List.of(batch(0, 1, 2_000, headers(), 0)))));
  }

  /** Returns the cases that last until the timeout. */
  static List<Hostility> stalling() {
    return List.of(
        new Hostility("silence", false, " in time", victim -> {}),
        uplink("no result", TIMEOUT, victim -> victim.frame(accept())),
        uplink("endless chatter", TIMEOUT, victim -> flood(victim, Integer.MAX_VALUE)),
        reading("a silent keeper", TIMEOUT, victim -> {}));
  }

  /** Returns the cases that send much more than a leaf's heap can hold. */
  static List<Hostility> flooding() {
    Bytes pings = Bytes.fromHex("000200010000000000000001".repeat(100));
    return List.of(
        uplink("unknown frames", "connection", victim -> flood(victim, 300)),
        uplink("pings", "does not read them", forever(victim -> victim.plaintext(pings))),
        uplink("substreams", "connection", Hostility::openSubstreams),
        keeper(
            "the largest events",
            ENOUGH,
            read -> page(read, states(0, 1, 1), batchFor(read, 1, Bytes.EMPTY, 1 << 20))),
        keeper(
            "events with many headers",
            ENOUGH,
            read -> page(read, states(0, 1, 1), batchFor(read, 280, headers(), 3_000))),
        keeper(
            "the most streams, gaps and events",
            ENOUGH,
            read ->
                page(
                    read,
                    states(read.request() % 16 * 64, 64, 64),
                    batchFor(read, 4_096, Bytes.EMPTY, 250))),
        ordered("the largest records", ENOUGH, chain(1 << 20)),
        ordered("records of ever new publishers", ENOUGH, chain(10_000)),
        keeper(
            "batches of ever new streams",
            TOO_MANY_STREAMS,
            read ->
                page(
                    read,
                    states(0, 1, 1),
                    LongStream.range(0, 300)
                        .mapToObj(at -> batch(read.request() * 300 + at, 1, 1, Bytes.EMPTY, 1))
                        .toList())));
  }

  @Override
  public String toString() {
    return name;
  }

  private static Hostility uplink(String name, String reason, Script script) {
    return new Hostility(name, false, reason, accepted(script));
  }

  private static Hostility reading(String name, String reason, Script script) {
    return new Hostility(name, true, reason, accepted(script));
  }

  /** Returns a keeper that follows the protocol, except for its pages. */
  static Hostility keeper(String name, String reason, Function<Read, Page> pages) {
    return reading(
        name, reason, forever(victim -> victim.respond(respond(victim.request(), 0, pages))));
  }

  /** Returns such a keeper of an ordered topic. */
  private static Hostility ordered(String name, String reason, Function<Read, Page> pages) {
    return reading(
        name, reason, forever(victim -> victim.respond(respond(victim.request(), 1, pages))));
  }

  /** Returns the pages of an endless chain of records, each from a new start of a publisher. */
  private static Function<Read, Page> chain(int payloadBytes) {
    Map<Long, Bytes> hashes = new HashMap<>();
    return read -> {
      List<Bytes> records = new ArrayList<>();
      for (var want : read.wants()) {
        long last = Math.min(want.last(), want.first() + (500_000 / payloadBytes));
        for (long number = want.first(); number <= last; number++) {
          KeptBatch next =
              record(
                  number,
                  hashes.getOrDefault(number - 1, Bytes.EMPTY),
                  batch(number, 1, 1, Bytes.EMPTY, payloadBytes));
          hashes.put(number, next.hash());
          records.add(next.encoded());
        }
      }
      return recordPage(read, records);
    };
  }

  private static Page recordPage(Read read, List<Bytes> records) {
    return page(
        read, List.of(new StreamState(LOG, Ranges.of(1, 1L << 39), Ranges.EMPTY, 1, 1)), records);
  }

  private static KeptBatch record(long number, Bytes previous, Bytes batch) {
    try {
      return KeptBatch.of(
          new KeptBatch.Header(
              LOG, number, 1, 1, 0, 0, Bytes.EMPTY, previous, null, 0, Bytes.EMPTY),
          KeptBatch.decode(batch).signed());
    } catch (MalformedException e) {
      throw new AssertionError(e);
    }
  }

  private static Script accepted(Script script) {
    return victim -> {
      victim.accept();
      script.run(victim);
    };
  }

  private static Script forever(Script script) {
    return victim -> {
      while (!Thread.currentThread().isInterrupted()) {
        script.run(victim);
      }
    };
  }

  /** Begins the largest frame on each of ever more substreams. */
  private static void openSubstreams(Victim victim) throws Exception {
    Bytes start =
        ServerEnd.negotiation(Envelope.PROTOCOL)
            .concat(Varint.encode(1 << 20), Bytes.wrap(new byte[250_000]));
    for (int id = 2; id < 300; id += 2) {
      victim.plaintext(ServerEnd.data(ServerEnd.SYN, id, start));
    }
    throw new EOFException();
  }

  /** Sends frames of an unknown type, and closes. */
  private static void flood(Victim victim, int times) throws Exception {
    Bytes frames = Bytes.fromHex("0109".repeat(1_000) + ("e807" + "09".repeat(1_000)).repeat(60));
    for (int time = 0; time < times; time++) {
      victim.write(frames);
    }
    throw new EOFException();
  }

  static Bytes accept() {
    return new UplinkResponse.Accept(64 << 10).encode();
  }

  static UplinkResponse confirmation(long number) {
    return new UplinkResponse.Result(number, UplinkResponse.Status.CONFIRMED, "");
  }

  private static DurableMessage respond(
      DurableMessage request, long topicId, Function<Read, Page> pages) {
    return switch (request) {
      case Describe describe -> {
        var manifest =
            new Manifest(
                1,
                new LinkedHashMap<>(Map.of(KEEPER, "")),
                List.of(),
                1,
                1,
                new Manifest.Retention(1_000, 1_000, false),
                Manifest.Access.OPEN,
                topicId,
                TopicSite.NONE);
        yield new Description(
            describe.client(),
            describe.sentMs(),
            manifest,
            1,
            Bytes.wrap(new byte[16]),
            null,
            null,
            null,
            List.of());
      }
      case Locate locate -> {
        var found =
            new Definition(
                locate.name(),
                GENERATION,
                false,
                List.of(),
                Map.of(),
                Bytes.EMPTY,
                Definition.Options.NONE);
        yield new Located(locate.client(), locate.request(), 1, found, Map.of());
      }
      case Heartbeat beat ->
          new Grant(
              beat.client(),
              beat.request(),
              1,
              0,
              null,
              new Progress(beat.name(), GENERATION, 1, Map.of()),
              new Leases(-1, 0, 0, List.of()),
              null,
              null);
      default -> pages.apply((Read) request);
    };
  }

  static Page page(Read read, List<StreamState> states, List<Bytes> batches) {
    // Without batches, an incomplete page makes the leaf ask again at once.
    var changes = new Changes(CURSOR, !batches.isEmpty() || states.size() != 100, 0, states, null);
    return new Page(read.client(), read.request(), changes, batches, true);
  }

  /** Returns streams that never end, and whose later events are in this many intervals. */
  private static List<StreamState> states(long first, int count, int intervals) {
    Ranges far =
        LongStream.range(1, intervals)
            .mapToObj(at -> Ranges.of((1L << 40) + 2 * at, (1L << 40) + 2 * at))
            .reduce(Ranges.EMPTY, Ranges::union);
    Ranges held = far.union(Ranges.of(1, 1L << 39));
    return LongStream.range(first, first + count).mapToObj(at -> state(at, held, far)).toList();
  }

  static StreamState state(long stream, Ranges held, Ranges gone) {
    return new StreamState(new StreamId(TOPIC, KEEPER, epoch(stream)), held, gone, 1, 1);
  }

  private static List<Bytes> batchFor(Read read, int events, Bytes attributes, int payloadBytes) {
    return read.wants().stream()
        .limit(1)
        .map(
            want ->
                batch(
                    want.stream().epoch().beLong(0),
                    want.first(),
                    events,
                    attributes,
                    payloadBytes))
        .toList();
  }

  static Bytes batch(long stream, long first, int events, Bytes attributes, int bytes) {
    return MessageAuthor.of(ServerEnd.IDENTITY, 1)
        .createBatch(
            TOPIC,
            new Batch.Header(epoch(stream), first, 1, 1, 1, Bytes.EMPTY),
            Collections.nCopies(events, new Batch.Entry(attributes, Bytes.wrap(new byte[bytes]))),
            SignaturePolicy.STRICT_SIGN,
            false)
        .encoded();
  }

  /** Returns attributes that take much more memory once they are decoded. */
  private static Bytes headers() {
    Map<String, String> headers =
        IntStream.range(0, 50)
            .boxed()
            .collect(Collectors.toMap(at -> String.valueOf((char) ('!' + at)), at -> ""));
    return new EventAttributes("", "", headers).encode();
  }

  private static Bytes epoch(long number) {
    return Bytes.wrap(ByteBuffer.allocate(StreamId.EPOCH_BYTES).putLong(number).array());
  }
}
