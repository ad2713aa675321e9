namespace Pryvd.Agent.Files;

/// <summary>An instance cannot be configured; the message says why and what to do.</summary>
internal sealed class ConfigurationException(string message) : Exception(message)
{
    /// <summary>The name that caused the error, as written in the template.</summary>
    public string? Name { get; init; }

    /// <summary>Whether rendering timed out, possibly only because the machine is busy.</summary>
    public bool IsSlow { get; init; }

    /// <summary>The template exceeds a limit of the renderer, so it fails again whatever variables are set.</summary>
    public bool ExceedsLimit { get; init; }
}
