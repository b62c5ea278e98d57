package io.kaiku.lab.bench.rpc;

import io.kaiku.app.peer.CommandPeer;
import io.kaiku.streams.bus.EventBus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * An RPC interface that is called by key, or without keys. The first replica is also the keeper.
 */
final class EntityEcho implements EchoService {
  private final EventBus bus;
  private final int entities;

  /** The interface. */
  public interface Echo {
    CompletionStage<byte[]> echo(byte[] request);
  }

  /** Starts a bus. With no entities, the calls have no key. */
  EntityEcho(String seed, Path directory, int entities) throws IOException {
    this.entities = entities;
    var builder = EventBus.builder().listen(CommandPeer.LOOPBACK);
    bus =
        (seed.isEmpty()
                ? builder
                    .dataFolder(Files.createTempDirectory(directory, "keeper"))
                    .config("kaiku.durable.catalogue.enabled = on")
                : builder.seeds(seed))
            .startBlocking();
  }

  @Override
  public String serve() {

    if (entities == 0) {
      var unused = bus.rpc().serve(Echo.class, CompletableFuture::completedFuture);
    } else {
      var unused =
          bus.rpc()
              .serveByKey(Echo.class, (key, term) -> CompletableFuture::completedFuture)
              .ready()
              .toCompletableFuture()
              .join();
    }
    return bus.peer().addresses().getFirst().toString();
  }

  @Override
  public Function<byte[], CompletionStage<byte[]>> connect(String address) {
    if (entities == 0) {
      return bus.rpc().client(Echo.class)::echo;
    }
    Function<String, Echo> byKey = bus.rpc().clientByKey(Echo.class);
    return request -> byKey.apply(EchoService.keyOf(request, entities)).echo(request);
  }
}
