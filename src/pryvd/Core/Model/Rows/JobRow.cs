using System.Collections.Immutable;
using System.Globalization;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Model.Rows;

/// <summary>Serializes a row of the 'jobs' table, keyed by the zero-padded job number.</summary>
public static class JobRow
{
    public static string Key(long id) => id.ToString("D10", CultureInfo.InvariantCulture);

    public static byte[] Write(Job job)
    {
        var row = PublicFields(job)
            .Number("id", job.Id)
            .Object("values", Write(job.Values))
            .Actor("actor", job.Actor)
            .Text("cause", job.Cause)
            .Number("started_ms", job.StartedMs)
            .Number("changed_ms", job.ChangedMs)
            .Number("changed", job.Changed.Value);
        return (job.Work is { } work ? row.Object("work", Write(work)) : row).End();
    }

    /// <summary>Formats a job for an event.</summary>
    public static string Show(Job job) => PublicFields(job).EndText();

    public static Job Read(string key, string json) => RowReader.Read(key, json, row => new Job
        {
            Id = row.Number("id"),
            Kind = row.Text("kind"),
            Subjects = [.. row.Texts("subjects")],
            Values = ReadValues(row.Object("values")),
            State = ReadState(row.Text("state")),
            Step = row.Text("step"),
            Message = row.Text("message"),
            Work = row.Has("work") ? ReadWork(row.Object("work")) : null,
            Actor = row.Actor("actor"),
            Cause = row.Text("cause"),
            StartedMs = row.Number("started_ms"),
            ChangedMs = row.Number("changed_ms"),
            Changed = row.Index("changed"),
        });

    private static CanonicalJson PublicFields(Job job) =>
        new CanonicalJson()
            .Text("kind", job.Kind)
            .Texts("subjects", job.Subjects)
            .Text("state", job.State.Word())
            .Text("step", job.Step)
            .Text("message", job.Message);

    private static CanonicalJson Write(ImmutableSortedDictionary<string, string> values)
    {
        var row = new CanonicalJson();
        foreach (var (name, value) in values)
        {
            row.Text(name, value);
        }

        return row;
    }

    private static CanonicalJson Write(JobWork work)
    {
        var row = new CanonicalJson()
            .Text("id", work.Id)
            .Text("node", work.Node.Value)
            .Text("action", work.Action)
            .Text("command", work.Command)
            .Flag("stop", work.Stop);
        row = work.StoredArguments is { } arguments ? row.Object("arguments", Write(arguments)) : row;
        return work.Restore is { } task ? row.Object("restore", Write(task)) : row;
    }

    private static CanonicalJson Write(WorkArguments arguments) =>
        new CanonicalJson()
            .OptionalText("hook", arguments.Hook)
            .Texts("instances", arguments.Instances.Select(instance => $"{instance}"))
            .OptionalText("backup_subject", arguments.BackupSubject)
            .Texts("urls", arguments.Urls)
            .OptionalText("image", arguments.Image)
            .Text("mode", ComponentEnumNames.WordOf(arguments.Mode));

    private static WorkArguments ReadArguments(RowReader row) =>
        new()
        {
            Hook = row.OptionalText("hook"),
            Instances = InstanceId.ParseValid(row.Texts("instances")),
            BackupSubject = row.OptionalText("backup_subject"),
            Urls = [.. row.Texts("urls")],
            Image = row.OptionalText("image"),
            Mode = row.Choice<WorkMode>("mode"),
        };

    private static CanonicalJson Write(RestoreTask task) =>
        new CanonicalJson()
            .Text("instance", $"{task.Instance}")
            .Text("action", ComponentEnumNames.WordOf(task.Action))
            .OptionalText("copy", task.Copy)
            .OptionalText("node", task.Node?.Value)
            .OptionalNumber("snapshot_time_ms", task.SnapshotTimeMs);

    private static RestoreTask ReadRestore(RowReader row) =>
        InstanceId.TryParse(row.Text("instance"), out var instance)
            ? new RestoreTask(instance, row.Choice<RestoreAction>("action"))
            {
                Copy = row.OptionalText("copy"),
                Node = row.Has("node") ? new NodeId(row.Text("node")) : null,
                SnapshotTimeMs = row.OptionalNumber("snapshot_time_ms"),
            }
            : throw new FormatException("the task of a restore names no instance");

    private static JobWork ReadWork(RowReader row) =>
        new()
        {
            Id = row.Text("id"),
            Node = new NodeId(row.Text("node")),
            Action = row.Text("action"),
            Command = row.Text("command"),
            Stop = row.Flag("stop"),
            StoredArguments = row.Has("arguments") ? ReadArguments(row.Object("arguments")) : null,
            Restore = row.Has("restore") ? ReadRestore(row.Object("restore")) : null,
        };

    private static ImmutableSortedDictionary<string, string> ReadValues(RowReader row) =>
        row.Names.ToImmutableSortedDictionary(name => name, row.Text, StringComparer.Ordinal);

    private static JobState ReadState(string word) =>
        EnumNames.TryParseJobState(word, out var state) ? state : throw new FormatException($"'{word}' is not a valid job state");
}
