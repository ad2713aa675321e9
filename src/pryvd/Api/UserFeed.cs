using Pryv.V1;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;
using Pryvd.Model.Users;
using Pryvd.Store;

namespace Pryvd.Api;

/// <summary>Streams user changes. Users are read in pages, because there may be a million.</summary>
/// <param name="component">The component to watch, or empty for all.</param>
internal sealed class UserFeed(StoredUsers users, string component) : Feed<UserChange>(UserEvent.Subject + component)
{
    private const int PageSize = 1_000;

    protected override string PositionOf(UserChange message) => message.Position;

    /// <summary>A user that changes during the listing is sent in its new state, and its events follow afterwards.</summary>
    protected override IEnumerable<UserChange> Now(ReadView view)
    {
        var last = "";
        IReadOnlyList<Model.Users.User> page;
        do
        {
            page = users.After(component, "", null, last, PageSize);
            foreach (var user in page)
            {
                last = UserRow.Key(user.Component, user.Key);
                yield return new UserChange { User = UserMessages.Of(user) };
            }
        }
        while (page.Count == PageSize);
        yield return new UserChange { Position = view.Now.ToString() };
    }

    protected override IEnumerable<UserChange> Changes(ReadView view, IReadOnlyList<Model.Event> events)
    {
        foreach (var item in events)
        {
            var changes = Of(item).ToList();
            for (var i = 0; i < changes.Count; i++)
            {
                changes[i].Position = i == changes.Count - 1 ? item.Position.ToString() : "";
                yield return changes[i];
            }
        }
    }

    /// <summary>Skips users that changed again later, because that change has its own event.</summary>
    private IEnumerable<UserChange> Of(Model.Event item)
    {
        var isThere = !item.NewValue.IsEmpty;
        var (instance, names) = UserEvent.Read(isThere ? item.New : item.Old);
        if (component.Length > 0 && instance.Component != component)
        {
            yield break;
        }

        foreach (var name in names)
        {
            var user = users.At(instance.Component, UserName.KeyOf(name));
            if (isThere ? user?.Changed == item.Position.Index : user is null)
            {
                yield return new UserChange { User = user is null ? Gone(instance, name, item) : UserMessages.Of(user), Removed = user is null };
            }
        }
    }

    private static Pryv.V1.User Gone(InstanceId instance, string name, Model.Event item) =>
        new() { Name = name, Component = instance.Component, Instance = instance.ToString(), ChangedIndex = item.Position.Index.Value };
}
