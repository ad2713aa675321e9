using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Client;

/// <summary>
/// The component created by an earlier import of the same compose project. A new import reuses its folder names and secret names.
/// </summary>
/// <param name="Vars">The variables in the component's scope, with their values.</param>
/// <param name="Versions">The current version first, then the older versions available for rollback.</param>
internal sealed record ExistingProject(IReadOnlyList<Var> Vars, IReadOnlyList<ComponentSpec> Versions)
{
    public static readonly ExistingProject None = new([], []);

    public ProjectRecord Record =>
        Vars.FirstOrDefault(item => item.Key == AppliedProject.RecordKey) is { } stored
            ? AppliedProject.Read(stored)
            : ProjectRecord.None;

    /// <param name="component">Name of the project.</param>
    public static async Task<ExistingProject> LoadAsync(Call call, string component) =>
        new(await VarsAsync(call, component), await VersionsAsync(call, component));

    /// <summary>
    /// Loads what the cluster stores about this compose project. If no cluster is reachable, returns <see cref="None"/> and warns
    /// if the cluster might use different folder names.
    /// </summary>
    public static async Task<ExistingProject> IfReachableAsync(Call call, ImportedProject project)
    {
        try
        {
            if (
                await call.Once(options => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options)) is
                { State: "running" }
            )
            {
                return await LoadAsync(call, project.Name);
            }
        }
        catch (Exception failure) when (failure is CliException or RpcException && !call.Stop.IsCancellationRequested) { }

        // Before version 0.4, a data folder was named after the last segment of its source path.
        if (
            project.Folders.FirstOrDefault(folder => folder.IsPath && Path.GetFileName(folder.Source) != folder.Home) is
            { } folder
        )
        {
            Report.Note(
                call.Terminal,
                $"no cluster was contacted. If {project.Name} already runs in a cluster, compare folder names such as "
                    + $"{folder.Home} with 'pryvd component show {project.Name} -o json' before you apply this file. A folder "
                    + "with a different name starts empty."
            );
        }

        return None;
    }

    public static async Task<IReadOnlyList<ComponentSpec>> VersionsAsync(Call call, string component)
    {
        try
        {
            return
            [
                .. (await Client.Versions.Read(call, component, new ReadMode())).Versions.Select(version =>
                    SpecJson.Read(version.SpecJson)
                ),
            ];
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.NotFound)
        {
            return [];
        }
    }

    public ComposeEnvironment AddTo(ComposeEnvironment environment) =>
        environment with
        {
            StoredVariables = Vars.ToDictionary(item => item.Key, item => JsonText.Bare(item.Json), StringComparer.Ordinal),
            Versions = Versions,
            Record = Record,
        };

    /// <summary>Returns whether the cluster already stores this value as a secret.</summary>
    public bool HasSecret(string key, string value) =>
        Vars.Any(item => item.Key == key && item.Secret && JsonText.Bare(item.Json) == value);

    /// <summary>
    /// Returns the component's variables with secrets revealed. Returns an empty list if the caller may not read secrets; such a
    /// caller cannot apply changes either.
    /// </summary>
    private static async Task<IReadOnlyList<Var>> VarsAsync(Call call, string component)
    {
        try
        {
            return (
                await Pages.All(call, new ListVarsRequest { Scope = $"{VarScope.ForComponent(component)}", Reveal = true })
            ).Vars;
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.PermissionDenied)
        {
            return [];
        }
    }
}
