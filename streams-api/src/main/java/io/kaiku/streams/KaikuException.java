package io.kaiku.streams;

import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.protocol.SwarmException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The base class of Kaiku's failures.
 *
 * <p>Each message has the form {@code problem; remedy [setting]}. The last two parts are also
 * available from {@link #remedy()} and {@link #setting()}. The wording may change between releases,
 * so match on the subclass instead of the text.
 *
 * <p>Asynchronous methods report failures through their {@code CompletionStage}, where the
 * exception may be wrapped in a {@code CompletionException}. Builders and other synchronous methods
 * throw it directly. Failures that a remote peer can cause at will have no stack trace.
 */
public abstract sealed class KaikuException extends RuntimeException {

  private static final long serialVersionUID = 1;

  private final String setting;
  private final String problem;
  private final String remedy;

  private KaikuException(String setting, String problem, String remedy) {
    super(problem + "; " + remedy + " [" + setting + "]");
    this.setting = setting;
    this.problem = problem;
    this.remedy = remedy;
  }

  private KaikuException(String setting, String problem, String remedy, @Nullable Throwable cause) {
    this(setting, problem, remedy);
    initCause(cause);
  }

  /**
   * Returns the configuration key, or the name of the method or argument, that is relevant to the
   * failure.
   */
  public final String setting() {
    return setting;
  }

  /** Returns the suggested remedy. */
  public final String remedy() {
    return remedy;
  }

  /**
   * A setting or builder argument is invalid, or the application's dependencies are incompatible
   * with Kaiku.
   */
  public static final class Misconfigured extends KaikuException {
    /** Creates the exception from a description of the problem and its remedy. */
    public Misconfigured(String setting, String problem, String remedy) {
      super(setting, problem, remedy);
    }

    /** Creates the exception with the message of its cause. */
    public Misconfigured(String setting, Throwable cause) {
      super(setting, messageOf(cause), "correct the setting", cause);
    }

    /** Creates the exception from a description of the problem, its remedy and its cause. */
    public Misconfigured(String setting, String problem, String remedy, Throwable cause) {
      super(setting, problem, remedy, cause);
    }
  }

  /** A key file cannot be read, decoded or written. */
  public static final class KeyUnusable extends KaikuException {
    /** Creates the exception for a file and the cause of the failure. */
    public KeyUnusable(Path file, Throwable cause) {
      super(
          "keyFile",
          "the key file " + file + " cannot be used: " + messageOf(cause),
          "use a valid key file that this user can access, with its password if it has one",
          cause);
    }
  }

  /** The peer cannot listen on one of its addresses. */
  public static final class ListenFailed extends KaikuException {
    /** Creates the exception from the transport's failure, which names the address. */
    public ListenFailed(Throwable cause) {
      super(
          "kaiku.node.listen",
          messageOf(cause),
          cause instanceof TransportException.Unsupported unsupported
              ? unsupported.remedy()
              : cause instanceof TransportException.ListenFailed failed
                  ? failed.remedy()
                  : "use an address of this host and a free port, or port 0 for any free port",
          cause);
    }
  }

  /** A remote peer, or every seed, could not be reached. */
  public static final class Unreachable extends KaikuException {
    private static final String REMEDY =
        "check that the peer is running, that the address is correct and that no firewall blocks"
            + " it";

    /** Creates the exception for unreachable seeds, from the failure of the last one. */
    public Unreachable(Throwable cause) {
      super("seeds", "no seed is reachable: " + problemOf(cause), remedyOf(cause, REMEDY), cause);
    }

    /**
     * Creates the exception for an event of a peer that has no connection to its network.
     *
     * @param outcome what has become of the event
     */
    public Unreachable(String topic, String outcome, Throwable cause) {
      super(
          "seeds",
          "an event of topic "
              + topic
              + " "
              + outcome
              + ", because no seed is reachable: "
              + problemOf(cause),
          remedyOf(cause, REMEDY),
          cause);
    }

    /** Creates the exception for a peer ID or an address. */
    public Unreachable(String target, Throwable cause) {
      super(
          "connect",
          cause instanceof SwarmException.DialFailed
              ? problemOf(cause)
              : target + " cannot be reached: " + problemOf(cause),
          remedyOf(cause, REMEDY),
          cause);
    }
  }

  /** A substream could not be opened. */
  public static final class SubstreamFailed extends KaikuException {
    /** Creates the exception for a remote peer and the protocols proposed to it. */
    public SubstreamFailed(PeerId peer, List<String> protocols, Throwable cause) {
      this(
          peer,
          protocols,
          cause,
          "check that the peer serves one of these protocols, under exactly this name");
    }

    SubstreamFailed(PeerId peer, List<String> protocols, Throwable cause, String remedy) {
      super(
          "protocols",
          "cannot open a substream for " + protocols + " to " + peer + ": " + problemOf(cause),
          remedyOf(cause, remedy),
          cause);
    }
  }

  /** A protocol already has a handler. */
  public static final class AlreadyServed extends KaikuException {
    /** Creates the exception for the protocols that were to be registered. */
    public AlreadyServed(List<String> protocols, Throwable cause) {
      super(
          "protocols",
          "one of " + protocols + " already has a handler: " + messageOf(cause),
          "close its registration first, or use another protocol ID",
          cause);
    }
  }

  /** A request failed or timed out. */
  public static sealed class Unanswered extends KaikuException
      permits CallException, DurableException, RecordException {
    /** Creates the exception for an operation, such as {@code "ping to 12D3…"}. */
    public Unanswered(String setting, String operation, Throwable cause) {
      super(
          setting,
          operation + " got no response: " + messageOf(cause),
          "check that the peer supports the protocol, or raise the timeout",
          cause);
    }

    Unanswered(String setting, String problem, String remedy) {
      super(setting, problem, remedy);
    }
  }

  /** A datagram exceeds the maximum size of its flow. */
  public static final class DatagramTooLarge extends KaikuException {
    /** Creates the exception for the size of the datagram and the maximum size. */
    public DatagramTooLarge(int bytes, int maxBytes) {
      super(
          "largest",
          "a datagram of " + bytes + " bytes exceeds the maximum of " + maxBytes,
          "split the data, or use a substream");
    }
  }

  /**
   * An event was not published because the publish queue was full, or was dropped from the send
   * queue of every peer.
   */
  public static final class BacklogFull extends KaikuException {
    /** Reports an event that did not fit into the publish queue. The reason names the limit. */
    public BacklogFull(String topic, String reason) {
      super(
          "kaiku.gossipsub.publish",
          "an event of topic " + topic + " was not queued: " + reason,
          "publish more slowly, or raise max-waiting-bytes, and max-waiting if it is not auto");
    }

    /** Reports an event that was dropped from the send queue of every peer. */
    public BacklogFull(String topic, String problem, String remedy) {
      super(
          "kaiku.gossipsub.publish",
          "an event of topic " + topic + " was lost: " + problem,
          remedy);
    }
  }

  /** The router rejected an event, for example because it is too large or a duplicate. */
  public static final class PublishRefused extends KaikuException {
    /** Creates the exception with the router's reason. */
    public PublishRefused(String topic, String reason) {
      super("kaiku.gossipsub.topic", "an event of topic " + topic + " cannot be published", reason);
    }
  }

  /**
   * A topic's name or rules are invalid, its rules conflict with earlier ones, or too many topics
   * are in use.
   */
  public static final class TopicRefused extends KaikuException {
    /** Creates the exception from a description of the problem and its remedy. */
    public TopicRefused(String topic, String problem, String remedy) {
      super("topic", "topic " + topic + ": " + problem, remedy);
    }
  }

  /** A topic did not reach the requested number of peers in time. */
  public static final class NotReady extends KaikuException {
    /** Creates the exception from the router's timeout, which describes the state of the topic. */
    public NotReady(String topic, long waitedMs, Throwable timeout) {
      this(
          topic,
          waitedMs,
          timeout,
          "check that seeds are reachable and that peers of the same network subscribe, or wait"
              + " longer");
    }

    /** Creates an exception with another remedy. */
    public NotReady(String topic, long waitedMs, Throwable timeout, String remedy) {
      super(
          "ready",
          "topic " + topic + " is not ready after " + waitedMs + " ms: " + messageOf(timeout),
          remedy);
    }
  }

  /** The buffer of a subscriber with the overflow policy {@code FAIL} was full. */
  public static final class Overflowed extends KaikuException {
    /** Creates the exception for the capacity of the buffer. */
    public Overflowed(String topic, int events, long bytes) {
      super(
          "kaiku.streams.subscription",
          "the subscription to topic "
              + topic
              + " has ended: its subscriber did not keep up with a buffer of "
              + events
              + " events and "
              + bytes
              + " bytes",
          "read faster, enlarge the buffer, or choose an overflow policy that drops events");
    }
  }

  /**
   * An event could not be encoded or decoded. It also reports a stored event whose author is not
   * among the topic's publishers, with a {@link DurableException} as its cause.
   */
  public static final class CodecFailed extends KaikuException {
    /** Creates the exception for a topic and the publisher of the event. */
    public CodecFailed(String topic, String publisher, Throwable cause) {
      this(
          topic,
          publisher,
          cause,
          cause instanceof DurableException rejected
              ? rejected.remedy()
              : "use the same codec and event classes on all members of the topic");
    }

    /** Creates the exception for a failure that has its own remedy. */
    public CodecFailed(String topic, String publisher, Throwable cause, String remedy) {
      super(
          "codec",
          cause instanceof DurableException rejected
              ? rejected.reason()
              : "the codec failed on an event from "
                  + publisher
                  + " on topic "
                  + topic
                  + ": "
                  + messageOf(cause),
          remedy,
          cause);
    }
  }

  /** An operation was attempted on a stopped peer, or was aborted by its shutdown. */
  public static final class Stopped extends KaikuException {
    /** Creates the exception for the operation that failed. */
    public Stopped(String operation) {
      super("stop", operation + " failed: the peer has been stopped", "start a new peer");
    }
  }

  /**
   * Records a stack trace only for local mistakes. For failures that remote peers can cause at
   * will, it is expensive and uninformative.
   */
  @Override
  public synchronized Throwable fillInStackTrace() {
    return switch (this) {
      case Misconfigured local -> super.fillInStackTrace();
      case KeyUnusable local -> super.fillInStackTrace();
      case AlreadyServed local -> super.fillInStackTrace();
      case TopicRefused local -> super.fillInStackTrace();
      default -> this;
    };
  }

  /** Returns the remedy for the error code that the remote peer sent, or the fallback. */
  private static String remedyOf(Throwable cause, String fallback) {
    if (cause instanceof SwarmException swarm && swarm.remedy().isPresent()) {
      return swarm.remedy().get();
    } else if (cause instanceof Misconfigured wrong) {
      return wrong.remedy();
    }
    ErrorCode code =
        cause instanceof TransportException transport
            ? transport.code()
            : SubstreamResetException.codeOf(cause);
    return switch (code.name()) {
      case "GATED" -> "the remote peer denies this peer access; its log names the rule";
      case "RESOURCE_LIMIT_EXCEEDED", "RATE_LIMITED" ->
          "close some connections or substreams, or retry later; the log of the rejecting peer"
              + " names the limit";
      case "SHUTDOWN" -> "retry when the peer has restarted, or use another peer";
      default -> fallback;
    };
  }

  private static String problemOf(Throwable cause) {
    return switch (cause) {
      case SwarmException swarm -> swarm.problem();
      case KaikuException own when own instanceof Misconfigured -> own.problem;
      default -> messageOf(cause);
    };
  }

  /**
   * Describes a cause. File system exceptions need a description by type, because their message is
   * only the path.
   */
  private static String messageOf(Throwable cause) {
    return cause instanceof NoSuchFileException ? "there is no such file" : Causes.reason(cause);
  }
}
