namespace Pryvd.Model;

/// <summary>
/// A Docker or Podman Compose project that was migrated into the cluster, but whose original containers have started running
/// again.
/// </summary>
public sealed record ReturnedProject(string Name, bool IsPodman)
{
    /// <summary>A command that stops the project's containers, whichever compose implementation created them.</summary>
    public string Command => $"{Engine} stop $({Engine} ps -q --filter label=com.docker.compose.project={Name})";

    public NodeWarning Warning =>
        new(IsPodman ? NodeWarningKind.PodmanProjectRestarted : NodeWarningKind.DockerProjectRestarted, Name);

    private string Engine => IsPodman ? "podman" : "docker";

    public static IEnumerable<ReturnedProject> On(Node node) =>
        node
            .Warnings.Where(warning =>
                warning.Kind is NodeWarningKind.DockerProjectRestarted or NodeWarningKind.PodmanProjectRestarted
            )
            .Select(warning => new ReturnedProject(warning.Subject, warning.Kind == NodeWarningKind.PodmanProjectRestarted));
}
