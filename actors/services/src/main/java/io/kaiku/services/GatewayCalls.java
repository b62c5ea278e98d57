package io.kaiku.services;

import static io.kaiku.services.call.ServiceProtocols.GATEWAY;

import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.services.call.CallEnvironment;
import io.kaiku.services.call.CallLimits;
import io.kaiku.services.call.CallRequest;
import io.kaiku.services.call.ClientCall;
import io.kaiku.services.call.Deadline;
import io.kaiku.services.call.ServerCall;
import io.kaiku.services.call.ServiceProtocols;
import io.kaiku.services.core.ServiceOffer;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Finds the NATS gateways of other peers, and opens a streaming call to each. Thread-safe. */
public final class GatewayCalls {
  private final Services services;
  private final CallLimits limits;

  public GatewayCalls(Services services, int maxMessageBytes) {
    this.services = services;
    this.limits = services.settings().limits().withMaxMessageBytes(maxMessageBytes);
  }

  /** Returns whether this peer may offer a gateway, and has none yet. */
  public boolean mayServe() {
    CallEnvironment environment = services.environment();
    return !services.isStopping()
        && !environment.endpoints().containsKey(GATEWAY.protocol())
        && environment.directory().offered() < ServiceOffer.MAX_SERVICES
        && services.authorizer().allows(environment.peer().id(), GATEWAY.permission());
  }

  /**
   * Offers a gateway to all peers.
   *
   * @param onDrain withdraws it and ends its calls when the peer stops
   */
  public Services.Served serve(
      ServerCall.Handler handler, Supplier<CompletionStage<Void>> onDrain) {
    return services.serve(GATEWAY, 0, caller -> null, handler, limits, onDrain);
  }

  /** Asks the neighbours for the offers of gateways. */
  public CompletionStage<Boolean> lookUp() {
    CallEnvironment environment = services.environment();
    return environment
        .bootstrapped()
        .get()
        .thenCompose(done -> environment.directory().lookUp(environment.peer(), GATEWAY));
  }

  public List<ServiceOffer> offers() {
    return services.environment().directory().index().providersOf(GATEWAY);
  }

  /** Returns the peers that respond to the requests on a subject, possibly including this one. */
  public Stream<PeerId> respondersOf(String subject) {
    CallEnvironment environment = services.environment();
    Claim claim = ServiceProtocols.serverOf(ServiceProtocols.request(subject), subject);
    return Stream.concat(
        Stream.of(environment.peer().id())
            .filter(self -> environment.endpoints().containsKey(claim.protocol())),
        environment.directory().index().providersOf(claim).stream().map(ServiceOffer::peer));
  }

  /** Returns a call that has not been started. */
  public ClientCall newCall(PeerId to) {
    return services
        .client(GATEWAY, limits)
        .newCall(
            new CallRequest(
                "",
                0,
                Map.of(),
                Map.of(),
                List.of(),
                false,
                false,
                Deadline.NONE,
                true,
                false,
                peer -> true,
                List.of(to),
                Bytes.EMPTY));
  }
}
