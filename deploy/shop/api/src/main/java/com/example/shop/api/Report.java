package com.example.shop.api;

/** The numbers of paid and cancelled orders, with the data centre of the replica that counted. */
public record Report(long paid, long cancelled, String madeIn) {
  /** The table that holds the latest report. */
  public static final String TABLE = "reports";

  /** The key of that report. */
  public static final String LATEST = "latest";
}
