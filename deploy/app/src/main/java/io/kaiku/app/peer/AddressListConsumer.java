package io.kaiku.app.peer;

import io.kaiku.streams.Addresses;
import io.kaiku.streams.KaikuException;
import java.util.ArrayList;
import java.util.List;
import java.util.Stack;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.IParameterConsumer;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParameterException;

/**
 * Consumes the addresses that follow an option, but leaves the command its required positional
 * parameters: in {@code ping --seed A B}, B is the peer to ping.
 */
@SuppressWarnings("JdkObsolete") // picocli's interface takes a Stack
public final class AddressListConsumer implements IParameterConsumer {
  @Override
  public void consumeParameters(Stack<String> arguments, ArgSpec option, CommandSpec command) {
    int available = countAddresses(arguments);
    if (available == 0 && (arguments.isEmpty() || isOption(arguments.peek(), command))) {
      throw new ParameterException(
          command.commandLine(),
          ((OptionSpec) option).longestName() + " needs an address",
          option,
          null);
    }
    int missingParameters =
        missingParameters(command) - parametersAfter(arguments, available, command);
    int taken = Math.max(1, Math.min(available, available - missingParameters));
    List<String> all = new ArrayList<>(option.<List<String>>getValue());
    for (int i = 0; i < taken; i++) {
      all.add(arguments.pop());
    }
    option.setValue(all);
  }

  /** Counts the consecutive addresses at the top of the stack. */
  private static int countAddresses(Stack<String> arguments) {
    int available = 0;
    while (available < arguments.size()
        && isAddress(arguments.get(arguments.size() - 1 - available))) {
      available++;
    }
    return available;
  }

  /** Counts the required positional parameters that have no value yet. */
  private static int missingParameters(CommandSpec command) {
    return command.positionalParameters().stream()
        .filter(parameter -> parameter.arity().min() > 0)
        .mapToInt(parameter -> isGiven(parameter.getValue()) ? 0 : 1)
        .sum();
  }

  /** The parameter of a command that is a method is null until it is given. */
  private static boolean isGiven(@Nullable Object value) {
    if (value == null) {
      return false;
    }
    return value instanceof List<?> list ? !list.isEmpty() : !value.toString().isEmpty();
  }

  /** Counts the positional arguments after the addresses, skipping options and their values. */
  private static int parametersAfter(Stack<String> arguments, int available, CommandSpec command) {
    int parameters = 0;
    for (int i = arguments.size() - 1 - available; i >= 0; i--) {
      var argument = arguments.get(i);
      var option = command.findOption(argument);
      if (option != null && option.arity().max() > 0) {
        i--;
        while (option.isMultiValue() && i > 0 && isAddress(arguments.get(i - 1))) {
          i--;
        }
      } else if (!argument.startsWith("-")) {
        parameters++;
      }
    }
    return parameters;
  }

  private static boolean isOption(String argument, CommandSpec command) {
    return argument.startsWith("-") || command.findOption(argument) != null;
  }

  private static boolean isAddress(String argument) {
    if (argument.startsWith("-")) {
      return false;
    }
    try {
      return !Addresses.parse("address", argument).components().isEmpty();
    } catch (KaikuException e) {
      return false;
    }
  }
}
