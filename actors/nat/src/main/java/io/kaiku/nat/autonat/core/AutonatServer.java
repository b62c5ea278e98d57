package io.kaiku.nat.autonat.core;

import io.kaiku.kernel.addr.BrowserAddresses;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.nat.autonat.core.AutonatMessage.Outcome;
import io.kaiku.nat.autonat.core.AutonatMessage.Response;
import io.kaiku.reach.Port;
import java.net.InetAddress;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;

/**
 * The AutoNAT server: dials the addresses of a client and reports whether they are reachable
 * (libp2p specs: autonat/autonat-v2.md, autonat-v1.md). To prevent attacks on third parties it
 * rate-limits all requests, and dials another host only after the client has sent more data than a
 * dial costs.
 */
public final class AutonatServer
    implements Machine<AutonatServer.DialResult, AutonatMessage, Void, AutonatServer.StartDial> {
  private static final long WINDOW_MS = 60_000;
  private static final int MIN_DIAL_DATA_BYTES = 30_000;

  /** The number of addresses that are dialed for one request of version 1. */
  private static final int MAX_V1_DIALS = 4;

  /** The limits on dial requests. */
  public record RateLimits(int perMinute, int perMinutePerPeer, int concurrentPerPeer) {}

  /**
   * Requests a dial-back, whose outcome must be reported by a {@link DialResult}.
   *
   * @param nonce the nonce to deliver in version 2; empty in version 1
   */
  public record StartDial(long requestId, PeerId peer, Multiaddr address, OptionalLong nonce) {}

  /** The outcome of a {@link StartDial}. */
  public record DialResult(StartDial dial, Outcome outcome) {}

  /** The addresses that were selected from a request. */
  private record Selection(int addressIndex, List<Multiaddr> addresses, OptionalLong nonce) {}

  /** A request whose dials are in progress. */
  private static final class ActiveRequest {
    final PeerId peer;
    final int addressIndex;
    int pendingDials;
    Outcome outcome = Outcome.DIAL_REFUSED;

    ActiveRequest(PeerId peer, Selection selection) {
      this.peer = peer;
      this.addressIndex = selection.addressIndex;
      this.pendingDials = selection.addresses.size();
    }
  }

  private final RateLimits limits;
  private final boolean allowPrivate;
  private final RandomGenerator random;
  private final Map<PeerId, Optional<InetAddress>> clientIps = new LinkedHashMap<>();
  private final Map<PeerId, Integer> requestsInWindowByPeer = new LinkedHashMap<>();

  /** The requests that wait for dial data, by id. The oldest is evicted when the map is full. */
  private final Map<Long, Selection> awaitingData = new LinkedHashMap<>();

  private final Map<Long, ActiveRequest> active = new LinkedHashMap<>();
  private long windowStartMs;
  private int requestsInWindow;

  /** Creates a server that dials private addresses only if {@code allowPrivate}. */
  public AutonatServer(
      RateLimits limits, boolean allowPrivate, RandomGenerator random, long nowMs) {
    this.limits = limits;
    this.allowPrivate = allowPrivate;
    this.random = random;
    this.windowStartMs = nowMs;
  }

  @Override
  public void handle(
      In<DialResult, AutonatMessage, Void> in,
      long nowMs,
      Outbox<AutonatMessage, Void, StartDial> out) {
    switch (in) {
      case In.PeerUp<DialResult, AutonatMessage, Void>(PeerId peer, var link) ->
          clientIps.put(peer, link.address().ip());
      case In.PeerDown<DialResult, AutonatMessage, Void>(PeerId peer) -> clientIps.remove(peer);
      case In.Asked<DialResult, AutonatMessage, Void>(PeerId from, long requestId, var message) -> {
        switch (message) {
          case AutonatMessage.Request request -> onRequest(from, requestId, request, nowMs, out);
          case AutonatMessage.RequestV1(var addresses) ->
              onRequestV1(from, requestId, addresses, nowMs, out);
          case AutonatMessage.DataComplete(long originalId) -> {
            Selection selection = awaitingData.remove(originalId);
            if (selection != null) {
              dial(from, requestId, selection, out);
            }
          }
          default -> out.reply(requestId, new Response(Outcome.INTERNAL_ERROR, 0));
        }
      }
      case In.Do<DialResult, AutonatMessage, Void>(DialResult result) -> onDialResult(result, out);
      default -> throw in.unexpected();
    }
  }

  private void onRequest(
      PeerId from,
      long requestId,
      AutonatMessage.Request request,
      long nowMs,
      Outbox<AutonatMessage, Void, StartDial> out) {
    if (!tryAcquire(from, nowMs)) {
      out.reply(requestId, new Response(Outcome.REQUEST_REJECTED, 0));
      return;
    }
    for (int index = 0; index < request.addresses().size(); index++) {
      Multiaddr address = request.addresses().get(index);
      if (isDialable(address)) {
        Selection selection =
            new Selection(index, List.of(address), OptionalLong.of(request.nonce()));
        if (address.ip().equals(clientIps.getOrDefault(from, Optional.empty()))) {
          dial(from, requestId, selection, out);
        } else {
          awaitingData.put(requestId, selection);
          if (awaitingData.size() > limits.perMinute) {
            awaitingData.remove(awaitingData.keySet().iterator().next());
          }
          int bytes = random.nextInt(MIN_DIAL_DATA_BYTES, AutonatMessage.MAX_DIAL_DATA_BYTES);
          out.reply(requestId, new AutonatMessage.DataRequest(index, bytes));
        }
        return;
      }
    }
    out.reply(requestId, new Response(Outcome.DIAL_REFUSED, 0));
  }

  private void onRequestV1(
      PeerId from,
      long requestId,
      List<Multiaddr> addresses,
      long nowMs,
      Outbox<AutonatMessage, Void, StartDial> out) {
    List<Multiaddr> selected =
        addresses.stream()
            .filter(address -> isDialable(address) && address.ip().equals(clientIps.get(from)))
            .sorted(Comparator.comparing(address -> Port.Kind.of(address).isEmpty()))
            .limit(MAX_V1_DIALS)
            .toList();
    if (!selected.isEmpty() && tryAcquire(from, nowMs)) {
      dial(from, requestId, new Selection(0, selected, OptionalLong.empty()), out);
    } else {
      out.reply(requestId, new Response(Outcome.DIAL_REFUSED, 0));
    }
  }

  /** Counts a request against the limits of the current minute, unless they are exhausted. */
  private boolean tryAcquire(PeerId peer, long nowMs) {
    if (nowMs - windowStartMs >= WINDOW_MS) {
      windowStartMs = nowMs;
      requestsInWindow = 0;
      requestsInWindowByPeer.clear();
    }
    if (requestsInWindow >= limits.perMinute
        || requestsInWindowByPeer.getOrDefault(peer, 0) >= limits.perMinutePerPeer) {
      return false;
    }
    requestsInWindow++;
    requestsInWindowByPeer.merge(peer, 1, Integer::sum);
    return true;
  }

  /** Excludes DNS names, which could resolve to another host by the time of the dial. */
  private boolean isDialable(Multiaddr address) {
    return Port.isOutside(address, allowPrivate)
        && !BrowserAddresses.contains(address)
        && (address.has(Protocol.TCP) || address.has(Protocol.QUIC_V1));
  }

  private void dial(
      PeerId peer,
      long requestId,
      Selection selection,
      Outbox<AutonatMessage, Void, StartDial> out) {
    if (active.values().stream().filter(request -> request.peer.equals(peer)).count()
        >= limits.concurrentPerPeer) {
      out.reply(requestId, new Response(Outcome.REQUEST_REJECTED, 0));
    } else {
      active.put(requestId, new ActiveRequest(peer, selection));
      selection.addresses.forEach(
          address -> out.emit(new StartDial(requestId, peer, address, selection.nonce)));
    }
  }

  /**
   * Responds at the first success of version 1, and otherwise after the last dial. The response is
   * a refusal only if no address was dialed.
   */
  private void onDialResult(DialResult result, Outbox<AutonatMessage, Void, StartDial> out) {
    long requestId = result.dial.requestId;
    ActiveRequest request = active.get(requestId);
    if (request == null) {
      return;
    }
    if (request.outcome == Outcome.DIAL_REFUSED) {
      request.outcome = result.outcome;
    }
    boolean isV1Success = result.outcome == Outcome.OK && result.dial.nonce.isEmpty();
    if (--request.pendingDials == 0 || isV1Success) {
      active.remove(requestId);
      out.reply(
          requestId,
          isV1Success
              ? new AutonatMessage.SuccessV1(result.dial.address)
              : new Response(request.outcome, request.addressIndex));
    }
  }
}
