package io.kaiku.persona;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.text.TextReader;
import io.kaiku.persona.core.SignedCard;
import io.kaiku.streams.KaikuException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * The content of a card file or an address book: one card per line, and comments, which edits keep.
 */
final class CardFile {
  private static final int MAX_BYTES = 16 << 20;
  private static final int MAX_LINES = 65_536;

  private record Line(Bytes text, Optional<Card> card) {}

  private final List<Line> lines = new ArrayList<>();

  /** Reads a file and verifies its cards. */
  static CardFile read(Path file) {
    CardFile content = new CardFile();
    int cards = 0;
    try (TextReader reader = TextReader.of(Files.newInputStream(file), MAX_BYTES)) {
      for (var line = reader.nextLine(); line != null; line = reader.nextLine()) {
        if (line.number() > MAX_LINES || (line.isEntry() && ++cards > ContactBook.MAX_CARDS)) {
          throw new IOException(
              "it has more than " + ContactBook.MAX_CARDS + " cards or " + MAX_LINES + " lines");
        }
        content.lines.add(
            new Line(
                line.bytes(), line.isEntry() ? Optional.of(parse(file, line)) : Optional.empty()));
      }
      return content;
    } catch (IOException e) {
      throw new KaikuException.Misconfigured(
          "card", "cannot read " + file + ": " + Causes.reason(e), "check the file", e);
    }
  }

  private static Card parse(Path file, TextReader.Line line) {
    try {
      return new Card(SignedCard.parse(line.textBeforeComment()));
    } catch (MalformedException e) {
      throw new KaikuException.Misconfigured(
          "card",
          "line " + line.number() + " of " + file + " is not a valid card: " + e.getMessage(),
          TextReader.JOIN_LINES + "; otherwise replace or delete the line",
          e);
    }
  }

  List<Card> cards() {
    return lines.stream().flatMap(line -> line.card.stream()).toList();
  }

  /** Appends a card, with its name as a comment. */
  void add(Card card) {
    lines.add(new Line(Bytes.utf8(card.text() + " # " + card.name()), Optional.of(card)));
  }

  /** Removes the cards of a persona, and returns whether there was one. */
  boolean remove(PeerId persona) {
    return lines.removeIf(
        line -> line.card.filter(card -> card.persona().equals(persona)).isPresent());
  }

  /** Replaces a file atomically, with one that only its owner can read. */
  void write(Path file) {
    var text = new ByteArrayOutputStream();
    for (Line line : lines) {
      text.writeBytes(line.text.toArray());
      text.write('\n');
    }
    try {
      Path target = Files.exists(file) ? file.toRealPath() : file.toAbsolutePath();
      Path directory = Files.createDirectories(Objects.requireNonNull(target.getParent()));
      Path temporary = Files.createTempFile(directory, "contacts", ".new");
      try {
        Files.write(temporary, text.toByteArray(), StandardOpenOption.SYNC);
        Files.move(temporary, target, StandardCopyOption.ATOMIC_MOVE);
      } finally {
        Files.deleteIfExists(temporary);
      }
    } catch (IOException e) {
      throw new KaikuException.Misconfigured(
          "book", "cannot write " + file + ": " + Causes.reason(e), "check its directory", e);
    }
  }
}
