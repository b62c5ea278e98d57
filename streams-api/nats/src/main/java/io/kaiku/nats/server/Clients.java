package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.nats.core.Command;
import io.kaiku.nats.core.Session;
import io.kaiku.nats.transport.Link;
import io.netty.buffer.ByteBuf;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.stream.Collectors;

/** Authenticates the clients of a gateway, and passes their commands on. */
final class Clients {
  /** How soon a withdrawn token or an expired certificate ends its connections. */
  private static final long AUTHENTICATE_MS = 10_000;

  private static final long POLICY_POLL_MS = 100;

  private final Context context;
  private final ClientLimits limits;
  private final OpenRequests requests;
  private final Feeds feeds;
  private final Publications publications;
  private final Set<Client> all = new LinkedHashSet<>();
  private long authenticatedMs = Context.nowMs();
  private long lastId;

  /** Acts on the commands of one client. */
  private final class Host implements Session.Host {
    final Client client;

    Host(Link link) {
      client = new Client(context, limits, requests, link, ++lastId, this);
    }

    @Override
    public void authenticate(String options) {
      JsonNode given;
      try {
        given = Json.parse(Bytes.utf8(options));
      } catch (ApiError e) {
        client.session.fail("Parser Error");
        return;
      }
      if (context.access.awaitsPolicy()) {
        // The client would not repeat a subscription that was refused meanwhile.
        if (!client.session.isClosed()) {
          context.report(
              "client.waiting", 1, () -> "clients wait, because no policy has arrived yet");
          context.schedule(POLICY_POLL_MS, () -> authenticate(options));
        }
        return;
      }
      String token = given.path("auth_token").asText("");
      var presented =
          new Access.Credentials(
              token.isEmpty() ? given.path("pass").asText("") : token, client.link.certificates());
      var accepted =
          new Session.Options(
              given.path("verbose").asBoolean(false),
              given.path("headers").asBoolean(false),
              given.path("echo").asBoolean(true),
              given.path("no_responders").asBoolean(false));
      context.after(
          Context.inBackground(() -> serviceOf(presented)),
          (found, failure) -> {
            if (failure instanceof MalformedException) {
              client.reject(Causes.describe(failure));
            } else if (failure != null) {
              client.drop("its credentials cannot be checked: " + Causes.describe(failure));
            } else {
              client.admit(presented, found, accepted);
            }
          });
    }

    @Override
    public ByteBuf output() {
      return client.link.output();
    }

    @Override
    public void publish(Command.Publish message) {
      publications.publish(client, message);
    }

    @Override
    public void subscribe(Session.Interest interest) {
      feeds.add(client, interest);
    }

    @Override
    public void unsubscribe(Session.Interest interest) {
      feeds.remove(interest);
    }

    @Override
    public void close() {
      all.remove(client);
      limits.remove(client);
      client.onBuffersChanged();
      client.link.close();
    }
  }

  Clients(
      Context context,
      ClientLimits limits,
      OpenRequests requests,
      Feeds feeds,
      Publications publications) {
    this.context = context;
    this.limits = limits;
    this.requests = requests;
    this.feeds = feeds;
    this.publications = publications;
  }

  Client accept(Link link) {
    Client client = new Host(link).client;
    all.add(client);
    limits.add(client);
    return client;
  }

  private String serviceOf(Access.Credentials presented) {
    try {
      return context.access.serviceOf(presented);
    } catch (MalformedException e) {
      throw new CompletionException(e);
    }
  }

  void tick(long nowMs) {
    List.copyOf(all).forEach(client -> client.tick(nowMs));
    if (nowMs - authenticatedMs >= AUTHENTICATE_MS) {
      authenticateAgain();
    }
  }

  /** Closes the connections whose credentials no longer prove their service. */
  void authenticateAgain() {
    authenticatedMs = Context.nowMs();
    Map<Access.Credentials, List<Client>> byCredentials =
        all.stream()
            .filter(client -> !client.credentials().equals(Access.Credentials.NONE))
            .collect(Collectors.groupingBy(Client::credentials));
    var unused =
        Context.inBackground(
            () -> {
              byCredentials.forEach(this::authenticateAgain);
              return true;
            });
  }

  private void authenticateAgain(Access.Credentials credentials, List<Client> holders) {
    try {
      String service = context.access.serviceOf(credentials);
      context.execute(
          () ->
              holders.stream()
                  .filter(client -> !client.service().equals(service))
                  .forEach(client -> client.reject("its token now stands for " + service)));
    } catch (MalformedException e) {
      context.execute(() -> holders.forEach(client -> client.reject(e.getMessage())));
    } catch (RuntimeException e) {
      context.report("client.unchecked", 1, () -> "cannot check the tokens: " + Causes.describe(e));
    }
  }

  /** Closes all connections without an error, so that their clients connect again. */
  void closeAll() {
    List.copyOf(all).forEach(client -> client.session.close());
  }
}
