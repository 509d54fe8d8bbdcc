namespace Polymq.Testing;

/// <summary>The broker did not start, has stopped, or refused a call.</summary>
public sealed class PolymqException(string message, Exception? cause = null) : Exception(message, cause);

/// <summary>A wait timed out, or a message arrived that should not have. Its text ends with the trace.</summary>
public sealed class ExpectationFailedException(string message) : Exception(message);
