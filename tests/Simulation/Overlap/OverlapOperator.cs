using Google.Protobuf;
using Pryv.Internal.V1;
using Pryvd.Api;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Planning;
using Simulation.Components;

namespace Simulation.Overlap;

/// <summary>Gives the commands of an operator who does not wait for the previous one, and remembers what they asked for.</summary>
internal sealed class OverlapOperator
{
    public const string Name = "web";
    public const string Variable = "url";

    private readonly ComponentRun _run;
    private readonly ComponentSpec _first;
    private int _versions;
    private int _values;

    public OverlapOperator(ComponentRun run)
    {
        _run = run;
        var home = Pick([HomePolicy.Anywhere, HomePolicy.Anywhere, HomePolicy.Move, HomePolicy.Wait, HomePolicy.Standby]);
        Count = 2 + run.Next(3);
        _first = new ComponentSpec
        {
            Name = Name,
            Count = Count,
            Command = ["run", "v0", $"${{var.{Variable}}}"],
            Home = home,
            Exclusive = home != HomePolicy.Anywhere || run.Next(3) > 0,
            Checks = [new CheckSpec("check", CheckKind.Command, "", "", ["true"], 1_000, 1_000, 1, 1, 0)],

            // A node has 8,000 MiB, so it has room for two of the large instances.
            Resources = new Resources(0, Pick([100, 3_000])),
            Update = new UpdatePolicy(Pick([1, 1, 2]), 0, 1_000, 15_000, Rollback: true, Verify: null),
        };
    }

    /// <summary>The number of instances that was last asked for.</summary>
    public int Count { get; private set; }

    public HashSet<NodeId> Cordoned { get; } = [];

    /// <summary>The nodes that were put into maintenance by hand.</summary>
    public HashSet<NodeId> InMaintenance { get; } = [];

    /// <summary>The nodes on which the program exits at once, as with a wrong address in a variable.</summary>
    public HashSet<SimNode> Faulty { get; } = [];

    private ClusterState State => _run.State.Newest;

    private Component Component => State.Running.Components[Name];

    public void Install()
    {
        SetVariable();
        _run.Put(_first);
        if (_first.Resources.MemoryMb > 100)
        {
            var spare = (2 * _run.Nodes.Count) - Count - _run.Next(3);
            _run.Put(
                _first with
                {
                    Name = "neighbour",
                    Count = Math.Max(0, spare),
                    Command = ["run"],
                    Home = HomePolicy.Anywhere,
                    Exclusive = true,
                    Priority = -1,
                }
            );
        }
    }

    public void DoSomething()
    {
        var node = Pick(_run.Nodes);
        (string Name, Action Do)[] actions =
        [
            ("update", () => Update()),
            ("update with a canary", () => Update(policy: policy => policy with { Canary = 1 })),
            ("broken update", () =>
                Update(
                    spec => spec with { Command = [.. spec.Command, ComponentRun.Unhealthy] },
                    policy => policy with { Rollback = _run.Next(2) == 0 }
                )
            ),
            ("update that fits nowhere", () => Update(spec => spec with { Resources = new Resources(0, 900_000) })),
            ($"update away from n{node.Number}", () =>
                Update(spec => spec with { Constraints = [new TagConstraint("node", [$"n{node.Number}"], Not: true)] })
            ),
            ("pause or resume", () => Change(new ChangeComponent { Paused = !Component.Update.IsPaused })),
            ("promote", () => Change(new ChangeComponent { Promote = true })),
            ("restart", () => Change(new ChangeComponent { RestartInTurn = true })),
            ("restarts of all instances at once", RestartEach),
            ("changed check", ChangeCheck),
            ("rollback", RollBack),
            ("scale", Scale),
            ("changed variable", SetVariable),
            ("deleted variable", () => Commit(
                    new CommandEnvelope
                    {
                        DeleteVars = new DeleteVars
                        {
                            Deletes =
                            {
                                new VarDelete { Scope = "cluster", Key = Variable },
                            },
                        },
                    }
                )),
            ($"drain of n{node.Number}", () => Drain(node)),
            ($"drain of n{node.Number} to faulty nodes", () => DrainToFaultyNodes(node)),
            ("roll", () =>
                Start(
                    RollJob.Create(
                        [.. _run.Nodes.Select(other => $"n{other.Number}")],
                        "upgrade",
                        reboot: _run.Next(3) > 0,
                        needsApproval: false,
                        []
                    )
                )
            ),
            ("move", () => Start(MoveJob.Create(new InstanceId(Name, _run.Next(Count)), to: null))),
            ("cancel", () => State.Jobs.Values.Where(job => job.IsOpen).Take(1).ToList().ForEach(Cancel)),
            ($"cordon of n{node.Number}", () => Operate(node, NodeActions.Cordon)),
            ($"maintenance of n{node.Number}", () => Operate(node, NodeActions.Maintenance)),
            ($"death or return of n{node.Number}", () => SwitchPower(node)),
            ($"death or return of n{node.Number}", () => SwitchPower(node)),
        ];
        var action = Pick(actions);
        _run.Log($"operator: {action.Name}");
        action.Do();
    }

