package io.kaiku.streams.overlay;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/** What happened, in plain language: the newest notes. Not thread-safe. */
final class ActivityLog {
  private static final int MAX_NOTES = 200;
  private static final long MINUTE_MS = 60_000;

  private final Deque<Entry> entries = new ArrayDeque<>();

  /**
   * A note and what it counts.
   *
   * @param topic of which events were missed; empty: it counts nothing
   */
  private record Entry(Overlay.Note note, String topic, long missed, long sinceMs) {}

  /** The newest first. */
  List<Overlay.Note> notes() {
    return entries.stream().map(Entry::note).toList();
  }

  /** Something has happened to a peer. */
  void add(long nowMs, String peer, String kind, String text) {
    add(new Entry(new Overlay.Note(nowMs, peer, kind, text), "", 0, nowMs));
  }

  /** A peer has missed events, which are added to those that it missed in the minute before. */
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
    add(new Entry(new Overlay.Note(nowMs, peer, "missed", text), topic, missed, sinceMs));
  }

  private void add(Entry entry) {
    entries.addFirst(entry);
    if (entries.size() > MAX_NOTES) {
      entries.removeLast();
    }
  }
}
