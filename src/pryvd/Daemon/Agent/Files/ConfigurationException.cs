namespace Pryvd.Agent.Files;

/// <summary>
/// The configuration of an instance could not be loaded. The exception message states the cause and how to fix it.
/// </summary>
internal sealed class ConfigurationException(string message) : Exception(message)
{
    /// <summary>The name that caused the error, as written in the template.</summary>
    public string? Name { get; init; }

    /// <summary>Whether rendering timed out, possibly only because the machine is busy.</summary>
    public bool IsSlow { get; init; }

    /// <summary>Whether the template exceeds a limit of the renderer. If so, changing variables cannot fix the error.</summary>
    public bool ExceedsLimit { get; init; }
}
