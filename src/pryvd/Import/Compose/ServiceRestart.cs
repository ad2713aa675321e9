using System.Globalization;

namespace Pryvd.Specs.Compose;

/// <summary>The restart policy of a compose service.</summary>
/// <param name="IsOnce">Whether the service stays stopped after exiting with code 0.</param>
/// <param name="Retries">Maximum number of consecutive restarts after failures; null for unlimited.</param>
/// <param name="IsExplicit">Whether the file sets the policy explicitly.</param>
internal sealed record ServiceRestart(bool IsOnce, int? Retries, bool IsExplicit)
{
    private const int MaxRetries = 1_000;

    /// <summary>
    /// Reads the restart policy. Without one, compose never restarts a service. The import does the same for one-off tasks, but
    /// restarts services that look like servers.
    /// </summary>
    public static ServiceRestart Create(Service service, ServiceGraph others)
    {
        var (policy, retries) = Policy(service.Keys);
        return policy switch
        {
            "" => new ServiceRestart(!others.IsServer(service), others.IsServer(service) ? null : 0, IsExplicit: false),
            _ when policy == "none" || ComposeUnits.Flag(policy) == false => new ServiceRestart(
                IsOnce: true,
                0,
                IsExplicit: true
            ),
            "on-failure" => new ServiceRestart(IsOnce: true, retries, IsExplicit: true),
            _ => new ServiceRestart(others.IsAwaited(service), null, IsExplicit: true),
        };
    }

    /// <summary>
    /// The policy under <c>deploy</c> takes precedence, as in compose. If it has no condition, the service is always restarted.
    /// </summary>
    private static (string Name, int? Retries) Policy(ComposeSection service)
    {
        var deploy = service.Child("deploy").Child("restart_policy");
        var fields = deploy.Exists
            ? [deploy.Text("condition") ?? "any", deploy.Number("max_attempts") ?? ""]
            : (service.Text("restart") ?? "").Split(':', 2);
        service.Take("restart");
        return (
            fields[0],
            int.TryParse(fields.ElementAtOrDefault(1), NumberStyles.None, CultureInfo.InvariantCulture, out var retries)
            && retries > 0
                ? Math.Min(retries, MaxRetries)
                : null
        );
    }
}
