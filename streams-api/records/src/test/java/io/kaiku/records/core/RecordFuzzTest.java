package io.kaiku.records.core;

import static io.kaiku.records.core.RecordFixtures.KEY;
import static io.kaiku.records.core.RecordFixtures.NAME;
import static io.kaiku.records.core.RecordFixtures.OWNER;
import static io.kaiku.records.core.RecordFixtures.START_MS;
import static io.kaiku.records.core.RecordFixtures.entry;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.record.SignedEnvelope;
import io.kaiku.records.core.RecordCluster.Node;
import io.kaiku.records.core.RecordMessage.Response;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;

/** Feeds mutated input to every parser, and random responses to the state machine. */
class RecordFuzzTest {
  private static final SignedEntry ENTRY = entry(NAME, 200, START_MS, "value");
  private static final List<SlotVersion> VERSIONS =
      List.of(entry(NAME, 3, START_MS, "a").version(), ENTRY.version());

  private interface Parser<T> {
    T parse(Bytes input) throws MalformedException;
  }

  private interface Check<T> {
    void accept(Bytes input, T parsed) throws Exception;
  }

  private static Bytes mutate(Bytes valid, RandomGenerator random) {
    int at = random.nextInt(valid.size());
    int other = random.nextInt(valid.size());
    byte[] noise = new byte[1 + random.nextInt(9)];
    random.nextBytes(noise);
    return switch (random.nextInt(5)) {
      case 0 -> valid.slice(0, at);
      case 1 -> valid.slice(0, at).concat(Bytes.wrap(noise), valid.slice(at));
      case 2 -> valid.slice(0, at).concat(valid.slice(other));
      case 3 ->
          valid.slice(0, at).concat(Bytes.fromHex("ffffffffffffffffff01"), valid.slice(at + 1));
      default -> valid.slice(0, at).concat(Bytes.wrap(noise, 0, 1), valid.slice(at + 1));
    };
  }

  /** Checks that a parser throws nothing but MalformedException, and returns how often it did. */
  private static <T> int fuzz(int runs, Bytes valid, Parser<T> parser, Check<T> check) {
    int[] rejected = {0};
    SeedRunner.each(
        runs,
        seed -> {
          Bytes input = mutate(valid, new SplittableRandom(seed));
          T parsed;
          try {
            parsed = parser.parse(input);
          } catch (MalformedException e) {
            rejected[0]++;
            return;
          }
          check.accept(input, parsed);
        });
    return rejected[0];
  }

  private static void fuzzMessage(RecordMessage message, Parser<RecordMessage> parser)
      throws Exception {
    assertThat(parser.parse(RecordCodec.encode(message))).isEqualTo(message);
    int rejected =
        fuzz(
            2_000,
            RecordCodec.encode(message),
            parser,
            (input, parsed) ->
                assertThat(parser.parse(RecordCodec.encode(parsed))).isEqualTo(parsed));
    assertThat(rejected).isBetween(100, 1_900);
  }

  @Test
  void aMutatedMessageIsRejectedOrCanBeEncodedAgain() throws Exception {
    Bytes entry = Bytes.utf8("an entry, which the codec does not inspect");
    fuzzMessage(new RecordMessage.Get(KEY.hash(), VERSIONS, 17), RecordCodec::decodeRequest);
    fuzzMessage(new RecordMessage.Put(entry), RecordCodec::decodeRequest);
    fuzzMessage(new RecordMessage.Repair(List.of(entry, entry)), RecordCodec::decodeRequest);
    fuzzMessage(
        new Response(ServerOutcome.FULL, START_MS, VERSIONS, List.of(entry)),
        RecordCodec::decodeResponse);
  }

  @Test
  void rejectsRequestsBeyondTheLimits() {
    var outOfRange = new SlotVersion(256, START_MS, KEY.hash());
    for (RecordMessage request :
        List.of(
            new RecordMessage.Get(KEY.hash().slice(1), List.of(), 0),
            new RecordMessage.Get(KEY.hash(), List.of(), 256),
            new RecordMessage.Get(KEY.hash(), List.of(), -1),
            new RecordMessage.Get(KEY.hash(), VERSIONS.reversed(), 0),
            new RecordMessage.Get(KEY.hash(), List.of(outOfRange), 0),
            new RecordMessage.Put(Bytes.wrap(new byte[SignedEntry.MAX_BYTES + 1])),
            new RecordMessage.Repair(Collections.nCopies(257, Bytes.EMPTY)))) {
      assertThatThrownBy(() -> RecordCodec.decodeRequest(RecordCodec.encode(request)))
          .isInstanceOf(MalformedException.class);
    }
  }

