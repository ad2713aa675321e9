using Pryvd.Agent.Runner;
using Pryvd.Model.Components;

namespace Pryvd.Operations.Work;

/// <summary>Runs the hooks on one side of a user transfer, with their environment variables.</summary>
internal sealed class UserHooks(AgentParts parts)
{
    private readonly HookRunner _runner = new(() => parts.Session.Store.Read().State, () => parts.Self, parts.Secrets, parts.Driver);

    /// <summary>Runs a hook to completion once no other hook is running for the same user.</summary>
    /// <param name="isWanted">Checked after the user's lock has been acquired.</param>
    /// <returns>The hook's output.</returns>
    /// <exception cref="WorkException">The hook failed or is no longer needed, or the instance is not on this node.</exception>
    public async Task<string> RunAsync(UserMove move, InstanceId side, string hook, Func<bool> isWanted, CancellationToken cancel)
    {
        using var turn = await parts.Turns.EnterAsync(side, move.User, cancel);
        return isWanted() ? await RunNowAsync(move, side, hook, cancel) : throw new WorkException($"the hook {hook} is no longer needed");
    }

    /// <summary>Runs a hook for a caller that already holds the user's lock.</summary>
    public async Task<string> RunNowAsync(UserMove move, InstanceId side, string hook, CancellationToken cancel)
    {
        var outcome = await _runner.RunAsync(Here(side), hook, Variables(move), readsOutput: hook == HookNames.Verify, cancel);
        return outcome.Problem is { } problem ? throw new WorkException(problem) : outcome.Output;
    }

    /// <summary>Prepares a hook whose input or output is piped to the other side.</summary>
    public Task<BoundedCommand> PrepareAsync(UserMove move, InstanceId side, string hook, CancellationToken cancel) => _runner.PrepareAsync(Here(side), hook, Variables(move), cancel);

    private Assignment Here(InstanceId side) => parts.Session.Store.Read().State.Running.Assignments.ServingOf(side) is { } held && held.Node == parts.Self.Node
        ? held
        : throw new WorkException($"{side} is no longer on this node");

    private static Dictionary<string, string> Variables(UserMove move) => new(StringComparer.Ordinal)
    {
        [InstanceVariables.User] = move.User,
        [InstanceVariables.Since] = move.Mark,
        [InstanceVariables.Part] = move.Part,
    };
}
