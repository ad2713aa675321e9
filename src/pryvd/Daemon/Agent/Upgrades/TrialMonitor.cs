using System.Collections.Concurrent;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Networking;
using Pryvd.Agent.Runner;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Upgrades;

/// <summary>
/// Watches the versions on trial on this node. An instance has a <see cref="TrialTrace"/> only if this daemon has had it since
/// before its update, because otherwise a process may have run unseen.
/// </summary>
internal sealed class TrialMonitor(AgentContext context, CancellationToken stop)
{
    private static readonly TimeSpan InspectionLimit = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan ActivityLimit = TimeSpan.FromSeconds(3);

    private readonly long _createdBootMs = BootClock.NowMs();
    private readonly ConcurrentDictionary<InstanceId, TrialTrace> _traces = new();

    /// <summary>The writable mounts of each program's latest start during a trial.</summary>
    private readonly ConcurrentDictionary<InstanceId, List<string>> _folders = new();

    private volatile NodeAssignments _assignments = NodeAssignments.None;

    private NetworkTools Tools => NetworkTools.For(context.Driver, context.Self.Paths.Data);

    private string TablesFolder => Path.Combine(context.Self.Paths.Data, "upgrade-tables");

    /// <summary>Must see each event before the agent's core does.</summary>
    public void Observe(AgentEvent agentEvent)
    {
        IReadOnlyList<DriverInstance> runs = agentEvent switch
        {
            AgentEvent.Started started => [started.Run],
            AgentEvent.RunChanged changed => [changed.Run],
            AgentEvent.RunEnded ended => [ended.Run],
            AgentEvent.RunsListed listed => listed.Runs,
            _ => [],
        };
        foreach (var run in runs)
        {
            _traces.GetValueOrDefault(run.Instance.Parent)?.Observe(run);
        }

        if (agentEvent is AgentEvent.AssignmentsChanged update)
        {
            Follow(update.Assignments);
        }
    }

    /// <summary>Must have finished before the process starts.</summary>
    public async Task RecordStartAsync(StartRequest request)
    {
        var assignments = _assignments;
        if (
            assignments.Trials.GetValueOrDefault(request.Instance.Parent) is not { } trial
            || assignments.Mine.GetValueOrDefault(request.Instance) is not { } program
        )
        {
            return;
        }

        var start = TrialStart.From(program, request, context.Session.Clock.GetUtcNow(), BootClock.NowMs());
        _folders[request.Instance] = [.. start.Mounts.Where(mount => !mount.IsReadOnly).Select(mount => mount.Source)];
        if (trial.ServicesAtRisk.Contains(program.Service) && _traces.GetValueOrDefault(request.Instance.Parent) is { } trace)
        {
            await trace.RecordAsync(start, request, context.Session.Store.Read().State.Cluster?.Network?.Range, stop);
        }
    }

    public async Task<AgentEvent> InspectAsync(AgentEffect.InspectData request)
    {
        var finding = "its effect on the data is unknown, because this daemon has not seen the whole update";
        var sinceDeployMs = context.Session.Time.NowMs - _assignments.Trials.GetValueOrDefault(request.Instance)?.BeganMs;
        if (_traces.GetValueOrDefault(request.Instance) is { } trace && sinceDeployMs < BootClock.NowMs() - _createdBootMs)
        {
            try
            {
                var scan = new MountScan(context.Driver, InspectionLimit, stop);
                finding = await trace.FindUseAsync(scan, request.AreStopped, context.Session.Clock, stop);
            }
            catch (DriverException failure)
            {
                finding = $"the volumes could not be searched for changes: {failure.Message}";
            }
        }

        return new AgentEvent.DataInspected(request.Instance, request.Index, finding);
    }

    /// <summary>A search that does not finish counts as a write, so that a large volume gets no migration stopped.</summary>
    public async Task<AgentEvent> MeasureAsync(AgentEffect.MeasureActivity request)
    {
        var (program, run) = (request.Assignment, request.Run);
        var since = context.Session.Clock.GetUtcNow().AddMilliseconds(request.SinceBootMs - BootClock.NowMs());
        var scan = new MountScan(context.Driver, ActivityLimit, stop);
        var hasWritten = false;
        try
        {
            foreach (var folder in _folders.GetValueOrDefault(run.Instance) ?? HomeOf(program))
            {
                hasWritten = hasWritten || await scan.HasChangeAsync(folder, since) != false;
            }
        }
        catch (DriverException)
        {
            hasWritten = true;
        }

        var sockets = ProcessSockets.Read(
            new AgentEffect.ReadSockets(run, []) { HasOwnNetwork = PartNetworks.HasOwnAddress(program) }
        );
        return new AgentEvent.ActivityMeasured(
            program.Instance,
            run.Run,
            ProcessTree.ReadCpuMs(run.Pid),
            hasWritten,
            sockets.IsConnected
        );
    }

    /// <summary>Deletes the tables of the trials that have ended, also under an earlier daemon.</summary>
    /// <exception cref="IOException">nft could not be run.</exception>
    public async Task PruneAsync()
    {
        try
        {
            foreach (var log in ConnectionLog.List(Tools, TablesFolder))
            {
                if (_traces.Values.All(trace => trace.Connections.Table != log.Table))
                {
                    await log.DeleteAsync(stop);
                }
            }
        }
        catch (NetworkException failure)
        {
            throw new IOException(failure.Message, failure);
        }
    }

    /// <summary>The mounts of a process that an earlier daemon has started are unknown.</summary>
    private List<string> HomeOf(Assignment program) =>
        StandIns.WritesData(program.Spec) ? [context.Self.Paths.Home(program.Instance.Parent)] : [];

    private void Follow(NodeAssignments next)
    {
        var previous = _assignments;
        foreach (var instance in _traces.Keys.Where(instance => !next.Trials.ContainsKey(instance) || HasMoved(instance)))
        {
            _traces.TryRemove(instance, out _);
        }

        foreach (var (instance, trial) in next.Trials)
        {
            if (!HasMoved(instance) && previous.All.Find(instance)!.RunVersion <= trial.ProvenVersion)
            {
                _traces.TryAdd(instance, new TrialTrace(new ConnectionLog(Tools, TablesFolder)));
            }
        }

        foreach (var program in _folders.Keys.Where(program => !next.Trials.ContainsKey(program.Parent)))
        {
            _folders.TryRemove(program, out _);
        }

        _assignments = next;

        bool HasMoved(InstanceId instance) => previous.All.Find(instance)?.Generation != next.All.Find(instance)?.Generation;
    }
}
