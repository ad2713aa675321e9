using System.Collections.Immutable;

namespace Pryvd.Model.Rows;

/// <summary>Serializes the field 'restoration' of the cluster's row.</summary>
internal static class RestorationRow
{
    public static string Write(Restoration restoration) =>
        new CanonicalJson()
            .Number("state_ms", restoration.StateMs)
            .Text("drill_of", restoration.DrillOf)
            .Objects(
                "backups",
                restoration.Backups.Select(backup =>
                    new CanonicalJson()
                        .Text("instance", backup.Key.ToString())
                        .Text("id", backup.Value.Id)
                        .Number("time_ms", backup.Value.TimeMs)
                        .OptionalNumber("version", restoration.Versions.GetValueOrDefault(backup.Key))
                )
            )
            .Texts("waiting", restoration.Waiting)
            .Flag("finished", restoration.IsFinished)
            .OptionalText("outdated", string.Join(' ', restoration.Outdated))
            .EndText();

    public static Restoration Read(RowReader row) =>
        new(row.Number("state_ms"), row.Text("drill_of"))
        {
            Backups = row.Objects("backups", item =>
                    KeyValuePair.Create(item.Instance(), (item.Text("id"), item.Number("time_ms")))
                )
                .ToImmutableSortedDictionary(),
            Versions = row.Objects("backups", item => KeyValuePair.Create(item.Instance(), item.OptionalNumber("version")))
                .Where(item => item.Value > 0)
                .ToImmutableSortedDictionary(),
            Outdated = row.OptionalText("outdated").Split(' ', StringSplitOptions.RemoveEmptyEntries),
            Waiting = row.Texts("waiting"),
            IsFinished = row.Flag("finished"),
        };
}
