package polymq.testing;

/** The broker did not start, has stopped, or refused a call. A failed wait is an {@link AssertionError}. */
public final class PolymqException extends RuntimeException {
  private static final long serialVersionUID = 1;

  PolymqException(String message) {
    super(message);
  }

  PolymqException(String message, Throwable cause) {
    super(message, cause);
  }
}