  @Test
  void noMutationOfAnEntryIsValid() {
    fuzz(
        600,
        ENTRY.encoded(),
        SignedEntry::decode,
        (input, parsed) -> assertThat(input).isEqualTo(ENTRY.encoded()));
  }

  /**
   * A hostile owner or writer can sign any payload, so the signature does not shield its parser.
   */
  @Test
  void aSignedMutationOfAPayloadIsRejectedOrWithinTheLimits() throws Exception {
    var grant = SignedEnvelope.open(ENTRY.grant().encoded(), "kaiku-record-grant");
    var entry = SignedEnvelope.open(ENTRY.encoded(), "kaiku-record-entry");

    int grants =
        fuzz(
            500,
            grant.payload(),
            payload -> SignedGrant.decode(reseal(grant, "kaiku-record-grant", payload)),
            (input, parsed) -> {
              assertThat(parsed.slot()).isBetween(0, 255);
              assertThat(parsed.notBeforeMs()).isBetween(0L, parsed.expiresMs() - 1);
              assertThat(parsed.expiresMs()).isLessThanOrEqualTo(SignedGrant.MAX_TIME_MS);
              assertThat(parsed.key().name()).matches("[\\w./-]+");
            });
    int entries =
        fuzz(
            300,
            entry.payload(),
            payload -> SignedEntry.decode(reseal(entry, "kaiku-record-entry", payload)),
            (input, parsed) -> {
              assertThat(parsed.grant()).isEqualTo(ENTRY.grant());
              assertThat(parsed.grant().covers(parsed.timestampMs())).isTrue();
            });
    assertThat(grants).isBetween(100, 499);
    assertThat(entries).isBetween(100, 299);
  }

  private static Bytes reseal(SignedEnvelope model, String domain, Bytes payload) {
    return SignedEnvelope.seal(OWNER, domain, model.payloadType(), payload).encoded();
  }

  /**
   * Two of five servers respond at random, with anything they have seen. Writers restart, and all
   * clocks drift. Every write must succeed, and every read must return the last write of each slot.
   */
  @Test
  void aMinorityOfByzantineServersChangesNoResult() {
    SeedRunner.each(
        8,
        seed -> {
          var random = new SplittableRandom(seed);
          var cluster = new RecordCluster(seed, 5);
          List<SignedEntry> seen = new ArrayList<>(List.of(entry("another", 0, START_MS, "x")));
          for (Node server : cluster.servers.subList(0, 2)) {
            server.fault = (request, honest) -> randomResponse(honest, seen, random);
          }
          List<Node> clients =
              List.of(cluster.addClient(), cluster.addClient(), cluster.addClient());
          Map<Integer, String> expected = new HashMap<>();
          for (int step = 0; step < 40; step++) {
            Node client = clients.get(random.nextInt(clients.size()));
            int slot = client.number;
            switch (random.nextInt(5)) {
              case 0 -> {
                client.restart();
                client.clockOffsetMs = random.nextLong(-120_000, 120_000);
              }
              case 1 -> cluster.network.runForMs(random.nextLong(RecordFixtures.HOUR_MS));
              case 2 -> {
                Map<Integer, String> actual = new HashMap<>();
                client
                    .read()
                    .entries()
                    .forEach(e -> actual.put(e.grant().slot(), e.value().utf8()));
                assertThat(actual).isEqualTo(expected);
              }
              default -> {
                expected.put(slot, random.nextInt(4) == 0 ? "" : "value " + step);
                seen.add(client.write(client.grant(slot), expected.get(slot)).entry());
              }
            }
          }
        });
  }

  private static Response randomResponse(
      Response honest, List<SignedEntry> seen, RandomGenerator random) {
    SignedEntry any = seen.get(random.nextInt(seen.size()));
    var claim = new SlotVersion(random.nextInt(8), honest.clockMs(), any.version().hash());
    List<ServerOutcome> outcomes =
        List.of(ServerOutcome.OK, ServerOutcome.OK, ServerOutcome.SUPERSEDED, ServerOutcome.FULL);
    return random.nextInt(8) == 0
        ? null
        : new Response(
            outcomes.get(random.nextInt(outcomes.size())),
            random.nextInt(8) == 0 ? random.nextLong(SignedGrant.MAX_TIME_MS) : honest.clockMs(),
            random.nextBoolean() ? List.of(claim) : honest.versions(),
            List.of(random.nextInt(4) == 0 ? mutate(any.encoded(), random) : any.encoded()));
  }
}
