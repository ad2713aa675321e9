using System.Text.Json;
using System.Text.Json.Nodes;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using Pryvd.Planning;
using Pryvd.Rpc;
using Pryvd.Specs.Compose;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Api;

/// <summary>
/// Compares the variables of a compose project with the stored ones, and adds the difference to the command that applies it.
/// </summary>
internal sealed class ProjectWrites(NodeHost host, LeaderCalls leader)
{
    /// <summary>Returns the values of the variables by key, with secrets decrypted.</summary>
    public async Task<Dictionary<string, string>> ValuesAsync(
        IEnumerable<ExtraVar> variables,
        Actor actor,
        CancellationToken cancel
    )
    {
        var bySecrecy = variables.ToLookup(item => item.IsSecret);
        var opened = await new SecretDecryptor(host, leader).OpenAsync([.. bySecrecy[true]], actor, DateTime.MaxValue, cancel);
        return bySecrecy[true]
            .Zip(opened, (item, json) => (item.Name.Key, Json: json))
            .Concat(bySecrecy[false].Select(item => (item.Name.Key, item.Json)))
            .ToDictionary(item => item.Key, item => ExtraVar.Unquote(item.Json));
    }

    public async Task<CompareSecretsReply> CompareAsync(
        ClusterState state,
        CompareSecretsRequest request,
        Actor actor,
        CancellationToken cancel
    )
    {
        var secrets = state.Vars.InScope(VarScope.ForComponent(request.Component)).Where(item => item.IsSecret);
        var hashes = (await ValuesAsync(secrets, actor, cancel)).Select(item =>
            (item.Key, Hash: ReplacedSecrets.HashOf(item.Value))
        );
        return new CompareSecretsReply { Matches = { hashes.Where(item => request.Hashes.Contains(item.Hash)).ToDictionary() } };
    }

    /// <summary>
    /// Runs on the leader. Every change names the version that it was made from, so a concurrent change rejects the command.
    /// </summary>
    public async Task AddAsync(
        PutComponent command,
        ProjectChange project,
        IReadOnlyList<ComponentFile> files,
        Actor actor,
        CancellationToken cancel
    )
    {
        var write = command.Writes.FirstOrDefault(item => item.Name == project.Component)
            ?? throw Errors.Invalid($"The files do not define the project '{Clip.To(project.Component, Names.MaxName)}'.");
        var state = host.RequireStore().Read().State;
        var scope = VarScope.ForComponent(project.Component);
        var stored = state.Vars.InScope(scope).ToDictionary(item => item.Name.Key);
        var (record, unused) = RecordSecrets(state, write, project);
        record = record with { ImageVolumes = DefaultProtection.ImageVolumesOf(state, SpecJson.Read(write.SpecJson), files) };
        var changes = new SetVarsRequest
        {
            Scope = $"{scope}",
            Vars = { Changes(project, record.ToJson(), stored, await ValuesAsync(stored.Values, actor, cancel)) },
        };
        if (changes.Vars.Count > 0)
        {
            command.SetVars = new SetVars
            {
                Writes =
                {
                    VarRequests
                        .Writes(changes)
                        .Zip(changes.Vars, (plain, change) => change.Secret ? SealedWrites.Seal(host, plain) : plain),
                },
            };
        }

        if (unused.Count > 0)
        {
            command.DeleteVars = new DeleteVars
            {
                Deletes =
                {
                    unused.Select(key => new VarDelete
                    {
                        Scope = $"{scope}",
                        Key = key,
                        IfVersion = stored[key].Version,
                    }),
                },
            };
            if (!write.HasIfVersion)
            {
                write.IfVersion = state.Running.Components.GetValueOrDefault(write.Name)?.Version ?? 0;
            }
        }
    }

