package io.kaiku.services;

import io.kaiku.kernel.access.LocalPolicy;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The names that the application has given to peers. They are local, so a remote peer cannot claim
 * one. Invalid input causes an {@link IllegalArgumentException}. Thread-safe.
 */
public final class PeerNames {
  private static final Pattern NAME = Pattern.compile("[A-Za-z][A-Za-z0-9._-]{0,39}");

  private final Map<String, List<Entry>> entries = new ConcurrentHashMap<>();

  /** A peer, and an address of it if one was given. */
  public record Entry(PeerId peer, List<Multiaddr> addresses) {}

  PeerNames(Map<String, List<String>> configured) {
    configured.forEach(this::put);
  }

  /** Sets the peers of a name. Each is a PeerId, or an address that ends in one. */
  public void put(String name, List<String> peers) {
    if (!NAME.matcher(name).matches()) {
      throw new IllegalArgumentException(
          "\""
              + name
              + "\" is not a valid name for the address book: use a letter, and up to 39 letters,"
              + " digits, dots, hyphens and underscores");
    }
    entries.put(name, peers.stream().map(PeerNames::parse).toList());
  }

  /** Returns all names with their peers. */
  public SortedMap<String, List<Entry>> all() {
    return new TreeMap<>(entries);
  }

  /** Returns the peers of a name, or the peer that a PeerId or an address stands for. */
  public List<Entry> resolve(String nameOrPeer) {
    List<Entry> named = entries.get(nameOrPeer);
    if (named == null && NAME.matcher(nameOrPeer).matches()) {
      throw new IllegalArgumentException(
          "\"" + nameOrPeer + "\" is neither a PeerId nor a name in kaiku.services.address-book");
    }
    return named == null ? List.of(parse(nameOrPeer)) : named;
  }

  /**
   * Limits a right to a list of names and PeerIds. The result follows later changes of the names. A
   * null list limits nothing.
   */
  public LocalPolicy limit(LocalPolicy policy, Right right, @Nullable List<String> list) {
    if (list == null) {
      return policy;
    }
    List<String> names = list.stream().filter(entries::containsKey).toList();
    Set<PeerId> peers =
        list.stream()
            .filter(each -> !names.contains(each))
            .map(each -> resolve(each).getFirst().peer)
            .collect(Collectors.toSet());
    return policy.limitTo(
        right,
        peer ->
            peers.contains(peer)
                || names.stream()
                    .flatMap(name -> resolve(name).stream())
                    .anyMatch(entry -> entry.peer.equals(peer)));
  }

  private static Entry parse(String text) {
    try {
      if (!text.startsWith("/")) {
        return new Entry(PeerId.parse(text), List.of());
      }
      Multiaddr address = Multiaddr.parse(text);
      return new Entry(
          address.peerId().orElseThrow(() -> new MalformedException("it does not end in /p2p/…")),
          List.of(address.withoutPeerId()));
    } catch (MalformedException e) {
      throw new IllegalArgumentException(
          "\"" + text + "\" is not a PeerId or the address of a peer: " + e.getMessage(), e);
    }
  }
}
