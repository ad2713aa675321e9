using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Model.Postgres;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Runs the 'anonymize' hook on data from another namespace. The marker file records that the hook is due, so that fact moves with
/// the data, and survives a crash, a failover and a restore.
/// </summary>
internal sealed class DataAnonymizer(AgentPaths paths, HookRunner hooks)
{
    /// <exception cref="IOException">The marker file cannot be read.</exception>
    public bool IsDue(Assignment program) =>
        CopiedData.IsAnonymizedBy(program.Spec)
        && program.Role != InstanceRole.Follower
        && HomeMarker.Read(paths.Home(program.Instance.Parent)) is { AwaitsAnonymizing: true };

    /// <returns>An error, or null if the hook is no longer due.</returns>
    public async Task<string?> RunAsync(Assignment program, CancellationToken cancel)
    {
        try
        {
            if (!IsDue(program))
            {
                return null;
            }

            // The followers are stopped until the primary is healthy.
            var variables = (program.Parent ?? program).Spec.IsSynchronous
                ? new Dictionary<string, string> { [PostgresReplicas.LocalCommits.Name] = PostgresReplicas.LocalCommits.Value }
                : HookRunner.NoVariables;
            var outcome = await hooks.RunAsync(program, HookNames.Anonymize, variables, readsOutput: false, cancel);
            var home = paths.Home(program.Instance.Parent);
            if (outcome.Error is null && HomeMarker.Read(home) is { } marker)
            {
                // A power failure must not keep the marker and lose the hook's changes.
                DurableFile.FlushAll(home);
                (marker with { AwaitsAnonymizing = false }).Write(home);
            }

            return outcome.Error;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return failure.Message;
        }
    }
}
