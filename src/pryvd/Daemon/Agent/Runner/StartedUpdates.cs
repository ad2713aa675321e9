using System.Collections.Concurrent;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Agent.Runner;

/// <summary>Remembers which updates got as far as starting a process on this node, so that a failed deploy can say so.</summary>
internal sealed class StartedUpdates
{
    private readonly long _createdAtMs = Environment.TickCount64;
    private readonly ConcurrentDictionary<string, (long Created, long Version)> _byProject = new(StringComparer.Ordinal);

    /// <summary>Must be called before a process starts.</summary>
    public void Record(ComponentTables running, string component, long specVersion)
    {
        if (
            running.Components.GetValueOrDefault(component) is not { Update.IsTrial: true } member
            || specVersion < member.RunVersion
        )
        {
            return;
        }

        var project = running.Components.GetValueOrDefault(Project.NameOf(running, component), member);
        _byProject[project.Name] = (project.Created, project.Version);
        foreach (var deleted in _byProject.Where(item => !running.Components.ContainsKey(item.Key)))
        {
            _byProject.TryRemove(deleted);
        }
    }

    /// <summary>Whether a failed or unfinished deploy has started a process. Null without one, or if the daemon started after it.</summary>
    public bool? HasFailedDeployStarted(ComponentTables running, string name, long nowMs)
    {
        if (
            running.Components.GetValueOrDefault(name) is not { } project
            || RestorePoints.UnsuccessfulDeploy(running, project) is not { } deploy
        )
        {
            return null;
        }

        if (
            _byProject.TryGetValue(name, out var started)
            && started.Created == project.Created
            && started.Version >= deploy.Version
        )
        {
            return true;
        }

        return nowMs - deploy.TimeMs < Environment.TickCount64 - _createdAtMs ? false : null;
    }
}
