using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Projects;

namespace Pryvd.Operations;

/// <summary>
/// The services with <c>auto_update</c> that get their newer images in one deploy: a project's replicated databases, or its other
/// services. Those often need matching versions.
/// </summary>
internal sealed record ImageGroup(string Project, bool IsDatabases)
{
    private const string DatabasesSuffix = "/databases";

    public static IEnumerable<ImageGroup> All(ClusterState state) =>
        from component in state.Running.Components.Values
        where component.Spec.Kind == MemberKind.Main
        from isDatabases in (bool[])[true, false]
        let found = new ImageGroup(component.Name, isDatabases)
        where found.ServicesIn(state).Count > 0
        select found;

    public static ImageGroup Parse(string text) =>
        new(text.Split('/')[0], text.EndsWith(DatabasesSuffix, StringComparison.Ordinal));

    public string Format() => IsDatabases ? Project + DatabasesSuffix : Project;

    /// <summary>Returns no services once the project is stopped or deleted.</summary>
    public IReadOnlyList<ProcessSpec> ServicesIn(ClusterState state) =>
        state.Running.Components.GetValueOrDefault(Project) is { Deleting: false, Stopped: false, Spec.Cloned: null } project
            ?
            [
                .. project
                    .Spec.WithAllParts()
                    .ProcessSpecs.Where(service =>
                        service is { UpdatesAutomatically: true, Image: { } image }
                        && RegistryImages.HasTag(Project, service.Name, image.Name)
                        && project.Spec.HasDatabase(service.Name) == IsDatabases
                        && !project.StoppedParts.Contains(service.Name)
                    ),
            ]
            : [];

    public string NameOf(ProcessSpec service) => service is PartSpec ? $"{Project}/{service.Name}" : Project;

    /// <summary>Returns the services that do not run the pulled image of their name.</summary>
    public IReadOnlyList<ProcessSpec> FindOutdated(ClusterState state, IReadOnlyList<PulledImage> pulled) =>
        [
            .. ServicesIn(state)
                .Where(service => pulled.Any(image => image.Name == service.Image!.Name && image.Id != service.Image.Id)),
        ];

    /// <summary>Returns why a failure of the new images could not be undone, or null.</summary>
    public string? FindObstacle(ClusterState state)
    {
        var project = state.Running.Components[Project];
        if (IsDatabases)
        {
            return null;
        }

        if (project.Spec.EffectiveUpdatePolicy is { Rollback: false } or { Canaries: > 0, Verify: null })
        {
            return "its update policy needs a person for a promotion or a rollback";
        }

        if (!HasData(project.Spec))
        {
            return null;
        }

        if (project.Spec.HasDatabases || !Standbys.AreSupported(project.Spec))
        {
            return "the project has data, which cannot be rolled back together with replicas";
        }

        return state.Running.Assignments.ForComponent(Project).Any(assignment => assignment.Standby is null)
            ? "the project has data, which only a standby can roll back"
            : null;
    }

    /// <summary>Returns null if no service is outdated, or if the cluster would reject the new version.</summary>
    public JobDeploy? CreateDeploy(ClusterState state, IReadOnlyList<PulledImage> pulled)
    {
        var outdated = FindOutdated(state, pulled);
        if (outdated.Count == 0 || FindObstacle(state) is not null)
        {
            return null;
        }

        var project = state.Running.Components[Project];
        var whole = project.Spec.WithAllParts();
        var updated = whole.Parts.Count == 0 ? WithImage(whole) : whole with { Parts = [.. whole.Parts.Select(WithImage)] };
        var spec = SeparateParts.Split(state.Running, updated);
        var rollsBackData = !IsDatabases && HasData(project.Spec);
        return SpecRules.Validate(spec).Count == 0 && ComponentCommands.FindObstacle(state, spec) is null
            ? new JobDeploy(spec, project.Version, rollsBackData)
            : null;

        T WithImage<T>(T service)
            where T : ProcessSpec
        {
            if (!outdated.Any(other => other.Name == service.Name))
            {
                return service;
            }

            var image = pulled.First(item => item.Name == service.Image!.Name);
            return service with
            {
                Image = service.Image! with { Id = image.Id },
                Artifact = service.Artifact! with { Sha256 = image.Sha256, Size = image.Size },
            };
        }
    }

    /// <summary>
    /// Any service may migrate the data of another one, so all services count. A container that is a component of its own always
    /// has its data folder mounted.
    /// </summary>
    private static bool HasData(ComponentSpec project) =>
        project.HasDatabases || (project.KeepsData && (project.Parts.Count == 0 || DataSet.HasFiles(project)));
}
