using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Networking;
using Pryvd.Agent.Runner;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Upgrades;

/// <summary>
/// Watches the versions on trial on this node. An instance has a <see cref="TrialTrace"/> only if this daemon has had it since
/// before its update, because otherwise a process may have run unseen.
/// </summary>
internal sealed class TrialMonitor(AgentContext context, CancellationToken stop)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan InspectionLimit = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan ActivityLimit = TimeSpan.FromSeconds(3);

    private readonly long _createdBootMs = BootClock.NowMs();
    private readonly ConcurrentDictionary<InstanceId, TrialTrace> _traces = new();

    /// <summary>The writable mounts of each program's latest start during a trial.</summary>
    private readonly ConcurrentDictionary<InstanceId, List<string>> _folders = new();

    private volatile NodeAssignments _assignments = NodeAssignments.None;

    private ClusterState State => context.Session.Store.Read().State;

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
            _traces.GetValueOrDefault(run.Instance.Parent)?.Network.Observe(run);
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
        if (_traces.GetValueOrDefault(request.Instance.Parent) is not { } trace)
        {
            return;
        }

        var isAtRisk = trial.ServicesAtRisk.Contains(program.Service);
        trace.HasStartedNewVersion |= request.SpecVersion > trace.ProvenVersion;
        trace.Speech?.RecordStart(program, request.Run, isAtRisk);
        if (isAtRisk)
        {
            trace.Record(start, request.SpecVersion);
        }

        if (isAtRisk && request.Container?.Network is { Mode: "" })
        {
            trace.Network.Add(request.Run, program.Service, isAtRisk);
            await trace.Network.CreateAsync(State.Cluster?.Network?.Range, stop);
        }
    }

    /// <summary>Begins to note the project's speech, and then copies its data. Whatever the copy lacks is therefore noted.</summary>
    public async Task<AgentEvent> TakePointAsync(AgentEffect.TakeRestorePoint request)
    {
        var result = new AgentEvent.RestorePointTaken(request.Instance, request.Version);
        if (
            FindTrace(request.Instance) is not { } trace
            || trace.ProvenVersion != request.Version
            || _assignments.All.Find(request.Instance) is not { } assignment
            || State.Running.Versions.Find(request.Instance.Component, request.Version) is not { } proven
        )
        {
            return result;
        }

        if (trace.HasStartedNewVersion || trace.Speech?.Point is not null)
        {
            return result with { Point = trace.Speech?.Point };
        }

        var speech = trace.Speech = new TrialSpeech(trace.Network, proven.Spec, context.Self.Paths.Home(request.Instance));
        foreach (var (program, run) in request.Running)
        {
            speech.RecordRunning(program, run);
        }

        await trace.Network.CreateAsync(State.Cluster?.Network?.Range, stop);
        try
        {
            speech.Point = await context.CreateUpdatePoint(context, assignment).TakeAsync(proven, stop);
            return result with { Point = speech.Point };
        }
        catch (RestorePointException failure)
        {
            context.Session.Context.Logger.LogWarning(
                "{Instance} has no restore point: {Reason}",
                request.Instance,
                failure.Message
            );
            speech.MissingPoint = $"it has no restore point ({failure.Message})";
            return result with { Error = failure.WasPromised ? failure.Message : null };
        }
    }

    /// <summary>Reports the result. If the data can return, the project's network stays closed until the leader has decided.</summary>
    public async Task InspectAsync(AgentEffect.InspectData request, Func<AgentEvent, ValueTask> post)
    {
        var unknown = "its effect on the data is unknown, because this daemon has not seen the whole update";
        var result = new AgentEvent.DataInspected(request.Instance, request.Index, unknown);
        if (FindTrace(request.Instance) is not { } trace)
        {
            await post(result);
            return;
        }

        try
        {
            var scan = new MountScan(context.Driver, InspectionLimit, stop);
            var finding = await trace.FindUseAsync(scan, request.Stopped >= StoppedServices.AtRisk, context.Session.Clock, stop);
            var obstacle = finding is null ? null : await FindReturnObstacleAsync(trace, request);
            result = result with
            {
                Finding = obstacle is null ? finding : $"{finding}, and {obstacle}",
                CanReturn = finding is not null && obstacle is null,
            };
        }
        catch (DriverException failure)
        {
            result = result with { Finding = $"the volumes could not be searched for changes: {failure.Message}" };
        }

        if (!result.CanReturn || request.Stopped == StoppedServices.All)
        {
            await post(result);
            return;
        }

        await trace.Network.CloseAsync(stop);
        await post(result);
        var deadline = Deadline.In(ConnectionLog.MaxClosedTime);
        while (_assignments.Trials.GetValueOrDefault(request.Instance)?.InspectionIndex == request.Index && !deadline.IsExpired)
        {
            await Task.Delay(PollInterval, context.Session.Clock, stop);
        }

        await trace.Network.OpenAsync(stop);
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
                if (_traces.Values.All(trace => trace.Network.Log.Table != log.Table))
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

    /// <summary>A daemon that has started after the deploy may replay it, although its predecessor has carried it out.</summary>
    private TrialTrace? FindTrace(InstanceId instance)
    {
        var sinceDeployMs = context.Session.Time.NowMs - _assignments.Trials.GetValueOrDefault(instance)?.BeganMs;
        return sinceDeployMs < BootClock.NowMs() - _createdBootMs ? _traces.GetValueOrDefault(instance) : null;
    }

    private async Task<string?> FindReturnObstacleAsync(TrialTrace trace, AgentEffect.InspectData request)
    {
        if (trace.Speech is not { Point: { } point } speech || _assignments.All.Find(request.Instance) is not { } assignment)
        {
            return trace.Speech?.MissingPoint ?? "it has no restore point";
        }

        if (context.ExecSessions.WasUsedSince(request.Instance, speech.SinceBootMs))
        {
            return TrialSpeech.UserCommand;
        }

        var scan = new MountScan(context.Driver, InspectionLimit, stop);
        return await speech.FindAsync(scan, request.Stopped == StoppedServices.All, stop)
            ?? await context.CreateUpdatePoint(context, assignment).FindLossAsync(point, stop);
    }

    /// <summary>The mounts of a process that an earlier daemon has started are unknown.</summary>
    private List<string> HomeOf(Assignment program) =>
        StandIns.WritesData(program.Spec) ? [context.Self.Paths.Home(program.Instance.Parent)] : [];

    private void Follow(NodeAssignments next)
    {
        var previous = _assignments;
        foreach (var (instance, trace) in _traces)
        {
            if (
                next.Trials.GetValueOrDefault(instance) is not { } trial
                || trial.ProvenVersion > trace.ProvenVersion
                || HasMoved(instance)
            )
            {
                _traces.TryRemove(instance, out _);
            }
        }

        foreach (var (instance, trial) in next.Trials)
        {
            if (!HasMoved(instance) && previous.All.Find(instance)!.RunVersion <= trial.ProvenVersion)
            {
                _traces.TryAdd(instance, new TrialTrace(trial.ProvenVersion, new ConnectionLog(Tools, TablesFolder)));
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
