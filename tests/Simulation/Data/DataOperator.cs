using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Agent.Core;
using Pryvd.Api;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Assignment = Pryvd.Model.Components.Assignment;
using Job = Pryvd.Model.Jobs.Job;
using JobState = Pryvd.Model.Jobs.JobState;

namespace Simulation.Data;

/// <summary>The commands of a person. Each does what its verb and its API handler do, and may be refused.</summary>
internal sealed class DataOperator(DataRun run)
{
    /// <summary>The cause of every command and job that a person started.</summary>
    public const string Cause = "operator";

    private readonly HashSet<DataMachine> _removing = [];
    private int _lastFormat = 1;

    /// <summary>The error of the last command that was refused.</summary>
    public string LastRejection { get; set; } = "";

    private ClusterState State => run.State;

    public bool IsRemoving(DataMachine machine) => _removing.Contains(machine);

    public void Move(InstanceId instance, DataMachine? to, bool keepsSource)
    {
        var request = new MoveInstanceRequest { Instance = $"{instance}", To = to?.ToString() ?? "" };
        if (!keepsSource)
        {
            request.KeepMs = 0;
        }

        StartJob($"move {instance} to {to}{(keepsSource ? "" : " --keep 0s")}", () =>
            MoveRequest.Start.CreateJob(State, request)
        );
    }

    public void Failover(InstanceId instance)
    {
        if (Find(instance) is not { } assignment)
        {
            return;
        }

        var isOff = run.MachineOf(assignment.Node).IsDestroyed;
        var isPossible =
            assignment.Standby is { } standbyNode
            && !JobPreemption.IsNodeDown(State, standbyNode)
            && (isOff || assignment.IsLeased);
        if (isPossible && JobPreemption.BlockingJob(State, assignment) is { } blocking)
        {
            ChangeJob($"preempt job {blocking.Id}", JobPreemption.Preempt(State, blocking, assignment));
        }

        var request = new MoveInstanceRequest
        {
            Instance = $"{instance}",
            FromStandby = true,
            MachineOff = isOff,
            IgnoreLease = isOff && assignment.HasLiftedLease,
        };
        StartJob($"failover {instance}", () => MoveRequest.Start.CreateJob(State, request));
    }

    public void Update(bool fails)
    {
        if (run.Component is { } component)
        {
            var spec = component.Spec with { Command = DataOptions.CommandOf(++_lastFormat, fails) };
            Apply($"update to format {_lastFormat}{(fails ? ", which fails" : "")}", spec, returns: false);
        }
    }

    public void Scale(int count)
    {
        if (run.Component is { } component)
        {
            Apply($"scale to {count}", component.Spec with { Count = count }, returns: false);
        }
    }

    /// <summary>Without <c>--data</c> the person accepts that the previous version meets the data of the newer ones.</summary>
    public void Rollback(long? to = null)
    {
        if (run.Component is not { } component)
        {
            return;
        }

        var versions = State.Running.Versions;
        var version = to is { } number ? versions.Find(component.Name, number) : versions.DefaultRollbackTarget(component);
        if (version is not null && Apply($"rollback to version {version.Version}", version.Spec, returns: true))
        {
            Models().ForEach(model => model.AcceptedFormat = _lastFormat);
        }
    }

    public void RollbackWithData()
    {
        if (
            run.Component is not { } component
            || State.Running.Versions.DefaultRollbackTarget(component) is not { } version
            || !run.HasLeader
        )
        {
            return;
        }

        var request = new ApplyComponentsRequest
        {
            Former = new FormerVersion
            {
                Component = DataOptions.Name,
                Version = version.Version,
                WithData = true,
            },
        };
        var isAccepted = Attempt($"rollback --data to version {version.Version}", () =>
        {
            // The plan that the command shows first refuses a rollback for which no copy is kept.
            _ = DataRollbackPlans.RollbackNotes(run.Cluster.Leader!.LeaderLoop.Input! with { State = State }, request.Former);
            return new CommandEnvelope { PutComponent = ComponentRequests.Put(State, request, [version.Spec]) };
        });
        if (isAccepted)
        {
            Models().ForEach(model => model.IsRollbackRequested = true);
        }
    }

