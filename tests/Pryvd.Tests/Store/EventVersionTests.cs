using Microsoft.Data.Sqlite;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Store;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Store;

/// <summary>
/// O6: a variable's event shows the old and new values as long as the history has them. Each value is stored on disk only once.
/// </summary>
public sealed class EventVersionTests : IDisposable
{
    private readonly Folder folder = new();
    private StateStore store;

    public EventVersionTests()
    {
        store = StateStore.Open(folder.Path);
        Apply(Make.Bootstrap());
    }

    public void Dispose()
    {
        store.Dispose();
        folder.Dispose();
    }

    [Fact]
    public void Events_say_the_same_from_memory_and_from_the_disk()
    {
        Apply(Make.Set("cluster", "k", "1"));
        Apply(Make.Set("cluster", "k", "{\"a\":[2]}"));
        Apply(Make.Delete("cluster", "k"));
        Apply(Make.Set("cluster", "k", $"\"{new string('x', Limits.EventValueCharacters)}\""));
        Apply(Make.Set("node/n1", "k/l", "3"));
        var before = Changes();
        Reopen();
        Assert.Equal(before, Changes());
        Assert.Equal([("", "1"), ("1", "{\"a\":[2]}"), ("{\"a\":[2]}", "")], before[..3]);
        Assert.StartsWith("{\"bytes\":4098,", before[3].New);
    }

    [Fact]
    public void Values_pruned_from_the_history_are_shown_as_their_version()
    {
        Apply(Make.Set("cluster", "pryvd.history.max_versions", "2"));
        for (var i = 1; i <= 4; i++)
        {
            Apply(Make.Set("cluster", "k", $"{i}0"));
        }

        Reopen();
        Assert.Equal(
            [("", "{\"version\":1}"), ("{\"version\":1}", "{\"version\":2}"), ("{\"version\":2}", "30"), ("30", "40")],
            Changes()[^4..]
        );
    }

    [Fact]
    public void Events_of_a_deleted_variable_do_not_show_the_values_of_a_recreated_one()
    {
        Apply(Make.Set("cluster", "k", "\"first\""));
        Apply(Make.Delete("cluster", "k"));
        for (var i = 0; i <= Limits.DeletedVars; i++)
        {
            Apply(Make.Set("cluster", $"other{i}", "0"));
            Apply(Make.Delete("cluster", $"other{i}"));
        }

        Apply(Make.Set("cluster", "k", "\"second\""));
        Reopen();
        Assert.Equal(
            [("", "{\"version\":1}"), ("{\"version\":1}", "{\"version\":2}"), ("", "\"second\"")],
            Changes("var/cluster/k")
        );
    }

    [Fact]
    public void The_event_list_view_shows_the_values_too()
    {
        Apply(Make.Set("group/g", "k", "1"));
        Apply(Make.Set("group/g", "k", "2"));
        Reopen();
        using var database = new SqliteConnection(
            $"Data Source={Directory.GetFiles(folder.Path, "state-*.db").Single()};Mode=ReadOnly;Pooling=False"
        );
        database.Open();
        using var command = database.CreateCommand();
        command.CommandText =
            "SELECT group_concat(coalesce(old, '-') || '>' || new) FROM event_list WHERE subject = 'var/group/g/k'";
        Assert.Equal("->1,1>2", command.ExecuteScalar());
    }

    private List<(string Old, string New)> Changes(string subject = "var/") =>
        [
            .. store
                .Read()
                .EventsAfter(EventPosition.Zero, subject, ReadView.MaxPage)
                .Events.Where(item => subject == "var/" || item.Subject == subject)
                .Select(item => (item.Old, item.New)),
        ];

    private void Reopen()
    {
        store.Dispose();
        store = StateStore.Open(folder.Path);
    }

    private void Apply(Pryv.Internal.V1.CommandEnvelope command) =>
        Assert.Equal("ok", store.ApplyBatch([Make.Entry(store.Applied.Value + 1, command)]).Replies[0]!.Code);
}
