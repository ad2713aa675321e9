using System.Collections.Immutable;
using Pryvd.Model.Components;

namespace Pryvd.Model.Rows;

/// <summary>
/// Serializes a row of the 'assignments' table, keyed by instance. The row stores only the spec's version number, to stay small.
/// </summary>
public static class AssignmentRow
{
    public static byte[] Write(Assignment item) => Fields(item).Number("changed", item.Changed.Value).End();

    /// <summary>Formats an instance's assignment to a node for the event log, including the reason for it.</summary>
    public static string Show(Assignment item, string nodeName) => Fields(item).Text("node_name", nodeName).EndText();

    /// <summary>Parses a row of the 'assignments' table.</summary>
    /// <param name="specOf">Returns the spec of a component version, or throws <see cref="FormatException"/> if there is
    /// none.</param>
    public static Assignment Read(string key, string json, Func<string, long, ComponentSpec> specOf) =>
        RowReader.Read(key, json, row => new Assignment
        {
            Instance = row.Instance(),
            Node = new NodeId(row.Text("node")),
            Generation = row.Number("generation"),
            SpecVersion = row.Number("spec_version"),
            RunVersion = row.Number("run_version"),
            Spec = specOf(row.Instance().Component, row.Number("spec_version")),
            Wanted = row.Flag("wanted"),
            HomeMade = row.Flag("home_made"),
            Restart = row.Number("restart"),
            Release = row.OptionalNumber("release"),
            RestartsChanged = row.Has("restarts_changed"),
            Unchanged = ReadUnchanged(row),
            Ports = StandIns.RegularPorts(ReadPorts(row)),
            SparePorts = StandIns.SparePorts(ReadPorts(row)),
            Previous = row.Has("previous") ? ReadPrevious(row.Object("previous")) : null,
            HomeJob = row.OptionalNumber("home_job"),
            HomeFrom = row.OptionalNumber("home_from"),
            VersionAssignedMs = row.OptionalNumber("given_ms"),
            Verify = row.OptionalNumber("verify"),
            Role = row.Has("role") ? row.Choice<InstanceRole>("role") : InstanceRole.Alone,
            ArrivalGeneration = row.OptionalNumber("came"),
            InSync = row.Has("in_sync"),
            SyncMs = row.OptionalNumber("sync_ms"),
            Quorum = new CommitQuorum(
                (int)row.OptionalNumber("awaited"),
                (int)row.OptionalNumber("holders"),
                row.OptionalNumber("term")
            ),
            AwaitingMs = row.OptionalNumber("awaiting_ms"),
            StoppedAfterFailure = row.Has("stopped_after_failure"),
            ScheduleCheckedMs = row.OptionalNumber("seen_ms"),
            Runs = ReadRuns(row),
            KnownPorts = new KnownPorts(row.OptionalText("known_ports")),
            StoppedParts = row.OptionalTexts("stopped_parts"),
            DoneTasks = row.OptionalText("done_tasks"),
            PartSchedules = ReadPartSchedules(row),
            Standby = row.Has("standby") ? new NodeId(row.Text("standby")) : null,
            ChosenNode = row.Has("chosen_node") ? new NodeId(row.Text("chosen_node")) : null,
            PortNode = row.Has("port_node") ? new NodeId(row.Text("port_node")) : null,
            IsChosenPrimary = row.Has("chosen_primary"),
            Rollback = RollbackDataRow.Read(row),
            History = DataHistoryRow.Read(row),
            LongLease = new LongLease(
                row.OptionalNumber("lease_ms"),
                row.OptionalNumber("max_lease_ms"),
                row.OptionalNumber("lease_changed")
            ),
            Reason = row.Text("reason"),
            Changed = row.Index("changed"),
        });

    // Writes the list of past scheduled runs. The field is omitted if the list is empty.
    private static CanonicalJson Runs(this CanonicalJson json, IReadOnlyList<PastRun> runs) =>
        runs.Count == 0
            ? json
            : json.Objects(
                "runs",
                runs.Select(run =>
                    new CanonicalJson()
                        .Number("start_ms", run.StartMs)
                        .Number("end_ms", run.EndMs)
                        .OptionalText("failure", run.Failure)
                )
            );

    private static IReadOnlyList<PastRun> ReadRuns(RowReader row) =>
        row.Has("runs")
            ? row.Objects("runs", run => new PastRun(run.Number("start_ms"), run.Number("end_ms"), run.OptionalText("failure")))
            : [];

    private static CanonicalJson PartSchedules(this CanonicalJson json, IReadOnlyDictionary<string, PartSchedule> parts) =>
        parts.Count == 0
            ? json
            : json.Objects(
                "part_schedules",
                parts.Select(part =>
                    new CanonicalJson()
                        .Text("part", part.Key)
                        .Number("run", part.Value.Run)
                        .Number("checked_ms", part.Value.CheckedMs)
                        .Runs(part.Value.Runs)
                )
            );

