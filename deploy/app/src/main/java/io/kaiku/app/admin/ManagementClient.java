package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OptionDefaults;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.streams.bus.EventBus;
import java.net.URLEncoder;
import java.nio.file.Path;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/**
 * The options with which a command reaches keepers, and its connection. It either starts a peer, or
 * lets a running node act for it, which needs no manager's key if that node is a keeper.
 */
public final class ManagementClient implements AutoCloseable {
  private static final long SEED_TIMEOUT_S = 30;
  private static final JsonMapper JSON = new JsonMapper();

  @Option(
      names = "--admin",
      paramLabel = "[HOST:]PORT",
      description =
          "Let the node with this admin server do it, instead of joining the network with --seed."
              + " Every keeper is a manager.")
  private @Nullable String admin;

  @Option(
      names = "--admin-token-file",
      paramLabel = "FILE",
      description = "The file with that node's token.")
  private @Nullable Path tokenFile;

  @Spec(Spec.Target.MIXEE)
  private CommandSpec command = CommandSpec.create();

  @Mixin private final AdminCaOptions authorities = new AdminCaOptions();
  @Mixin private final PeerOptions options = PeerOptions.ofAdministrator();

  private @Nullable CommandPeer live;

  /** Returns whether the arguments or the environment lead to keepers. */
  public boolean hasTarget() {
    return admin != null || options.canFindDurableTopics();
  }

  /** Returns whether the command line itself, ignoring the environment, leads to keepers. */
  public boolean hasTypedTarget() {
    return OptionDefaults.isTyped(command, "--admin") || hasTypedPeer();
  }

  private boolean hasTypedPeer() {
    return Stream.of("--seed", "--mdns", "--rendezvous")
        .anyMatch(option -> OptionDefaults.isTyped(command, option));
  }

  /**
   * Sends a request, and waits for its result.
   *
   * @param topic empty for a request that names none
   */
  public JsonNode send(ManagementRequest request, String topic, JsonFields parameters) {
    if (topic.isEmpty() && request.path.contains("{topic}")) {
      throw new CommandException(ExitCode.USAGE, "the name of the topic is empty");
    }
    // The environment of a node's container sets both --admin and --seed, so a typed option wins.
    if (admin != null && (OptionDefaults.isTyped(command, "--admin") || !hasTypedPeer())) {
      return sendTo(
          AdminClient.at(admin, options.hasProxy(), authorities), request, topic, parameters);
    }
    try {
      return JSON.readTree(new Management(bus()).apply(request, topic, parse(parameters)).json());
    } catch (IllegalArgumentException e) {
      throw new CommandException(ExitCode.USAGE, String.valueOf(e.getMessage()), e);
    } catch (JsonProcessingException e) {
      throw new IllegalStateException("a result is not JSON", e);
    }
  }

  private JsonNode sendTo(
      AdminClient node, ManagementRequest request, String topic, JsonFields parameters) {
    String path = request.path.replace("{topic}", encode(topic));
    var token = node.orOwn(new TokenFile(tokenFile), HomeTokens.ADMIN);
    if (!request.method.equals("GET")) {
      return node.send(request.method, path, token, parameters.json());
    }
    HttpParameters given = parse(parameters);
    String query =
        given.names().stream()
            .map(name -> name + "=" + encode(given.single(name)))
            .collect(Collectors.joining("&", "?", ""));
    return node.send(request.method, path + query, token, "");
  }

  private static HttpParameters parse(JsonFields parameters) {
    return HttpParameters.ofBody(parameters.json().getBytes(UTF_8));
  }

  private static String encode(String text) {
    return URLEncoder.encode(text, UTF_8).replace("+", "%20");
  }

  private EventBus bus() {
    if (live == null) {
      if (!options.canFindDurableTopics()) {
        throw new CommandException(
            ExitCode.USAGE,
            "specify a keeper with --seed, such as --seed 127.0.0.1:4001, or its admin server with"
                + " --admin");
      }
      live = CommandPeer.start(options.builder());
      if (options.hasSeeds()) {
        var unused =
            CommandFutures.await(
                live.peer().seeded(), "dialing the seeds", live.dialTimeoutS(SEED_TIMEOUT_S));
      }
    }
    return EventBus.of(live.peer());
  }

  @Override
  public void close() {
    if (live != null) {
      live.close();
    }
  }
}
