using Pryvd.Hosting;

namespace Pryvd.Guard;

/// <summary>
/// Thrown when the guard process cannot carry out a request. The message says what failed, why, and what to do.
/// </summary>
internal class GuardException(string message, Exception? inner = null) : ExplainedException(message, inner);

/// <summary>The instance cannot be paused right now. The caller may retry.</summary>
internal sealed class GuardBusyException(string message) : GuardException(message);
