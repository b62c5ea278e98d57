package io.kaiku.app.cli;

import ch.qos.logback.classic.pattern.ThrowableProxyConverter;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.encoder.EncoderBase;
import java.nio.charset.StandardCharsets;

/**
 * Encodes each log event as one line of JSON: the standard fields, followed by the event's
 * key-value pairs, such as {@code peer} and {@code topic}.
 */
final class JsonLogEncoder extends EncoderBase<ILoggingEvent> {
  private static final byte[] EMPTY = {};

  private final ThrowableProxyConverter exceptions = new ThrowableProxyConverter();

  @Override
  public void start() {
    exceptions.start();
    super.start();
  }

  @Override
  public byte[] encode(ILoggingEvent event) {
    var fields =
        JsonFields.document()
            .put("time", event.getInstant().toString())
            .put("level", event.getLevel().toString())
            .put("logger", event.getLoggerName())
            .put("message", event.getFormattedMessage());
    event.getLoggerContextVO().getPropertyMap().forEach(fields::put);
    var pairs = event.getKeyValuePairs();
    if (pairs != null) {
      pairs.forEach(pair -> fields.put(pair.key, String.valueOf(pair.value)));
    }
    if (event.getThrowableProxy() != null) {
      fields.put("exception", exceptions.convert(event));
    }
    return (fields.json() + "\n").getBytes(StandardCharsets.UTF_8);
  }

  @Override
  public byte[] headerBytes() {
    return EMPTY;
  }

  @Override
  public byte[] footerBytes() {
    return EMPTY;
  }
}
