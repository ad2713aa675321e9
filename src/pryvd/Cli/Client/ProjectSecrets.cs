using System.Text.Json.Nodes;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Folders;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Namespaces;
using Pryvd.Planning;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Client;

/// <summary>
/// The passwords and keys of a compose project, stored as secret variables of the component. A changed value is stored in a new
/// variable, so that older component versions still use the old value.
/// </summary>
/// <param name="Values">The secrets that are not stored in the cluster yet.</param>
internal sealed record ProjectSecrets(string Component, IReadOnlyDictionary<string, string> Values)
{
    /// <summary>Larger secrets might not fit into one command with the component.</summary>
    private const int MaxInlineCharacters = 256 << 10;

    public static readonly ProjectSecrets None = new("", new Dictionary<string, string>());

    /// <summary>The project that the secrets belong to; null if no compose file is applied.</summary>
    public AppliedProject? Project { get; init; }

    /// <summary>The lines that are printed in the change preview, one for each new password or key.</summary>
    public IEnumerable<string> Lines => LinesFor('+', Values.Keys);

    /// <summary>The values that are only sealed share one line, because the changes of the services already name them.</summary>
    public IEnumerable<string> LinesFor(char sign, IEnumerable<string> keys)
    {
        var (bySealing, project) = (keys.ToLookup(SealedKeys.Includes), NamespaceName.Local(Component));
        var lines = bySealing[false].Select(key => $"{sign} secret {key} of {project}");
        var count = bySealing[true].Count();
        return count == 0 ? lines : lines.Append($"{sign} {count} sealed {(count == 1 ? "value" : "values")} of {project}");
    }

    /// <summary>
    /// Converts a project for a deploy. The first result tells what to ask the cluster: which secrets it has under which keys, and
    /// how the folders differ from their live data. Those answers decide on keys and mounts, so they need a second conversion.
    /// </summary>
    /// <param name="import">Converts the project to a component, or throws.</param>
    public static async Task<ProjectSecrets> ImportAsync(
        Call call,
        string component,
        ComposeEnvironment environment,
        ConflictChoice? choice,
        Func<ComposeEnvironment, ImportedProject> import
    )
    {
        var known = await ExistingProject.LoadAsync(call, component);
        var project = import(known.AddTo(environment) with { CanIsolate = true });
        known = await known.CompareSecretsAsync(call, project);
        var folders = choice is null
            ? FolderSync.None
            : await FolderSync.CompareAsync(call, new AppliedProject(project, known), environment, choice);
        environment = known.AddTo(environment) with
        {
            CanIsolate = true,
            ClusterKeys = await FindInClusterAsync(call, project.Unset),
            HasProxy = project.PublishesRoutedPort && await HasProxyAsync(call),
            OtherProjects = choice is null ? [] : await OtherProjects.FindAsync(call, project),
            Outgoing = folders.Contents,
        };
        if (
            known.Vars.Any(item => item.Secret)
            || environment is not { ClusterKeys.Count: 0, HasProxy: false, OtherProjects.Count: 0, Outgoing.Count: 0 }
        )
        {
            project = import(environment);
        }

        var added = project
            .Secrets.Where(secret => !known.HasSecret(secret.Key, secret.Value))
            .ToDictionary(StringComparer.Ordinal);
        var applied = new AppliedProject(project, known)
        {
            Folders = folders,
            PulledFiles = choice is null ? [] : await PulledFiles.FindAsync(call, project, folders),
            SharedSecrets = await FindInProductionAsync(call, project.Name, added),
        };
        return new ProjectSecrets(component, added) { Project = applied };
    }

    /// <summary>
    /// Returns the variables to commit with the component, or null without a project. Secrets that are not returned are
    /// stored now, which does not affect the running version, because their keys are new.
    /// </summary>
    public async Task<ProjectChange?> PrepareAsync(Call call)
    {
        var change = Project is not null
            ? new ProjectChange
            {
                Component = Component,
                RecordJson = (Project.Imported.Record with { Secrets = [.. Project.Imported.Secrets.Keys] }).ToJson(),
            }
            : null;
        if (
            change is not null
            && Project!.Imported.Secrets.Count < Commands.Limits.WritesInCommand
            && Project.Imported.Secrets.Values.Sum(value => value.Length) <= MaxInlineCharacters
        )
        {
            change.Secrets.Add(Project.Imported.Secrets.ToDictionary());
        }
        else
        {
            await UploadAsync(call);
        }

        return change;
    }