    public void Delete() =>
        Send(
            "delete",
            new CommandEnvelope
            {
                DeleteComponent = new DeleteComponent { Name = DataOptions.Name, Data = "expires" },
            }
        );

    public void UndoDelete()
    {
        if (
            run.Component is null or { Deleting: true }
            && State.Running.Versions.ForComponent(DataOptions.Name) is [.., var last]
        )
        {
            Apply("undo the delete", last.Spec, returns: true);
        }
    }

    public void Backup(InstanceId instance)
    {
        if (Find(instance) is { HomeMade: true })
        {
            StartJob($"backup {instance}", () => BackupJob.Create(State, [$"{instance}"]));
        }
    }

    public void Restore(SavedBackup backup) =>
        WithHome(backup.Instance, to: null, () =>
            StartJob($"restore {backup.Instance} to #{backup.Data}", () =>
                RestoreJob.Create([backup.Instance], new BackupSource(backup.Id), isTest: false)
            )
        );

    public void Drain(DataMachine machine)
    {
        if (State.Nodes.FindActive($"{machine}") is { } node)
        {
            StartJob($"drain {machine}", () =>
            {
                LastCopyCheck.RequireDrainable(State, node.Name);
                return DrainJob.Create(node);
            });
        }
    }

    public void EndDrain(DataMachine machine) =>
        Send(
            $"end the drain of {machine}",
            new CommandEnvelope
            {
                OperateNode = new OperateNode { Node = $"{machine}", Action = NodeActions.Restore },
            }
        );

    /// <summary>The person goes on whatever the command warns of. The checker requires that the warning was complete.</summary>
    public void Decommission(DataMachine machine)
    {
        if (!run.HasLeader || State.Nodes.Find(machine.Id) is not { IsRemoved: false } node || !_removing.Add(machine))
        {
            return;
        }

        var warned = State.Running.Assignments.On(machine.Id).Select(item => item.Instance).ToList();
        var catalog = run
            .Machines.Where(run.IsConnected)
            .SelectMany(other => other.Catalog.Scan())
            .Select(copy => CopyPolicy.Describe(copy, State, run.Cluster.NowMs))
            .ToList();
        var lastCopies =
            run.IsConnected(machine) && !node.IsUnresponsive
                ? CopyPolicy.LastCopiesOn(State, machine.Id, catalog)
                : CopyPolicy.LastCopiesOn(State, machine.Id);
        warned.AddRange(lastCopies.Select(copy => copy.Instance));
        run.Note($"== decommission {machine}; the warning names: {string.Join(' ', warned)}");
        run.Checker.OnRemovedWithoutWarning(machine, warned.Contains);
        if (NodeLifecycle.Allows(node.State, NodeState.Decommissioning))
        {
            run.Cluster.SetState(machine.Node, node.State, NodeState.Decommissioning);
        }

        var deadline = run.Cluster.Scheduler.Now + 15_000;
        run.When(
            () => run.HasLeader && (!machine.Node.Alive.Any() || run.Cluster.Scheduler.Now > deadline),
            Dismiss,
            int.MaxValue
        );

        void Dismiss()
        {
            run.Checker.OnDiskLost(machine);
            Send(
                $"dismiss {machine}",
                new CommandEnvelope
                {
                    DismissNode = new DismissNode { Node = $"{machine}", Why = "decommissioned" },
                }
            );
            MachineFaults.SwitchOffForGood(machine);
        }
    }

    public void Adopt(InstanceId instance, DataMachine machine, string folder) =>
        WithHome(instance, machine, () =>
            DecideOnData($"adopt {instance} from {machine}:{folder}", instance, (home, assignment) =>
            {
                bool IsHome(InstanceId other) => Find(other)?.Node == home.Id;
                home.Folders.RequireAdoptable(assignment, folder, IsHome);
                RecordReplacement(home, assignment);
                home.Folders.Adopt(assignment, folder, IsHome, home.Folders.MarkerOf(assignment, folder));
            })
        );

    public void ForgetData(InstanceId instance) =>
        WithHome(instance, to: null, () => DecideOnData($"forget-data {instance}", instance, (home, assignment) =>
            {
                home.Folders.RequireLost(assignment);
                RecordReplacement(home, assignment);
                home.Folders.ResetToEmpty(assignment);
            }));