    /// <summary>Does what the leader's background task does, without its delay.</summary>
    public void Respread()
    {
        if (
            _run.Leader?.LeaderLoop.Input is { } input
            && !Respreading.IsUnderWay(State)
            && Respreading.ChooseMove(input) is { } move
        )
        {
            Start(Respreading.CreateJob(move));
        }
    }

    /// <summary>Takes one step toward a cluster in which nothing is wrong. The caller repeats it.</summary>
    public void Repair()
    {
        Faulty.Clear();
        foreach (var job in State.Jobs.Values.Where(job => job is { IsOpen: true, Kind: "drain" or "roll" }).ToList())
        {
            Cancel(job);
        }

        foreach (var node in _run.Nodes)
        {
            if (!node.IsUp)
            {
                node.Start();
            }

            Operate(node, NodeActions.Restore);
        }

        Change(new ChangeComponent { Paused = false });
    }

    public void DeployFix()
    {
        SetVariable();
        Update(spec => spec with { Resources = new Resources(0, 100) });
    }

    private void Update(Func<ComponentSpec, ComponentSpec>? change = null, Func<UpdatePolicy, UpdatePolicy>? policy = null)
    {
        var spec = _first with
        {
            Count = Count,
            Command = ["run", $"v{++_versions}", _first.Command[2]],
            Update = policy?.Invoke(_first.Update!) ?? _first.Update,
        };
        _run.Put(change?.Invoke(spec) ?? spec);
    }

    private void RollBack()
    {
        if (State.Running.Versions.LastThatRan(Component) is { } target)
        {
            var spec = SpecCompiler.Compile(State, [], new Pryv.V1.FormerVersion { Component = Name, Version = target.Version })[
                0
            ];
            Put(new ComponentWrite { SpecJson = SpecJson.Write(spec), Returns = true });
        }
    }

    private void RestartEach()
    {
        if (RestartCheck.FindStartError(State, new ChangeComponent { Name = Name }) is null)
        {
            Enumerable
                .Range(0, Count)
                .ToList()
                .ForEach(ordinal => _run.Leader?.LeaderLoop.Restart(new InstanceId(Name, ordinal)));
        }
    }

    private void ChangeCheck() =>
        _run.Put(Component.Spec with { Checks = [_first.Checks[0] with { Name = $"check{++_versions}" }] });

    private void Scale()
    {
        Count = 2 + _run.Next(4);
        Put(new ComponentWrite { SpecJson = SpecJson.Write(Component.Spec with { Count = Count }), Scales = true });
    }

    private void Put(ComponentWrite write)
    {
        write.Name = Name;
        Commit(new CommandEnvelope { PutComponent = new PutComponent { Writes = { write } } });
    }

    private void Change(ChangeComponent command)
    {
        command.Name = Name;
        Commit(new CommandEnvelope { ChangeComponent = command });
    }

    private void SetVariable()
    {
        var write = new VarWrite
        {
            Scope = "cluster",
            Key = Variable,
            Json = ByteString.CopyFromUtf8($"{++_values}"),
        };
        Commit(new CommandEnvelope { SetVars = new SetVars { Writes = { write } } });
    }

    private void Drain(SimNode node)
    {
        if (!InMaintenance.Contains(node.Id))
        {
            var job = DrainJob.Create(State.Nodes.Find(node.Id)!);
            Commit(new CommandEnvelope { PutJob = JobRecords.ToProto(JobRules.Start(job, new StepInput { State = State })) });
        }
    }

    private void DrainToFaultyNodes(SimNode node)
    {
        Faulty.UnionWith(_run.Nodes.Where(other => other != node));
        Drain(node);
    }

    private void Start(Job job) => Commit(new CommandEnvelope { PutJob = JobRecords.ToProto(new JobChange(job, [])) });

    private void Cancel(Job job)
    {
        if (JobRules.Cancel(State, job, stopNow: true) is { } cancelled && cancelled != job)
        {
            Commit(new CommandEnvelope { PutJob = JobRecords.ToProto(new JobChange(cancelled, [])) });
        }
    }

    private void Operate(SimNode node, string action)
    {
        if (
            !Commit(
                new CommandEnvelope
                {
                    OperateNode = new OperateNode { Node = $"n{node.Number}", Action = action },
                }
            )
        )
        {
            return;
        }

        if (action == NodeActions.Restore)
        {
            Cordoned.Remove(node.Id);
            InMaintenance.Remove(node.Id);
        }
        else
        {
            (action == NodeActions.Cordon ? Cordoned : InMaintenance).Add(node.Id);
        }
    }

    private void SwitchPower(SimNode node)
    {
        if (_run.Nodes.FirstOrDefault(other => !other.IsUp) is { } off)
        {
            off.Start();
        }
        else
        {
            node.CutPower();
        }
    }

    private bool Commit(CommandEnvelope command) => _run.Commit(command).Reply.Code == ReplyCodes.Ok;

    private T Pick<T>(IReadOnlyList<T> items) => items[_run.Next(items.Count)];
}
