package io.kaiku.streams.internal.spi;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A keeper as an operator names it: {@code [DATA-CENTRE=]PEERID}, or an address in place of the
 * PeerId.
 *
 * @param dataCentre null if it is not given
 * @param address null if it is not given
 */
record NamedKeeper(PeerId id, @Nullable String dataCentre, @Nullable String address) {
  /** Parses a keeper, or throws {@link IllegalArgumentException}. */
  static NamedKeeper parse(String text) {
    return parse(text, name -> null);
  }

  /** Parses a keeper. {@code lookUp} returns the keeper for a name without a PeerId, or null. */
  static NamedKeeper parse(String text, Function<String, @Nullable PeerId> lookUp) {
    int equals = text.indexOf('=');
    String peer = text.substring(equals + 1).strip();
    String place = equals < 0 ? null : text.substring(0, equals).strip();
    try {
      return new NamedKeeper(
          PeerId.parse(peer.replaceFirst("^.*/p2p/", "")),
          place,
          peer.indexOf("/p2p/") > 0 ? peer : null);
    } catch (MalformedException e) {
      PeerId found = lookUp.apply(peer);
      if (found != null) {
        return new NamedKeeper(found, place, null);
      }
      throw new IllegalArgumentException(
          "'"
              + text
              + "' names no keeper; give the PeerId that it prints at its start, or an address that"
              + " ends in /p2p/PEERID",
          e);
    }
  }

  /** Parses one or more different keepers. */
  static List<NamedKeeper> parseAll(List<String> texts) {
    return parseAll(texts, name -> null);
  }

  static List<NamedKeeper> parseAll(List<String> texts, Function<String, @Nullable PeerId> lookUp) {
    List<NamedKeeper> keepers = texts.stream().map(text -> parse(text, lookUp)).toList();
    if (keepers.isEmpty()) {
      throw new IllegalArgumentException(
          "name the keepers, each as HOST:PORT or DATA-CENTRE=PEERID");
    }
    if (keepers.stream().map(NamedKeeper::id).distinct().count() < keepers.size()) {
      throw new IllegalArgumentException("a keeper is named twice; each needs a key of its own");
    }
    return keepers;
  }

  String dataCentreOr(String fallback) {
    return Objects.requireNonNullElse(dataCentre, fallback);
  }
}
