using System.CommandLine;
using System.Text.Json.Nodes;
using Pryvd.Backup;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model;

namespace Pryvd.Cli.Verbs;

internal static class BackupList
{
    public static Verb Create(GlobalOptions globals)
    {
        var what = new Argument<string?>("WHAT")
        {
            Description = "An instance, a component or 'cluster' [default: all]",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var (user, location) = (new BackupUser(), new BackupLocationOptions());
        return new Verb(
            "list",
            "List backups, newest first; with --place this works without a cluster",
            "pryvd backup list core/1",
            "pryvd backup list --user ana",
            "pryvd backup list --place /mnt/backups --key-file key"
        )
        {
            what,
            user.Name,
            user.Component,
            location.Location,
            location.KeyFile,
        }.WithAction(globals, async call =>
        {
            var stored = await BackupListing.ReadAsync(call, location);
            var copies = user.Filter(call, stored.All).Where(copy => copy.IsSelectedBy(call.Optional(what) ?? "")).ToList();
            var table = new TextTable("BACKUP", "OF", "TIME", "NODE", "CLUSTER", "NOTE");
            foreach (var copy in copies)
            {
                table.Row(
                    copy.ShortId,
                    copy.IsIncomplete ? $"{copy.Subject} (incomplete)" : copy.Subject,
                    call.Output.Time(copy.Time.ToUnixTimeMilliseconds()),
                    copy.Node,
                    copy.Cluster,
                    string.Join("; ", NotesOf(copy))
                );
            }

            call.Output.Print(
                new JsonObject { ["backups"] = JsonText.Array(copies, ToJson) },
                table,
                "there are no such backups."
            );
        });
    }

    private static IEnumerable<string> NotesOf(StoredBackup copy)
    {
        if (copy.IsOfOtherLife)
        {
            yield return "of a deleted project with this name";
        }

        if (copy.IsPointInTime == false)
        {
            yield return BackupSettings.Inconsistent;
        }
    }

    private static JsonObject ToJson(StoredBackup copy) =>
        new()
        {
            ["id"] = copy.Id,
            ["subject"] = copy.Subject,
            ["time"] = Times.Rfc3339(copy.Time.ToUnixTimeMilliseconds()),
            ["node"] = copy.Node,
            ["cluster"] = copy.Cluster,
            ["generation"] = copy.Generation,
            ["incomplete"] = copy.IsIncomplete,
            ["one_moment"] = copy.IsPointInTime,
            ["of_deleted_project"] = copy.IsOfOtherLife,
        };
}
