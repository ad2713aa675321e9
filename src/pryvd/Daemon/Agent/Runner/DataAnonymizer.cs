using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Postgres;
using Pryvd.Model.Projects;
using Pryvd.Rpc;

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

    /// <summary>Keeps users out of a data folder or a copy on which the hook has not succeeded.</summary>
    /// <exception cref="Grpc.Core.RpcException">The folder still has the original's personal data.</exception>
    public static void RequireDone(ClusterState state, InstanceId instance, string folder)
    {
        if (IsExpected(state, instance) && HomeMarker.TryRead(folder) is { AwaitsAnonymizing: true })
        {
            throw NotDone(state, instance);
        }
    }

    public static bool IsExpected(ClusterState state, InstanceId instance) =>
        state.Running.Components.GetValueOrDefault(instance.Component) is { } component
        && CopiedData.IsAnonymizedBy(component.Spec);

    public static Grpc.Core.RpcException NotDone(ClusterState state, InstanceId instance) =>
        Errors.Conflict(
            $"This data of {instance.Parent} cannot be read, because the '{HookNames.Anonymize}' hook has not succeeded on it. "
                + $"The hook runs on the current data when the project starts; 'pryvd ps {Project.NameOf(state.Running, instance.Component)}' shows its state."
        );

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
