using Grpc.Core;
using Pryv.V1;
using Pryvd.Hosting;

namespace Pryvd.Cli.Client;

/// <summary>
/// Watches the state of components until a given condition is true. The watch continues across daemon restarts.
/// </summary>
/// <param name="names">The components to watch, or empty for all.</param>
internal sealed class ComponentFollow(Call call, params IReadOnlyCollection<string> names)
{
    /// <summary>
    /// How often the awaited condition is checked again while no component changes. This is needed because the condition may
    /// depend on time.
    /// </summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Stop retrying if the daemon has sent no state by this deadline.</summary>
    private readonly Deadline _firstReplyDeadline = Deadline.In(TimeSpan.FromSeconds(20));

    private IReadOnlyDictionary<string, Component>? _current;

    /// <summary>The hint to print if the user presses Ctrl-C, or null for none.</summary>
    public string? InterruptHint { get; init; }

    /// <summary>
    /// Whether components that are being deleted are still reported. If false, a watched component counts as removed as soon as
    /// its deletion starts.
    /// </summary>
    public bool IncludesDeleting { get; init; }

    /// <param name="isDone">The condition, called with the components by name after each change and periodically. An exception
    /// from it also ends the wait.</param>
    public async Task Until(Func<IReadOnlyDictionary<string, Component>, Task<bool>> isDone)
    {
        try
        {
            await Follow(isDone);
        }
        catch (Exception) when (call.Stop.IsCancellationRequested && InterruptHint is not null)
        {
            Report.Note(call.Terminal, $"the change continues in the cluster; {InterruptHint}.");
            throw;
        }
    }

    private async Task Follow(Func<IReadOnlyDictionary<string, Component>, Task<bool>> isDone)
    {
        for (var attempt = 0; ; attempt++)
        {
            try
            {
                if (await Read(isDone))
                {
                    return;
                }
            }
            catch (RpcException e)
                when (RetryRule.IsTransient(e, wasReached: true, call.Stop)
                    && !(_current is null && _firstReplyDeadline.IsExpired)
                )
            {
                // The daemon is restarting or the node's role in the cluster is changing. After reconnecting, the stream sends
                // all components again.
            }

            if (_current is not null && await isDone(_current))
            {
                return;
            }

            await Task.Delay(RetryBackoff.Delay(attempt, Random.Shared.NextDouble()), call.Terminal.Clock, call.Stop);
        }
    }

    /// <returns>False if the stream ended before the condition held.</returns>
    private async Task<bool> Read(Func<IReadOnlyDictionary<string, Component>, Task<bool>> isDone)
    {
        var components = new SortedDictionary<string, Component>(StringComparer.Ordinal);
        using var stream = call.Daemon.Components.WatchComponents(
            new WatchComponentsRequest { Names = { names } },
            call.StreamOptions(timeout: null)
        );
        for (Task<bool>? next = null; ; )
        {
            // The read starts as late as possible. Cancelling it captures a stack trace, which costs the native program 60 ms.
            next ??= stream.ResponseStream.MoveNext(call.Stop);
            if (await Task.WhenAny(next, Task.Delay(PollInterval, call.Terminal.Clock, call.Stop)) == next)
            {
                if (!await next)
                {
                    return false;
                }

                Apply(components, stream.ResponseStream.Current);
                next = null;
            }

            call.Stop.ThrowIfCancellationRequested();
            if (_current is not null && await isDone(_current))
            {
                return true;
            }
        }
    }

    /// <summary>
    /// Applies one message from the watch stream. After a reconnect, the previously received components stay in use until the new
    /// stream has delivered all components.
    /// </summary>
    private void Apply(SortedDictionary<string, Component> components, ComponentNews change)
    {
        if (change.Removed || (names.Count > 0 && !IncludesDeleting && change.Component is { Deleting: true }))
        {
            components.Remove(change.Component.Name);
        }
        else if (change.Component is { } component)
        {
            components[component.Name] = component;
        }

        _current = change.Synced ? components : _current;
    }
}
