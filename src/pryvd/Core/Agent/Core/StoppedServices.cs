namespace Pryvd.Agent.Core;

/// <summary>The services of a failed update that neither run nor start any more. Each value includes the previous one.</summary>
public enum StoppedServices
{
    None,
    AtRisk,
    All,
}
