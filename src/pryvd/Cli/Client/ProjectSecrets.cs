using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pryv.V1;
using Pryvd.Model;
using Pryvd.Planning;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Client;

/// <summary>
/// The passwords and keys of a compose project, stored as secret variables of the component. A changed value is stored in a new
/// variable, so that older component versions still use the old value.
/// </summary>
/// <param name="Values">The secrets that are not stored in the cluster yet.</param>
internal sealed partial record ProjectSecrets(string Component, IReadOnlyDictionary<string, string> Values)
{
    public static readonly ProjectSecrets None = new("", new Dictionary<string, string>());

    /// <summary>The project that the secrets belong to; null if no compose file is applied.</summary>
    public AppliedProject? Project { get; init; }

    /// <summary>The lines that are printed in the change preview, one for each new secret.</summary>
    public IEnumerable<string> Lines => Values.Keys.Select(key => $"+ secret {key} of {Component}");

    /// <param name="import">Converts the project to a component.</param>
    public static async Task<(ImportedProject Project, ProjectSecrets Secrets)> ImportAsync(
        Call call,
        ComposeEnvironment environment,
        Func<ComposeEnvironment, ImportedProject> import
    )
    {
        var project = import(environment);
        if (project.Fault is not null)
        {
            return (project, None);
        }

        var known = await ExistingProject.LoadAsync(call, project.Name);
        project = import(known.AddTo(environment));
        return (
            project,
            new ProjectSecrets(
                project.Name,
                project.Secrets.Where(secret => !known.HasSecret(secret.Key, secret.Value)).ToDictionary(StringComparer.Ordinal)
            )
            {
                Project = new AppliedProject(project, known),
            }
        );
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

    /// <summary>
    /// Deletes secrets that have been replaced by a newer value, unless a retained component version still uses them.
    /// </summary>
    /// <returns>One line for each deleted secret.</returns>
    public async Task<IReadOnlyList<string>> DeleteUnusedAsync(Call call)
    {
        if (Component.Length == 0)
        {
            return [];
        }

        var named = (await ExistingProject.VersionsAsync(call, Component))
            .SelectMany(UnsetVariables.KeysOf)
            .SelectMany(item => item.Names)
            .ToHashSet(StringComparer.Ordinal);
        var present = named.Select(WithoutNumber).ToHashSet(StringComparer.Ordinal);
        var known = await Pages.All(call, new ListVarsRequest { Scope = ScopeOf(Component) });
        var unused = known
            .Vars.Where(item => item.Secret && !named.Contains(item.Key) && present.Contains(WithoutNumber(item.Key)))
            .Select(item => item.Key)
            .ToList();
        foreach (var key in unused)
        {
            await call.Write(
                (id, options) =>
                    call.Daemon.Vars.DeleteVarAsync(
                        new DeleteVarRequest
                        {
                            Scope = ScopeOf(Component),
                            Key = key,
                            RequestId = id,
                        },
                        options
                    )
            );
        }

        return unused.ConvertAll(key => $"- secret {key} of {Component}");
    }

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

    private static string ScopeOf(string component) => $"{VarScope.ForComponent(component)}";

    private static string WithoutNumber(string key) => Number().Replace(key, "");

    // Matches the numeric suffix that distinguishes successive values of a secret.
    [GeneratedRegex("_[0-9]+$", RegexOptions.CultureInvariant)]
    private static partial Regex Number();
}