    public async Task UploadAsync(Call call) =>
        await new VarBatchWriter(call).RunAsync([
            .. Values.Select(item => new VarAssignment
            {
                Scope = ScopeOf(Component),
                Key = item.Key,
                Json = JsonValue.Create(item.Value).ToJsonString(),
                Secret = true,
            }),
        ]);

    /// <summary>Removes "variable not set" warnings from the preview for secrets that are about to be uploaded.</summary>
    public PlanComponentsReply RemoveResolvedWaits(PlanComponentsReply plan)
    {
        foreach (
            var wait in plan
                .Waits.Where(wait =>
                    wait.Instance.StartsWith($"{Component}/", StringComparison.Ordinal) && wait.UnsetVariables.Count > 0
                )
                .ToList()
        )
        {
            if (wait.UnsetVariables.All(Values.ContainsKey))
            {
                plan.Waits.Remove(wait);
            }
        }

        return plan;
    }

    /// <summary>Stores the record of a project without deploying it.</summary>
    public static Task SaveRecordAsync(Call call, string component, ExistingProject existing, ProjectRecord record) =>
        new VarBatchWriter(call).RunAsync([
            new VarAssignment
            {
                Scope = ScopeOf(component),
                Key = ProjectRecord.Key,
                Json = record.ToJson(),
                IfVersion = existing.Vars.FirstOrDefault(item => item.Key == ProjectRecord.Key)?.Version ?? 0,
            },
        ]);

    /// <summary>Returns the names of the possible keys that the project of this name in the default namespace has too.</summary>
    private static async Task<List<string>> FindInProductionAsync(Call call, string project, Dictionary<string, string> secrets)
    {
        var hashes = secrets
            .Where(secret => SealedKeys.MayGrantAccess(secret.Key, secret.Value))
            .ToDictionary(secret => secret.Key, secret => ReplacedSecrets.HashOf(secret.Value));

        // A credential for another namespace must not be able to test guesses of production's passwords.
        if (!call.IsOutsideDefaultNamespace || hashes.Count == 0 || call.Daemon.Grant is { Namespace: not "" })
        {
            return [];
        }

        try
        {
            var request = new CompareSecretsRequest { Component = project, Hashes = { hashes.Values } };
            var reply = await call.Read(options => call.Daemon.Components.CompareSecretsAsync(request, options));
            var equal = hashes.Where(secret => reply.Matches.Values.Contains(secret.Value));
            return [.. equal.Select(secret => SealedKeys.VariableOf(secret.Key)).Distinct()];
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.PermissionDenied)
        {
            Report.Note(call.Terminal, $"the secrets were not compared with those of production: {failure.Status.Detail}");
            return [];
        }
    }

    /// <summary>Returns the names that are variables of the cluster, which only the default namespace can read.</summary>
    private static async Task<List<string>> FindInClusterAsync(Call call, IEnumerable<string> names)
    {
        var found = new List<string>();
        foreach (var name in call.IsOutsideDefaultNamespace ? [] : names)
        {
            try
            {
                var request = new GetVarRequest
                {
                    Key = name,
                    Scope = $"{VarScope.Cluster}",
                    Mode = new ReadMode { Stale = true },
                };
                await call.Once(options => call.Daemon.Vars.GetVarAsync(request, options));
                found.Add(name);
            }
            catch (RpcException) when (!call.Stop.IsCancellationRequested)
            {
                // The variable does not exist, or the caller may not know. This decides only the wording of a note.
            }
        }

        return found;
    }

    private static async Task<bool> HasProxyAsync(Call call)
    {
        var found = await Task.WhenAll(FrontDoorFile.Components.Select(name => new ProjectServices(call, name).FindAsync()));
        return Array.TrueForAll(found, component => component is not null);
    }

    private static string ScopeOf(string component) => $"{VarScope.ForComponent(component)}";
}
