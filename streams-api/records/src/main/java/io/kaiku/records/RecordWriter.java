package io.kaiku.records;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.records.actor.RecordModule;
import io.kaiku.records.core.RecordCommand;
import io.kaiku.records.core.RecordEvent;
import io.kaiku.records.core.SignedEntry;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.RecordException;
import io.kaiku.streams.internal.spi.ApiStages;
import java.util.Objects;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * Writes one slot of a shared record. After a write, the peer renews the entry until it stops, the
 * grant expires, or {@link #release} is called. An entry then expires within 48 hours.
 *
 * <p>This class is thread-safe, and no method blocks. The operations on one slot run in the order
 * of the calls, even from several instances. A stage completes when a majority of the record's
 * servers has stored the entry. It fails with {@link RecordException} if they have not or the grant
 * is not valid now, and with {@link KaikuException.Misconfigured} if the value is invalid.
 */
public final class RecordWriter {
  private final RecordModule module;
  private final RecordGrant grant;

  RecordWriter(RecordModule module, RecordGrant grant) {
    this.module = module;
    this.grant = grant;
  }

  /** Returns the grant, which names the record and the slot. */
  public RecordGrant grant() {
    return grant;
  }

  /** Replaces the value with one of at most 1,024 bytes. An empty value deletes it. */
  public CompletionStage<WriteResult> write(Bytes value) {
    Objects.requireNonNull(value, "value");
    return inOrder(() -> put(value));
  }

  /** Replaces the value with the UTF-8 bytes of a text. */
  public CompletionStage<WriteResult> write(String text) {
    return write(Bytes.utf8(text));
  }

  /** Deletes the value. */
  public CompletionStage<WriteResult> delete() {
    return write(Bytes.EMPTY);
  }

  /**
   * Reads the slot from a majority of its servers, and writes what a function makes of the value.
   * This is not a compare-and-set: no other process may write the slot meanwhile.
   *
   * @param function receives an empty value for an empty slot, and may receive that of a previous
   *     writer. It runs on a virtual thread. If it throws, the stage fails with that exception
   */
  public CompletionStage<WriteResult> update(UnaryOperator<Bytes> function) {
    Objects.requireNonNull(function, "function");
    return inOrder(
        () ->
            module
                .request(id -> new RecordCommand.Read(id, grant.signed.key()))
                .thenApplyAsync(
                    read -> function.apply(currentValue((RecordEvent.ReadDone) read)),
                    ApiStages::runCallback)
                .thenCompose(this::put));
  }

  /**
   * Takes over the slot's value and renews it, as after a restart or with a new grant. If the read
   * finds no value, this writes a deletion.
   */
  public CompletionStage<WriteResult> resume() {
    return update(UnaryOperator.identity());
  }

  /**
   * Adds to this slot's share of a counter. The amount may be negative.
   *
   * @see SharedRecord#sum
   * @see RecordException#isPending
   */
  public CompletionStage<WriteResult> add(long amount) {
    return update(
        value -> {
          long share =
              SlotValues.number(value)
                  .orElseThrow(() -> invalid("its value is not a number", "write a number first"));
          try {
            return SlotValues.ofNumber(Math.addExact(share, amount));
          } catch (ArithmeticException e) {
            throw Causes.attach(invalid("the sum does not fit into 64 bits", "add less"), e);
          }
        });
  }

  /**
   * Adds an element to this slot's share of a set.
   *
   * @param element one line that is not empty
   * @see SharedRecord#union
   */
  public CompletionStage<WriteResult> include(String element) {
    if (element.isEmpty() || element.contains("\n") || element.contains("\r")) {
      return CompletableFuture.failedFuture(
          invalid("an element must be one line that is not empty", "encode it"));
    }
    return updateSet(elements -> elements.add(element));
  }

  /** Removes an element from this slot. It stays in the set while another slot includes it. */
  public CompletionStage<WriteResult> exclude(String element) {
    return updateSet(elements -> elements.remove(element));
  }

  /** Stops renewing the entry, once earlier operations have ended. A later write resumes that. */
  public void release() {
    var unused =
        inOrder(
            () -> {
              module.send(new RecordCommand.Release(grant.signed.slotId()));
              return CompletableFuture.completedFuture(grant);
            });
  }

  private CompletionStage<WriteResult> updateSet(Consumer<SortedSet<String>> change) {
    return update(
        value -> {
          SortedSet<String> elements = SlotValues.elements(value);
          change.accept(elements);
          return SlotValues.ofElements(elements);
        });
  }

  private <T> CompletionStage<T> inOrder(Supplier<CompletionStage<T>> operation) {
    return module.callers().runInOrder(grant.signed.slotId(), operation);
  }

  private Bytes currentValue(RecordEvent.ReadDone read) {
    var record = new SharedRecord(grant.record(), read);
    if (2 * record.responses() <= record.servers()) {
      throw new RecordException(
          "cannot update "
              + grant.signed.slotId()
              + ": only "
              + record.responses()
              + " of its "
              + record.servers()
              + " servers responded",
          "check the servers, and try again",
          false);
    }
    return record.get(grant.slot()).map(RecordEntry::value).orElse(Bytes.EMPTY);
  }

  private CompletionStage<WriteResult> put(Bytes value) {
    if (value.size() > SignedEntry.MAX_VALUE_BYTES) {
      throw invalid(
          "the value has "
              + value.size()
              + " bytes, and a slot holds "
              + SignedEntry.MAX_VALUE_BYTES,
          "store less, or use several slots");
    }
    return module
        .request(id -> new RecordCommand.Write(id, grant.signed, value.compact()))
        .thenApply(done -> new WriteResult((RecordEvent.WriteDone) done));
  }

  private KaikuException invalid(String cause, String remedy) {
    return new KaikuException.Misconfigured(
        "value", "cannot write " + grant.signed.slotId() + ": " + cause, remedy);
  }
}
