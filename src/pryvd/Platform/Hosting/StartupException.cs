namespace Pryvd.Hosting;

/// <summary>The daemon cannot start. The message says what failed, why, and what to do.</summary>
public sealed class StartupException : Exception
{
    public StartupException(string message)
        : base(message) { }

    public StartupException(string message, Exception inner)
        : base(message, inner) { }
}
