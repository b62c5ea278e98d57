package io.kaiku.kernel.error;

import org.jspecify.annotations.Nullable;

/** A file or folder that a setting names cannot be used. */
public final class UnusableFileException extends IllegalArgumentException {
  private static final long serialVersionUID = 1;

  private final String setting;
  private final String problem;
  private final String remedy;

  /** Says what is wrong with the file of a setting, and what to do. */
  public UnusableFileException(
      String setting, String problem, String remedy, @Nullable Throwable cause) {
    super(setting + ": " + problem + "; " + remedy, cause);
    this.setting = setting;
    this.problem = problem;
    this.remedy = remedy;
  }

  /** The setting that names it. */
  public String setting() {
    return setting;
  }

  /** What is wrong with it. */
  public String problem() {
    return problem;
  }

  /** What to do. */
  public String remedy() {
    return remedy;
  }
}