    private static ImmutableSortedDictionary<string, PartSchedule> ReadPartSchedules(RowReader row) =>
        row.Has("part_schedules")
            ? Assignment.NoSchedules.AddRange(
                row.Objects("part_schedules", part =>
                    KeyValuePair.Create(
                        part.Text("part"),
                        new PartSchedule(part.Number("run"), part.Number("checked_ms"), ReadRuns(part))
                    )
                )
            )
            : Assignment.NoSchedules;

    private static CanonicalJson Unchanged(this CanonicalJson json, IReadOnlyDictionary<string, long> parts) =>
        parts.Count == 0
            ? json
            : json.Object(
                "unchanged",
                parts
                    .OrderBy(part => part.Key, StringComparer.Ordinal)
                    .Aggregate(new CanonicalJson(), (all, part) => all.Number(part.Key, part.Value))
            );

    private static CanonicalJson Previous(this CanonicalJson json, PreviousRun? previous) =>
        previous is null
            ? json
            : json.Object(
                "previous",
                new CanonicalJson()
                    .Number("run_version", previous.RunVersion)
                    .Unchanged(previous.Unchanged)
                    .Flag("other_parts", previous.HasOtherParts)
            );

    private static PreviousRun ReadPrevious(RowReader row) =>
        new(row.Number("run_version"), ReadUnchanged(row), row.Flag("other_parts"));

    private static IReadOnlyDictionary<string, long> ReadUnchanged(RowReader row) =>
        row.Has("unchanged") ? ReadNumbers(row.Object("unchanged"), (parts, name) => parts.Number(name)) : Assignment.NoParts;

    private static SortedDictionary<string, int> ReadPorts(RowReader row) =>
        ReadNumbers(row.Object("ports"), (ports, name) => ports.Int(name));

    private static CanonicalJson Fields(Assignment item) =>
        new CanonicalJson()
            .Text("instance", item.Instance.ToString())
            .Text("node", item.Node.Value)
            .Number("generation", item.Generation)
            .Number("spec_version", item.SpecVersion)
            .Number("run_version", item.RunVersion)
            .Flag("wanted", item.Wanted)
            .Flag("home_made", item.HomeMade)
            .Number("restart", item.Restart)
            .Object(
                "ports",
                item.AllPorts.OrderBy(port => port.Key, StringComparer.Ordinal)
                    .Aggregate(new CanonicalJson(), (ports, port) => ports.Number(port.Key, port.Value))
            )
            .OptionalNumber("home_job", item.HomeJob)
            .OptionalNumber("home_from", item.HomeFrom)
            .OptionalNumber("given_ms", item.VersionAssignedMs)
            .OptionalNumber("verify", item.Verify)
            .OptionalNumber("came", item.ArrivalGeneration)
            .OptionalNumber("in_sync", item.InSync ? 1 : 0)
            .OptionalNumber("sync_ms", item.SyncMs)
            .OptionalNumber("awaited", item.Quorum.Awaited)
            .OptionalNumber("holders", item.Quorum.Holders)
            .OptionalNumber("term", item.Quorum.Term)
            .OptionalNumber("awaiting_ms", item.AwaitingMs)
            .OptionalNumber("stopped_after_failure", item.StoppedAfterFailure ? 1 : 0)
            .OptionalNumber("seen_ms", item.ScheduleCheckedMs)
            .Runs(item.Runs)
            .PartSchedules(item.PartSchedules)
            .OptionalText("known_ports", item.KnownPorts.Text)
            .OptionalTexts("stopped_parts", item.StoppedParts)
            .OptionalText("done_tasks", item.DoneTasks)
            .OptionalNumber("release", item.Release)
            .OptionalNumber("restarts_changed", item.RestartsChanged ? 1 : 0)
            .Unchanged(item.Unchanged)
            .Previous(item.Previous)
            .OptionalText("standby", item.Standby?.Value)
            .OptionalText("chosen_node", item.ChosenNode?.Value)
            .OptionalText("port_node", item.PortNode?.Value)
            .OptionalNumber("chosen_primary", item.IsChosenPrimary ? 1 : 0)
            .Rollback(item.Rollback)
            .History(item.History)
            .OptionalNumber("lease_ms", item.LongLease.TtlMs)
            .OptionalNumber("max_lease_ms", item.LongLease.MaxTtlMs)
            .OptionalNumber("lease_changed", item.LongLease.ChangedIndex)
            .OptionalText("role", item.Role == InstanceRole.Alone ? null : item.Role.Word())
            .Text("reason", item.Reason);

    private static SortedDictionary<string, T> ReadNumbers<T>(RowReader row, Func<RowReader, string, T> read)
    {
        var numbers = new SortedDictionary<string, T>(StringComparer.Ordinal);
        foreach (var name in row.Names)
        {
            numbers[name] = read(row, name);
        }

        return numbers;
    }
}
