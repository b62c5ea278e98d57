package io.kaiku.overlay.core;

import io.kaiku.overlay.core.OverlayView.Note;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/** The most recent changes in the network, as sentences for display. Not thread-safe. */
final class ActivityLog {
  private static final int MAX_NOTES = 200;
  private static final long MINUTE_MS = 60_000;

  private final Deque<Entry> entries = new ArrayDeque<>();

  /**
   * A log entry, with the state that is needed to merge entries about missed events.
   *
   * @param topic the topic of the missed events; empty for other entries
   */
  private record Entry(Note note, String topic, long missed, long sinceMs) {}

  /** Returns the log entries, newest first. */
  List<Note> notes() {
    return entries.stream().map(Entry::note).toList();
  }

  /** Adds a log entry about a peer. */
  void add(long nowMs, String peer, String kind, String text) {
    add(new Entry(new Note(nowMs, peer, kind, text), "", 0, nowMs));
  }

  /**
   * Records missed events. They are merged into the log entry for that peer and topic, if the entry
   * was started within the last minute.
   */
  void missed(long nowMs, String peer, String name, String topic, long count) {
    long missed = count;
    long sinceMs = nowMs;
    for (Entry entry : entries) {
      boolean same = entry.note.peer().equals(peer) && entry.topic.equals(topic);
      if (same && entry.missed > 0 && nowMs - entry.sinceMs < MINUTE_MS) {
        entries.remove(entry);
        missed += entry.missed;
        sinceMs = entry.sinceMs;
        break;
      }
    }
    String text = name + " missed " + missed + (missed == 1 ? " event of " : " events of ") + topic;
    add(new Entry(new Note(nowMs, peer, "missed", text), topic, missed, sinceMs));
  }

  private void add(Entry entry) {
    entries.addFirst(entry);
    if (entries.size() > MAX_NOTES) {
      entries.removeLast();
    }
  }
}
