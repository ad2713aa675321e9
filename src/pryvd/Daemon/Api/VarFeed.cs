using Pryv.V1;
using Pryvd.Model;
using Pryvd.Store;

namespace Pryvd.Api;

/// <summary>Streams variable changes. Secrets stay masked.</summary>
/// <param name="scope">The scope to watch, or null for all scopes.</param>
internal sealed class VarFeed(VarScope? scope, string prefix) : Feed<VarChange>(scope is { } one ? $"var/{one}/{prefix}" : "var/")
{
    protected override string PositionOf(VarChange message) => message.Position;

    protected override IEnumerable<VarChange> InitialItems(ReadView view)
    {
        var items = (scope is { } one ? view.State.Vars.InScope(one) : view.State.Vars.All())
            .Where(item => IsWatched(item.Name))
            .ToList();
        return items.Select(
            (item, number) =>
                new VarChange { Var = VarMessages.ToProto(item), Position = number == items.Count - 1 ? view.Now.ToString() : "" }
        );
    }

    protected override IEnumerable<VarChange> Changes(ReadView view, IReadOnlyList<Model.Event> events) =>
        events.Select(item => Change(view, item)).OfType<VarChange>();

    private VarChange? Change(ReadView view, Model.Event item)
    {
        if (item.About.Variable is not { } name || !IsWatched(name))
        {
            return null;
        }

        var current = view.State.Vars.FindAny(name);
        if (current is null)
        {
            // The variable was deleted, and its tombstone has been purged since.
            return item.Kind == "var.deleted" ? DeletedChange(name, item) : null;
        }

        // Skip this event if the variable has changed again since, because the later change has its own event.
        return current.Index == item.Position.Index
            ? new VarChange
            {
                Var = VarMessages.ToProto(current),
                Deleted = current.Deleted,
                Position = item.Position.ToString(),
            }
            : null;
    }

    private static VarChange DeletedChange(VarName name, Model.Event item) =>
        new()
        {
            Var = new Var
            {
                Key = name.Key,
                Scope = name.Scope.ToString(),
                Index = item.Position.Index.Value,
                TimeMs = item.TimeMs,
                Actor = item.Actor.ToString(),
            },
            Deleted = true,
            Position = item.Position.ToString(),
        };

    private bool IsWatched(VarName name) =>
        (scope is null || name.Scope == scope) && name.Key.StartsWith(prefix, StringComparison.Ordinal);
}
