package io.kaiku.node.carrier;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.net.Connection;
import io.kaiku.node.carrier.Requests.Frames;
import java.util.List;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A {@link Requests.Protocol} with one length-prefixed message in each direction, built from an
 * encoder and a decoder. Configure it with the chained methods before it is used.
 *
 * @param <M> the state machine's message type
 */
public final class UnaryProtocol<M> implements Requests.Protocol<M> {

  /** Decodes a message. Called on the event loop of the connection that received it. */
  @FunctionalInterface
  public interface Decoder<M> {
    M decode(Connection connection, Bytes message) throws MalformedException;
  }

  private final String id;
  private final Function<M, Bytes> encoder;
  private final Frames requestFrames;
  private final Decoder<M> requestDecoder;
  private Frames responseFrames;
  private Decoder<M> responseDecoder;
  private @Nullable M emptyResponse;
  private Predicate<M> isOneWay = request -> false;
  private boolean served = true;
  private boolean persistent;
  private boolean truncating;

  private UnaryProtocol(String id, int maxBytes, Function<M, Bytes> encoder, Decoder<M> decoder) {
    this.id = id;
    this.encoder = encoder;
    this.requestFrames = Frames.one(maxBytes);
    this.requestDecoder = decoder;
    this.responseFrames = requestFrames;
    this.responseDecoder = decoder;
  }

  /** Returns a protocol whose requests and responses have the same size limit and codec. */
  public static <M> UnaryProtocol<M> of(
      String id, int maxBytes, Function<M, Bytes> encoder, Decoder<M> decoder) {
    return new UnaryProtocol<>(id, maxBytes, encoder, decoder);
  }

  /** Sets a separate size limit and decoder for responses. */
  public UnaryProtocol<M> responses(int maxBytes, Decoder<M> decoder) {
    responseFrames = Frames.one(maxBytes);
    responseDecoder = decoder;
    return this;
  }

  /**
   * Allows the responder to close the stream without a message, which is otherwise malformed.
   *
   * @param value the value that represents a missing response. Sending it writes nothing, and a
   *     stream that ends without a message yields it
   * @param oneWay selects the requests that the responder must answer only by closing the stream
   */
  public UnaryProtocol<M> emptyResponse(M value, Predicate<M> oneWay) {
    emptyResponse = value;
    isOneWay = oneWay;
    return this;
  }

  /** Sets whether inbound requests are accepted. The default is true. */
  public UnaryProtocol<M> served(boolean enabled) {
    served = enabled;
    return this;
  }

  /** Allows a remote peer to send successive requests on one stream. */
  public UnaryProtocol<M> persistent() {
    persistent = true;
    return this;
  }

  /** Truncates oversized responses instead of rejecting them. */
  public UnaryProtocol<M> truncatingResponses() {
    truncating = true;
    return this;
  }

  /** Returns a new carrier for this protocol alone. */
  public Requests<M> carrier(Requests.Bounds bounds) {
    return new Requests<>(bounds, List.of(this));
  }

  @Override
  public String id() {
    return id;
  }

  @Override
  public Frames question() {
    return requestFrames;
  }

  @Override
  public Frames answer(M request) {
    return isOneWay.test(request) ? Frames.NONE : responseFrames;
  }

  @Override
  public boolean isServed() {
    return served;
  }

  @Override
  public boolean isConversation() {
    return persistent;
  }

  @Override
  public boolean truncatesResponses() {
    return truncating;
  }

  @Override
  public List<Bytes> encode(M message) {
    return message.equals(emptyResponse) ? List.of() : List.of(encoder.apply(message));
  }

  @Override
  public M readQuestion(Connection connection, List<Bytes> frames) throws MalformedException {
    if (frames.isEmpty()) {
      throw new MalformedException("the substream ended before the request");
    }
    return requestDecoder.decode(connection, frames.getFirst());
  }

  @Override
  public M readAnswer(Connection connection, List<Bytes> frames) throws MalformedException {
    if (!frames.isEmpty()) {
      return responseDecoder.decode(connection, frames.getFirst());
    }
    if (emptyResponse == null) {
      throw new MalformedException("the substream ended before the response");
    }
    return emptyResponse;
  }
}
