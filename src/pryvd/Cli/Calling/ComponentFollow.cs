using Grpc.Core;
using Pryv.V1;
using Pryvd.Hosting;

namespace Pryvd.Cli.Calling;

/// <summary>Watches the state of components, across daemon restarts, until a condition holds.</summary>
/// <param name="names">The components to watch, or empty for all.</param>
internal sealed class ComponentFollow(Call call, params IReadOnlyCollection<string> names)
{
    /// <summary>The condition is also checked periodically, because it may depend on time.</summary>
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(500);

    /// <summary>Stop retrying if the daemon has sent no state by this deadline.</summary>
    private readonly Deadline _first = Deadline.In(TimeSpan.FromSeconds(20));

    private IReadOnlyDictionary<string, Component>? _now;

    /// <summary>The hint to print if the user presses Ctrl-C, or null for none.</summary>
    public string? IfLeft { get; init; }

    /// <summary>
    /// Whether components that are being deleted are included. Otherwise a named component counts as removed as soon as its
    /// deletion starts.
    /// </summary>
    public bool IsOfDeleted { get; init; }

    /// <param name="isOver">The condition, called with the components by name after each change and periodically. An exception
    /// from it also ends the wait.</param>
    public async Task Until(Func<IReadOnlyDictionary<string, Component>, Task<bool>> isOver)
    {
        try
        {
            await Follow(isOver);
        }
        catch (Exception) when (call.Stop.IsCancellationRequested && IfLeft is not null)
        {
            Report.Note(call.Terminal, $"the change continues in the cluster; {IfLeft}.");
            throw;
        }
    }

    private async Task Follow(Func<IReadOnlyDictionary<string, Component>, Task<bool>> isOver)
    {
        for (var attempt = 0; ; attempt++)
        {
            try
            {
                if (await Read(isOver))
                {
                    return;
                }
            }
            catch (RpcException e) when (RetryRule.IsPassing(e, wasReached: true, call.Stop) && !(_now is null && _first.IsOver))
            {
                // The daemon is restarting or the node is changing its session. The new stream starts with all components again.
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.Unimplemented)
            {
                throw CliException.Failed("The change continues in the cluster, but the daemon is older than this program and cannot report its progress.", "check with 'pryvd component show', or use --detach to skip waiting");
            }

            if (_now is not null && await isOver(_now))
            {
                return;
            }

            await Task.Delay(RetryPause.Delay(attempt, Random.Shared.NextDouble()), call.Terminal.Clock, call.Stop);
        }
    }

    /// <returns>False if the stream ended before the condition held.</returns>
    private async Task<bool> Read(Func<IReadOnlyDictionary<string, Component>, Task<bool>> isOver)
    {
        var seen = new SortedDictionary<string, Component>(StringComparer.Ordinal);
        using var stream = call.Daemon.Components.WatchComponents(new WatchComponentsRequest { Names = { names } }, call.StreamOptions(timeout: null));
        for (var next = stream.ResponseStream.MoveNext(call.Stop); ;)
        {
            if (await Task.WhenAny(next, Task.Delay(Tick, call.Terminal.Clock, call.Stop)) == next)
            {
                if (!await next)
                {
                    return false;
                }

                Take(seen, stream.ResponseStream.Current);
                next = stream.ResponseStream.MoveNext(call.Stop);
            }

            call.Stop.ThrowIfCancellationRequested();
            if (_now is not null && await isOver(_now))
            {
                return true;
            }
        }
    }

    /// <summary>After a reconnect, the previous state stays in use until the new stream has delivered all components.</summary>
    private void Take(SortedDictionary<string, Component> seen, ComponentNews change)
    {
        if (change.Removed || (names.Count > 0 && !IsOfDeleted && change.Component is { Deleting: true }))
        {
            seen.Remove(change.Component.Name);
        }
        else if (change.Component is { } component)
        {
            seen[component.Name] = component;
        }

        _now = change.Synced ? seen : _now;
    }
}
