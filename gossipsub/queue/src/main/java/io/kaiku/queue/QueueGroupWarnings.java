package io.kaiku.queue;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.RateLimitedLog;
import io.kaiku.queue.core.QueueGroupFilter;
import io.kaiku.queue.core.QueueGroupMember;
import io.kaiku.queue.core.QueueGroupNotice;

/** Logs and counts what a member of a queue group finds out about the others. Thread-safe. */
final class QueueGroupWarnings {
  private final RateLimitedLog log;
  private final Counters counters;
  private final String prefix;
  private final QueueGroupFilter local;

  QueueGroupWarnings(
      RateLimitedLog log, Counters counters, String topic, String group, QueueGroupFilter local) {
    this.log = log;
    this.counters = counters;
    this.prefix = "this member of the group " + group + " of topic " + topic + " ";
    this.local = local;
  }

  void report(QueueGroupNotice notice) {
    PeerId peer = notice.peer();
    switch (notice.kind()) {
      case OTHER_SUBJECTS -> {
        counters.count("group.other_subjects");
        log.note(
            "group.other_subjects",
            peer,
            () ->
                prefix
                    + "takes "
                    + subjects(notice.declared())
                    + ", and the local one "
                    + subjects(local.subjects())
                    + "; each event goes to a member that takes it");
      }
      case OTHER_TYPE ->
          warn(
              "group.other_type",
              peer,
              "takes "
                  + type(notice.declared())
                  + ", but the local one "
                  + type(local.type())
                  + ", so only a member for all types, or else the older one, gets events; unless"
                  + " one is replacing the other, use separate groups, or filter by subjects");
      case STALLED ->
          warn(
              "group.stalled",
              peer,
              "does not receive some of its events, so other members take its share; check its"
                  + " connections, and the topic's lists of publishers and subscribers on all"
                  + " peers");
      case SILENT ->
          warn(
              "group.silent",
              peer,
              "has stopped responding, so other members take its share; if it is still running,"
                  + " events are handled twice until it can be reached");
      case FULL ->
          warn(
              "group.full",
              peer,
              "is ignored, because a group can have at most "
                  + QueueGroupMember.MAX_MEMBERS
                  + " members; run fewer, with a higher concurrency");
    }
  }

  void stuck(PeerId self) {
    warn(
        "group.stuck",
        self,
        "gives up its share until a call of its handler returns, because all calls have timed out"
            + " and ignore their interrupt");
  }

  void refusedBy(PeerId peer) {
    warn(
        "group.denied",
        peer,
        "does not accept the local peer as a member, so both handle all events that they receive;"
            + " add the local peer to its lists of the group's members and of the topic's"
            + " subscribers");
  }

  private void warn(String event, PeerId peer, String text) {
    counters.count(event);
    log.warn(event, peer, () -> prefix + text);
  }

  private static String subjects(String patterns) {
    return patterns.isEmpty() ? "all subjects" : "the subjects [" + patterns + "]";
  }

  private static String type(String name) {
    return name.isEmpty() ? "all types" : "the type " + name;
  }
}