    /// <summary>Returns the project's new record, and the replaced secrets that can be deleted.</summary>
    public static (ProjectRecord Record, IReadOnlyList<string> Unused) RecordSecrets(
        ClusterState state,
        ComponentWrite write,
        ProjectChange project
    )
    {
        var record = ParseRecord(project.RecordJson);
        var added = project.Secrets.Keys.Union(record.Secrets ?? []).ToList();
        var history = state.Running.Versions.ForComponent(write.Name).Select(version => version.Spec);
        var scope = VarScope.ForComponent(project.Component);
        var earlier = (ProjectRecord.Find(state, write.Name)?.Secrets ?? ReplacedSecrets.FindEarlier(added, history))
            .Where(key => state.Vars.Find(new VarName(scope, key)) is { IsSecret: true })
            .ToList();

        // A rehearsal stores its secrets before any version uses them.
        var isRehearsing = state.Jobs.Values.Any(job => job.IsOpen && job.Kind == RehearsalJob.Kind.Name);
        var unused = isRehearsing ? [] : ReplacedSecrets.FindUnused(earlier.Except(added), SpecsInUse(state, write));
        unused = [.. unused.Take(Commands.Limits.WritesInCommand)];
        var secrets = earlier.Union(added).Except(unused).Order(StringComparer.Ordinal).ToList();
        return (record with { Secrets = secrets.Count > 0 ? secrets : null }, unused);
    }

    public static ProjectRecord ParseRecord(string json)
    {
        try
        {
            return ProjectRecord.Parse(json);
        }
        catch (JsonException damage)
        {
            throw Errors.Invalid($"The value of {ProjectVariables.RecordKey} is not the record of a project: {damage.Message}");
        }
    }

    private static IEnumerable<VarAssignment> Changes(
        ProjectChange project,
        string record,
        Dictionary<string, ExtraVar> stored,
        Dictionary<string, string> values
    )
    {
        foreach (var (key, value) in project.Secrets)
        {
            var current = stored.GetValueOrDefault(key);
            if (current is not null && values[key] != value)
            {
                throw Errors.Conflict(
                    $"The secret {key} of {project.Component} is already stored with another value, so nothing was changed. "
                        + "Apply the project again."
                );
            }

            if (current is not { IsSecret: true })
            {
                yield return new VarAssignment
                {
                    Key = key,
                    Json = JsonValue.Create(value).ToJsonString(),
                    Secret = true,
                    IfVersion = current?.Version ?? 0,
                };
            }
        }

        var storedRecord = stored.GetValueOrDefault(ProjectVariables.RecordKey);
        if (storedRecord?.Json != record)
        {
            yield return new VarAssignment
            {
                Key = ProjectVariables.RecordKey,
                Json = record,
                IfVersion = storedRecord?.Version ?? 0,
            };
        }
    }

    /// <summary>
    /// The specs that can read the project's secrets after the write: retained versions, running instances and clones.
    /// </summary>
    private static IEnumerable<ComponentSpec> SpecsInUse(ClusterState state, ComponentWrite write)
    {
        var running = state.Running;
        var history = running.Versions.ForComponent(write.Name);
        var isChanged = running.Components.GetValueOrDefault(write.Name)?.SpecJson != write.SpecJson;
        var retained = isChanged ? history.TakeLast((int)state.Settings.ComponentVersions - 1) : history;
        var current = running.Components.GetValueOrDefault(write.Name);
        var fallback = current is { Update.IsTrial: true } ? running.Versions.LastThatRan(current) : null;
        retained = retained.Concat(history.Where(version => version == fallback || version.Version == current?.Approved));
        var clones = running.Versions.All.Where(version => version.Spec.Cloned?.Of == write.Name);
        var instances = running.Assignments.All.Where(item => Project.NameOf(running, item.Instance.Component) == write.Name);
        return retained
            .Concat(clones)
            .Select(version => version.Spec)
            .Concat(instances.Select(item => item.Spec))
            .Append(SpecJson.Read(write.SpecJson));
    }
}
