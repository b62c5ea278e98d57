package io.kaiku.persona;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.persona.core.PersonaKeys;
import io.kaiku.persona.core.SignedCard;
import io.kaiku.streams.KaikuException;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests cards, card files and the address book. */
class ContactBookTest {
  private static final Identity KEY = Identity.ed25519(Bytes.wrap(new byte[32]));
  private static final String RELAY =
      "/ip4/127.0.0.1/tcp/4001/p2p/" + Identity.ed25519(Sha256.of(Bytes.EMPTY)).peerId();

  /** A card of the first release of this format, which every later release must read. */
  private static final String RELEASED =
      "kaiku-card:1:CiQIARIgO2onvM62pC1io6jQKm8Nc2UyFXcd4kOmOsBIoYtZ2ikSDS9rYWlrdS9jYXJkLzEa"
          + "qgEKBMOFc2ESB3dlYXRoZXIaIGFuAeKsHtSXm-845XeU90rcbXMPZc8vYONadG0Ki5lnIgt0b3BpYy9jYWxsc"
          + "ypcBH8AAAEGD6GlAyYAJAgBEiC-kHtLrIT-5c6IEdst78m_CyoqK7w9VNiiJX7NcEQZYqICpQMmACQIARIgR1"
          + "qSN_rh3VhckG_yXpjCHlZCniqo7XIYt0pWLxVj0I0w_q_Fpqs0OP6HiuSgNSpAii0nw05nK4omLgVe-Mga1x7"
          + "n_26LTjI5tDTuh4BmL2ZvH6pATWAtw4QGIjAIFzVJLkXCuNAdKBQVdzZgxryfDA";

  private final Card bob = Persona.builder().name("Bob #1").card();

  @Test
  void aCardKeepsItsFormatAndItsKeys() {
    Card stored = Card.parse(RELEASED);
    Card fresh = Persona.builder().identity(KEY).doors(RELAY).card();

    assertThat(stored.persona()).isEqualTo(KEY.peerId());
    assertThat(stored.name()).isEqualTo("Åsa");
    assertThat(stored.purposes()).containsExactly("weather");
    assertThat(stored.channels()).containsExactly("topic/calls");
    assertThat(stored.doors()).isEqualTo(fresh.doors());
    assertThat(stored.signed().cardKey()).isEqualTo(fresh.signed().cardKey());
    assertThat(stored.doors().getFirst().peerId()).isPresent().get().isNotEqualTo(KEY.peerId());
    assertThat(stored.text()).isEqualTo(RELEASED);
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-8", "UTF-16LE"})
  void aCardFileMayHaveAByteOrderMarkCrlfAndComments(String charset, @TempDir Path directory)
      throws IOException {
    Path file = directory.resolve("bob.card");
    Files.writeString(
        file,
        "\uFEFF# from Bob\r\n\r\n  " + bob.text() + " # checked\r\n",
        Charset.forName(charset));
    assertThat(Card.read(file)).isEqualTo(bob);
  }

  @Test
  void editsKeepTheCommentsAndTheChangesOfOtherProcesses(@TempDir Path directory)
      throws IOException {
    Path file = directory.resolve("contacts.txt");
    Files.writeString(file, "# friends\r\n");
    ContactBook book = ContactBook.open(file);
    assertThat(ContactBook.open(file).add(bob)).isTrue();
    Card other = Persona.builder().name("Carol").card();

    assertThat(book.add(other)).isTrue();
    assertThat(book.cards()).containsExactly(bob, other);
    assertThat(book.remove(other.persona())).isTrue();
    assertThat(Files.readAllLines(file)).containsExactly("# friends", bob.text() + " # Bob #1");
    assertThat(directory.toFile().list()).containsExactly("contacts.txt");
  }

  @Test
  void onlyANewerCardReplacesAnother() throws MalformedException {
    ContactBook book = ContactBook.inMemory();
    assertThat(
            List.of(book.add(card("old", 1)), book.add(card("new", 2)), book.add(card("old", 1))))
        .containsExactly(true, true, false);
    assertThat(book.cards()).extracting(Card::name).containsExactly("new");
  }

  @Test
  void anImpostorMakesANameAmbiguous() {
    ContactBook book = ContactBook.inMemory();
    book.add(bob);
    assertThat(book.find(bob.name())).contains(bob);

    book.add(Persona.builder().name(bob.name()).card());
    book.add(Persona.builder().name(bob.persona().toString()).card());
    assertThatThrownBy(() -> book.find(bob.name())).hasMessageContaining("several cards");
    assertThat(book.find(bob.persona().toString())).contains(bob);
  }

  @Test
  void anErrorNamesTheLineAndTheCause(@TempDir Path directory) throws IOException {
    String text = bob.text();
    int at = text.length() - 20;
    String forged =
        text.substring(0, at) + (text.charAt(at) == 'A' ? 'B' : 'A') + text.substring(at + 1);
    Path file = directory.resolve("contacts.txt");
    for (var bad :
        Map.of(
                forged,
                "was not signed",
                "kaiku-card:2:AA",
                "newer release",
                "hello",
                "starts with kaiku-card:")
            .entrySet()) {
      Files.writeString(file, "# friends\n" + bad.getKey());
      assertThatThrownBy(() -> ContactBook.open(file))
          .isInstanceOf(KaikuException.Misconfigured.class)
          .hasMessageContainingAll("line 2", bad.getValue());
    }
    assertThatThrownBy(() -> Card.read(directory.resolve("absent")))
        .hasMessageContaining("cannot read");
  }

  @Test
  void theBuilderRejectsWhatACardCannotHold() {
    assertThatThrownBy(() -> Persona.builder().name("\u001b[2J").card())
        .hasMessageContaining("control character");
    assertThatThrownBy(() -> Persona.builder().name("å".repeat(33)).card())
        .hasMessageContaining("more than 64 bytes");
    assertThatThrownBy(() -> Persona.builder().purposes("a b c d e f g h i".split(" ", -1)).card())
        .hasMessageContaining("at most 8 purposes");
    assertThatThrownBy(() -> Persona.builder().doors("/ip4/127.0.0.1/tcp/4001"))
        .hasMessageContaining("ends in /p2p/");
    assertThatThrownBy(() -> Persona.builder().validFor(Duration.ZERO).card())
        .hasMessageContaining("positive");
    assertThatThrownBy(
            () ->
                Persona.builder()
                    .identity(Identity.generate(KeyType.SECP256K1, new SplittableRandom(1)))
                    .card())
        .hasMessageContaining("Ed25519");
  }

  private static Card card(String name, long issuedMs) throws MalformedException {
    return new Card(
        SignedCard.sign(
            new PersonaKeys(KEY),
            new SignedCard.Content(name, List.of(), List.of(), List.of(), issuedMs, 10)));
  }
}
