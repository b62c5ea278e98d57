package io.kaiku.persona.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.persona.core.CallMessage.Kind;
import io.kaiku.simkit.SeedRunner;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Tests what a seal and its signatures bind a message to. */
class SealsTest {
  private static final String CHANNEL = "topic/calls";
  private static final Bytes PREVIOUS = Sha256.of(Bytes.utf8("the previous message"));

  private final SplittableRandom random = new SplittableRandom(1);
  private final PersonaKeys alice = CallSimulation.keys(random);
  private final PersonaKeys bob = CallSimulation.keys(random);
  private final PersonaKeys mallory = CallSimulation.keys(random);
  private final Identity transport = Identity.generate(KeyType.ED25519, random);
  private final CallMessage request =
      CallMessage.request(alice.identity().publicKey(), "weather", PREVIOUS);

  /**
   * The plaintext is what the recipient could seal again, or what a card with a copied key would
   * lead to.
   */
  @Test
  void aRequestIsValidOnlyForItsRecipientAndItsChannel() throws MalformedException {
    Bytes plaintext = plaintext(mallory, Bytes.EMPTY, request, Optional.empty());

    assertThat(
            seals(mallory)
                .verify(CHANNEL, plaintext, Kind.REQUEST, Optional.empty(), Bytes.EMPTY)
                .message())
        .isEqualTo(request);
    assertThatThrownBy(
            () ->
                seals(bob).verify(CHANNEL, plaintext, Kind.REQUEST, Optional.empty(), Bytes.EMPTY))
        .hasMessageContaining("has not signed");
    assertThatThrownBy(
            () ->
                seals(mallory)
                    .verify("door", plaintext, Kind.REQUEST, Optional.empty(), Bytes.EMPTY))
        .hasMessageContaining("has not signed");
  }

  @Test
  void aRequestCannotNameAnotherCaller() throws MalformedException {
    Bytes plaintext =
        plaintext(
            bob,
            Bytes.EMPTY,
            CallMessage.request(mallory.identity().publicKey(), "weather", PREVIOUS),
            Optional.empty());
    assertThatThrownBy(
            () ->
                seals(bob).verify(CHANNEL, plaintext, Kind.REQUEST, Optional.empty(), Bytes.EMPTY))
        .hasMessageContaining("has not signed");
  }

  @Test
  void aDisclosureNeedsTheSignatureOfItsTransportIdentity() throws MalformedException {
    var confirm =
        CallMessage.confirm(new Disclosure(transport.publicKey(), Bytes.EMPTY, List.of()));
    assertThat(verifyConfirm(plaintext(bob, PREVIOUS, confirm, Optional.of(transport)), PREVIOUS))
        .isEqualTo(confirm);

    Bytes claimed = plaintext(bob, PREVIOUS, confirm, Optional.of(alice.door()));
    assertThatThrownBy(() -> verifyConfirm(claimed, PREVIOUS))
        .hasMessageContaining("the transport identity has not signed");
  }

  @Test
  void aResponseIsValidOnlyForItsCallAndItsKind() throws MalformedException {
    var disclosure = new Disclosure(transport.publicKey(), Bytes.EMPTY, List.of());
    Bytes confirm =
        plaintext(bob, PREVIOUS, CallMessage.confirm(disclosure), Optional.of(transport));
    Bytes answer =
        plaintext(bob, PREVIOUS, CallMessage.answer(PREVIOUS, disclosure), Optional.of(transport));

    assertThatThrownBy(() -> verifyConfirm(confirm, Sha256.of(PREVIOUS)))
        .hasMessageContaining("has not signed");
    assertThatThrownBy(() -> verifyConfirm(answer, PREVIOUS))
        .hasMessageContaining("expected CONFIRM");
  }

  @Test
  void theAddressesThatDoNotFitAreOmitted() {
    SeedRunner.each(
        20,
        seed -> {
          var sizes = new SplittableRandom(seed);
          List<Multiaddr> addresses =
              sizes
                  .ints(40, 1, 64)
                  .mapToObj(size -> Multiaddr.of("/dns4/" + "a".repeat(size) + "/tcp/1"))
                  .toList();
          var disclosure =
              new Disclosure(
                  transport.publicKey(), Bytes.wrap(new byte[sizes.nextInt(513)]), addresses);
          Disclosure received =
              verifyConfirm(
                      plaintext(
                          bob, PREVIOUS, CallMessage.confirm(disclosure), Optional.of(transport)),
                      PREVIOUS)
                  .disclosure()
                  .orElseThrow();

          assertThat(received.connect()).isEqualTo(disclosure.connect());
          assertThat(received.addresses()).startsWith(addresses.getFirst()).isSubsetOf(addresses);
        });
  }

  private CallMessage verifyConfirm(Bytes plaintext, Bytes previous) throws MalformedException {
    return seals(bob)
        .verify(
            CHANNEL, plaintext, Kind.CONFIRM, Optional.of(alice.identity().publicKey()), previous)
        .message();
  }

  /** Seals a message from Alice, and decrypts it. */
  private Bytes plaintext(
      PersonaKeys to, Bytes previous, CallMessage message, Optional<Identity> signer)
      throws MalformedException {
    Seals seals = seals(alice);
    Seals.Draft draft = seals.draft(CHANNEL, to.identity().peerId(), previous, message, signer);
    Bytes sealed = seals.seal(draft, to.cardKey().publicKey(), previous, 0, Long.MAX_VALUE);
    assertThat(sealed.size()).isEqualTo(Seals.BYTES);
    assertThat(Seals.decrypt("door", to.cardKey(), sealed)).isEmpty();
    return Seals.decrypt(CHANNEL, to.cardKey(), sealed).orElseThrow();
  }

  private Seals seals(PersonaKeys keys) {
    return new Seals(keys.identity(), random);
  }
}
