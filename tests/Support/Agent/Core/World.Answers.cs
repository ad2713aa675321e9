using System.Collections.Immutable;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>&lt;content>Simulates the effects that the agent requests.&lt;/content></summary>
internal sealed partial class World
{
    private void End(DriverInstance run, RunEnd end)
    {
        var ended = run with { End = end };
        _runs[_runs.FindIndex(r => r.Instance == run.Instance && r.Run == run.Run)] = ended;
        Deliver(new AgentEvent.RunEnded(ended));
    }

    private void Execute(AgentEffect effect)
    {
        switch (effect)
        {
            case AgentEffect.ListRuns:
                Deliver(new AgentEvent.RunsListed([.. _runs]));
                break;
            case AgentEffect.CreateFolder folder:
                FoldersCreated.Add(folder.Assignment);
                Deliver(FolderAnswer(folder.Assignment));
                break;
            case AgentEffect.Configure configure:
                _configured[configure.Assignment.Instance] = configure.Assignment;
                Configure(configure.Assignment);
                break;
            case AgentEffect.InstallVersion version:
                VersionAttempts++;
                Deliver(new AgentEvent.VersionStaged(version.Key, VersionFault is null ? VersionStage.Fetching : VersionFaultAt));
                Deliver(
                    VersionFault is { } fault
                        ? new AgentEvent.VersionFailed(version.Key, fault, false)
                        : new AgentEvent.VersionInstalled(version.Key)
                );
                break;
            case AgentEffect.Start start:
                Start(start.Request);
                break;
            case AgentEffect.Stop stop when Find(stop.Instance, stop.Run) is { End: null } run:
                End(run, new RunEnd(RunEndCause.Stopped, 0, 0, Now));
                break;
            case AgentEffect.SetLease lease when Find(lease.Instance, lease.Run) is { End: null } run:
                _runs[_runs.IndexOf(run)] = run with { LeaseEndBootMs = Math.Max(run.LeaseEndBootMs ?? 0, lease.LeaseEndBootMs) };
                break;
            case AgentEffect.ShortenLease lease when Find(lease.Instance, lease.Run) is { End: null } run:
                _runs[_runs.IndexOf(run)] = run with { LeaseEndBootMs = lease.LeaseEndBootMs };
                break;
            case AgentEffect.Forget forget:
                _runs.RemoveAll(r => r.Instance == forget.Instance && r.Run == forget.Run && r.End is not null);
                break;
            case AgentEffect.Watch watch:
                Assert.True(Watched.TryAdd((watch.Run.Instance, watch.Run.Run), watch.Assignment.Spec.Checks), "watched twice");
                break;
            case AgentEffect.NotifyReload notify:
                Notified.Add(string.Join(' ', notify.Changed.Select(file => file.Path)));
                Deliver(
                    new AgentEvent.ReloadNotified(
                        notify.Run.Instance,
                        notify.Run.Run,
                        notify.Changed.ToDictionary(file => file.Path, file => notify.Configuration.ContentHashes[file.Path]),
                        NotifyFault
                    )
                );
                break;
            case AgentEffect.Verify verify:
                Verified++;
                Deliver(new AgentEvent.Verified(verify.Run.Instance, verify.Run.Run, VerifyFault));
                break;
            case AgentEffect.DeleteRemovedUsers deletion:
                Deletions++;
                if (DeleteFault != "")
                {
                    HasRemovedUsers = DeleteFault is not null;
                    Deliver(new AgentEvent.RemovedUsersDeleted(deletion.Run.Instance, deletion.Run.Run, DeleteFault));
                }

                break;
            case AgentEffect.Thaw thaw:
                IsFrozen = ThawError is not null;
                Deliver(new AgentEvent.Thawed(thaw.Run.Instance, thaw.Run.Run, ThawError));
                break;
            case AgentEffect.Follow follow:
                Roles.Add($"at rest: {follow.RoleKey}");
                Deliver(new AgentEvent.RoleTaken(follow.Assignment.Instance, null, follow.RoleKey, RoleFault));
                break;
            case AgentEffect.ChangeRole change when Find(change.Run.Instance, change.Run.Run) is { End: null } run:
                _runs[_runs.IndexOf(run)] = run with { LeaseEndBootMs = change.LeaseEndBootMs };
                Roles.Add($"running: {change.RoleKey}");
                Deliver(new AgentEvent.RoleTaken(change.Run.Instance, change.Run.Run, change.RoleKey, RoleFault));
                break;
            case AgentEffect.Unwatch unwatch:
                Assert.True(Watched.Remove((unwatch.Instance, unwatch.Run)), "not watched");
                break;
            case AgentEffect.ReadSockets read:
                IReadOnlyList<int> listening = Listens(read.Run)
                    ? [.. read.Ports.Except(ClosedPorts), .. OtherPortsOf(read.Run)]
                    : [];
                var sockets = new AgentEvent.SocketsRead(read.Run.Instance, read.Run.Run, listening, ConnectionsOf(read.Run));
                Deliver(
                    sockets with
                    {
                        Loopback = ListensOnLoopback(read.Run) ? read.Ports : [],
                        CpuMs = CpuMsOf(read.Run),
                        IsRecovering = IsRecovering(read.Run),
                        IsConnected = IsConnected,
                    }
                );
                break;
            case AgentEffect.Convert convert:
                Deliver(ConversionResult(convert.Assignment.Instance));
                break;
            case AgentEffect.MeasureActivity { Run: var run } measure:
                Deliver(
                    new AgentEvent.ActivityMeasured(measure.Assignment.Instance, run.Run, CpuMsOf(run), IsWriting, IsConnected)
                );
                break;
            case AgentEffect.InspectData inspect:
                Deliver(new AgentEvent.DataInspected(inspect.Instance, inspect.Index, DataUse()) { CanReturn = CanReturn() });
                break;
            case AgentEffect.TakeRestorePoint point:
                Deliver(TakePoint(point));
                break;
            case AgentEffect.Forward forward:
                Deliver(new AgentEvent.Forwarded(forward.Sequence, _assignments.Keys.Where(_ => CanForward).ToHashSet()));
                break;
            case AgentEffect.CountRestart restart:
                Restarts.Add($"{restart.Instance} {restart.ExitDescription}");
                break;
            case AgentEffect.CleanUp cleanUp:
                CleanedUp.Add(cleanUp.Instance);
                break;
            case AgentEffect.Report report:
                Answer(report.Message);
                break;
            case AgentEffect.Log log:
                Logged.Add(log.Message);
                break;
            case AgentEffect.Fault faulted:
                Assert.Equal(Faulty, faulted.Instance);
                break;
            default:
                break;
        }
    }

