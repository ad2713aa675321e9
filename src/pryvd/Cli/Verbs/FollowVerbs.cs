using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Git;
using Pryvd.Cli.Parsing;
using Pryvd.Model;
using Pryvd.Model.Git;

namespace Pryvd.Cli.Verbs;

/// <summary>The commands for projects that already follow a branch.</summary>
internal static class FollowVerbs
{
    public static Argument<string> Project() => new("COMPONENT") { Description = "The name of the project" };

    public static Verb List(GlobalOptions globals)
    {
        var stale = Flags.Stale();
        return new Verb(
            "list",
            "List the projects that follow a branch, with their last commit and its result",
            "pryvd follow list"
        )
        {
            stale,
        }.WithAction(globals, async call =>
        {
            var reply = await Pages.All(call, new ListVarsRequest { Prefix = FollowRecord.Key, Mode = call.Mode(stale) });
            var records = reply
                .Vars.Select(item =>
                    VarScope.TryParse(item.Scope, out var scope) ? FollowRecord.Parse(item.Json, scope.Name) : null
                )
                .OfType<FollowRecord>()
                .ToList();
            var table = new TextTable("PROJECT", "REPOSITORY", "BRANCH", "COMMIT", "STATE", "REASON");
            foreach (var record in records)
            {
                var commit = FollowRecord.Shorten(record.Commit);
                table.Row(record.Project, record.Repository, record.Branch, commit, StateOf(record), ReasonOf(record));
            }

            call.Output.Print(
                new JsonObject { ["projects"] = JsonText.Array(records, ToJson) },
                table,
                "no project follows a branch; 'pryvd follow add' sets that up."
            );
            call.Output.Age(reply.Info);
        });
    }

    public static Verb Resume(GlobalOptions globals)
    {
        var name = Project();
        return new Verb("resume", "Deploy the newest commit after a pause, or try a failed one again", "pryvd follow resume shop")
        {
            name,
        }.WithAction(globals, async call =>
        {
            var store = new FollowStore(call, call.Value(name));
            var record = await store.RequireAsync();
            if (record.State == FollowState.Deploying)
            {
                throw new CliException(
                    ExitCode.Conflict,
                    $"Commit {FollowRecord.Shorten(record.Commit)} is being deployed.",
                    "wait for its result"
                );
            }

            var version = (await store.ReadHistoryAsync()).Versions.FirstOrDefault()?.Version ?? 0;
            record = record with { State = FollowState.Waiting, Version = version, WasRunning = false, Reason = "" };
            await store.WriteAsync(record);
            call.Output.Print(
                ToJson(record),
                Visible.Sanitize($"{record.Project} gets the newest commit of {record.Branch} at the next check.")
            );
        });
    }

    public static Verb Remove(GlobalOptions globals)
    {
        var name = Project();
        return new Verb("remove", "Stop following the branch. The project keeps running", "pryvd follow remove shop")
        {
            name,
        }.WithAction(globals, async call =>
        {
            var store = new FollowStore(call, call.Value(name));
            var record = await store.RequireAsync();
            await store.DeleteAsync(FollowRecord.DeployKey);
            if (await new ProjectServices(call, store.Follower).FindAsync() is not null)
            {
                var request = new DeleteComponentRequest { Name = store.Follower, Data = "purged" };
                await call.Write(request, options => call.Daemon.Components.DeleteComponentAsync(request, options));
            }

            await store.DeleteAsync(FollowRecord.Key);
            await store.RevokeCredentialAsync();
            call.Output.Print(
                new JsonObject { ["project"] = record.Project },
                Visible.Sanitize(
                    $"{record.Project} no longer follows {record.Branch}. Remove its deploy key from the repository."
                )
            );
        });
    }

    private static string StateOf(FollowRecord record) =>
        record is { FetchError.Length: > 0, State: not FollowState.Paused }
            ? "unreachable"
            : $"{record.State}".ToLowerInvariant();

    private static string ReasonOf(FollowRecord record) =>
        record is { FetchError.Length: > 0, State: not FollowState.Paused } ? record.FetchError : record.Reason;

    private static JsonObject ToJson(FollowRecord record) =>
        new()
        {
            ["project"] = record.Project,
            ["repository"] = record.Repository,
            ["branch"] = record.Branch,
            ["commit"] = JsonText.OrNull(record.Commit),
            ["state"] = StateOf(record),
            ["reason"] = JsonText.OrNull(ReasonOf(record)),
            ["ended"] = Times.Rfc3339(record.EndedMs),
        };
}
