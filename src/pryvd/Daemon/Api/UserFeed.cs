using Pryv.V1;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;
using Pryvd.Model.Users;
using Pryvd.Store;

namespace Pryvd.Api;

/// <summary>Streams user changes. Users are read in pages, because there may be a million.</summary>
/// <param name="component">The component to watch, or empty for all.</param>
/// <param name="showsPurged">Whether the caller may learn the names of the users that a purge has removed.</param>
internal sealed class UserFeed(StoredUsers users, string component, bool showsPurged)
    : Feed<UserChange>(UserEvent.Subject + component)
{
    private const int PageSize = 1_000;

    protected override string PositionOf(UserChange message) => message.Position;

    /// <summary>
    /// Lists all current users. A user who changes during the listing is sent with the new values, and the change events still
    /// follow afterwards.
    /// </summary>
    protected override IEnumerable<UserChange> InitialItems(ReadView view)
    {
        var last = "";
        IReadOnlyList<Model.Users.User> page;
        do
        {
            page = users.ListAfter(component, "", null, last, PageSize);
            foreach (var user in page)
            {
                last = UserRow.Key(user.Component, user.Key);
                yield return new UserChange { User = UserMessages.ToProto(user) };
            }
        } while (page.Count == PageSize);
        yield return new UserChange { Position = view.Now.ToString() };
    }

    protected override IEnumerable<UserChange> Changes(ReadView view, IReadOnlyList<Model.Event> events)
    {
        foreach (var item in events)
        {
            var changes = ChangesFor(item).ToList();
            for (var i = 0; i < changes.Count; i++)
            {
                changes[i].Position = i == changes.Count - 1 ? item.Position.ToString() : "";
                yield return changes[i];
            }
        }
    }

    /// <summary>Converts an event to user changes. Skips users whose change is superseded by a later event.</summary>
    private IEnumerable<UserChange> ChangesFor(Model.Event item)
    {
        if (item.Kind == UserEvent.Replicated)
        {
            yield break;
        }

        var exists = !item.NewValue.IsEmpty;
        var (instance, names) = UserEvent.Read(exists ? item.New : item.Old);
        if ((component.Length > 0 && instance.Component != component) || (item.Kind == PurgedUsers.EventKind && !showsPurged))
        {
            yield break;
        }

        foreach (var name in names)
        {
            var user = users.Get(instance.Component, UserName.KeyOf(name));
            if (exists ? user?.Changed == item.Position.Index : user is null)
            {
                yield return new UserChange
                {
                    User = user is null ? RemovedUser(instance, name, item) : UserMessages.ToProto(user),
                    Removed = user is null,
                };
            }
        }
    }

    private static Pryv.V1.User RemovedUser(InstanceId instance, string name, Model.Event item) =>
        new()
        {
            Name = name,
            Component = instance.Component,
            Instance = instance.ToString(),
            ChangedIndex = item.Position.Index.Value,
        };
}