    private void Configure(Assignment assignment)
    {
        if (ConfigurationOf(assignment) is { } configuration)
        {
            Deliver(new AgentEvent.Configured(assignment.Instance, configuration));
        }
    }

    private AgentEvent FolderAnswer(Assignment assignment)
    {
        if (DataLost)
        {
            return new AgentEvent.FolderFailed(assignment.Instance, assignment.Generation, "the marker is missing", true);
        }

        if (FolderFault is { } fault)
        {
            return new AgentEvent.FolderFailed(assignment.Instance, assignment.Generation, fault, false);
        }

        return new AgentEvent.FolderCreated(assignment.Instance, assignment.Generation, HasRemovedUsers) { NeedsThaw = IsFrozen };
    }

    private DriverInstance? Find(InstanceId instance, long run) => _runs.Find(r => r.Instance == instance && r.Run == run);

    private void Start(StartRequest request)
    {
        var slot = request.Container?.Slot ?? ContainerSlot.None;
        Assert.DoesNotContain(Alive, other =>
            other.Instance == request.Instance && (slot == ContainerSlot.None || slot == other.Slot)
        );
        Assert.True(request.Run > _highestRun.GetValueOrDefault(request.Instance), "run numbers only grow");
        _highestRun[request.Instance] = request.Run;
        if (!CanStart || request.LeaseEndBootMs < Now)
        {
            Deliver(new AgentEvent.StartFailed(request.Instance, request.Run, StartFault(request)));
            return;
        }

        Starts.Add(request);
        var run = new DriverInstance(
            request.Instance,
            request.Generation,
            request.Run,
            request.SpecVersion,
            request.Restart,
            4711,
            Now,
            request.LeaseEndBootMs,
            null
        )
        {
            IsStarting = StartsLate,
            Kept = request.Container?.Keep ?? "",
            Slot = request.Container is { Slot: ContainerSlot.None } ? ContainerSlot.Regular : slot,
        };
        _runs.Add(run);
        Deliver(new AgentEvent.Started(run));
    }

