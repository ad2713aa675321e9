using System.Globalization;

namespace Pryvd.Specs.Compose;

/// <summary>The restart policy of a compose service.</summary>
/// <param name="IsOnce">Whether the service stays stopped after exiting with code 0.</param>
/// <param name="Retries">Maximum number of consecutive restarts after failures; null for unlimited.</param>
/// <param name="IsSaid">Whether the file sets the policy explicitly.</param>
internal sealed record ServiceRestart(bool IsOnce, int? Retries, bool IsSaid)
{
    private const int Most = 1_000;

    /// <summary>
    /// Reads the policy. Without one, compose never restarts a service. That is treated as an oversight for servers, and as
    /// intended for other services.
    /// </summary>
    public static ServiceRestart Of(Service service, Neighbours others)
    {
        var (policy, retries) = Policy(service.Keys);
        return policy switch
        {
            "" => new ServiceRestart(!others.IsServer(service), others.IsServer(service) ? null : 0, IsSaid: false),
            "no" or "none" or "false" => new ServiceRestart(IsOnce: true, 0, IsSaid: true),
            "on-failure" => new ServiceRestart(IsOnce: true, retries, IsSaid: true),
            _ => new ServiceRestart(others.IsAwaited(service), null, IsSaid: true),
        };
    }

    /// <summary>
    /// The policy under <c>deploy</c> takes precedence, as in compose. If it has no condition, the service is always restarted.
    /// </summary>
    private static (string Name, int? Retries) Policy(Section service)
    {
        var deploy = service.Sub("deploy").Sub("restart_policy");
        var words = deploy.IsThere ? [deploy.Text("condition") ?? "any", deploy.Text("max_attempts") ?? ""] : (service.Text("restart") ?? "").Split(':', 2);
        service.Take("restart");
        return (words[0], int.TryParse(words.ElementAtOrDefault(1), NumberStyles.None, CultureInfo.InvariantCulture, out var retries) && retries > 0 ? Math.Min(retries, Most) : null);
    }
}
