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

    /// <summary>
    /// Returns why the new images must not be tried while no operator watches, or null. If they fail, the data must return with the
    /// code, or the new version must stay on the data that it has touched.
    /// </summary>
    public string? FindObstacle(ClusterState state, IReadOnlyList<PulledImage> pulled)
    {
        var project = state.Running.Components[Project].Spec;
        if (IsDatabases)
        {
            return null;
        }

        if (project.EffectiveUpdatePolicy is { Rollback: false } or { Canaries: > 0, Verify: null })
        {
            return "its update policy needs a person for a promotion or a rollback";
        }

        if (!HasData(project) || CanRollBackData(state, project))
        {
            return null;
        }

        var cause = project.HasDatabases || !Standbys.AreSupported(project) ? "together with replicas" : "without a standby";
        if (
            project.KeepsData
            && FindOutdated(state, pulled).Any(service => service is not PartSpec || DataSet.WritesFiles(service))
        )
        {
            return $"its data cannot be rolled back {cause}";
        }

        var remedy = Upgrades.IsComposeProject(state, Project)
            ? ". If old versions can read new data, set 'update: { rollback: true }'"
            : "";
        return project.EffectiveUpdatePolicy.AllowsOldCode || Upgrades.IsProvenHarmless(state, WithImages(state, pulled), project)
            ? null
            : $"the project's data cannot be rolled back {cause}{remedy}";
    }

    /// <summary>Returns null if no service is outdated, or if the cluster would reject the new version.</summary>
    public JobDeploy? CreateDeploy(ClusterState state, IReadOnlyList<PulledImage> pulled)
    {
        if (FindOutdated(state, pulled).Count == 0 || FindObstacle(state, pulled) is not null)
        {
            return null;
        }

        var (project, spec) = (state.Running.Components[Project], WithImages(state, pulled));
        var rollsBackData = !IsDatabases && HasData(project.Spec) && CanRollBackData(state, project.Spec);
        return SpecRules.Validate(spec).Count == 0 && ComponentCommands.FindObstacle(state, spec) is null
            ? new JobDeploy(spec, project.Version, rollsBackData)
            : null;
    }

    private static bool CanRollBackData(ClusterState state, ComponentSpec project) =>
        !project.HasDatabases
        && Standbys.AreSupported(project)
        && state.Running.Assignments.ForComponent(project.Name).All(assignment => assignment.Standby is not null);

    private ComponentSpec WithImages(ClusterState state, IReadOnlyList<PulledImage> pulled)
    {
        var (outdated, whole) = (FindOutdated(state, pulled), state.Running.Components[Project].Spec.WithAllParts());
        var updated = whole.Parts.Count == 0 ? WithImage(whole) : whole with { Parts = [.. whole.Parts.Select(WithImage)] };
        return SeparateParts.Split(state.Running, updated);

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
