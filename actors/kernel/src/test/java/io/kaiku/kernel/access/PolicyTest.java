package io.kaiku.kernel.access;

import static java.nio.charset.StandardCharsets.UTF_16;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Mutator;
import java.math.BigInteger;
import java.util.Random;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class PolicyTest {
  private static final String SHOP =
      """
      # The shop
      orders          may publish orders, orders.*   # also the regional ones
      billing, audit  may consume orders
      reports         may consume * as report-*
      keeper          may keep, manage *
      spiffe://shop/ns/*/sa/stock may serve Inventory
      gateway         may act-for orders, billing, keeper
      odd             may publish "a b", "x*", "#1"
      revoke service audit
      revoke certificate 0A:1B
      """;

  static Policy parse(String text) throws MalformedException {
    return Policy.parse(Bytes.utf8(text));
  }

  @ParameterizedTest
  @CsvSource({
    "orders, PUBLISH, orders, '', true",
    "orders, PUBLISH, orders.eu, '', true",
    "orders, PUBLISH, orders2, '', false",
    "orders, SUBSCRIBE, orders, '', false",
    "billing, PUBLISH, orders, '', false",
    "billing, CONSUME, orders, billing, true",
    "billing, CONSUME, orders, audit, false",
    "billing, SUBSCRIBE, orders, '', true",
    "audit, CONSUME, orders, audit, false",
    "reports, CONSUME, anything, report-7, true",
    "reports, CONSUME, anything, reports, false",
    "keeper, MANAGE, *, '', true",
    "orders, PUBLISH, *, '', false",
    "spiffe://shop/ns/eu/sa/stock, SERVE, Inventory, '', true",
    "spiffe://other/ns/eu/sa/stock, SERVE, Inventory, '', false",
    "gateway, PUBLISH, orders, '', true",
    "gateway, CONSUME, orders, billing, true",
    "gateway, CONSUME, orders, gateway, false",
    "gateway, KEEP, orders, '', false",
    "odd, PUBLISH, a b, '', true",
    "odd, PUBLISH, x*, '', true",
    "odd, PUBLISH, xy, '', false",
    "odd, PUBLISH, #1, '', true",
    "stranger, SUBSCRIBE, orders, '', false"
  })
  void grantsOnlyWhatItsLinesSay(
      String service, Right right, String target, String subscription, boolean isGranted)
      throws MalformedException {
    var wanted = new Permission(right, target, subscription);

    assertThat(Explanation.of(parse(SHOP), service, wanted).isGranted()).isEqualTo(isGranted);
  }

  @Test
  void anExplanationQuotesTheLineOrTheOneThatIsMissing() throws MalformedException {
    Policy policy = parse(SHOP);

    assertThat(Explanation.of(policy, "billing", Permission.consume("orders", "billing")).text())
        .endsWith("by line 3: billing, audit  may consume orders");
    assertThat(Explanation.of(policy, "billing", new Permission(Right.PUBLISH, "a b")).text())
        .endsWith("the policy lacks 'billing may publish \"a b\"'");
    assertThat(Explanation.of(policy, "audit", Permission.consume("orders", "audit")).text())
        .contains("has revoked it");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          billing can consume orders            | may
          billing may consum orders             | did you mean consume?
          billing may consume                   | name of a topic
          billing may publish orders as billing | consume, which is missing
          billing may publish orders invoices   | invoices
          Billing may publish orders            | lower case
          billing may publish "orders           | quot
          @members may consume orders           | needs 'as'
          @members may act-for billing          | only a service
          revoke billing                        | 'service', 'certificate' or 'peer'
          revoke service bill*                  | is invalid
          revoke certificate xyz                | serial number
          revoke peer billing                   | not a PeerId
          billing may PUBLISH orders            | did you mean publish?
          billing "may" publish orders          | the quoted name 'may'
          b\u0456lling may publish orders       | U+0456
          billing may publish or\u200Bders      | U+200B
          mode strict                           | 'enforce' or 'audit'
          """)
  void anInvalidLineIsNamedWithItsCause(String line, String cause) {
    assertThatThrownBy(() -> parse("# comment\na may call b\n" + line))
        .isInstanceOf(MalformedException.class)
        .hasMessageContainingAll("line 3", cause);
  }

  @Test
  void readsTheFilesOfOtherEditorsUpToItsLimit() throws MalformedException {
    String windows = SHOP.replace("\n", "\r\n");

    assertThat(parse("\uFEFF" + windows).grants()).isEqualTo(7);
    assertThat(
            Policy.parse(Bytes.wrap(windows.getBytes(UTF_16))).revokes(BigInteger.valueOf(0xA1B)))
        .isTrue();
    assertThat(parse("a may call b\n".repeat(20_000)).grants()).isEqualTo(20_000);
    assertThatThrownBy(() -> parse("a may call b\n".repeat(21_000)))
        .hasMessageContaining("256 KiB");
  }

  @Test
  void reportsTheRevocationsThatASuccessorDrops() throws MalformedException {
    assertThat(parse(SHOP).revocationsMissingIn(parse("revoke service audit")))
        .containsExactly("certificate a1b");
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2})
  void wildcardsMatchAsTheirRegularExpressions(long seed) throws MalformedException {
    var random = new Random(seed);
    for (int i = 0; i < 5_000; i++) {
      String pattern = word(random, "ab.*");
      String name = word(random, "ab.");
      Policy policy = parse("a may publish " + pattern);

      assertThat(Explanation.of(policy, "a", new Permission(Right.PUBLISH, name)).isGranted())
          .as("%s matches %s", pattern, name)
          .isEqualTo(Pattern.matches(pattern.replace(".", "\\.").replace("*", ".*"), name));
    }
  }

  private static String word(Random random, String alphabet) {
    return random
        .ints(1 + random.nextInt(5), 0, alphabet.length())
        .mapToObj(index -> alphabet.substring(index, index + 1))
        .collect(Collectors.joining());
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2})
  void mutatedFilesAreRejectedOrUsable(long seed) throws MalformedException {
    var mutator = new Mutator(seed);
    for (int i = 0; i < 5_000; i++) {
      Bytes text = i % 2 == 0 ? mutator.mutate(Bytes.utf8(SHOP)) : Bytes.utf8(mutator.mutate(SHOP));
      Policy policy;
      try {
        policy = Policy.parse(text);
      } catch (MalformedException e) {
        assertThat(e.getMessage()).isNotEmpty();
        continue;
      }
      assertThat(Explanation.of(policy, "gateway", Permission.consume("orders", "x")).text())
          .startsWith("gateway may");
      assertThat(policy.warnings()).allMatch(warning -> warning.matches("line \\d+: \\P{Cc}+"));
    }
  }
}
