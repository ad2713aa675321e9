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
        var (name, count) = (fields[0].Trim().ToLowerInvariant(), fields.ElementAtOrDefault(1)?.Trim() ?? "");
        var key = deploy.Exists ? "deploy" : "restart";
        var isNumber = long.TryParse(count, NumberStyles.None, CultureInfo.InvariantCulture, out var retries);
        var isKnown =
            name is "" or "always" or "any" or "unless-stopped" or "on-failure" or "none" || ComposeUnits.Flag(name) is not null;
        if (!isKnown || (count.Length > 0 && !isNumber))
        {
            var reason =
                $"'{Model.Clip.To(string.Join(':', fields).TrimEnd(':'), 64)}' is not a restart policy; "
                + "write \"no\", always, unless-stopped, on-failure or on-failure:3";
            service.Refuse(service.PositionOf(key), reason);
            service.AddNote(key, reason);
        }

        if (retries > MaxRetries)
        {
            service.AddNote(key, $"the service is restarted at most {MaxRetries} times in a row, not {retries} times");
        }

        return (name, retries > 0 ? (int)Math.Min(retries, MaxRetries) : null);
    }
}
