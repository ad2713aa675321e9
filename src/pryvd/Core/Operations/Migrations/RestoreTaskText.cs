using System.Globalization;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>Reads a <see cref="RestoreTask"/> and its result from the words that a job below cluster version 10 has stored.</summary>
public static class RestoreTaskText
{
    private const string PreviousPrefix = "previous=";

    private static readonly Dictionary<RestoreAction, string> Modes = new()
    {
        [RestoreAction.Put] = "restored",
        [RestoreAction.Merge] = "merged",
        [RestoreAction.Empty] = "empty",
        [RestoreAction.PutBack] = "back",
    };

    public static RestoreTask? Read(JobWork work)
    {
        var words = work.Command.Split(' ');
        if (work.Action == JobWork.Fetch && InstanceId.TryParse(words[0], out var instance))
        {
            var hasTime = long.TryParse(words.ElementAtOrDefault(1), CultureInfo.InvariantCulture, out var snapshotTimeMs);
            return RestoreTasks.Fetch(instance, DataSource.Parse(words[^1]), hasTime ? snapshotTimeMs : 0);
        }

        return work.Action == JobWork.Put && InstanceId.TryParse(words[^1], out instance) && Modes.ContainsValue(words[0])
            ? new RestoreTask(instance, Modes.First(mode => mode.Value == words[0]).Key)
            : null;
    }

    /// <summary>Returns the detail of a result, which must name the copy with the previous data if the work was given as words.</summary>
    public static string WriteResult(JobWork work, string previousCopy, string notice) =>
        work.Restore is null && previousCopy.Length > 0 ? $"{PreviousPrefix}{previousCopy} {notice}" : notice;

    public static WorkResult ReadResult(JobWork work, WorkResult result)
    {
        if (work.Restore is not null || !result.Detail.StartsWith(PreviousPrefix, StringComparison.Ordinal))
        {
            return result;
        }

        var words = result.Detail[PreviousPrefix.Length..].Split(' ', 2);
        return result with { Copy = words[0], Detail = words.ElementAtOrDefault(1) ?? "" };
    }
}
