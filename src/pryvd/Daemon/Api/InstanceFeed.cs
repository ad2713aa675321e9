using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Store;

namespace Pryvd.Api;

/// <summary>Streams instance changes. Several changes of one instance may be merged into one message.</summary>
/// <param name="component">
/// The component to watch, or empty for all. Watching 'shop' includes components generated from it, such as 'shop.web'.
/// </param>
internal sealed class InstanceFeed(string component) : Feed<InstanceChange>(SubjectPrefix + component)
{
    private const string SubjectPrefix = "instance/";

    protected override string PositionOf(InstanceChange message) => "";

    protected override IEnumerable<InstanceChange> InitialItems(ReadView view) =>
        view
            .State.Running.Assignments.All.Where(item => IsWatched(view.State, item.Instance.Component))
            .Select(item => new InstanceChange { Instance = ComponentMessages.ToProto(view.State, item) })
            .Append(new InstanceChange { Synced = true });

    protected override IEnumerable<InstanceChange> Changes(ReadView view, IReadOnlyList<Model.Event> events) =>
        events
            .Select(item => item.Subject)
            .Distinct(StringComparer.Ordinal)
            .Select(subject => subject[SubjectPrefix.Length..])
            .Where(id => IsWatched(view.State, id.Split('/')[0]))
            .Select(id => Change(view.State, id));

    private bool IsWatched(ClusterState state, string name) =>
        component.Length == 0 || Project.Includes(state.Running, component, name);

    private static InstanceChange Change(ClusterState state, string text) =>
        InstanceId.TryParse(text, out var id) && state.Running.Assignments.Find(id) is { } item
            ? new InstanceChange { Instance = ComponentMessages.ToProto(state, item) }
            : new InstanceChange
            {
                Instance = new Instance { Id = text },
                Removed = true,
            };
}
