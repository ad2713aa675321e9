namespace Pryvd.Agent.Files;

/// <summary>An instance cannot be configured; the message says why and what to do.</summary>
internal sealed class ConfigurationException(string message) : Exception(message)
{
    /// <summary>What the fault is about, as a template writes it.</summary>
    public string? Name { get; init; }

    /// <summary>It took too long, perhaps only because the machine is busy.</summary>
    public bool IsSlow { get; init; }

    /// <summary>The template exceeds a limit of the renderer, so it fails again whatever variables are set.</summary>
    public bool ExceedsLimit { get; init; }
}
