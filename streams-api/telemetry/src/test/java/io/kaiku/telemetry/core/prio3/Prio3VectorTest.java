package io.kaiku.telemetry.core.prio3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.io.IOException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the operations that the draft's test vectors list, and compares every byte. */
class Prio3VectorTest {
  private final Map<List<Integer>, Prio3Histogram.Verification> states = new HashMap<>();
  private final Map<Integer, Field128[]> sums = new HashMap<>();

  @Test
  void theXofMatches() throws IOException {
    JsonNode vector = load("XofTurboShake128");
    Bytes seed = hex(vector.get("seed"));
    Bytes tag = hex(vector.get("dst"));
    Bytes binder = hex(vector.get("binder"));

    assertThat(new Xof(seed, tag, binder).nextSeed()).isEqualTo(hex(vector.get("derived_seed")));
    assertThat(Field128.encode(new Xof(seed, tag, binder).nextVector(vector.get("length").asInt())))
        .isEqualTo(hex(vector.get("expanded_vec_field128")));
  }

  @ParameterizedTest
  @CsvSource({
    "0, 0",
    "1, 0",
    "2, 0",
    "bad_helper_jr_blind, 1",
    "bad_leader_jr_blind, 1",
    "bad_public_share, 1",
    "bad_verifier_message, 1"
  })
  void theHistogramMatches(String name, int expectedFailures) throws Exception {
    JsonNode vector = load("Prio3Histogram_" + name);
    var prio3 =
        new Prio3Histogram(
            vector.get("length").asInt(),
            vector.get("chunk_length").asInt(),
            vector.get("shares").asInt(),
            hex(vector.get("ctx")));
    int failures = 0;
    assertThat(vector.get("operations").size()).isGreaterThan(1);
    for (JsonNode operation : vector.get("operations")) {
      if (operation.get("success").asBoolean()) {
        run(prio3, vector, operation);
      } else {
        assertThatThrownBy(() -> run(prio3, vector, operation))
            .isInstanceOf(MalformedException.class);
        failures++;
      }
    }
    assertThat(failures).isEqualTo(expectedFailures);
  }

  private void run(Prio3Histogram prio3, JsonNode vector, JsonNode operation)
      throws MalformedException {
    int index = operation.path("report_index").asInt();
    int aggregator = operation.path("aggregator_id").asInt();
    JsonNode report = vector.get("reports").get(index);
    switch (operation.get("operation").asText()) {
      case "shard" ->
          assertThat(
                  prio3.shard(
                      report.get("measurement").asInt(),
                      hex(report.get("nonce")),
                      hex(report.get("rand"))))
              .isEqualTo(
                  new Prio3Histogram.Shares(
                      hex(report.get("public_share")), hexes(report.get("input_shares"))));
      case "verify_init" -> {
        var state =
            prio3.verifyInit(
                hex(vector.get("verify_key")),
                aggregator,
                hex(report.get("nonce")),
                hex(report.get("public_share")),
                hex(report.get("input_shares").get(aggregator)));
        states.put(List.of(index, aggregator), state);
        assertThat(state.verifierShare())
            .isEqualTo(hex(report.get("verifier_shares").get(0).get(aggregator)));
      }
      case "verifier_shares_to_message" ->
          assertThat(prio3.verifierMessage(hexes(report.get("verifier_shares").get(0))))
              .isEqualTo(hex(report.get("verifier_messages").get(0)));
      case "verify_next" -> {
        Field128[] output =
            states.get(List.of(index, aggregator)).finish(hex(report.at("/verifier_messages/0")));
        assertThat(Field128.encode(output))
            .isEqualTo(hex(report.get("out_shares").get(aggregator)));
        sums.merge(aggregator, output, Field128::add);
      }
      case "aggregate" ->
          assertThat(Field128.encode(sums.get(aggregator)))
              .isEqualTo(hex(vector.get("agg_shares").get(aggregator)));
      case "unshard" ->
          assertThat(
                  Arrays.stream(sums.values().stream().reduce(Field128::add).orElseThrow())
                      .map(Field128::toSigned))
              .isEqualTo(
                  vector.get("agg_result").valueStream().map(JsonNode::bigIntegerValue).toList());
      default -> throw new AssertionError("unknown operation: " + operation);
    }
  }

  private static JsonNode load(String name) throws IOException {
    try (var in = Prio3VectorTest.class.getResourceAsStream("/vdaf/" + name + ".json")) {
      return new JsonMapper().readTree(Objects.requireNonNull(in, name));
    }
  }

  private static Bytes hex(JsonNode text) {
    return Bytes.fromHex(text.textValue());
  }

  private static List<Bytes> hexes(JsonNode texts) {
    return texts.valueStream().map(Prio3VectorTest::hex).toList();
  }
}
