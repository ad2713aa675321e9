using System.Diagnostics;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Projects;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Api;

/// <summary>
/// Streams the current components, and then each component whenever it changes. Changes in quick succession are coalesced,
/// because each message contains all instances.
/// </summary>
/// <param name="names">The components to watch, or empty for all.</param>
internal sealed class ComponentFeed(IReadOnlyCollection<string> names)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// Limits CPU use. After scanning the components for changes, the feed sleeps this many times as long as the scan took.
    /// </summary>
    private const int IdleFactor = 4;

    private readonly SortedDictionary<string, Component> _sent = new(StringComparer.Ordinal);

    public async Task RunAsync(ClusterSession session, TimeoutStreamWriter<ComponentNews> writer, ServerCallContext context)
    {
        await WatchStart.AtAsync(session, since: "", context);
        var isFirst = true;
        await foreach (var view in EventFeed.StatesAsync(session, context.CancellationToken))
        {
            var startedAt = Stopwatch.GetTimestamp();
            foreach (var change in Changes(view.State))
            {
                await writer.WriteAsync(change, "");
            }

            await (isFirst ? writer.WriteAsync(new ComponentNews { Synced = true }, "") : Task.CompletedTask);
            isFirst = false;
            await Task.Delay(
                Interval + (IdleFactor * Stopwatch.GetElapsedTime(startedAt)),
                session.Clock,
                context.CancellationToken
            );
        }
    }

    private IEnumerable<ComponentNews> Changes(ClusterState state)
    {
        var components = state.Running.Components;
        foreach (
            var component in names.Count == 0
                ? components.Values.Where(item => item.Spec.Kind == MemberKind.Main)
                : names.Select(components.GetValueOrDefault).OfType<Model.Components.Component>()
        )
        {
            var shown = ComponentMessages.ToProto(state, component);
            if (!shown.Equals(_sent.GetValueOrDefault(component.Name)))
            {
                _sent[component.Name] = shown;
                yield return new ComponentNews { Component = shown };
            }
        }

        foreach (var removed in _sent.Keys.Where(name => !components.ContainsKey(name)).ToList())
        {
            _sent.Remove(removed);
            yield return new ComponentNews
            {
                Component = new Component { Name = removed },
                Removed = true,
            };
        }
    }
}
