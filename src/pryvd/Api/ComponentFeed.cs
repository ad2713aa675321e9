using System.Diagnostics;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Model;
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
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(50);

    /// <summary>After each scan, the feed waits this many times the scan's duration, which limits its CPU use.</summary>
    private const int Rest = 4;

    private readonly SortedDictionary<string, Component> _told = new(StringComparer.Ordinal);

    public async Task RunAsync(ClusterSession session, PatientWriter<ComponentNews> writer, ServerCallContext context)
    {
        await WatchStart.AtAsync(session, since: "", context);
        var isFirst = true;
        await foreach (var view in EventFeed.StatesAsync(session, context.CancellationToken))
        {
            var began = Stopwatch.GetTimestamp();
            foreach (var change in Changes(view.State))
            {
                await writer.WriteAsync(change, "");
            }

            await (isFirst ? writer.WriteAsync(new ComponentNews { Synced = true }, "") : Task.CompletedTask);
            isFirst = false;
            await Task.Delay(Pace + (Rest * Stopwatch.GetElapsedTime(began)), context.CancellationToken);
        }
    }

    private IEnumerable<ComponentNews> Changes(ClusterState state)
    {
        var there = state.Running.Components;
        foreach (var component in names.Count == 0 ? there.Values : names.Select(there.GetValueOrDefault).OfType<Model.Components.Component>())
        {
            var shown = ComponentMessages.Of(state, component);
            if (!shown.Equals(_told.GetValueOrDefault(component.Name)))
            {
                _told[component.Name] = shown;
                yield return new ComponentNews { Component = shown };
            }
        }

        foreach (var gone in _told.Keys.Where(name => !there.ContainsKey(name)).ToList())
        {
            _told.Remove(gone);
            yield return new ComponentNews { Component = new Component { Name = gone }, Removed = true };
        }
    }
}
