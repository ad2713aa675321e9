using System.CommandLine;
using System.Text.Json.Nodes;
using Pryvd.Backup;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model;

namespace Pryvd.Cli.Verbs;

internal static class BackupPrune
{
    private const string DefaultMinAge = "14d";

    public static Verb Create(GlobalOptions globals)
    {
        var (location, yes) = (new BackupLocationOptions(), Flags.Yes());
        var keep = new Option<string>("--keep")
        {
            Description = $"How many backups are kept of each instance [default: {BackupSettings.DefaultKeep}]",
            HelpName = "'daily=7 weekly=4'",
        };
        var minAge = new Option<string>("--min-age")
        {
            Description = $"Keep younger backups even if others, which may be forged, displace them [default: {DefaultMinAge}]",
            HelpName = "DURATION",
        };
        var thorough = new Option<bool>("--thorough") { Description = "Leave no unused data, as the erasure of users requires" };
        return new Verb(
            "prune",
            "Delete the expired backups of an append-only repository, from a machine outside the cluster",
            "pryvd backup prune --place /srv/backups --key-file key --yes"
        )
        {
            location.Location,
            location.KeyFile,
            keep,
            minAge,
            thorough,
            yes,
        }.WithAction(globals, async call =>
        {
            if (location.ExplicitLocation(call) is null)
            {
                throw CliException.Usage(
                    "Specify the repository with --place.",
                    "a cluster that may delete its backups does so by itself, after each backup"
                );
            }

            var limit = new DeletionLimit(call.Terminal.Clock.GetUtcNow(), ParseAge(call.Value(minAge) ?? DefaultMinAge));
            var policy = new PrunePolicy(call.Value(keep) ?? BackupSettings.DefaultKeep, limit, call.Value(thorough));
            if (BackupSettings.Validate(BackupSettings.KeepKey, JsonValue.Create(policy.Keep).ToJsonString()) is { } error)
            {
                throw CliException.Usage($"{error}.");
            }

            var repository = await location.OpenAsync(call);
            await Question.Confirm(
                call,
                call.Value(yes),
                $"The backups of all clusters in {repository.Location} that '{policy.Keep}' does not keep will be deleted permanently."
            );
            var deleted = await BackupLocationOptions
                .CatalogOf(call, repository)
                .PruneAsync(policy, line => Report.Note(call.Terminal, line), call.Stop);
            BackupForget.PrintDeleted(call, deleted);
        });
    }

    /// <summary>A number without a unit would mean seconds, and protect nothing.</summary>
    private static TimeSpan ParseAge(string text) =>
        !int.TryParse(text, out _) && DurationText.TryParse(text, out var age)
            ? age
            : throw CliException.Usage($"'{Visible.Sanitize(text)}' is not a duration with a unit, such as {DefaultMinAge}.");
}
