namespace Pryvd.Hosting;

/// <summary>An expected failure whose message is written for the operator.</summary>
internal abstract class ExplainedException(string message, Exception? inner = null) : Exception(message, inner);
