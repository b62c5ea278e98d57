package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Samples.found;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import io.kaiku.persona.Card;
import io.kaiku.persona.Channel;
import io.kaiku.persona.ContactBook;
import io.kaiku.persona.Persona;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A card, and an address book with two cards. */
record PersonaSample(Path directory) implements Samples.Sample {

  @Override
  public void write() throws IOException {
    Files.writeString(directory.resolve("shop.card"), card("Shop").text() + "\n");
    ContactBook book = ContactBook.open(directory.resolve("contacts.txt"));
    book.add(card("Büro"));
    book.add(card("Warehouse"));
  }

  private static Card card(String name) {
    return Persona.builder()
        .identity(Identity.ed25519(Sha256.of(Bytes.utf8(name))))
        .name(name)
        .purposes("orders", "returns")
        .channel(Channel.topic("calls", "127.0.0.1:4001"))
        .card();
  }

  @Override
  public void read() {
    describe("card", Card.read(directory.resolve("shop.card")));
    ContactBook.open(directory.resolve("contacts.txt"))
        .cards()
        .forEach(card -> describe("contact", card));
  }

  private static void describe(String kind, Card card) {
    found(
        kind,
        card.persona(),
        card.name(),
        card.purposes(),
        card.channels(),
        card.issued(),
        card.expires());
  }
}
