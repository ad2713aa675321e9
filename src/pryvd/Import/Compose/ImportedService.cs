namespace Pryvd.Specs.Compose;

/// <summary>The settings of a service that guide a deploy, and that its component does not store.</summary>
internal sealed record ImportedService(string Name, string Image, PullPolicy Pull)
{
    public bool HasBuild { get; private init; }

    /// <summary>Whether the file asks for no container. The service is deployed, and stopped.</summary>
    public bool IsScaledToZero { get; private init; }

    /// <summary>Whether the service is meant to keep running, even if its restart policy lets it exit.</summary>
    public bool IsServer { get; private init; }

    /// <summary>Whether clients connect to the service, so that its exit is a failure with any exit code.</summary>
    public bool HasPorts { get; private init; }

    /// <inheritdoc cref="ServiceHealth.TimeToFail"/>
    public TimeSpan? TimeToFail { get; private init; }

    /// <param name="isRequested">Whether the command line asks for a pull.</param>
    public bool IsPulled(bool isRequested) => Pull == PullPolicy.Always || (isRequested && Pull == PullPolicy.Missing);

    public static ImportedService From(string project, Service service, ServiceGraph graph) =>
        new(service.Name, service.Keys.Text("image") ?? $"{project}-{service.Name}", PullPolicyOf(service.Keys))
        {
            HasBuild = service.Keys.Peek("build") is not null,
            IsScaledToZero = ServicePart.IsScaledToZero(service.Keys),
            TimeToFail = ServiceHealth.TimeToFail(service.Keys.Child("healthcheck")),
            IsServer = graph.IsServer(service),
            HasPorts = service.Ports.Count > 0 && !graph.IsAwaited(service),
        };

    private static PullPolicy PullPolicyOf(ComposeSection service)
    {
        switch (service.Text("pull_policy"))
        {
            case null or "missing" or "if_not_present":
                return PullPolicy.Missing;
            case "always":
                return PullPolicy.Always;
            case "never":
                return PullPolicy.Never;
            case "build":
                return PullPolicy.Build;
            default:
                service.AddNote("pull_policy", "pryvd does not pull at intervals; write 'always', or deploy with --pull");
                return PullPolicy.Missing;
        }
    }
}

internal enum PullPolicy
{
    Missing,
    Always,
    Never,
    Build,
}
