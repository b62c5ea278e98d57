package io.kaiku.streams.observe;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.node.metrics.TraceParent;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanContext;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.propagation.TextMapGetter;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class TraceParentTest {
  private static final String ALPHABET = "0123456789abcdef-Fg \n";

  @Test
  void mutatedHeadersAreReadAsOpenTelemetryReadsThem() {
    var random = new Random(1);
    int valid = 0;
    for (int i = 0; i < 5_000; i++) {
      var header = new StringBuilder("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01");
      for (int changes = random.nextInt(3); changes > 0; changes--) {
        int at = random.nextInt(header.length());
        String character = "" + ALPHABET.charAt(random.nextInt(ALPHABET.length()));
        header.replace(at, at + (random.nextInt(8) == 0 ? 0 : 1), character);
      }

      TraceParent parsed = TraceParent.parse(header.toString());

      // OpenTelemetry does not check the case of the flags.
      if (header.indexOf("F", 53) < 0) {
        assertThat(parsed).as("%s", header).isEqualTo(asOpenTelemetry(header.toString()));
      }
      if (parsed != null) {
        valid++;
        assertThat(TraceParent.parse(parsed.format())).isEqualTo(parsed);
      }
    }
    assertThat(valid).isBetween(1_000, 4_500);
  }

  private static TraceParent asOpenTelemetry(String header) {
    var getter =
        new TextMapGetter<String>() {
          @Override
          @SuppressWarnings("deprecation") // The interface requires it.
          public Iterable<String> keys(String carrier) {
            return List.of(TraceParent.HEADER);
          }

          @Override
          public String get(String carrier, String name) {
            return name.equals(TraceParent.HEADER) ? carrier : null;
          }
        };
    SpanContext context =
        Span.fromContext(
                W3CTraceContextPropagator.getInstance().extract(Context.root(), header, getter))
            .getSpanContext();
    return context.isValid()
        ? new TraceParent(
            context.getTraceId(),
            context.getSpanId(),
            context.isSampled(),
            (context.getTraceFlags().asByte() & 2) != 0)
        : null;
  }
}
