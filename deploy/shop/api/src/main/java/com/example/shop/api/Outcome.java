package com.example.shop.api;

/** What has become of an order. The first one that is written to the table holds. */
public enum Outcome {
  PAID,
  CANCELLED;

  /** The table of the outcomes, with the ID of the order as the key. */
  public static final String TABLE = "outcomes";

  /** The table with a timer for each order that has no outcome yet. */
  public static final String TIMERS = "unpaid";
}
