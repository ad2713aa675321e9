using Pryvd.Cli.Folders;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Cli;

/// <summary>The one rule for mounted files. Each state is a list of PATH=CONTENT, in which a name that ends in .db is SQLite.</summary>
public sealed class FolderPlanTests
{
    [Theory]
    [InlineData("a=2", "a=1", "", "a=1", "", "send a")]
    [InlineData("b=1", "a=1 b=1", "", "a=1", "", "send a")]
    [InlineData("a=1", "a=1", "", "a=2", "", "")]
    [InlineData("a=1", "", "a=1", "", "", "")]
    [InlineData("a=2", "", "a=1", "a=1", "", "send a")]
    [InlineData("b=1", "b=1", "a=1", "a=1", "", "unsent a")]
    [InlineData("a=2", "", "", "a=3", "", "conflict a")]
    [InlineData("a=2", "", "a=1", "a=3", "", "conflict a")]
    [InlineData("a=2", "", "a=1", "a=3", "local", "send a")]
    [InlineData("a=2", "", "a=1", "a=3", "cluster", "yield a")]
    [InlineData("a=2", "a=1", "", "a=3", "", "conflict a")]
    [InlineData("a=2", "a=1", "", "a=3", "local", "send a")]
    [InlineData("a=2", "a=1", "a=4", "a=3", "", "conflict a")]
    [InlineData("b=1", "a=1 b=1", "", "a=3", "", "conflict a")]
    [InlineData("a=2 b=1", "", "", "a=3", "0.8", "send b, unsent a")]
    [InlineData("a.db=2 b=1", "", "", "a.db=3", "0.8", "unsent a.db, unsent b")]
    [InlineData("a.db=2", "", "a.db=1", "a.db=1", "local", "database a.db")]
    [InlineData("a.db=1 a.db-wal=1", "", "a.db=1", "a.db=1", "", "database a.db")]
    [InlineData("a.db=2", "a.db=1", "", "a.db=3", "", "database a.db")]
    [InlineData("pg/PG_VERSION=1 pg/rows=2", "", "pg/PG_VERSION=1 pg/rows=1", "pg/rows=1", "", "database pg")]
    [InlineData("pg/PG_VERSION=1 pg/a.conf=2", "", "pg/PG_VERSION=1 pg/a.conf=1", "pg/a.conf=1", "", "send pg/a.conf")]
    public void A_deploy_sends_only_what_has_changed_locally(
        string local,
        string sent,
        string fetched,
        string live,
        string option,
        string expected
    )
    {
        var (states, now) = (States(local, sent, fetched), Parse(live));
        var plan = new SendPlan(states, ChoiceOf(option)) { HasCompleteRecord = option != "0.8" };

        plan.Decide(
            states
                .Paths.Where(path => states.Describe(path).IsChangedLocally)
                .ToDictionary(path => path, path => now.GetValueOrDefault(path, MountedFile.Absent)),
            Databases(states.Paths)
        );

        Assert.Equal(
            expected,
            Describe(
                ("send", plan.Changes.Select(edit => edit.Path)),
                ("unsent", plan.Unsent),
                ("yield", plan.Yielded),
                ("conflict", plan.Conflicts),
                ("database", plan.Databases)
            )
        );
    }

    [Theory]
    [InlineData("a=1 b=1", "", "a=1 b=1", "a=2 c=1", "", "take a, take b, take c")]
    [InlineData("a=2 b=1", "", "a=1", "a=1", "", "keep a, keep b")]
    [InlineData("b=1", "a=1 b=1", "", "a=1 b=1", "", "keep a")]
    [InlineData("", "a=1", "", "a=1", "", "take a")]
    [InlineData("a=2", "", "a=1", "a=3", "", "conflict a")]
    [InlineData("a=2", "", "a=1", "a=3", "cluster", "take a")]
    [InlineData("a.db=1 a.db-wal=1", "", "a.db=1", "a.db=2", "", "conflict a.db, conflict a.db-wal")]
    [InlineData("a.db=1 a.db-wal=1", "", "a.db=1", "a.db=2", "cluster", "take a.db, take a.db-wal")]
    public void A_pull_overwrites_no_edit_and_splits_no_database(
        string local,
        string sent,
        string fetched,
        string live,
        string option,
        string expected
    )
    {
        var states = States(local, sent, fetched);
        var plan = new PullPlan(states, ChoiceOf(option));

        plan.Decide(Parse(live), Databases(states.Paths));

        Assert.Equal(expected, Describe(("take", plan.Taken), ("keep", plan.Kept), ("conflict", plan.Conflicts)));
    }

    private static ConflictChoice ChoiceOf(string option) => new(option is "local" or "cluster" ? option : null);

    private static DatabasePaths Databases(IEnumerable<string> paths) =>
        new(paths, paths.Where(path => path.EndsWith(".db", StringComparison.Ordinal)));

    private static string Describe(params (string Outcome, IEnumerable<string> Paths)[] lists) =>
        string.Join(", ", lists.SelectMany(list => list.Paths.Select(path => $"{list.Outcome} {path[1..]}")));

    private static Dictionary<string, string> Parse(string files) =>
        files
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(file => file.Split('='))
            .ToDictionary(file => $"/{file[0]}", file => $"file {file[1]}");

    private static FolderStates States(string local, string sent, string fetched) =>
        new(
            Parse(local).ToDictionary(file => file.Key, file => new LocalFile(new FileInfo(file.Key), file.Value)),
            Parse(sent).ToDictionary(file => file.Key, file => SentFile.None with { Fingerprint = file.Value }),
            Parse(fetched).ToDictionary(file => file.Key, file => new FetchedFile(file.Value, "fetch"))
        );
}
