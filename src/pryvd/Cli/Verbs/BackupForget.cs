using System.CommandLine;
using System.Text.Json.Nodes;
using Pryvd.Backup;
using Pryvd.Cli.Calling;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Printing;

namespace Pryvd.Cli.Verbs;

internal static class BackupForget
{
    public static Verb Create(Kit kit)
    {
        var what = new Argument<string?>("WHAT") { Description = "An instance, a component or 'cluster'", Arity = ArgumentArity.ZeroOrOne };
        var (user, place) = (new BackupUser(), new BackupPlace());
        var from = new Option<string>("--from") { Description = "Only the backup with this id", HelpName = "BACKUP" };
        var before = new Option<string>("--before") { Description = "Only those that were made before: a time such as '2026-05-01 12:00', or a time ago such as 90d", HelpName = "TIME" };
        var cluster = new Option<string>("--cluster") { Description = "Backups of another cluster in the same location, as 'pryvd backup list' names it [default: this cluster]", HelpName = "CLUSTER" };
        var yes = Flags.Yes();
        return new Verb(
            "forget", "Delete backups permanently: of a user, of an instance or component, or those from before a time",
            "pryvd backup forget --user ana", "pryvd backup forget core/1 --before 90d", "pryvd backup forget --before 2026-05-01") { what, user.Name, user.Component, from, before, cluster, place.Place, place.KeyFile, yes }
        .Does(kit, async call =>
        {
            var (asked, id, until) = (call.Optional(what), call.Value(from), call.Value(before) is { } text ? BackupChoice.Moment(call, text) : (DateTimeOffset?)null);
            if (asked is null && id is null && until is null && call.Value(user.Name) is null)
            {
                throw CliException.Usage("Specify which backups to delete: by instance or component, by user with --user, or by time with --before.");
            }

            var copies = BackupPlace.CopiesAt(call, await place.OpenAsync(call));
            var there = await copies.ListAsync(call.Stop);
            var own = call.Value(cluster) ?? await place.ClusterAsync(call) ?? OnlyOne(there);
            var all = there.Where(copy => copy.Cluster == own).ToList();
            if (there.Count > all.Count)
            {
                Report.Note(call.Terminal, $"other clusters also have backups in this location, which are not deleted: {string.Join(", ", there.Where(copy => copy.Cluster != own).GroupBy(copy => copy.Cluster).Select(group => $"{group.Key} has {group.Count()}"))}.");
            }

            var chosen = user.Of(call, all).Where(copy => (asked is null || copy.Subject == asked || copy.Subject.StartsWith($"{asked}/", StringComparison.Ordinal))
                && (id is null || copy.Id.StartsWith(id, StringComparison.Ordinal)) && (until is null || copy.Time < until)).ToList();
            if (chosen.Count == 0)
            {
                throw new CliException(ExitCode.NotFound, $"There are no such backups{(there.Count > all.Count ? $" of cluster {own}" : "")}; nothing was deleted.", "'pryvd backup list' shows the existing backups");
            }

            if (id is "" || (id is not null && chosen.Count > 1))
            {
                throw CliException.Usage($"--from '{id}' matches {Count(chosen.Count)}, but must be the id of exactly one; nothing was deleted.", "'pryvd backup list' shows the ids");
            }

            await Question.Confirm(call, call.Value(yes), Asked(call, chosen, all));
            await copies.DeleteAsync(chosen, line => Report.Note(call.Terminal, line), call.Stop);
            call.Output.Print(new JsonObject { ["deleted"] = JsonText.Array(chosen, copy => new JsonObject { ["id"] = copy.Id, ["subject"] = copy.Subject }) }, $"{Count(chosen.Count)} deleted.");
        });
    }

    /// <summary>
    /// With an explicit location no cluster is contacted, so the repository must contain backups of only one cluster.
    /// </summary>
    private static string? OnlyOne(IReadOnlyList<SavedCopy> there) => there.Select(copy => copy.Cluster).Distinct(StringComparer.Ordinal).ToList() is { Count: > 1 } several
        ? throw CliException.Usage($"Several clusters have backups there: {string.Join(", ", several)}. Nothing was deleted.", "choose one with --cluster")
        : there.FirstOrDefault()?.Cluster;

    /// <summary>Builds the confirmation prompt, which warns if all backups of a subject would be deleted.</summary>
    private static string Asked(Call call, List<SavedCopy> chosen, IReadOnlyList<SavedCopy> all)
    {
        var lines = chosen.GroupBy(copy => copy.Subject).Select(group =>
            $"  {group.Key}: {group.Count()}, from {call.Output.Time(group.Min(copy => copy.Time).ToUnixTimeMilliseconds())} to {call.Output.Time(group.Max(copy => copy.Time).ToUnixTimeMilliseconds())}"
            + (all.Count(copy => copy.Subject == group.Key) == group.Count() ? "; no other backup remains" : ""));
        return $"{Count(chosen.Count)} will be deleted permanently:\n{string.Join('\n', lines)}";
    }

    private static string Count(int count) => count == 1 ? "1 backup" : $"{count} backups";
}
