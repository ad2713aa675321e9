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
        Hear(new AgentEvent.RunEnded(ended));
    }

    private void Carry(AgentEffect effect)
    {
        switch (effect)
        {
            case AgentEffect.ListRuns: Hear(new AgentEvent.RunsListed([.. _runs])); break;
            case AgentEffect.MakeFolder folder:
                FoldersMade.Add(folder.Assignment);
                Hear(FolderAnswer(folder.Assignment));
                break;
            case AgentEffect.Configure configure:
                _configured[configure.Assignment.Instance] = configure.Assignment;
                Configure(configure.Assignment);
                break;
            case AgentEffect.MakeVersion version:
                VersionTries++;
                Hear(new AgentEvent.VersionStaged(version.Key, VersionFault is null ? VersionStage.Fetching : VersionFaultAt));
                Hear(VersionFault is { } fault ? new AgentEvent.VersionFailed(version.Key, fault, false) : new AgentEvent.VersionMade(version.Key));
                break;
            case AgentEffect.Start start: Start(start.Order); break;
            case AgentEffect.Stop stop when Find(stop.Instance, stop.Run) is { End: null } run: End(run, new RunEnd(RunEndCause.Stopped, 0, 0, Now)); break;
            case AgentEffect.SetLease lease when Find(lease.Instance, lease.Run) is { End: null } run:
                _runs[_runs.IndexOf(run)] = run with { LeaseEndBootMs = Math.Max(run.LeaseEndBootMs ?? 0, lease.LeaseEndBootMs) };
                break;
            case AgentEffect.ShortenLease lease when Find(lease.Instance, lease.Run) is { End: null } run:
                _runs[_runs.IndexOf(run)] = run with { LeaseEndBootMs = lease.LeaseEndBootMs };
                break;
            case AgentEffect.Forget forget: _runs.RemoveAll(r => r.Instance == forget.Instance && r.Run == forget.Run && r.End is not null); break;
            case AgentEffect.Watch watch: Assert.True(Watched.TryAdd((watch.Run.Instance, watch.Run.Run), watch.Assignment.Spec.Checks), "watched twice"); break;
            case AgentEffect.Tell tell:
                Told.Add(string.Join(' ', tell.Changed.Select(file => file.Path)));
                Hear(new AgentEvent.Told(tell.Run.Instance, tell.Run.Run, tell.Changed.ToDictionary(file => file.Path, file => tell.Configuration.Marks[file.Path]), TellFault));
                break;
            case AgentEffect.Verify verify:
                Verified++;
                Hear(new AgentEvent.Verified(verify.Run.Instance, verify.Run.Run, VerifyFault));
                break;
            case AgentEffect.DeleteFormerUsers former:
                Deletions++;
                if (DeleteFault != "")
                {
                    HasFormerUsers = DeleteFault is not null;
                    Hear(new AgentEvent.FormerUsersDeleted(former.Run.Instance, former.Run.Run, DeleteFault));
                }

                break;
            case AgentEffect.Thaw thaw:
                IsFrozen = ThawError is not null;
                Hear(new AgentEvent.Thawed(thaw.Run.Instance, thaw.Run.Run, ThawError));
                break;
            case AgentEffect.Follow follow:
                Roles.Add($"at rest: {follow.Mark}");
                Hear(new AgentEvent.RoleTaken(follow.Assignment.Instance, null, follow.Mark, RoleFault));
                break;
            case AgentEffect.ChangeRole change when Find(change.Run.Instance, change.Run.Run) is { End: null } run:
                _runs[_runs.IndexOf(run)] = run with { LeaseEndBootMs = change.LeaseEndBootMs };
                Roles.Add($"running: {change.Mark}");
                Hear(new AgentEvent.RoleTaken(change.Run.Instance, change.Run.Run, change.Mark, RoleFault));
                break;
            case AgentEffect.Unwatch unwatch: Assert.True(Watched.Remove((unwatch.Instance, unwatch.Run)), "not watched"); break;
            case AgentEffect.CountRestart restart: Restarts.Add($"{restart.Instance} {restart.How}"); break;
            case AgentEffect.CleanUp gone: CleanedUp.Add(gone.Instance); break;
            case AgentEffect.Report report: Answer(report.Message); break;
            case AgentEffect.Say say: Said.Add(say.Message); break;
            case AgentEffect.Fault held: Assert.Equal(Faulty, held.Instance); break;
            default: break;
        }
    }

    private void Configure(Assignment order)
    {
        if (ConfigurationOf(order) is { } configuration)
        {
            Hear(new AgentEvent.Configured(order.Instance, configuration));
        }
    }

    private AgentEvent FolderAnswer(Assignment order) => DataLost
        ? new AgentEvent.FolderFailed(order.Instance, order.Generation, "the marker is missing", true)
        : FolderFault is { } fault ? new AgentEvent.FolderFailed(order.Instance, order.Generation, fault, false) : new AgentEvent.FolderMade(order.Instance, order.Generation, HasFormerUsers) { NeedsThaw = IsFrozen };

    private DriverInstance? Find(InstanceId instance, long run) => _runs.Find(r => r.Instance == instance && r.Run == run);

    private void Start(StartOrder order)
    {
        Assert.Null(Run(order.Instance));
        Assert.True(order.Run > _highestRun.GetValueOrDefault(order.Instance), "run numbers only grow");
        _highestRun[order.Instance] = order.Run;
        if (!CanStart || order.LeaseEndBootMs < Now)
        {
            Hear(new AgentEvent.StartFailed(order.Instance, order.Run, StartFault(order)));
            return;
        }

        Starts.Add(order);
        var run = new DriverInstance(order.Instance, order.Generation, order.Run, order.SpecVersion, order.Restart, 4711, Now, order.LeaseEndBootMs, null) { IsStarting = StartsLate };
        _runs.Add(run);
        Hear(new AgentEvent.Started(run));
    }

    private void Answer(AgentReport report)
    {
        Reports.Add(report);
        if (!LeaderIsThere)
        {
            Hear(new AgentEvent.ReportFailed(report.Sequence));
            return;
        }

        foreach (var status in report.Statuses)
        {
            var instance = new InstanceId(status.Component, status.Ordinal);
            var state = Enum.Parse<InstanceState>(status.State.Replace("_", "", StringComparison.Ordinal), ignoreCase: true);
            _recorded[instance] = new InstanceStatus(
                instance, Self, status.Generation, status.SpecVersion, status.Restart, state, status.Detail, Now, new LogIndex(++Applied))
            {
                ReportedNote = status.Note.Length > 0 ? Pryvd.Leader.ReportReader.NoteOf(status) : StatusNote.None,
            };

            // Whatever the agent reports, a node of 0.4 must read the same note from the legacy wording.
            Assert.Equal(LegacyStatusText.Decode(LegacyStatusText.Encode(status.Detail)), _recorded[instance].Note);
            if (status.HomeMade && _orders.TryGetValue(instance, out var order) && order.Generation == status.Generation)
            {
                _orders[instance] = order with { HomeMade = true };
            }
        }

        LeaderHomes = LeaderHomes.Then(new HomeList(report.HomesMark, [.. report.Homes.Select(home => new InstanceId(home.Component, home.Ordinal))]));
        var reply = new AgentReportReply
        {
            IntervalMs = 1_000, Epoch = Epoch.Value, Applied = Math.Max(Applied, LeaderApplied), HomesMark = TakesHomes && LeaderHomes.IsKnown ? LeaderHomes.Mark : 0,
        };
        reply.Leases.Add(report.Claims.Where(c => _orders.TryGetValue(new InstanceId(c.Component, c.Ordinal), out var o) && o.Generation == c.Generation).Select(c => new LeaseGrant
        {
            Component = c.Component, Ordinal = c.Ordinal, Generation = c.Generation, TtlMs = 3_000,
        }));
        Hear(new AgentEvent.ReportAnswered(report.Sequence, reply));
        if (report.Statuses.Count > 0)
        {
            Apply();
        }
    }

    private static InstanceId? InstanceOf(AgentEffect effect) => effect switch
    {
        AgentEffect.Start start => start.Order.Instance,
        AgentEffect.Stop stop => stop.Instance,
        AgentEffect.SetLease lease => lease.Instance,
        AgentEffect.ShortenLease lease => lease.Instance,
        AgentEffect.Forget forget => forget.Instance,
        AgentEffect.CleanUp gone => gone.Instance,
        AgentEffect.MakeFolder folder => folder.Assignment.Instance,
        AgentEffect.Watch watch => watch.Run.Instance,
        AgentEffect.Unwatch unwatch => unwatch.Instance,
        AgentEffect.Tell tell => tell.Run.Instance,
        AgentEffect.Follow follow => follow.Assignment.Instance,
        AgentEffect.ChangeRole change => change.Run.Instance,
        _ => null,
    };
}
