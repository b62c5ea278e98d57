package io.kaiku.trust.core;

import static io.kaiku.trust.core.TestAuthority.NOW;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.MalformedException;
import org.junit.jupiter.api.Test;

/** Every way to sign a policy ends in {@link SignedPolicy#sign}. */
class PolicySigningTest {
  @Test
  void anUnusualNameIsSignedOnlyInQuotes() throws MalformedException {
    var authority = new TestAuthority();

    assertThatThrownBy(() -> authority.policy("a may publish orders;", NOW))
        .isInstanceOf(MalformedException.class)
        .hasMessageContainingAll("line 1", "'orders;'", "double quotes");
    assertThat(authority.policy("a may publish \"orders;\"", NOW).policy().grants()).isOne();
  }
}
