package io.kaiku.nats.core;

import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * Maps NATS subjects to topics. The first token of a subject is the topic, and the rest is the
 * subject of the event, unless the subject begins with a topic whose name has dots. Immutable.
 */
public final class TopicNames {
  /** Begins the subject of an event that is stored in another topic than its NATS subject names. */
  private static final String FOREIGN = "$NATS.";

  private final List<String> dotted;

  /**
   * A subject or a pattern within a topic.
   *
   * @param subject empty for the events that have none
   */
  public record Address(String topic, String subject) {}

  /** Creates the mapping for the topics whose names have dots. */
  public TopicNames(Collection<String> dotted) {
    this.dotted = dotted.stream().sorted(Comparator.comparingInt(name -> -name.length())).toList();
  }

  /** Returns the address of a subject or a pattern. Its topic can be a wildcard. */
  public Address addressOf(String subject) {
    int end = subject.indexOf('.');
    for (String topic : dotted) {
      if (subject.startsWith(topic)
          && (subject.length() == topic.length() || subject.charAt(topic.length()) == '.')) {
        end = topic.length();
        break;
      }
    }
    return end < 0 || end == subject.length()
        ? new Address(subject, "")
        : new Address(subject.substring(0, end), subject.substring(end + 1));
  }

  /** Returns the subject or the pattern with which a topic stores those of NATS. */
  public String storedIn(String topic, String subject) {
    Address address = addressOf(subject);
    return address.topic.equals(topic) && !address.subject.startsWith(FOREIGN)
        ? address.subject
        : FOREIGN + subject;
  }

  /** Reverses {@link #storedIn}. */
  public static String subjectOf(String topic, String stored) {
    if (stored.startsWith(FOREIGN)) {
      return stored.substring(FOREIGN.length());
    }
    return stored.isEmpty() ? topic : topic + "." + stored;
  }

  /** Returns whether some NATS subject maps to this topic. */
  public boolean isReachable(String topic) {
    return Subjects.isLiteral(topic) && addressOf(topic).subject.isEmpty();
  }

  /** Returns the name of a topic's stream, which cannot have dots. */
  public static String streamOf(String topic) {
    return topic.replace('.', '_');
  }

  /** Returns the topics that the name of a stream can mean, the best first. */
  public List<String> topicsOf(String stream) {
    return Stream.concat(
            dotted.stream().filter(topic -> streamOf(topic).equalsIgnoreCase(stream)),
            Stream.of(stream, stream.toLowerCase(Locale.ROOT)))
        .distinct()
        .toList();
  }
}
