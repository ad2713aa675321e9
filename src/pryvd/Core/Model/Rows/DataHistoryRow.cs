using Pryvd.Model.Copies;

namespace Pryvd.Model.Rows;

/// <summary>Serializes <see cref="DataHistory"/> as part of a database row, omitting empty fields.</summary>
internal static class DataHistoryRow
{
    public static CanonicalJson History(this CanonicalJson json, DataHistory history) =>
        json.OptionalNumber("lineage", history.Lineage)
            .OptionalNumber("replaced_ms", history.ReplacedMs)
            .OptionalNumber("standby_term", history.StandbyTerm)
            .OptionalText("former_standby", history.PreviousStandby?.Value)
            .OptionalNumber("former_standby_term", history.PreviousStandbyTerm)
            .OptionalNumber("used_ms", history.UsedMs)
            .OptionalNumber("sync_epoch", history.Sync.Epoch)
            .OptionalNumber("sync_stream", history.Sync.Stream)
            .OptionalNumber("standby_in_sync", history.Sync.InSync ? 1 : 0)
            .OptionalNumber("sync_gated", history.Sync.IsGated ? 1 : 0)
            .OptionalNumber("sync_intact_stream", history.Sync.IntactStream)
            .OptionalNumber("sync_behind_ms", history.Sync.BehindMs)
            .OptionalNumber("sync_awaits_lease", history.Sync.AwaitsLease ? 1 : 0)
            .OptionalNumber("sync_may_be_outdated", history.Sync.MayBeOutdated ? 1 : 0)
            .OptionalText("next_standby", history.Sync.Next?.Value)
            .OptionalNumber("spread_attempts", history.Spread.Count)
            .OptionalNumber("spread_ms", history.Spread.TimeMs)
            .OptionalNumber("spread_term", history.Spread.Term);

    public static DataHistory Read(RowReader row) =>
        new()
        {
            Lineage = row.OptionalNumber("lineage"),
            ReplacedMs = row.OptionalNumber("replaced_ms"),
            StandbyTerm = row.OptionalNumber("standby_term"),
            PreviousStandby = row.Has("former_standby") ? new NodeId(row.Text("former_standby")) : null,
            PreviousStandbyTerm = row.OptionalNumber("former_standby_term"),
            UsedMs = row.OptionalNumber("used_ms"),
            Sync = new StandbySync(
                row.OptionalNumber("sync_epoch"),
                row.OptionalNumber("sync_stream"),
                row.Has("standby_in_sync")
            )
            {
                IsGated = row.Has("sync_gated"),
                IntactStream = row.OptionalNumber("sync_intact_stream"),
                BehindMs = row.OptionalNumber("sync_behind_ms"),
                AwaitsLease = row.Has("sync_awaits_lease"),
                MayBeOutdated = row.Has("sync_may_be_outdated"),
                Next = row.Has("next_standby") ? new NodeId(row.Text("next_standby")) : null,
            },
            Spread = new SpreadAttempts(
                (int)row.OptionalNumber("spread_attempts"),
                row.OptionalNumber("spread_ms"),
                row.OptionalNumber("spread_term")
            ),
        };
}