    private void Answer(AgentReport report)
    {
        Reports.Add(report);
        if (!HasLeader)
        {
            Deliver(new AgentEvent.ReportFailed(report.Sequence));
            return;
        }

        foreach (var status in report.Statuses)
        {
            var instance = new InstanceId(status.Component, status.Ordinal);
            var state = Enum.Parse<InstanceState>(status.State.Replace("_", "", StringComparison.Ordinal), ignoreCase: true);
            _recorded[instance] = new InstanceStatus(
                instance,
                Self,
                status.Generation,
                status.SpecVersion,
                status.Restart,
                state,
                status.Detail,
                Now,
                new LogIndex(++Applied)
            )
            {
                ReportedNote = Pryvd.Leader.ReportReader.ReasonOf(status),
                Served = ServedPorts.Parse(status.Served),
                FailedParts = status.FailedParts,
            };

            if (
                status.HomeMade
                && _assignments.TryGetValue(instance, out var assignment)
                && assignment.Generation == status.Generation
            )
            {
                _assignments[instance] = assignment with { HomeMade = true };
            }

            if (_assignments.TryGetValue(instance, out var known) && known.DoneTasks != status.DoneTasks)
            {
                _assignments[instance] = known with { DoneTasks = status.DoneTasks };
            }

            if (status.KnownPorts.Length > 0 && _assignments.TryGetValue(instance, out var reported))
            {
                _assignments[instance] = reported with { KnownPorts = new KnownPorts(status.KnownPorts) };
            }

            if (status.RestorePoint is { } point && _assignments.TryGetValue(instance, out var copied))
            {
                var copy = new PreUpdateCopy(
                    new(point.NodeId),
                    point.TimeMs,
                    point.Version,
                    point.Version + 1,
                    copied.RunVersion
                );
                _assignments[instance] = copied with { Rollback = new RollbackData(0, copy, 0) };
            }
        }

        LeaderHomes = LeaderHomes.Merge(
            new HomeList(report.HomesMark, [.. report.Homes.Select(home => new InstanceId(home.Component, home.Ordinal))])
        );
        var reply = new AgentReportReply
        {
            IntervalMs = ReportIntervalMs,
            Epoch = Epoch.Value,
            Applied = Math.Max(Applied, LeaderApplied),
            HomesMark = LeaderAcceptsHomes && LeaderHomes.IsKnown ? LeaderHomes.Hash : 0,
            Routing = report.AwaitsRouting ? RoutingLag : null,
        };
        reply.Leases.Add(
            report
                .Claims.Where(c =>
                    _assignments.TryGetValue(new InstanceId(c.Component, c.Ordinal), out var o) && o.Generation == c.Generation
                )
                .Select(c => new LeaseGrant
                {
                    Component = c.Component,
                    Ordinal = c.Ordinal,
                    Generation = c.Generation,
                    TtlMs = LeaseTtlMs,
                })
        );
        if (RevokesLeases)
        {
            reply.Leases.Clear();
            reply.Revoked.Add(report.Claims);
        }

        Deliver(new AgentEvent.ReportAnswered(report.Sequence, reply));
        if (report.Statuses.Count > 0)
        {
            Apply();
        }
    }

    private static InstanceId? InstanceOf(AgentEffect effect) =>
        effect switch
        {
            AgentEffect.Start start => start.Request.Instance,
            AgentEffect.Stop stop => stop.Instance,
            AgentEffect.SetLease lease => lease.Instance,
            AgentEffect.ShortenLease lease => lease.Instance,
            AgentEffect.Forget forget => forget.Instance,
            AgentEffect.CleanUp cleanUp => cleanUp.Instance,
            AgentEffect.CreateFolder folder => folder.Assignment.Instance,
            AgentEffect.Watch watch => watch.Run.Instance,
            AgentEffect.Unwatch unwatch => unwatch.Instance,
            AgentEffect.NotifyReload notify => notify.Run.Instance,
            AgentEffect.Follow follow => follow.Assignment.Instance,
            AgentEffect.ChangeRole change => change.Run.Instance,
            _ => null,
        };
}
