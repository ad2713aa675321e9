using System.Text.Json.Nodes;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;
using Pryvd.Planning;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Client;

/// <summary>
/// The component created by an earlier import of the same compose project. A new import reuses its folder names and secret names.
/// </summary>
/// <param name="Vars">The variables in the component's scope, with the values that the project also has.</param>
/// <param name="Versions">The current version first, then the older versions available for rollback.</param>
internal sealed record ExistingProject(IReadOnlyList<Var> Vars, IReadOnlyList<ComponentSpec> Versions)
{
    public static readonly ExistingProject None = new([], []);

    public ProjectRecord Record =>
        Vars.FirstOrDefault(item => item.Key == AppliedProject.RecordKey) is { } stored
            ? AppliedProject.Read(stored)
            : ProjectRecord.None;

    /// <summary>The number of the last version, even if the project is deleted; 0 if there is none.</summary>
    public long Version { get; private init; }

    /// <summary>Known only if the record has a removal, which has no effect if its deletion failed.</summary>
    public bool IsDeleted { get; private init; }

    /// <summary>Where the project was last deployed from.</summary>
    public string Origin => $"{Record.Folder} on {Record.Machine}";

    private List<string> Services => [.. Versions.Take(1).SelectMany(spec => spec.ProcessSpecs).Select(part => part.Name)];

    public bool IsFromElsewhere(string machine, string folder) =>
        Record.Folder.Length > 0 && (Record.Machine, Record.Folder) != (machine, folder);

    /// <summary>Whether a local project only has the same name. Another checkout of this one shares a service with it.</summary>
    public bool IsOtherProject(string machine, string folder, IEnumerable<string> services) =>
        !IsDeleted
        && (Record.Machine, Record.Folder) != (machine, folder)
        && Services is [_, ..] deployed
        && !deployed.Intersect(services).Any();

    /// <summary>Describes this project to the user of another one with its name.</summary>
    public string Describe(string name) =>
        $"{name} is another project, with the services {Lines.Names(Services)}"
        + (Record.Folder.Length > 0 ? $", and was last applied from {Origin}" : "");

    /// <summary>Loads the project without the values of its secrets.</summary>
    public static async Task<ExistingProject> LoadAsync(Call call, string component)
    {
        var (vars, versions) = (await VarsAsync(call, component, reveal: false), await VersionsAsync(call, component));
        var project = new ExistingProject(vars, [.. versions.Select(item => item.Spec)])
        {
            Version = versions.FirstOrDefault().Number,
        };
        return project with
        {
            IsDeleted = project.Record.Removal is not null && await new ProjectServices(call, component).FindAsync() is null,
        };
    }

    /// <summary>Returns the project with the values of those secrets that the imported project has too.</summary>
    public async Task<ExistingProject> CompareSecretsAsync(Call call, ImportedProject imported)
    {
        if (!Vars.Any(item => item.Secret))
        {
            return this;
        }

        var component = call.Qualify(imported.Name);
        var values = imported.Secrets.Values.Distinct().ToDictionary(ReplacedSecrets.HashOf);
        var request = new CompareSecretsRequest { Component = component, Hashes = { values.Keys } };
        try
        {
            var reply = await call.Read(options => call.Daemon.Components.CompareSecretsAsync(request, options));
            foreach (var secret in Vars.Where(item => item.Secret))
            {
                // A secret with another value only occupies its key. No variable can contain the null character.
                var value = reply.Matches.TryGetValue(secret.Key, out var hash) ? values[hash] : "\0";
                secret.Json = JsonValue.Create(value).ToJsonString();
            }

            return this;
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.PermissionDenied)
        {
            // A caller who may only read can still plan.
            return this with { Vars = await VarsAsync(call, component, reveal: true) };
        }
    }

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
                var existing = await LoadAsync(call, call.Qualify(project.Name));
                return await existing.CompareSecretsAsync(call, project);
            }
        }
        catch (Exception failure) when (failure is CliException or RpcException && !call.Stop.IsCancellationRequested) { }

        // In an old deployment, a data folder is named after the last segment of its source path.
        if (
            project.Folders.FirstOrDefault(folder => folder.IsPath && Path.GetFileName(folder.Source) != folder.Home) is
            { } folder
        )
        {
            Report.Note(
                call.Terminal,
                $"no cluster was contacted. If {project.Name} already runs in a cluster, compare folder names such as "
                    + $"{folder.Home} with '{Suggestion.Show.For(project.Name)} -o json' before you apply this file. A folder "
                    + "with a different name starts empty."
            );
        }

        return None;
    }

    private static async Task<IReadOnlyList<(long Number, ComponentSpec Spec)>> VersionsAsync(Call call, string component)
    {
        try
        {
            return
            [
                .. (await Client.Versions.Read(call, component, new ReadMode())).Versions.Select(version =>
                    (version.Version, SpecJson.Read(version.SpecJson).WithAllParts())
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
            StoredVariables = Vars.ToDictionary(
                item => item.Key,
                item => item.Json.Length == 0 ? "" : JsonText.Bare(item.Json),
                StringComparer.Ordinal
            ),
            Versions = Versions,
            Record = Record.AfterRollback(Versions.FirstOrDefault()).AfterRemoval(IsDeleted ? Version : 0),
        };

    /// <summary>Returns whether the cluster already stores this value as a secret.</summary>
    public bool HasSecret(string key, string value) =>
        Vars.Any(item => item.Key == key && item.Secret && JsonText.Bare(item.Json) == value);

    /// <summary>
    /// Returns the component's variables. Returns an empty list if the caller may not read secrets; such a
    /// caller cannot apply changes either.
    /// </summary>
    private static async Task<IReadOnlyList<Var>> VarsAsync(Call call, string component, bool reveal)
    {
        try
        {
            return (
                await Pages.All(call, new ListVarsRequest { Scope = $"{VarScope.ForComponent(component)}", Reveal = reveal })
            ).Vars;
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.PermissionDenied)
        {
            return [];
        }
    }
}
