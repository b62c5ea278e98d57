package io.kaiku.app.command;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import java.util.concurrent.Callable;
import picocli.AutoComplete;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** Prints the shell completion script. */
@Command(
    name = "completion",
    description = "Print the completion script for bash and zsh.",
    footer = {"", "Example: source <(kaiku completion)"})
public final class CompletionCommand implements Callable<Integer> {
  @Spec private CommandSpec spec = CommandSpec.create();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() {
    var root = spec.root();
    var script = AutoComplete.bash(root.name(), root.commandLine());
    outputOptions
        .output()
        .event(
            JsonFields.event("completion").put("shells", "bash, zsh").put("script", script),
            () -> script.stripTrailing());
    return ExitCode.OK;
  }
}