    public void Cancel(Job job)
    {
        if (JobRules.Cancel(State, job, stopNow: true) is { } cancelled)
        {
            ChangeJob($"cancel job {job.Id}", cancelled);
        }
    }

    public void Approve(Job job) => ChangeJob($"approve job {job.Id}", JobRules.Approve(job));

    private Assignment? Find(InstanceId instance) => State.Running.Assignments.Find(instance);

    private List<InstanceModel> Models() =>
        [.. Enumerable.Range(0, DataOperations.MaxCount).Select(number => run.Checker[new InstanceId(DataOptions.Name, number)])];

    /// <summary>An instance whose node is gone gets another node first.</summary>
    private void WithHome(InstanceId instance, DataMachine? to, Action then)
    {
        var request = new MoveInstanceRequest
        {
            Instance = $"{instance}",
            To = to?.ToString() ?? "",
            WithoutData = true,
        };
        try
        {
            if (Find(instance) is null)
            {
                return;
            }

            if (!InstanceReassigner.IsNeeded(State, instance, request.To))
            {
                then();
            }
            else if (StartJob($"rehome {instance}", () => MoveRequest.Start.CreateJob(State, request)))
            {
                var job = State.Jobs.Keys.Last();
                run.When(() => State.Jobs[job].State == JobState.Done, then);
            }
        }
        catch (RpcException rejection)
        {
            Refuse($"rehome {instance}", rejection.Status.Detail);
        }
    }

    private void DecideOnData(string what, InstanceId instance, Action<DataMachine, Assignment> decide)
    {
        if (Find(instance) is not { } assignment || run.MachineOf(assignment.Node) is var home && !run.IsConnected(home))
        {
            return;
        }

        home.Node.Apply(run.Cluster.State.Last);
        if (home.Node.Alive.Any(alive => alive.Instance == instance))
        {
            return;
        }

        try
        {
            decide(home, assignment);
        }
        catch (IOException rejection)
        {
            Refuse(what, rejection.Message);
            return;
        }

        Announce(what);
        run.Checker.OnChosen(instance, DataFile.Read(home.Paths.Home(instance)).Write);
        home.Node.ToAgent(new AgentEvent.FolderChanged(instance));
    }

    private void RecordReplacement(DataMachine home, Assignment assignment)
    {
        var decide = new Decide { Decisions = { DataHistories.Replacement(State, assignment, Cause) } };
        var (index, reply) = run.Cluster.Commit(new CommandEnvelope { Cause = Cause, Decide = decide });
        SimulationException.Require(
            reply.Refused.Count == 0,
            $"The replacement of {assignment.Instance} was not recorded: {reply}"
        );
        home.Node.Apply(index);
    }

    private bool Apply(string what, ComponentSpec spec, bool returns)
    {
        var write = new ComponentWrite
        {
            Name = spec.Name,
            SpecJson = SpecJson.Write(spec),
            Returns = returns,
        };
        return Send(what, new CommandEnvelope { PutComponent = new PutComponent { Writes = { write } } });
    }

    private bool StartJob(string what, Func<Job> create) => Attempt(what, () => CommandFor(create()));

    private bool Attempt(string what, Func<CommandEnvelope> create)
    {
        try
        {
            return Send(what, create());
        }
        catch (RpcException rejection)
        {
            Refuse(what, rejection.Status.Detail);
            return false;
        }
    }

    private void Refuse(string what, string reason)
    {
        LastRejection = reason;
        run.Note($"== {what} is refused: {reason}");
    }

    private static CommandEnvelope CommandFor(Job job) => new() { PutJob = JobRecords.ToProto(new JobChange(job, [])) };

    private bool ChangeJob(string what, Job job) => Send(what, CommandFor(job));

    private bool Send(string what, CommandEnvelope command)
    {
        if (!run.HasLeader)
        {
            return false;
        }

        command.Cause = Cause;
        run.CheckCommitted();
        var reply = run.Cluster.Commit(command).Reply;
        if (reply.Code != ReplyCodes.Ok)
        {
            Refuse(what, reply.Message);
            return false;
        }

        Announce(what);
        return true;
    }

    private void Announce(string what)
    {
        run.Count(what.Split(' ')[0]);
        run.Note($"== {what}");
    }
}
