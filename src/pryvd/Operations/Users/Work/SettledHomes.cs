using Microsoft.Extensions.Logging;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Operations.Work;

/// <summary>
/// Records in the home of each running instance which users have been removed, so that every copy of a home shows which users it
/// may contain. A node that was down during a removal may learn of it only after the instance has started again, and then deletes
/// the data here.
/// </summary>
internal sealed class SettledHomes(AgentParts parts)
{
    private static readonly TimeSpan Pace = TimeSpan.FromSeconds(5);

    private readonly FormerUsers _former = FormerUsers.Of(parts);
    private readonly Dictionary<InstanceId, string> _problems = [];

    /// <summary>Each instance's user count when it was last recorded in its home.</summary>
    private readonly Dictionary<InstanceId, long> _people = [];

    /// <summary>
    /// The users and running instances at the last time when there was nothing to do. There is no new work until they change.
    /// </summary>
    private object? _seen;

    public PeriodicTask Periodic => new("the tracking of removed users", Pace, RunOnceAsync) { DelaysFirstRun = true };

    private async Task RunOnceAsync(CancellationToken cancel)
    {
        var state = parts.Session.Store.Read().State;
        object now = (state.UserCounts, state.UserReplicas, state.Running);
        if (!now.Equals(_seen))
        {
            _seen = await LookAsync(state, cancel) ? now : null;
        }
    }

    /// <returns>Whether everything has been recorded.</returns>
    private async Task<bool> LookAsync(ClusterState state, CancellationToken cancel)
    {
        var isDone = true;
        foreach (var held in state.Running.Assignments.On(parts.Self.Node).Where(held => held.Spec.KeepsData && state.Running.IsServing(held)))
        {
            var problem = IsLed(state, held) ? await TryAsync(held, state.UserCounts.GetValueOrDefault(held.Instance.First), cancel) : null;
            isDone &= problem is "";
            if (problem is { Length: > 0 } && _problems.GetValueOrDefault(held.Instance) != problem)
            {
                parts.Session.Parts.Logger.LogWarning("The data of {Instance} may still contain removed users: {Problem}", held.Instance, problem);
            }

            _problems[held.Instance] = problem ?? "";
        }

        return isDone;
    }

    /// <summary>A follower has the same users as its primary, and a serving primary contains no removed users.</summary>
    private static bool IsLed(ClusterState state, Assignment held) => held.Role != InstanceRole.Follower
        || (state.Running.Assignments.PrimaryOf(held.Instance) is { } primary && state.Nodes.Find(primary.Node) is { } node && RouteTable.IsServing(state, primary, node));

    /// <returns>An error message, an empty string if everything is settled, or null while the work is in progress.</returns>
    private async Task<string?> TryAsync(Assignment held, long people, CancellationToken cancel)
    {
        try
        {
            var said = await _former.LookAsync(held, people != _people.GetValueOrDefault(held.Instance), parts.HoldBack, cancel);
            _people[held.Instance] = people;
            return said;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return failure.Message;
        }
    }
}
