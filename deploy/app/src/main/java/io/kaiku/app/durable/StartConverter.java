package io.kaiku.app.durable;

import io.kaiku.app.cli.TimeConverter;
import io.kaiku.app.peer.LogFormat;
import io.kaiku.node.config.TimeParser;
import io.kaiku.streams.bus.Start;
import java.time.Instant;
import java.time.ZoneId;

/** Parses where a subscription or a replay starts. */
public final class StartConverter extends TimeConverter<Start> {
  /** The label of an option that uses this converter. */
  public static final String LABEL = "beginning|now|offset:N|TIME";

  /** The sentence that explains the label. */
  public static final String HELP =
      "Only ordered topics have offsets. TIME is an age such as 90s, 1h30m or 7d, a local time such"
          + " as 2026-03-01 or 2026-03-01T08:30, one with a zone such as 2026-03-01T08:30:00Z, or"
          + " milliseconds since the Unix epoch.";

  public StartConverter() {
    super(
        text ->
            LogFormat.parseStart(
                text, time -> TimeParser.start(time, Instant.now(), ZoneId.systemDefault())));
  }
}
