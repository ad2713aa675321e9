using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Cli.Verbs;

internal static class DataList
{
    private static readonly string Live = CopyCodes.Format(DeleteVerdict.Live);
    private static readonly string NoReason = CopyCodes.Format(CopyReason.None);

    public static Verb Create(GlobalOptions globals)
    {
        var target = new Argument<string?>("TARGET")
        {
            Description = "A project (shop), one of its services (shop/db) or an instance (core/1) [default: all]",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var verb = new Verb(
            "list",
            "List every copy of data on the nodes and in backups, newest first",
            "pryvd data list",
            "pryvd data list core"
        )
        {
            target,
        };
        return verb.WithAction(globals, call => RunAsync(call, call.Optional(target) ?? ""));
    }

    private static async Task RunAsync(Call call, string target)
    {
        if (!InstanceId.TryParse(target, out _))
        {
            // A service stands for all replicas of its instance, and not only for the primary.
            var resolved = await TargetNames.WithoutServiceAsync(call, target, new ReadMode { Stale = true });
            target = InstanceId.TryParse(resolved, out var primary) ? $"{primary.First}" : resolved;
        }

        var listing = new CopyListing(call);
        var reply = await listing.WithBackupsAsync(target.Split('/')[0]);
        var backupError = reply.BackupError.Length > 0 ? reply.BackupError : null;
        var copies = reply.Copies.Where(copy => IsOf(copy, target)).ToList();

        var table = new TextTable("COPY", "INSTANCE", "ROLE", "NODE", "TIME", "SIZE", "EXPIRES", "VERIFIED", "FOLDER", "NOTE");
        foreach (var copy in copies)
        {
            table.Row(
                copy.Id,
                copy.Instance.Length > 0 ? copy.Instance : "-",
                copy.Role,
                copy.Node.Length > 0 ? copy.Node : "-",
                copy.TimeMs > 0 ? call.Output.Time(copy.TimeMs) : "-",
                copy.HasBytes ? Quantities.FormatApproximateSize(copy.Bytes) : "-",
                copy.HasExpiresMs ? call.Output.Time(copy.ExpiresMs) : "-",
                copy.VerifiedMs > 0 ? call.Output.Time(copy.VerifiedMs) : "-",
                FolderOf(copy) ?? "-",
                string.Join(", ", Notes(copy))
            );
        }

        var json = new JsonObject
        {
            ["copies"] = JsonText.Array(copies, ToJson),
            ["unlisted"] = JsonText.Array(reply.Unlisted, node => new JsonObject
            {
                ["node"] = node.Node,
                ["reason"] = node.Reason,
            }),
            ["backup_error"] = backupError,
        };
        call.Output.Print(json, table, "there are no such copies.");
        listing.NoteUnlisted(reply);
        if (backupError is not null)
        {
            Report.Note(call.Terminal, $"backups are not listed: {backupError}");
        }
    }

    private static bool IsOf(CopyInfo copy, string target) =>
        target.Length == 0
        || copy.Instance == target
        || copy.Instance.StartsWith($"{target}.", StringComparison.Ordinal)
        || copy.Instance.StartsWith($"{target}/", StringComparison.Ordinal)
        || copy.Folder.StartsWith($"{target}/", StringComparison.Ordinal);

    private static string? FolderOf(CopyInfo copy) =>
        copy.Folder.Length == 0 ? null : $"homes/{copy.Folder}/{copy.Tree}".TrimEnd('/');

    private static IEnumerable<string> Notes(CopyInfo copy)
    {
        (bool Applies, string Text)[] notes =
        [
            (copy.Deletion == Live, "live"),
            (copy.Reason != NoReason, copy.Reason.Replace('_', ' ')),
            (!copy.Complete, "incomplete"),
            (copy.Damaged, "damaged"),
            (copy.Inconsistent, "inconsistent"),
            (copy.AwaitsHealth, "kept until the instance is healthy"),
            (copy.Deletion == CopyCodes.Format(DeleteVerdict.LastGoodCopy) && copy.HasMarker, "last good copy on a node"),
            (copy.MountPoint.Length > 0, $"mount at {copy.MountPoint}"),
        ];
        return notes.Where(note => note.Applies).Select(note => note.Text);
    }

    private static JsonObject ToJson(CopyInfo copy) =>
        new()
        {
            ["id"] = copy.Id,
            ["instance"] = JsonText.OrNull(copy.Instance),
            ["role"] = copy.Role,
            ["live"] = copy.Deletion == Live,
            ["node"] = JsonText.OrNull(copy.Node),
            ["folder"] = FolderOf(copy),
            ["time"] = copy.TimeMs > 0 ? Times.Rfc3339(copy.TimeMs) : null,
            ["bytes"] = copy.HasBytes ? copy.Bytes : null,
            ["expires"] = copy.HasExpiresMs ? Times.Rfc3339(copy.ExpiresMs) : null,
            ["reason"] = copy.Reason == NoReason ? null : copy.Reason,
            ["lineage"] = copy.Lineage > 0 ? copy.Lineage : null,
            ["complete"] = copy.Complete,
            ["awaits_health"] = copy.AwaitsHealth,
            ["mount_point"] = JsonText.OrNull(copy.MountPoint),
            ["inconsistent"] = copy.Inconsistent,
            ["verified"] = copy.VerifiedMs > 0 ? Times.Rfc3339(copy.VerifiedMs) : null,
            ["damaged"] = copy.Damaged,
        };
}
