using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Store;

namespace Pryvd.Api;

/// <summary>Streams instance changes. Several changes of one instance may be merged into one message.</summary>
/// <param name="component">The component to watch, or empty for all.</param>
internal sealed class InstanceFeed(string component)
    : Feed<InstanceChange>(component.Length == 0 ? SubjectPrefix : $"{SubjectPrefix}{component}/")
{
    private const string SubjectPrefix = "instance/";

    protected override string PositionOf(InstanceChange message) => "";

    protected override IEnumerable<InstanceChange> InitialItems(ReadView view) =>
        (component.Length == 0 ? view.State.Running.Assignments.All : view.State.Running.Assignments.ForComponent(component))
            .Select(item => new InstanceChange { Instance = ComponentMessages.ToProto(view.State, item) })
            .Append(new InstanceChange { Synced = true });

    protected override IEnumerable<InstanceChange> Changes(ReadView view, IReadOnlyList<Model.Event> events) =>
        events
            .Select(item => item.Subject)
            .Distinct(StringComparer.Ordinal)
            .Select(subject => Change(view.State, subject[SubjectPrefix.Length..]));

    private static InstanceChange Change(ClusterState state, string text) =>
        InstanceId.TryParse(text, out var id) && state.Running.Assignments.Find(id) is { } item
            ? new InstanceChange { Instance = ComponentMessages.ToProto(state, item) }
            : new InstanceChange
            {
                Instance = new Instance { Id = text },
                Removed = true,
            };
}
