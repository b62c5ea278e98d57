package io.kaiku.persona;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.KaikuException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;

/**
 * An address book: the newest card of each known persona. Thread-safe.
 *
 * <p>A book that has a file reads it again before each change, and writes it afterwards. These
 * methods block, and throw {@link KaikuException.Misconfigured} if the file is unusable.
 */
public final class ContactBook {
  static final int MAX_CARDS = 4_096;

  private final Optional<Path> file;
  private final ReentrantLock lock = new ReentrantLock();
  private CardFile content = new CardFile();
  private volatile Map<PeerId, Card> cards = Map.of();

  private ContactBook(Optional<Path> file) {
    this.file = file;
  }

  /** Returns an empty book that is not stored. */
  public static ContactBook inMemory() {
    return new ContactBook(Optional.empty());
  }

  /** Reads a book from a file. If there is none, the first change creates it. */
  public static ContactBook open(Path file) {
    var book = new ContactBook(Optional.of(file));
    book.reload();
    return book;
  }

  /** Returns the cards, including those that have expired. */
  public List<Card> cards() {
    return List.copyOf(cards.values());
  }

  /** Returns the card of a persona. */
  public Optional<Card> card(PeerId persona) {
    return Optional.ofNullable(cards.get(persona));
  }

  /**
   * Returns the card with a given persona ID or, if the text is no ID, with a given name.
   *
   * @throws KaikuException.Misconfigured if several cards have that name
   */
  public Optional<Card> find(String idOrName) {
    try {
      return card(PeerId.parse(idOrName));
    } catch (MalformedException selectsFallback) {
      List<Card> named =
          cards.values().stream().filter(card -> card.name().equals(idOrName)).toList();
      if (named.size() > 1) {
        throw new KaikuException.Misconfigured(
            "book", "several cards have the same name: " + named, "use the ID of one of them");
      }
      return named.stream().findFirst();
    }
  }

  /** Returns whether the book has a card of a caller, even one that has expired. */
  public boolean knows(Caller caller) {
    return cards.containsKey(caller.persona());
  }

  /**
   * Adds a card, in place of an older one of the same persona.
   *
   * @return false if the book has the same card or a newer one
   * @throws KaikuException.Misconfigured if the book has 4,096 cards
   */
  public boolean add(Card card) {
    return change(
        () -> {
          Card known = cards.get(card.persona());
          if (known != null && !isNewer(card, known)) {
            return false;
          }
          if (!content.remove(card.persona()) && content.cards().size() >= MAX_CARDS) {
            throw new KaikuException.Misconfigured(
                "book", "the address book has " + MAX_CARDS + " cards", "remove some");
          }
          content.add(card);
          return true;
        });
  }

  /** Removes the card of a persona, and returns whether there was one. Calls are not ended. */
  public boolean remove(PeerId persona) {
    return change(() -> content.remove(persona));
  }

  /** Reads the file again, which another process or an editor may have changed. */
  public void reload() {
    var unused = change(() -> false);
  }

  private boolean change(BooleanSupplier edit) {
    lock.lock();
    try {
      file.ifPresent(
          path -> content = Files.notExists(path) ? new CardFile() : CardFile.read(path));
      index();
      boolean changed = edit.getAsBoolean();
      if (changed) {
        file.ifPresent(content::write);
        index();
      }
      return changed;
    } finally {
      lock.unlock();
    }
  }

  private void index() {
    Map<PeerId, Card> newest = new LinkedHashMap<>();
    for (Card card : content.cards()) {
      newest.merge(card.persona(), card, (known, other) -> isNewer(other, known) ? other : known);
    }
    cards = newest;
  }

  private static boolean isNewer(Card card, Card known) {
    return card.issued().isAfter(known.issued());
  }
}
