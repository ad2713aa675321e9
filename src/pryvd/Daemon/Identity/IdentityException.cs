namespace Pryvd.Identity;

/// <summary>A key, certificate or token cannot be used. The message says what failed, why, and what to do.</summary>
public sealed class IdentityException : Exception
{
    public IdentityException(string message)
        : base(message) { }

    public IdentityException(string message, Exception inner)
        : base(message, inner) { }
}
