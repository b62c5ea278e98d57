package io.kaiku.kernel.access;

import static io.kaiku.kernel.access.PolicyTest.parse;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.MalformedException;
import java.math.BigInteger;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** In the tables, {@code &} separates the lines of a policy. */
class PolicyLintTest {
  private static final String PEER = "12D3KooWS6LyHPSY3n3zCpnNNcURHpFkrYSNUwDgaz8F859ErKwY";

  private static final List<String> EVERY_KIND_OF_LINE =
      List.of(
          "billing , spiffe://shop/stock , eu-* may consume , publish orders , eu.* as one , b-*",
          "@members , " + PEER + " may subscribe , keep , create , manage orders",
          "billing may call , serve Inventory",
          "gateway may act-for billing , eu-*",
          "revoke service gateway , spiffe://shop/stock",
          "revoke certificate 5F3A90C1D2 , 0a:1b",
          "revoke peer " + PEER,
          "mode audit");

  @Test
  void theSampleHasEveryPositionAndRight() throws MalformedException {
    Policy policy = parse(String.join("\n", EVERY_KIND_OF_LINE));

    assertThat(policy.warnings()).isEmpty();
    assertThat(policy.terms).extracting(PolicyTerm::kind).contains(PolicyTerm.Kind.values());
    assertThat(policy.rules.stream().flatMap(rule -> rule.rights.stream()))
        .contains(Right.values());
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "W;",
        "W.",
        "W:",
        "W/",
        "W\\",
        "'W'",
        "`W`",
        "“W”",
        "[W]",
        "(W)",
        "<W>",
        "${W}",
        "!W",
        "-W",
        ".W",
        "^W$",
        "W?",
        "W%",
        "W.>",
        "W/+",
        "W.#",
        "W|x",
        "W，x",
        "W..x",
        "x=W",
        "W\u00AD",
        "W\u200D",
        "W\uFE0F",
        "W\u3164",
        "W\u2800",
        "Wx\u043E",
        "Wｘ",
        "We\u0301",
        "W–x"
      })
  void aDamagedWordIsRefusedInEveryPosition(String damage) {
    for (String line : EVERY_KIND_OF_LINE) {
      for (int i = 0; i < line.split(" ", -1).length; i++) {
        String[] words = line.split(" ", -1);
        words[i] = damage.replace("W", words[i]);
        String text = "# first\n" + String.join(" ", words);

        assertThatThrownBy(() -> parse(text).requireSignable(), "%s", text)
            .isInstanceOf(MalformedException.class)
            .hasMessageStartingWith("line 2: ");
      }
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a may publish orders;                    | the character ;
          a may publish [orders, refunds]          | the character ]
          a may publish orders.                    | ends with '.'
          a may subscribe orders.>                 | write 'orders.*'
          a may publish +/cmnd/POWER2              | write '*/cmnd/POWER2'
          a may publish .*                         | starts with '.'
          a may publish "*"                        | matches nothing
          a may publish \u043Erders                | U+043E
          spiffe:/shop/* may publish a             | matches no service
          spiffe://Shop/* may publish a            | matches no service
          revoke certificate 17583055460752236699539738623704565158 | 0xD3A5F90C1D2E4B6A7980102030405A6
          revoke certificate "175830554607522366"  | may be decimal
          revoke certificate d:3a:5:90             | two digits
          revoke certificate 1A23456789012345678901234567890123456789FF | 20 bytes
          revoke service billing.shop & billing.shop.svc, * may publish a | not revoke billing.shop.svc
          revoke service billing.shop & billing may publish a             | not revoke billing,
          revoke service billing & spiffe://shop/billing may publish a    | not revoke spiffe:
          bafzbeie5745rpv2m6tjyuugywy4d5ewrqgqqhfnf445he3omzpjbx5xqxe may publish a | PeerId
          """)
  void aMistakeLoadsButCannotBeSigned(String text, String cause) throws MalformedException {
    Policy policy = parse(text.replace('&', '\n'));

    assertThat(policy.warnings()).anyMatch(warning -> warning.contains(cause));
    assertThatThrownBy(policy::requireSignable).hasMessageContainingAll("line 1: ", cause);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a may publish "orders.*"                          | is no pattern
          a may publish "orders, refunds"                   | is one name
          a may publish "orders "                           | has a space
          a may publish orders#eu                           | starts a comment
          a may publish ALL                                 | write *
          a may publish $TOPIC                              | variable
          a may publish subscribe                           | not a keyword
          a may subscribe orders.dead                       | original topic
          "eu-*" may publish a                              | despite its quotes
          members may publish a                             | @members
          localhost may publish a                           | many services
          *.Shop.svc may publish a                          | lower case
          a may consume Orders & b may publish orders       | resembles 'orders'
          a may keep ordres & b may publish orders          | resembles 'orders'
          a may subscribe orders.* & b may publish orders   | resembles 'orders'
          a may call Stock.reserve & b may serve Stock      | resembles 'Stock'
          a may call com.shop.Stock & b may serve Stock     | resembles 'Stock'
          a may act-for biling & billing may publish x      | resembles billing
          a may act-for eu-*                                | not a service that a grant names
          revoke service biling & billing, * may publish x  | resembles billing
          revoke service legacy                             | not a service that a grant names
          revoke certificate 4096                           | 0x1000 if it is decimal
          revoke certificate DA39A3EE5E6B4B0D3255BFEF95601890AFD80709 | fingerprint
          spiffe://s/prod/b may consume x & spiffe://s/test/b may consume * | with spiffe://s/prod/b in line 1
          * may consume x & b.prod, b.test may publish x    | gives b.prod and b.test one default
          ''                                                | denies everything
          b.prod, b.test may consume x                      | default subscription b
          spiffe://s/ns/*/sa/b may consume x                | default subscription b
          """)
  @CsvSource("a may publish b # c\u2028revoke service a, the comment continues")
  void aPlausibleWordIsReportedButCanBeSigned(String text, String cause) throws MalformedException {
    Policy policy = parse(text.replace('&', '\n'));

    policy.requireSignable();
    assertThat(policy.warnings()).anyMatch(warning -> warning.contains(cause));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "a may publish /eth2/beacon_block/ssz, urn:shop:orders, Outer$Inner, _x, größe, 注文, заказы",
        "a may publish \"orders;\", \"orders.>\", \"all\", \"a#b\", \"a b\"# comment",
        "a may publish tenant=*, \"tenant=*\" #comment",
        "*, *.shop.svc, spiffe://*, *://shop/*, */sa/Stock, spiffe:* may publish *",
        "revoke certificate 0x1234567890123, serial=1000, 12:34, 0123, 7, 0D & mode audit",
        "revoke service \"billing\" & billing.shop may publish a",
        "revoke service billing.shop & *.shop may publish a",
        "b.prod may consume x & b.test may consume y",
        "b.prod, b.test may consume x as b",
        "a may publish orders-1, orders-2 & b may consume orders-*"
      })
  void ordinaryAndConfirmedWordsAreNotReported(String text) throws MalformedException {
    assertThat(parse(text.replace('&', '\n')).warnings()).isEmpty();
  }

  @Test
  void aReportedWordKeepsItsMeaning() throws MalformedException {
    Policy policy = parse("a may publish orders.>\nrevoke certificate 1234567890");

    assertThat(policy.warnings()).hasSize(2);
    assertThat(mayPublish(policy, "orders.>")).isTrue();
    assertThat(mayPublish(policy, "orders.eu")).isFalse();
    assertThat(policy.revokes(BigInteger.valueOf(0x1234567890L))).isTrue();
    assertThat(policy.revokes(BigInteger.valueOf(1234567890))).isFalse();
  }

  @Test
  void theLineThatADenialProposesCanBeSignedAndGrantsTheRight() throws MalformedException {
    var random = new Random(1);
    String alphabet = "as.>+/;#, '*$-é\u043E";
    for (int i = 0; i < 2_000; i++) {
      String topic =
          random
              .ints(1 + random.nextInt(4), 0, alphabet.length())
              .mapToObj(at -> alphabet.substring(at, at + 1))
              .collect(joining());
      Policy policy = parse("a may " + new Permission(Right.PUBLISH, topic));

      policy.requireSignable();
      assertThat(mayPublish(policy, topic)).as(topic).isTrue();
    }
  }

  @Test
  void theMessagesAndTheComparisonsAreBounded() throws MalformedException {
    String topics = IntStream.range(0, 3_000).mapToObj(i -> "t" + i).collect(joining(","));

    assertThat(parse("a may call b;\n".repeat(60)).warnings())
        .hasSize(51)
        .endsWith("further problems that are not shown: 10");
    assertThat(parse("a may call " + "\"b\",".repeat(20_000) + "c#d").warnings()).hasSize(1);
    assertThat(parse("b.x may consume " + topics + "\nb.y may consume " + topics).warnings())
        .singleElement()
        .asString()
        .contains("too many to be compared");
  }

  private static boolean mayPublish(Policy policy, String topic) throws MalformedException {
    return Explanation.of(policy, "a", new Permission(Right.PUBLISH, topic)).isGranted();
  }
}
