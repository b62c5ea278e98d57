package io.kaiku.app.peer;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.streams.topic.Topic;
import io.kaiku.streams.topic.TopicRules;
import java.util.Locale;
import picocli.CommandLine.Option;

/** The options of commands that take part in topics. */
public final class TopicOptions {
  @Option(
      names = "--policy",
      paramLabel = "sign|nosign|hop-by-hop",
      description =
          "Whether events are signed by their publisher, as all of a topic must agree on"
              + " (default: ${DEFAULT-VALUE}).")
  private String policy = "sign";

  /** A topic of a peer, with the policy set. */
  public Topic topic(CommandPeer peer, String name) {
    return peer.peer().topic(name, rules());
  }

  /** Refuses a policy that there is not. */
  public void check() {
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
              "there is no policy "
                  + policy
                  + "; use --policy sign or nosign, or in a closed network hop-by-hop");
    };
  }
}
