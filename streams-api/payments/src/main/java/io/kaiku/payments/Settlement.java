package io.kaiku.payments;

import io.kaiku.streams.bus.Table;

/** Turns a seller's receipts into payments, in whatever way the application has. */
@FunctionalInterface
public interface Settlement {

  /**
   * Books the latest receipt of a sale. It is called when the substream ends, and each minute until
   * then, on one virtual thread at a time. It can get a receipt twice, as after a crash. If it
   * throws, it is called again after a few seconds.
   */
  void settle(SignedReceipt receipt) throws Exception;

  /**
   * Returns a settlement that keeps the highest receipt of each {@linkplain SignedReceipt#sale
   * sale} in a table, under that key and as its text. A repeated or lower receipt changes nothing.
   */
  static Settlement inTable(Table<String> table) {
    return receipt ->
        table
            .update(
                receipt.sale(),
                receipt.toString(),
                booked -> SignedReceipt.parse(booked).max(receipt).toString())
            .toCompletableFuture()
            .get();
  }
}
