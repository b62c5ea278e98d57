package io.kaiku.app.receipts;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.limit.Saturating;
import io.kaiku.kernel.text.Printable;
import io.kaiku.kernel.text.TextReader;
import io.kaiku.payments.SignedReceipt;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileVisitOption;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.function.BinaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Groups the commands for receipts. */
@Command(
    name = "receipts",
    description = "Verify the receipts of paid service.",
    subcommands = ReceiptsCommand.Verify.class)
public final class ReceiptsCommand implements Runnable {

  @Spec private CommandSpec spec = CommandSpec.create();

  @Override
  public void run() {
    throw new ParameterException(spec.commandLine(), "specify a subcommand: verify");
  }

  /** Checks the signatures of receipts, and adds up the highest one of each sale. */
  @Command(
      name = "verify",
      description =
          "Verify receipts, and print what each buyer owes each seller. It needs no key and no"
              + " network.",
      footer = {"", "Example: kaiku receipts verify data/receipts/sold"})
  static final class Verify implements Callable<Integer> {

    private static final int MAX_LINE_BYTES = 16 << 10;

    @Parameters(
        paramLabel = "PATH",
        arity = "1..*",
        description =
            "A file with one receipt in each line, or a directory with such files named"
                + " *.receipts.")
    private List<Path> paths = List.of();

    @Mixin private final OutputOptions outputOptions = new OutputOptions();

    private final Map<String, Owed> sales = new HashMap<>();
    private int invalid;

    private record Parties(String seller, String buyer, String currency) {}

    private record Owed(Parties parties, long units, long amount) {}

    @Override
    public Integer call() {
      for (Path path : paths) {
        try (Stream<Path> files = Files.walk(path, FileVisitOption.FOLLOW_LINKS)) {
          for (Path file :
              files
                  .filter(Files::isRegularFile)
                  .filter(file -> file.equals(path) || file.toString().endsWith(".receipts"))
                  .sorted()
                  .toList()) {
            read(file);
          }
        } catch (IOException | UncheckedIOException e) {
          throw new CommandException(
              ExitCode.FAILED, "cannot read " + path + ": " + Causes.describe(e), e);
        }
      }
      sales.values().stream()
          .collect(
              Collectors.groupingBy(
                  Owed::parties,
                  () -> new TreeMap<>(Comparator.comparing(Parties::toString)),
                  Collectors.toList()))
          .forEach(this::print);
      if (invalid > 0 || sales.isEmpty()) {
        throw new CommandException(
            ExitCode.FAILED,
            invalid > 0
                ? "invalid receipts, which are not counted: " + invalid
                : "there is no receipt in " + paths);
      }
      return ExitCode.OK;
    }

    private void read(Path file) throws IOException {
      try (TextReader reader = TextReader.ofPayloads(Files.newInputStream(file), MAX_LINE_BYTES)) {
        for (TextReader.Line line = reader.nextEntry(); line != null; line = reader.nextEntry()) {
          try {
            SignedReceipt receipt = SignedReceipt.parse(line.text());
            var owed =
                new Owed(
                    new Parties(
                        receipt.seller().toString(),
                        receipt.buyer().toString(),
                        receipt.currency()),
                    receipt.units(),
                    receipt.amount());
            sales.merge(
                receipt.sale(), owed, BinaryOperator.maxBy(Comparator.comparingLong(Owed::units)));
          } catch (MalformedException | IllegalArgumentException e) {
            invalid++;
            System.err.println(
                "kaiku: "
                    + Printable.replaceControls(
                        file + ", line " + line.number() + ": " + Causes.describe(e), '?'));
          }
        }
      }
    }

    private void print(Parties parties, List<Owed> owed) {
      long amount = owed.stream().mapToLong(Owed::amount).reduce(0, Saturating::add);
      outputOptions
          .output()
          .event(
              JsonFields.event("owed")
                  .put("seller", parties.seller)
                  .put("buyer", parties.buyer)
                  .put("amount", amount)
                  .put("currency", parties.currency)
                  .put("sales", owed.size()),
              () ->
                  parties.buyer
                      + " owes "
                      + parties.seller
                      + " "
                      + amount
                      + " "
                      + parties.currency
                      + " (sales: "
                      + owed.size()
                      + ")");
    }
  }
}
