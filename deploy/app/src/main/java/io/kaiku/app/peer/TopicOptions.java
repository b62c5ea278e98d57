package io.kaiku.app.peer;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.topic.TopicRules;
import java.util.Locale;
import picocli.CommandLine.Option;

/** The options of commands that publish or subscribe. */
public final class TopicOptions {
  @Option(
      names = "--signature-policy",
      paramLabel = "sign|nosign|hop-by-hop",
      description =
          "The message signature policy. All peers of a topic must use the same one (default:"
              + " ${DEFAULT-VALUE}).")
  private String policy = "sign";

  /** Returns the peer's topic with the signature policy applied. */
  public EventTopic<Bytes> topic(CommandPeer peer, String name) {
    return EventBus.of(peer.peer()).topic(name, Codec.bytes(), rules());
  }

  /** Throws a usage error if the signature policy does not allow event streams. */
  public void requireOrdered() {
    if (policy.equalsIgnoreCase("nosign")) {
      throw new CommandException(
          ExitCode.USAGE,
          "unsigned events have no key, subject or headers; omit those options, or use"
              + " --signature-policy sign");
    }
  }

  /** Throws a usage error if the signature policy is unknown. */
  public void validate() {
    var unused = rules();
  }

  private TopicRules rules() {
    return switch (policy.toLowerCase(Locale.ROOT)) {
      case "sign" -> TopicRules.signed();
      case "nosign" -> TopicRules.unsigned();
      case "hop-by-hop" -> TopicRules.hopByHop();
      default ->
          throw new CommandException(
              ExitCode.USAGE,
              "unknown signature policy "
                  + policy
                  + "; use --signature-policy sign or nosign, or hop-by-hop in a private network");
    };
  }
}
