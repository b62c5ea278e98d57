package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.kernel.error.Causes;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import org.jspecify.annotations.Nullable;

/** An error response of the JetStream API, with the codes by which clients recognize it. */
final class ApiError extends RuntimeException {
  private static final long serialVersionUID = 1;

  private static final int BAD_REQUEST = 10_003;
  private static final int UNAVAILABLE = 10_008;
  private static final int CONSUMER_NOT_FOUND = 10_014;
  private static final int STREAM_NOT_FOUND = 10_059;

  private final int status;
  private final int code;

  ApiError(int status, int code, @Nullable String description) {
    this(status, code, description, null);
  }

  private ApiError(int status, int code, @Nullable String description, @Nullable Throwable cause) {
    super(description, cause, false, false);
    this.status = status;
    this.code = code;
  }

  static ApiError invalid(@Nullable String description) {
    return new ApiError(400, BAD_REQUEST, description);
  }

  static ApiError invalid(String description, Throwable cause) {
    return new ApiError(400, BAD_REQUEST, description, cause);
  }

  static ApiError unsupported(String feature) {
    return invalid("the Kaiku gateway does not support " + feature);
  }

  static ApiError denied(@Nullable String description) {
    return new ApiError(403, BAD_REQUEST, description);
  }

  static ApiError unavailable(@Nullable String description) {
    return new ApiError(503, UNAVAILABLE, description);
  }

  static ApiError noStream() {
    return new ApiError(404, STREAM_NOT_FOUND, "stream not found");
  }

  static ApiError wrongStream() {
    return new ApiError(400, 10_060, "expected stream does not match");
  }

  static ApiError purgeDenied() {
    return new ApiError(500, 10_110, "stream purge not permitted");
  }

  static ApiError tooLarge() {
    return new ApiError(400, 10_054, "message size exceeds maximum allowed");
  }

  static ApiError noConsumer() {
    return new ApiError(404, CONSUMER_NOT_FOUND, "consumer not found");
  }

  static ApiError needsTopicOrder(String topic) {
    return invalid(
        "the topic "
            + topic
            + " has no single order at keepers, so it cannot be a stream; if it has publisher"
            + " order, convert it with kaiku topics convert");
  }

  /** Returns the response for any failure of the bus. */
  static ApiError of(Throwable failure) {
    String text = Causes.describe(failure);
    return switch (failure) {
      case ApiError known -> known;
      case DurableException.NoTopic absent -> noStream();
      case DurableException.NoSubscription absent -> noConsumer();
      case DurableException.NotStored full when text.contains(Refusal.EVENT_LIMIT.text()) ->
          new ApiError(503, 10_077, "maximum messages exceeded");
      case DurableException.OutcomeUnknown unknown -> new ApiError(500, 10_077, text);
      case DurableException refused when refused.isDenied() -> denied(text);
      case DurableException.Refused refused -> invalid(text);
      case DurableFailure absent when absent.kind() == DurableFailure.Kind.NOT_FOUND ->
          noConsumer();
      case DurableFailure refused when refused.isDenied() -> denied(text);
      case DurableFailure refused when refused.isRefused() -> invalid(text);
      case KaikuException.Misconfigured wrong -> invalid(text);
      case KaikuException.TopicRefused wrong -> invalid(text);
      case KaikuException.PublishRefused wrong -> invalid(text);
      case IllegalArgumentException wrong -> invalid(text);
      default -> unavailable(text == null ? failure.toString() : text);
    };
  }

  boolean isNotFound() {
    return status == 404;
  }

  /** Returns whether the same request may succeed later. */
  boolean isTemporary() {
    return status >= 500;
  }

  ObjectNode toJson() {
    ObjectNode response = JsonNodeFactory.instance.objectNode();
    response
        .putObject("error")
        .put("code", status)
        .put("err_code", code)
        .put("description", getMessage());
    return response;
  }
}
