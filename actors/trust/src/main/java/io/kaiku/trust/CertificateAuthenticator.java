package io.kaiku.trust;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.node.swarm.Authenticator;
import io.kaiku.trust.core.Credential;
import io.kaiku.trust.core.Handshake;
import io.kaiku.trust.core.TrustMessage;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** Runs the {@link Handshake} on new connections. It verifies on virtual threads. */
public final class CertificateAuthenticator implements Authenticator {
  private static final Executor THREADS =
      task -> Thread.ofVirtual().name("kaiku-admission").start(task);

  private static final List<ErrorCode> ORDINARY_ENDS =
      List.of(ErrorCode.SUPPLANTED, ErrorCode.GARBAGE_COLLECTED, ErrorCode.SHUTDOWN);

  private final PeerTrust trust;
  private final Optional<HomeNetwork> home;

  /**
   * Creates the authenticator of a peer.
   *
   * @param home the network that has made the peer's ticket, if it was given none
   */
  public CertificateAuthenticator(PeerTrust trust, Optional<HomeNetwork> home) {
    this.trust = trust;
    this.home = home;
  }

  @Override
  public Optional<String> rulesOut(Multiaddr address) {
    return home.flatMap(network -> address.ip().filter(ip -> !network.includes(ip)))
        .map(
            ip -> "a peer without a ticket connects only with this machine; " + HomeNetwork.REMEDY);
  }

  @Override
  public Authorizer authorizer() {
    return trust.authorizer();
  }

  @Override
  public Registration onChange(Runnable listener) {
    return trust.onChange(listener);
  }

  @Override
  public boolean serves(String protocol) {
    return protocol.equals(Handshake.PROTOCOL);
  }

  @Override
  public CompletionStage<Optional<String>> authenticate(
      Connection connection, Runnable onRequested) {
    PeerId peer = connection.remotePeer();
    boolean isListed = authorizer().isMember(peer) || authorizer().admitsAnyone();
    var result = new CompletableFuture<Optional<String>>();
    Registration timer =
        trust
            .tools
            .alarms()
            .in(Authenticator.timeoutMs(connection), () -> result.complete(Optional.of(TOO_LATE)));
    // Other implementations may not tolerate a request before protocol negotiation has finished.
    CompletionStage<Substream> opened =
        isListed && authorizer().serviceOf(peer) == null
            ? connection.open(List.of(Handshake.PROTOCOL))
            : connection.openKnown(Handshake.PROTOCOL);
    var unused =
        opened
            .thenComposeAsync(substream -> exchange(substream, peer, onRequested), THREADS)
            .exceptionallyCompose(
                failure -> outcomeOf(SwarmException.causeOf(failure), connection, isListed))
            .handle(
                (refusal, failure) ->
                    failure == null
                        ? result.complete(refusal)
                        : result.completeExceptionally(failure));
    return result.whenComplete((refusal, failure) -> timer.close());
  }

  private CompletionStage<Optional<String>> exchange(
      Substream substream, PeerId peer, Runnable onRequested) {
    var stream = new FramedStream(substream, Handshake.MAX_RESPONSE_BYTES);
    var unused =
        stream.deadline(trust.tools.alarms(), 2 * Authenticator.timeoutMs(substream.connection()));
    stream.write(trust.update(Handshake::request).encode());
    if (trust.credentialOf(peer).filter(Credential::holdsSubstreams).isPresent()) {
      onRequested.run();
    }
    return stream
        .read(TrustMessage::decode)
        .thenApplyAsync(
            response -> {
              finish(stream); // The remote peer may wait for this before it closes the connection.
              return conclude(peer, response);
            },
            THREADS);
  }

