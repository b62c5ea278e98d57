package io.kaiku.lab.bench.rpc;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * An echo service in one of the compared systems. A process uses either its server or its client.
 */
interface EchoService {
  String NAME = "echo";

  /** Returns the entity for a request, which starts with its number. */
  static String keyOf(byte[] request, int entities) {
    return "entity-" + ByteBuffer.wrap(request).getLong() % entities;
  }

  /** Starts the server, and returns the address for clients. */
  String serve() throws IOException;

  /** Returns a function that calls the server at an address. */
  Function<byte[], CompletionStage<byte[]>> connect(String address) throws IOException;

  /** Returns whether only circuits through border nodes connect the client to other sites. */
  default boolean hasOnlyCircuits() {
    return false;
  }
}
