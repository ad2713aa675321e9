using Microsoft.Extensions.Logging;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Operations.Work;

/// <summary>
/// Notes in the homes of instances that run who has left them, so that each copy of a home knows whom it may have. A node that was away while somebody was removed
/// may hear of it only when the instance runs again: then it deletes the data now.
/// </summary>
internal sealed class SettledHomes(AgentParts parts)
{
    private static readonly TimeSpan Pace = TimeSpan.FromSeconds(5);

    private readonly FormerUsers _former = FormerUsers.Of(parts);
    private readonly Dictionary<InstanceId, string> _problems = [];

    /// <summary>How many people each instance had when that was noted in its home.</summary>
    private readonly Dictionary<InstanceId, long> _people = [];

    /// <summary>Who lives where, and what runs, when nothing was left to do; without a change there still is not.</summary>
    private object? _seen;

    public PeriodicTask Periodic => new("the tracking of removed users", Pace, RunOnceAsync) { DelaysFirstRun = true };

    private async Task RunOnceAsync(CancellationToken cancel)
    {
        var state = parts.Session.Store.Read().State;
        object now = (state.UserCounts, state.UserReplicas, state.Running);
        if (!now.Equals(_seen))
        {
            _seen = await LookAsync(state, cancel).ConfigureAwait(false) ? now : null;
        }
    }

    /// <returns>Whether all that there is to note is noted.</returns>
    private async Task<bool> LookAsync(ClusterState state, CancellationToken cancel)
    {
        var isDone = true;
        foreach (var held in state.Running.Assignments.On(parts.Self.Node).Where(held => held.Spec.KeepsData && state.Running.IsServing(held)))
        {
            var problem = IsLed(state, held) ? await TryAsync(held, state.UserCounts.GetValueOrDefault(held.Instance.First), cancel).ConfigureAwait(false) : null;
            isDone &= problem is "";
            if (problem is { Length: > 0 } && _problems.GetValueOrDefault(held.Instance) != problem)
            {
                parts.Session.Parts.Logger.LogWarning("People who have left {Instance} may be in its data: {Problem}", held.Instance, problem);
            }

            _problems[held.Instance] = problem ?? "";
        }

        return isDone;
    }

    /// <summary>A copy that follows has the people whom its primary has, and that one is free of others while it serves.</summary>
    private static bool IsLed(ClusterState state, Assignment held) => held.Role != InstanceRole.Follower
        || (state.Running.Assignments.PrimaryOf(held.Instance) is { } primary && state.Nodes.Find(primary.Node) is { } node && RouteTable.IsServing(state, primary, node));

    /// <returns>What went wrong; empty when all is settled, and null while that takes time.</returns>
    private async Task<string?> TryAsync(Assignment held, long people, CancellationToken cancel)
    {
        try
        {
            var said = await _former.LookAsync(held, people != _people.GetValueOrDefault(held.Instance), parts.HoldBack, cancel).ConfigureAwait(false);
            _people[held.Instance] = people;
            return said;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return failure.Message;
        }
    }
}
