package io.kaiku.trust;

import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.trust.core.TicketText;
import io.kaiku.trust.proto.TicketMessage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TicketTest {
  private static final List<String> SEEDS = List.of("eu-1:4001");

  @TempDir private Path home;
  private NetworkDirectory directory;
  private String ticket;

  @BeforeEach
  void found() throws IOException {
    directory = NetworkDirectory.findOrCreate(home, "shop");
    ticket = directory.issue("billing", SEEDS);
  }

  private static Config trust(Map<String, String> settings) {
    return ConfigFactory.parseMap(settings)
        .withFallback(ConfigFactory.defaultReference().getConfig("kaiku.trust"));
  }

  private static String wrapped(String text, String lineEnd) {
    return text.replaceAll(".{76}", "$0" + lineEnd);
  }

  @Test
  void aTicketHasAllThatAPeerNeedsAtAnyTime() throws MalformedException {
    Config trust = trust(Map.of("ticket", ticket));
    TrustFiles files = TrustFiles.read(trust).orElseThrow();

    assertThat(Ticket.configured(trust).orElseThrow().seeds()).isEqualTo(SEEDS);
    assertThat(files.certificate(0).toString()).contains("billing");
    assertThat(files.certificate(Long.MAX_VALUE >> 18).toString()).contains("billing");
    files.rules("shop").checkSigner(files.policy().orElseThrow().value());
    assertThat(directory.policy().policy().warnings()).isEmpty();
  }

  @Test
  void aPastedTicketMeansTheSame() throws Exception {
    TicketMessage clean = TicketText.parse(ticket);
    for (String pasted :
        List.of(
            " " + ticket + "\n",
            wrapped(ticket, "\r\n  "),
            wrapped(ticket, " \\\\\n"),
            "'" + ticket + "'",
            "\u201c" + ticket + "\u201d\u00a0",
            "\ufeffexport KAIKU_TICKET=\"" + ticket + "\"",
            "KAIKU_TICKET: " + ticket)) {
      assertThat(TicketText.parse(pasted).equals(clean)).isTrue();
    }
    for (var charset : List.of(UTF_8, UTF_16)) {
      Path file =
          Files.writeString(
              home.resolve("ticket"), "# billing\r\n" + wrapped(ticket, "\r\n"), charset);
      assertThat(
              Ticket.configured(trust(Map.of("ticket-file", file.toString())))
                  .orElseThrow()
                  .seeds())
          .isEqualTo(SEEDS);
    }
  }

  @Test
  void aDamagedTicketIsRefusedWithItsCause() {
    Map<String, String> causes =
        Map.of(
            " ",
            "is empty",
            ticket.substring(1),
            "does not begin with",
            ticket.substring(0, 1_023),
            "cut short or lacks a line: it has 1023 characters",
            ticket.substring(0, 100) + ticket.substring(176),
            "lacks a line",
            ticket + ticket,
            "other text follows",
            ticket + "\u2026",
            "a character other than");
    causes.forEach(
        (text, cause) ->
            assertThatThrownBy(() -> TrustFiles.read(trust(Map.of("ticket", text))))
                .isInstanceOf(UnusableFileException.class)
                .hasMessageContaining(cause));
    assertThatThrownBy(
            () ->
                Ticket.configured(trust(Map.of("ticket", ticket))).orElseThrow().network("staging"))
        .hasMessageContaining("is for the network shop");
    assertThatThrownBy(() -> TrustFiles.read(trust(Map.of("ticket", ticket, "directory", "pki"))))
        .hasMessageContaining("also certificates");
    assertThatThrownBy(() -> TrustFiles.read(trust(Map.of("ticket-file", "/tmp/" + ticket))))
        .hasMessageContaining("instead of the name of a file")
        .hasMessageNotContaining("kaikuticket")
        .hasNoCause();
  }

  @Test
  void noChangeOfATicketIsAcceptedOrQuoted() {
    var random = new Random(1);
    for (int i = 0; i < 600; i++) {
      // The last character has bits without a meaning.
      int at = random.nextInt(ticket.length() - 1);
      char other = ticket.charAt(at) == 'A' ? 'B' : 'A';
      String changed =
          switch (i % 3) {
            case 0 -> ticket.substring(0, at);
            case 1 -> ticket.substring(0, at) + other + ticket.substring(at + 1);
            default -> ticket.substring(0, at) + other + ticket.substring(at);
          };

      Throwable failure = catchThrowable(() -> TicketText.parse(changed));

      assertThat(failure).isInstanceOf(MalformedException.class).hasNoCause();
      assertThat(failure.getMessage()).doesNotContainPattern("[\\w-]{13}");
    }
  }

  @Test
  void foundersThatStartTogetherEndWithOneCa() throws Exception {
    Callable<TicketMessage> founder =
        () -> TicketText.parse(NetworkDirectory.findOrCreate(home, "").issue("member", SEEDS));
    try (var threads = Executors.newFixedThreadPool(10)) {
      assertThat(
              threads.invokeAll(Collections.nCopies(10, founder)).stream()
                  .map(Future::resultNow)
                  .map(TicketMessage::getAuthoritiesList)
                  .distinct())
          .hasSize(1);
    }
    assertThat(NetworkDirectory.find(home, "").orElseThrow().tickets()).hasSize(10);
    assertThat(home.resolve(".kaiku").toFile().list()).containsExactlyInAnyOrder("default", "shop");
  }

  @Test
  void eachNameHasADirectoryOfItsOwnThatOnlyItsOwnerCanEnter() throws IOException {
    for (String name : List.of("", "default", "Shop", "../shop")) {
      assertThat(NetworkDirectory.find(home, name)).isEmpty();
      Path path = NetworkDirectory.findOrCreate(home, name).path();
      assertThat(path).hasParent(home.resolve(".kaiku"));
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(path)))
          .isEqualTo("rwx------");
    }
    Files.setPosixFilePermissions(directory.path(), PosixFilePermissions.fromString("rwxr-xr-x"));
    assertThatThrownBy(() -> directory.issue("billing", SEEDS)).hasMessageContaining("chmod 700");
  }

  @Test
  void thePolicyOfAnotherCaIsNotRemembered(@TempDir Path elsewhere) throws IOException {
    var own = directory.policy();

    directory.remember(NetworkDirectory.findOrCreate(elsewhere, "shop").policy());

    assertThat(directory.policy().encoded()).isEqualTo(own.encoded());
  }
}
