package io.kaiku.app.durable;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.app.peer.Payloads;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Stored;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Publishes lines to a durable topic, with many in flight. It stops at the first failure, and
 * reports the line from which the user must go on.
 */
public final class DurablePublication {
  private static final int MAX_EVENTS_IN_FLIGHT = 8_192;
  private static final int MAX_BYTES_IN_FLIGHT = 8 << 20;

  private final DurableTopic<Bytes> topic;
  private final Meta meta;
  private final String eventId;

  private long submitted;
  private long stored;
  private long duplicates;
  private long lastOffset;
  private long notStored;
  private long unknown;
  private long bytesInFlight;
  private boolean inputEnded;

  /** The first line that is not known to be stored, and the reason. */
  private long firstFailed = Long.MAX_VALUE;

  private @Nullable Throwable failure;

  /** The last line that is stored, or may be. */
  private long lastSent;

  /**
   * Creates a publication that gives each event the same metadata. The event ID may be empty, and
   * is numbered from the second line on.
   */
  public DurablePublication(DurableTopic<Bytes> topic, Meta meta, String eventId) {
    this.eventId = eventId;
    this.topic = topic;
    this.meta = meta;
  }

  /**
   * Publishes each line, prints a summary, and throws unless all are stored.
   *
   * @param explain may throw a better explanation if nothing was sent
   */
  public synchronized void run(Payloads input, Output output, Runnable explain)
      throws InterruptedException {
    // A failure must end the command also while the input is silent.
    Thread.ofPlatform().daemon().name("kaiku-stdin").start(() -> read(input));
    while (inFlight() > 0 || (!inputEnded && failure == null)) {
      wait();
    }
    output.event(
        JsonFields.event("stored")
            .put("topic", topic.name())
            .put("events", submitted)
            .put("stored", stored)
            .put("notStored", notStored)
            .put("unknown", unknown)
            .put("duplicates", duplicates)
            .put("lastOffset", EventFormat.zeroToNull(lastOffset))
            .put("resumeAt", failure == null ? null : firstFailed),
        this::summary);
    if (failure != null) {
      if (lastSent == 0) {
        explain.run();
      }
      throw error(failure);
    }
  }

  private String summary() {
    String text =
        "stored "
            + Output.count(stored - duplicates, "event")
            + " in "
            + topic.name()
            + (lastOffset > 0 ? ", up to offset " + lastOffset : "");
    if (duplicates > 0) {
      return text + "; it already had " + Output.count(duplicates, "event") + " with the same ID";
    }
    return stored > 0 && lastOffset == 0 && !eventId.isEmpty()
        ? text + "; it has publisher order, and so does not deduplicate"
        : text;
  }

  private void read(Payloads input) {
    try {
      var payload = input.next();
      while (payload != null && submit(payload)) {
        payload = input.next();
      }
      onInputEnded(null);
    } catch (IOException | InterruptedException | RuntimeException e) {
      onInputEnded(e);
    }
  }

  /** Publishes an event once there is room, and returns false if an earlier one has failed. */
  private synchronized boolean submit(Bytes event) throws InterruptedException {
    while (inFlight() >= MAX_EVENTS_IN_FLIGHT || bytesInFlight >= MAX_BYTES_IN_FLIGHT) {
      wait();
    }
    if (failure != null) {
      return false;
    }
    var result =
        topic.publishInTurn(
            event,
            eventId.isEmpty()
                ? meta
                : meta.eventId(submitted == 0 ? eventId : eventId + "#" + (submitted + 1)));
    long line = ++submitted;
    bytesInFlight += event.size();
    var unused =
        result.whenComplete((position, cause) -> onResult(line, event.size(), position, cause));
    return true;
  }

  private synchronized void onResult(
      long line, int bytes, @Nullable Stored position, @Nullable Throwable wrapped) {
    Throwable cause = wrapped == null ? null : ErrorReporter.unwrap(wrapped);
    bytesInFlight -= bytes;
    if (position != null) {
      stored++;
      duplicates += position.duplicate() ? 1 : 0;
      lastOffset = position.duplicate() ? lastOffset : Math.max(lastOffset, position.offset());
      lastSent = Math.max(lastSent, line);
    } else if (cause instanceof DurableException.OutcomeUnknown) {
      unknown++;
      lastSent = Math.max(lastSent, line);
    } else {
      notStored++;
    }
    recordFailure(line, cause);
  }

  private synchronized void onInputEnded(@Nullable Throwable cause) {
    inputEnded = true;
    recordFailure(submitted + 1, cause);
  }

  private void recordFailure(long line, @Nullable Throwable cause) {
    if (cause != null && line < firstFailed) {
      firstFailed = line;
      failure = cause;
    }
    notifyAll();
  }

  private long inFlight() {
    return submitted - stored - notStored - unknown;
  }

  private CommandException error(Throwable cause) {
    String events = firstFailed == 1 ? "the events" : "the events from line " + firstFailed + " on";
    String reason =
        reasonOf(cause)
            + (eventId.isEmpty()
                ? ""
                : ". IDs follow the line numbers, so with the same --event-id, repeat the whole"
                    + " input");
    return lastSent < firstFailed
        ? new CommandException(
            ExitCode.NOT_STORED,
            events + " were not stored, so it is safe to publish them again: " + reason,
            cause)
        : new CommandException(
            ExitCode.OUTCOME_UNKNOWN,
            events
                + " may or may not be stored, so publishing them again can duplicate them: "
                + reason,
            cause);
  }

  /** Returns the cause without what the API states about the outcome of a single event. */
  private static String reasonOf(Throwable cause) {
    if (cause instanceof DurableException known) {
      return known.reason();
    }
    return cause instanceof KaikuException known ? known.remedy() : Causes.describe(cause);
  }
}
