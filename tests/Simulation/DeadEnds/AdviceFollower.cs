using System.Globalization;
using System.Text.RegularExpressions;
using Pryv.V1;
using Pryvd.Alerts;
using Pryvd.Api;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Planning;
using Job = Pryvd.Model.Jobs.Job;
using JobState = Pryvd.Model.Jobs.JobState;

namespace Simulation.DeadEnds;

/// <summary>An operator who knows only the commands that <c>pryvd status</c> and <c>component explain</c> name.</summary>
internal sealed partial class AdviceFollower(JobCluster cluster)
{
    public const string Backup = "0123456789abcdef";

    private const int IntervalMs = 15_000;

    /// <summary>A stalled job raises its alert after a quarter of an hour.</summary>
    private const int MaxMs = 20 * 60_000;

    /// <summary>Enough for a restore whose data crashes the program in three attempts.</summary>
    private const int MaxDowntimeMs = 4 * 60_000;

    /// <summary>The commands that lose least come first.</summary>
    private static readonly string[] Verbs =
    [
        "job approve",
        "job cancel",
        "component failover",
        "component switchover",
        "node decommission",
        "backup restore",
    ];

    private readonly Dictionary<string, int> _attempts = [];

    private ClusterState State => cluster.State;

    /// <summary>Does what <c>backup restore</c> does.</summary>
    public static void Restore(JobCluster cluster, InstanceId instance, string backup = Backup)
    {
        var serving = cluster.Find(instance).Instance;
        if (InstanceReassigner.IsNeeded(cluster.State, serving, to: ""))
        {
            cluster.Put(RehomeJob.Create(serving, to: null));
            cluster.PassUntil(() => JobRules.OpenJobOn(cluster.State, serving) is null, IntervalMs);
        }

        var copies = cluster.State.Running.Assignments.CopiesOf(instance).Select(copy => copy.Instance);
        cluster.Put(RestoreJob.Create(copies.OrderBy(copy => copy != serving), new BackupSource(backup), isTest: false));
    }

    /// <exception cref="SimulationException">The project does not run again, or a job never ends.</exception>
    public void Recover()
    {
        var (end, downMs) = (cluster.Run.Scheduler.Now + MaxMs, 0);

        // The cluster must have noticed the dead machine before its state says anything about it.
        cluster.Pass(IntervalMs);
        while (!cluster.PassUntil(() => cluster.IsRunning && !cluster.OpenJobs.Any(), IntervalMs))
        {
            if (cluster.Run.Scheduler.Now > end)
            {
                throw new SimulationException($"This is a dead end. The advice is:\n{string.Join('\n', ReadAdvice())}");
            }

            var isDownInVain = !cluster.IsRunning && !cluster.HasDataOnDeadMachine;
            downMs = isDownInVain ? downMs + IntervalMs : 0;
            SimulationException.Require(downMs <= MaxDowntimeMs, "The project stays down, although it has all its data.");
            if (ChooseCommand() is { } command)
            {
                cluster.Run.Log($"== pryvd {command}");
                _attempts[command] = _attempts.GetValueOrDefault(command) + 1;
                Run(command.Split(' '));
            }
        }
    }

    private List<string> ReadAdvice()
    {
        var nowMs = cluster.Run.NowMs;
        var notices = JobAlerts.Collect(State, nowMs).Concat(InstanceAlerts.Collect(State, nowMs));
        var waits = cluster.Run.Leader?.LeaderLoop.Input is { } input
            ? Planner.Plan(input).Waits.Select(wait => wait.Reason)
            : [];
        return [.. notices.Select(notice => notice.Text), .. waits];
    }

    private string? ChooseCommand()
    {
        var verbs = AllowedVerbs();
        return (
            from text in ReadAdvice()
            from match in NamedCommand().Matches(text)
            let command = match.Groups[1].Value
            let rank = Array.FindIndex(verbs, verb => command.StartsWith(verb, StringComparison.Ordinal))
            where rank >= 0
            orderby _attempts.GetValueOrDefault(command), rank
            select command
        ).FirstOrDefault();
    }

    /// <summary>
    /// A project that has all its data must run again without giving up a machine or any writes. It may need a person only for a
    /// task that fails.
    /// </summary>
    private string[] AllowedVerbs()
    {
        if (cluster.IsRunning || cluster.HasDataOnDeadMachine)
        {
            return Verbs;
        }

        return cluster.Run.FailingJobs.Count > 0 ? Verbs[..2] : [];
    }

    private void Run(string[] words)
    {
        switch (words)
        {
            case ["job", "approve", var id]:
                SimulationException.Require(JobOf(id).State is JobState.Halted or JobState.Waiting, "The approval is refused.");
                cluster.Put(JobRules.Approve(JobOf(id)));
                break;
            case ["job", "cancel", var id, ..]:
                cluster.Put(
                    JobRules.Cancel(State, JobOf(id), stopNow: words.Contains("--now"))
                        ?? throw new SimulationException($"The cancellation is refused at the step {JobOf(id).Step}.")
                );
                break;
            case ["component", "failover", var name, ..]:
                FailOver(cluster.Find(InstanceOf(name)));
                break;
            case ["component", "switchover", var name, ..]:
                cluster.Run.Database?.AcceptLoss();
                var request = new SwitchOverRequest { Instance = name, AcceptLoss = words.Contains("--accept-loss") };
                cluster.Put(SwitchoverRequest.Start.CreateJob(State, request));
                break;
            case ["node", "decommission", ..]:
                cluster
                    .Run.Nodes.Where(node => node.IsOffForGood && State.Nodes.Find(node.Id) is { IsRemoved: false })
                    .Where(node => words.Length == 2 || words[2] == $"n{node.Number}")
                    .ToList()
                    .ForEach(cluster.Decommission);
                break;
            case ["backup", "restore", "--lost"]:
                State
                    .Running.Assignments.All.Where(assignment => LostHome.IsLost(State, assignment))
                    .ToList()
                    .ForEach(assignment => Restore(cluster, assignment.Instance.First));
                break;
            case ["backup", "restore", var name]:
                Restore(cluster, InstanceOf(name));
                break;
        }
    }

    private void FailOver(Pryvd.Model.Components.Assignment assignment)
    {
        if (assignment.Standby is not { } standby || JobPreemption.IsNodeDown(State, standby))
        {
            return;
        }

        if (JobPreemption.BlockingJob(State, assignment) is { } blocking)
        {
            cluster.Put(JobPreemption.Preempt(State, blocking, assignment));
        }

        cluster.Put(FailoverJob.Create(assignment.Instance, machineOff: true).With(FailoverJob.IgnoreLease, true));
    }

    private static InstanceId InstanceOf(string name) =>
        InstanceId.TryParse(name, out var instance) ? instance : throw new SimulationException($"'{name}' is no instance.");

    private Job JobOf(string id) => State.Jobs[long.Parse(id, CultureInfo.InvariantCulture)];

    [GeneratedRegex("'pryvd ([^']+)'")]
    private static partial Regex NamedCommand();
}
