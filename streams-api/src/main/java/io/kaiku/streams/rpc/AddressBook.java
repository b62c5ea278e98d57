package io.kaiku.streams.rpc;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.services.Services;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerSubstream;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Names for peers, which stand in for peer IDs in {@link CallOptions#withTarget}, in access lists
 * and in {@link #open}. A name can have several peers, such as the replicas of a service.
 *
 * <p>The names come from {@code kaiku.services.address-book} and from {@link #put}. They are local
 * to this peer, so no remote peer can claim one. An invalid or unknown name causes a {@link
 * KaikuException.Misconfigured}. Thread-safe.
 */
public final class AddressBook {
  private final Peer peer;
  private final Services services;

  AddressBook(Peer peer) {
    this.peer = peer;
    this.services = peer.runtime().services();
  }

  /**
   * Sets the peers of a name. Access lists with this name follow at once.
   *
   * @param name a letter, and up to 39 letters, digits, dots, hyphens and underscores
   * @param peers peer IDs, or addresses that end in {@code /p2p/…}
   */
  public void put(String name, String... peers) {
    try {
      services.names().put(name, List.of(peers));
    } catch (IllegalArgumentException e) {
      throw new KaikuException.Misconfigured("addressBook", e);
    }
  }

  /** Returns the names, sorted. */
  public List<String> names() {
    return List.copyOf(services.names().all().keySet());
  }

  /** Returns the peers of a name, and makes their addresses known for dialing. */
  public List<PeerId> peers(String name) {
    return ServiceHandle.checked("addressBook", () -> services.locate(name));
  }

  /**
   * Opens a substream to the first peer of a name that can be reached and serves a protocol.
   * Connected peers that have announced the protocol are tried first.
   *
   * @return a stage that fails like {@link Peer#open} for the last peer
   */
  public CompletionStage<PeerSubstream> open(String name, String protocol) {
    Swarm swarm = services.environment().peer().swarm();
    Map<Boolean, List<PeerId>> byAnnounced =
        peers(name).stream()
            .collect(
                Collectors.partitioningBy(
                    id ->
                        swarm
                            .peer(id)
                            .filter(state -> state.protocols().contains(protocol))
                            .isPresent()));
    CompletionStage<PeerSubstream> opened =
        CompletableFuture.failedFuture(
            new KaikuException.Misconfigured(
                "addressBook", "the name " + name + " has no peers", "add one"));
    for (PeerId id : Stream.of(true, false).map(byAnnounced::get).flatMap(List::stream).toList()) {
      opened = opened.exceptionallyCompose(failure -> peer.open(id, protocol));
    }
    return opened;
  }
}
