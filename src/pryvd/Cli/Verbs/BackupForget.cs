using System.CommandLine;
using System.Text.Json.Nodes;
using Pryvd.Backup;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class BackupForget
{
    public static Verb Create(GlobalOptions globals)
    {
        var what = new Argument<string?>("WHAT")
        {
            Description = "An instance, a component or 'cluster'",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var (user, location) = (new BackupUser(), new BackupLocationOptions());
        var from = new Option<string>("--from") { Description = "Only the backup with this id", HelpName = "BACKUP" };
        var before = new Option<string>("--before")
        {
            Description = "Only backups created before this time: a date such as '2026-05-01 12:00', or an age such as 90d",
            HelpName = "TIME",
        };
        var cluster = new Option<string>("--cluster")
        {
            Description =
                "Select another cluster's backups in the same location, by the name that 'pryvd backup list' shows "
                + "[default: this cluster]",
            HelpName = "CLUSTER",
        };
        var (acceptLoss, yes) = (DataDelete.AcceptLoss(), Flags.Yes());
        return new Verb(
            "forget",
            "Delete backups permanently, selected by user, instance, component or age",
            "pryvd backup forget --user ana",
            "pryvd backup forget core/1 --before 90d",
            "pryvd backup forget --before 2026-05-01"
        )
        {
            what,
            user.Name,
            user.Component,
            from,
            before,
            cluster,
            location.Location,
            location.KeyFile,
            acceptLoss,
            yes,
        }.WithAction(globals, async call =>
        {
            var (subject, id, until) = (
                call.Optional(what),
                call.Value(from),
                call.Value(before) is { } text ? BackupChoice.ParseTime(call, text) : (DateTimeOffset?)null
            );
            if (subject is null && id is null && until is null && call.Value(user.Name) is null)
            {
                throw CliException.Usage(
                    "Specify which backups to delete: by instance or component, by user with --user, or by time with --before."
                );
            }

            var listing = await BackupListing.ReadAsync(call, location);
            var stored = listing.All;
            var own = call.Value(cluster) ?? listing.OwnCluster ?? SingleCluster(stored);
            var all = stored.Where(copy => copy.Cluster == own).ToList();
            if (stored.Count > all.Count)
            {
                var otherClusters = string.Join(
                    ", ",
                    stored
                        .Where(copy => copy.Cluster != own)
                        .GroupBy(copy => copy.Cluster)
                        .Select(group => $"{group.Key} has {group.Count()}")
                );
                Report.Note(
                    call.Terminal,
                    "this location also has backups of other clusters, which are not deleted: " + $"{otherClusters}."
                );
            }

            var chosen = user.Filter(call, all)
                .Where(copy =>
                    (subject is null || (subject.Length > 0 && copy.IsSelectedBy(subject)))
                    && (id is null || copy.Id.StartsWith(id, StringComparison.Ordinal))
                    && (until is null || copy.Time < until)
                )
                .ToList();
            if (chosen.Count == 0)
            {
                throw new CliException(
                    ExitCode.NotFound,
                    $"There are no such backups{(stored.Count > all.Count ? $" of cluster {own}" : "")}; nothing was deleted.",
                    "'pryvd backup list' shows the existing backups"
                );
            }

            if (id is "" || (id is not null && chosen.Count > 1))
            {
                throw CliException.Usage(
                    $"--from '{id}' matches {Count(chosen.Count)}, but must match exactly one backup. Nothing was deleted.",
                    "'pryvd backup list' shows the ids"
                );
            }

            await Question.Confirm(call, call.Value(yes), ConfirmationText(call, chosen, all));
            await listing.DeleteAsync(call, chosen, call.Value(yes), call.Value(acceptLoss));
            var ended = chosen.Select(copy => copy.Subject).Except(all.Except(chosen).Select(copy => copy.Subject)).ToList();
            if (ended.Count > 0)
            {
                Report.Note(call.Terminal, $"no backup of {Lines.Names(ended)} remains.");
            }

            PrintDeleted(call, chosen);
        });
    }

    public static void PrintDeleted(Call call, IReadOnlyList<StoredBackup> deleted) =>
        call.Output.Print(
            new JsonObject
            {
                ["deleted"] = JsonText.Array(deleted, copy => new JsonObject { ["id"] = copy.Id, ["subject"] = copy.Subject }),
            },
            $"{Count(deleted.Count)} deleted."
        );

    /// <summary>
    /// Returns the only cluster that has backups in the repository, and fails if there are several. Used when the user gives the
    /// repository's location and no daemon is contacted.
    /// </summary>
    private static string? SingleCluster(IReadOnlyList<StoredBackup> stored) =>
        stored.Select(copy => copy.Cluster).Distinct(StringComparer.Ordinal).ToList() is { Count: > 1 } several
            ? throw CliException.Usage(
                $"Several clusters have backups in this location: {string.Join(", ", several)}. Nothing was deleted.",
                "choose one with --cluster"
            )
            : stored.FirstOrDefault()?.Cluster;

    /// <summary>
    /// Builds the confirmation prompt, which warns if no backup of an instance, a user or the cluster would remain.
    /// </summary>
    private static string ConfirmationText(Call call, List<StoredBackup> chosen, IReadOnlyList<StoredBackup> all)
    {
        var lines = chosen
            .GroupBy(copy => copy.Subject)
            .Select(group =>
                $"  {group.Key}: {group.Count()}, from "
                + $"{call.Output.Time(group.Min(copy => copy.Time).ToUnixTimeMilliseconds())} to "
                + $"{call.Output.Time(group.Max(copy => copy.Time).ToUnixTimeMilliseconds())}"
                + (all.Count(copy => copy.Subject == group.Key) == group.Count() ? "; no other backup remains" : "")
            );
        return $"{Count(chosen.Count)} will be deleted permanently:\n{string.Join('\n', lines)}";
    }

    private static string Count(int count) => count == 1 ? "1 backup" : $"{count} backups";
}
