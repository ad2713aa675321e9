using Pryvd.Agent.Runner;
using Pryvd.Model.Components;

namespace Pryvd.Operations.Work;

/// <summary>
/// Runs a component's hooks in the source or target instance of a user transfer, and sets their environment variables.
/// </summary>
internal sealed class UserHooks(AgentContext context)
{
    private readonly HookRunner _runner = new(
        () => context.Session.Store.Read().State,
        () => context.Self,
        context.Secrets,
        context.Driver
    );

    /// <summary>Runs a hook to completion once no other hook is running for the same user.</summary>
    /// <param name="isWanted">Returns whether the hook still needs to run. Called once the per-user lock is held.</param>
    /// <returns>The hook's output.</returns>
    /// <exception cref="WorkException">The hook failed or is no longer needed, or the instance is not on this node.</exception>
    public async Task<string> RunAsync(UserMove move, InstanceId side, string hook, Func<bool> isWanted, CancellationToken cancel)
    {
        using var userLock = await context.UserLocks.EnterAsync(side, move.User, cancel);
        return isWanted()
            ? await RunLockedAsync(move, side, hook, cancel)
            : throw new WorkException($"the hook {hook} is no longer needed");
    }

    /// <summary>Runs a hook for a caller that already holds the user's lock.</summary>
    public async Task<string> RunLockedAsync(UserMove move, InstanceId side, string hook, CancellationToken cancel)
    {
        var outcome = await _runner.RunAsync(
            LocalAssignment(side),
            hook,
            Variables(move),
            readsOutput: hook is HookNames.Verify or HookNames.UserParts,
            cancel
        );
        return outcome.Error is { } error ? throw new WorkException(error) : outcome.Output;
    }

    /// <summary>
    /// Prepares a hook that exports or imports a user's data, with its output or input piped to another instance.
    /// </summary>
    public Task<BoundedCommand> PrepareAsync(UserMove move, InstanceId side, string hook, CancellationToken cancel) =>
        _runner.PrepareAsync(LocalAssignment(side), hook, Variables(move), cancel);

    private Assignment LocalAssignment(InstanceId side) =>
        context.Session.Store.Read().State.Running.Assignments.ServingOf(side) is { } assignment
        && assignment.Node == context.Self.Node
            ? assignment
            : throw new WorkException($"{side} is no longer on this node");

    private static Dictionary<string, string> Variables(UserMove move) =>
        new(StringComparer.Ordinal)
        {
            [InstanceVariables.User] = move.User,
            [InstanceVariables.Since] = move.Cursor,
            [InstanceVariables.Part] = move.Part,
        };
}