  private Optional<String> conclude(PeerId peer, TrustMessage response) {
    return trust.update(
        (state, own) -> {
          try {
            Handshake.conclude(
                state,
                peer,
                response,
                PeerTrust.timeMs(),
                reason -> TrustModule.reportRefusedPolicy(trust, peer, reason));
            trust.checkName(state.authorizer().serviceOf(peer), peer);
            return Optional.empty();
          } catch (MalformedException e) {
            return Optional.of(String.valueOf(e.getMessage()));
          }
        });
  }

  /** Tells a connection that has ended for an ordinary reason from a peer that must be refused. */
  private static CompletionStage<Optional<String>> outcomeOf(
      Throwable cause, Connection connection, boolean isListed) {
    TransportException closed =
        switch (cause) {
          case TransportException.ConnectionClosed before -> before;
          case SubstreamResetException reset ->
              new TransportException.ConnectionClosed(reset.end());
          default -> null;
        };
    if (closed != null && closed.code().equals(ErrorCode.GATED)) {
      return CompletableFuture.completedFuture(
          Optional.of(
              "the connection was closed by the remote peer with GATED, and its log names the"
                  + " rule"));
    }
    // A dialer may have been served, and have left, before it has responded.
    boolean hasLeft =
        closed != null
            && connection.direction() == Direction.INBOUND
            && closed.code().equals(ErrorCode.NO_ERROR);
    if (closed == null || !(hasLeft || ORDINARY_ENDS.contains(closed.code()))) {
      return CompletableFuture.completedFuture(refusalAfter(cause, isListed));
    }
    // The remote peer may have reset only the substream.
    connection.close(closed.code(), "the exchange of certificates was interrupted");
    return CompletableFuture.failedFuture(closed);
  }

  private static Optional<String> refusalAfter(Throwable cause, boolean isListed) {
    boolean isUnsupported =
        cause instanceof TransportException.NegotiationFailed
            || (cause instanceof SubstreamResetException reset
                && reset.code().equals(ErrorCode.PROTOCOL_NEGOTIATION_FAILED));
    if (isUnsupported) {
      return isListed ? Optional.empty() : Optional.of(NO_CERTIFICATE);
    }
    return Optional.of("the admission handshake failed: " + Causes.describe(cause));
  }

  @Override
  public CompletionStage<Optional<String>> respond(Substream substream, Runnable onProven) {
    PeerId peer = substream.connection().remotePeer();
    var stream = new FramedStream(substream, Handshake.MAX_REQUEST_BYTES);
    var unusedDeadline =
        stream.deadline(trust.tools.alarms(), Authenticator.timeoutMs(substream.connection()));
    var refusal = new CompletableFuture<Optional<String>>();
    var unused =
        stream
            .read()
            .whenCompleteAsync(
                (request, failure) -> {
                  TrustMessage response = responseTo(peer, request, failure, onProven);
                  // The remote peer opens other substreams as soon as it has the response.
                  if (request != null) {
                    refusal.complete(
                        Optional.of(response.refusal()).filter(text -> !text.isEmpty()));
                  }
                  stream.write(response.encode());
                  finish(stream);
                },
                THREADS);
    return refusal;
  }

  private TrustMessage responseTo(
      PeerId peer, @Nullable Bytes encoded, Throwable failure, Runnable onProven) {
    try {
      if (encoded == null) {
        throw new MalformedException("its request is unreadable: " + Causes.describe(failure));
      }
      TrustMessage request = TrustMessage.decode(encoded);
      TrustMessage response =
          trust.update(
              (state, own) -> Handshake.respond(state, own, peer, request, PeerTrust.timeMs()));
      if (response.refusal().isEmpty() && request.policyVersion() <= response.policyVersion()) {
        onProven.run();
      }
      return response;
    } catch (MalformedException e) {
      return Handshake.refusal(e);
    }
  }

  /** Closes a stream for writing, and reads its end, which releases it. */
  private static void finish(FramedStream stream) {
    stream.closeWrite();
    var unused = stream.read().thenRun(() -> stream.reset(ErrorCode.PROTOCOL_VIOLATION));
  }
}
