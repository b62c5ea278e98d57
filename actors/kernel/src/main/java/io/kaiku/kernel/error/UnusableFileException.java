package io.kaiku.kernel.error;

import org.jspecify.annotations.Nullable;

/** Thrown when a file or directory that is named in a setting cannot be used. */
public final class UnusableFileException extends IllegalArgumentException {
  private static final long serialVersionUID = 1;

  private final String setting;
  private final String problem;
  private final String remedy;

  public UnusableFileException(
      String setting, String problem, String remedy, @Nullable Throwable cause) {
    super(setting + ": " + problem + "; " + remedy, cause);
    this.setting = setting;
    this.problem = problem;
    this.remedy = remedy;
  }

  /** Returns the key of the setting that names the file. */
  public String setting() {
    return setting;
  }

  /** Returns why the file cannot be used. */
  public String problem() {
    return problem;
  }

  /** Returns how the user can fix the problem. */
  public String remedy() {
    return remedy;
  }
}
