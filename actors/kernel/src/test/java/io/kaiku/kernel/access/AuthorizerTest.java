package io.kaiku.kernel.access;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class AuthorizerTest {
  private static final PeerId ORDERS = peer(1);
  private static final PeerId MEMBER = peer(2);
  private static final PeerId STRANGER = peer(3);
  private static final Permission PUBLISH = new Permission(Right.PUBLISH, "orders");

  private final List<String> observed = new ArrayList<>();

  private static PeerId peer(int number) {
    byte[] seed = new byte[32];
    seed[0] = (byte) number;
    return Identity.ed25519(Bytes.wrap(seed)).peerId();
  }

  private Authorizer authorizer(String policy) throws MalformedException {
    return Authorizer.of(
            policy == null ? null : PolicyTest.parse(policy),
            (denial, isEnforced) -> observed.add(denial.kind() + " " + isEnforced))
        .withPeers(Map.of(ORDERS, "orders"), Set.of(MEMBER));
  }

  @Test
  void rulesOutOnlyWhatNoCredentialOrFirstPolicyCouldAllow() throws MalformedException {
    String line = "shop may publish orders\n";
    assertThat(authorizer(null).ruleOut(ORDERS, null, PUBLISH)).isNull();
    assertThat(authorizer(line).ruleOut(STRANGER, null, PUBLISH)).isNull();
    assertThat(authorizer(line).ruleOut(STRANGER, "shop", PUBLISH)).isNull();
    assertThat(authorizer("mode audit").ruleOut(ORDERS, null, PUBLISH)).isNull();
    assertThat(authorizer("mode audit").ruleOut(STRANGER, null, PUBLISH)).isNull();

    assertThat(authorizer(line).ruleOut(ORDERS, "shop", PUBLISH).subject()).isEqualTo("orders");
    assertThat(authorizer(line).ruleOut(STRANGER, "news", PUBLISH).subject()).isEqualTo("news");
    assertThat(authorizer(line).ruleOut(MEMBER, null, PUBLISH)).isNotNull();
    assertThat(authorizer("").ruleOut(STRANGER, null, PUBLISH)).isNotNull();
    assertThat(authorizer(line + "revoke service shop").ruleOut(STRANGER, "shop", PUBLISH))
        .isNotNull();
    assertThat(authorizer(line + "revoke peer " + STRANGER).ruleOut(STRANGER, "shop", PUBLISH))
        .isNotNull();
    assertThat(observed).isEmpty();
  }

  @Test
  void deniesEverythingUntilItHasAPolicy() throws MalformedException {
    assertThat(authorizer(null).check(ORDERS, PUBLISH).kind()).isEqualTo(Denial.Kind.NO_POLICY);
    assertThat(authorizer("").check(ORDERS, PUBLISH).kind()).isEqualTo(Denial.Kind.NOT_GRANTED);
    assertThat(Authorizer.LISTS_ONLY.check(STRANGER, PUBLISH)).isNull();
  }

  @Test
  void bothTheListAndThePolicyMustAllowAPeer() throws MalformedException {
    Authorizer authorizer = authorizer("orders may publish orders");

    assertThat(
            authorizer
                .under(LocalPolicy.OPEN.limit(Right.PUBLISH, Set.of(ORDERS)))
                .check(ORDERS, PUBLISH))
        .isNull();
    assertThat(
            authorizer
                .under(LocalPolicy.OPEN.limit(Right.PUBLISH, Set.of(MEMBER)))
                .check(ORDERS, PUBLISH)
                .kind())
        .isEqualTo(Denial.Kind.UNLISTED);
    assertThat(
            authorizer
                .under(LocalPolicy.OPEN.limit(Right.PUBLISH, Set.of(MEMBER)))
                .check(MEMBER, PUBLISH)
                .kind())
        .isEqualTo(Denial.Kind.NOT_GRANTED);
  }

  @Test
  void everyQuestionAboutAPeerObeysTheLocalPolicyInEveryMode() throws MalformedException {
    LocalPolicy lists = LocalPolicy.OPEN.limit(Right.PUBLISH, List.of(MEMBER));
    for (Authorizer signed :
        List.of(
            Authorizer.LISTS_ONLY,
            authorizer(null),
            authorizer("orders, * may publish orders\n@members may publish *"),
            authorizer("mode audit"),
            authorizer("admit anyone"))) {
      Authorizer both = signed.under(lists);
      for (PeerId peer : List.of(ORDERS, STRANGER)) {
        assertThat(both.check(peer, PUBLISH).kind()).isEqualTo(Denial.Kind.UNLISTED);
        assertThat(both.ruleOut(peer, "orders", PUBLISH).kind()).isEqualTo(Denial.Kind.UNLISTED);
        assertThat(
                List.of(
                    both.allows(peer, PUBLISH),
                    both.grants(peer, PUBLISH),
                    both.grantsByName(peer, PUBLISH),
                    both.selects(peer, PUBLISH),
                    both.isUndecided(peer, PUBLISH),
                    both.allowsEveryone(PUBLISH)))
            .containsOnly(false);
      }
      assertThat(both.allows(MEMBER, PUBLISH)).isEqualTo(signed.allows(MEMBER, PUBLISH));
    }
    assertThat(observed).isEmpty();
  }

  @Test
  void listsTellTheConsumersOfASubscriptionFromItsManagers() {
    Authorizer authorizer =
        Authorizer.LISTS_ONLY.under(
            LocalPolicy.OPEN
                .limit(Right.SUBSCRIBE, List.of(ORDERS))
                .limit(Right.CREATE, List.of(MEMBER))
                .limit(Right.MANAGE, List.of(STRANGER)));

    Map.of(
            Permission.consume("orders", "billing"), ORDERS,
            Permission.define("orders", "billing"), MEMBER,
            Permission.destroy("orders", "ephemeral.1"), MEMBER,
            Permission.destroy("orders", "billing"), STRANGER)
        .forEach(
            (wanted, holder) ->
                assertThat(List.of(ORDERS, MEMBER, STRANGER))
                    .filteredOn(peer -> authorizer.allows(peer, wanted))
                    .containsExactly(holder));
  }

  @Test
  void aWildcardCoversOnlyServices() throws MalformedException {
    Authorizer services = authorizer("* may publish *");
    Authorizer members = authorizer("@members may publish *");

    assertThat(List.of(ORDERS, MEMBER, STRANGER))
        .filteredOn(peer -> services.grants(peer, PUBLISH))
        .containsExactly(ORDERS);
    assertThat(List.of(ORDERS, MEMBER, STRANGER))
        .filteredOn(peer -> members.grants(peer, PUBLISH))
        .containsExactly(MEMBER);
  }

  @Test
  void auditModeReportsWhatItLetsPassButEnforcesListsAndRevocations() throws MalformedException {
    Authorizer authorizer = authorizer("mode audit\nrevoke peer " + MEMBER + "\nrevoke service x");

    assertThat(authorizer.check(ORDERS, PUBLISH)).isNull();
    assertThat(observed).containsExactly("NOT_GRANTED false");
    assertThat(
            authorizer
                .under(LocalPolicy.OPEN.limit(Right.PUBLISH, Set.of()))
                .check(ORDERS, PUBLISH))
        .isNotNull();
    assertThat(authorizer.admits(MEMBER)).isFalse();
    assertThat(authorizer.check(MEMBER, PUBLISH)).isNotNull();
    assertThat(authorizer.isUndecided(STRANGER, PUBLISH)).isTrue();
    assertThat(authorizer.checkService("x", PUBLISH)).isNotNull();
  }

  @Test
  void anEventHasAnotherNameOnlyIfBothServicesHaveTheirRight() throws MalformedException {
    Authorizer authorizer =
        authorizer("gateway may act-for orders, billing\norders, other may publish orders");

    assertThat(authorizer.attribute("gateway", "orders", PUBLISH)).isEqualTo("orders");
    assertThat(authorizer.attribute("gateway", "billing", PUBLISH)).isEqualTo("gateway");
    assertThat(authorizer.attribute("gateway", "other", PUBLISH)).isEqualTo("gateway");
    assertThat(authorizer.attribute("other", "orders", PUBLISH)).isEqualTo("other");
  }
}
