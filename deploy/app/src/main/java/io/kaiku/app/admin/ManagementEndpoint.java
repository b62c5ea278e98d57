package io.kaiku.app.admin;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.internal.spi.KeeperGroups;
import java.util.List;

/** Serves {@link ManagementRequest}s. Listings may need no token, so they have their own limit. */
final class ManagementEndpoint {
  private final BlockingRequests listings = new BlockingRequests("listings");
  private final BlockingRequests changes = new BlockingRequests("changes");
  private final Management management;
  private final KeeperGroups groups;
  private final CatalogueCache cache;

  ManagementEndpoint(EventBus bus, CatalogueCache cache) {
    this.management = new Management(bus);
    this.groups = new KeeperGroups(bus.peer());
    this.cache = cache;
  }

  void serve(ManagementRequest request, HttpCall call) {
    if (request == ManagementRequest.LIST_GROUPS
        && call.parameters().single("via").isEmpty()
        && !groups.isAnyKnown()) {
      call.json(200, JsonFields.document().put("groups", List.of()));
    } else {
      (request.scope() == HttpRoute.Scope.READ ? listings : changes)
          .serve(call, () -> apply(request, call));
    }
  }

  private JsonFields apply(ManagementRequest request, HttpCall call) {
    if (request.scope() == HttpRoute.Scope.READ && call.parameters().single("via").contains("/")) {
      throw new IllegalArgumentException(
          "via must be a PeerId, because a reader may not make this node dial an address");
    }
    JsonFields result =
        management.apply(
            request, call.variables().isEmpty() ? "" : call.variable(), call.parameters());
    if (!request.method.equals("GET")) {
      cache.invalidate();
    }
    return result;
  }
}
