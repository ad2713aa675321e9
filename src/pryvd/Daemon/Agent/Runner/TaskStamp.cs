using System.Globalization;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Images;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Records that a task has finished. The record is in the data folder, so it moves with the task's results, and a standby that lacks
/// those results lacks the record too.
/// </summary>
internal sealed class TaskStamp(AgentPaths paths, Assignment task)
{
    private const string VersionKey = "version";
    private const string RestartKey = "restart";

    private readonly string _path = HomeState.PathOf(paths.Home(task.Instance), "tasks", task.Instance.Part);

    private string Version => $"{task.Instance.Component}:{task.RunVersion}";

    /// <summary>Whether this version has finished, and no restart was requested since. A move sets the restart to 0.</summary>
    public bool IsCurrent() =>
        HomeState.Read(_path) is { } stamp
        && stamp.GetValueOrDefault(VersionKey) == Version
        && long.TryParse(stamp.GetValueOrDefault(RestartKey), CultureInfo.InvariantCulture, out var restart)
        && restart >= task.Restart;

    public void Write()
    {
        if (HomeMarker.TryRead(paths.Home(task.Instance)) is not null)
        {
            HomeState.Write(_path, new() { [VersionKey] = Version, [RestartKey] = InstanceRuntime.RestartKey(task) });
        }
    }

    public void Delete()
    {
        if (File.Exists(_path))
        {
            Hosting.DurableFile.Delete(_path);
        }
    }
}
