using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Users;
using Pryvd.Operations;
using Pryvd.Tests.Commands;
using JobWork = Pryvd.Model.Jobs.JobWork;

namespace Pryvd.Tests.Operations;

/// <summary>
/// Two instances and a user who writes continuously, with the real job rules and commands. Hooks are simulated, and a test can
/// make one fail before or after it takes effect.
/// </summary>
internal sealed class UserMoveWorld
{
    /// <summary>How long the previous home retains its copy.</summary>
    public static readonly TimeSpan Keep = TimeSpan.FromMinutes(1);

    private const int TickMs = 100;

    private readonly Dictionary<string, WorkResult> _results = [];
    private readonly Dictionary<InstanceId, Side> _sides = new()
    {
        [Source] = new Side { Data = [] },
        [Target] = new Side(),
    };
    private readonly Dictionary<long, (LogIndex Changed, int Ms)> _waited = [];
    private int _written;

    public UserMoveWorld()
    {
        Records = ComponentCommandBuilder.Cluster(3).WithLatestVersion();
        var hooks = HookNames.All.ToDictionary(hook => hook.Name, hook => new HookSpec(["/bin/hook"], 60_000));
        Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core", count: 2) with { Hooks = hooks }));
        Apply(
            ComponentCommandBuilder.Decide(
                ComponentCommandBuilder.Decision(Records, "place", "core", 0, "n2"),
                ComponentCommandBuilder.Decision(Records, "place", "core", 1, "n3")
            )
        );
        Apply(ComponentCommandBuilder.Status("id2", Records.Assigned("core", 0), "healthy"));
        Apply(ComponentCommandBuilder.Status("id3", Records.Assigned("core", 1), "healthy"));
        Apply(
            Make.Envelope(envelope =>
                envelope.AddUsers = new AddUsers
                {
                    Component = "core",
                    Users =
                    {
                        new UserRecord { Name = "ana", Home = 0 },
                    },
                }
            )
        );
        Move(Target);
    }

    public static InstanceId Source { get; } = new("core", 0);

    public static InstanceId Target { get; } = new("core", 1);

    public MemoryRecords Records { get; }

    public Job Job => Records.State.Jobs.Values.Last();

    public User User => Records.FindUser("core", "ana")!;

    /// <summary>A hook that fails once, and whether it takes effect before failing.</summary>
    public (string Hook, bool HasDone)? Fault { get; set; }

    /// <summary>The name of a hook that never returns.</summary>
    public string HangingHook { get; set; } = "";

    public TimeSpan CopyDuration { get; set; }

    /// <summary>Whether the import hook returns a cursor, which allows incremental copies.</summary>
    public bool HasCursors { get; set; } = true;

    /// <summary>Nodes that do no work and whose reports do not arrive.</summary>
    public HashSet<NodeId> Unresponsive { get; } = [];

    /// <summary>The standby that every instance has; null for none.</summary>
    public StandbyCopy? Standby { get; set; }

    public void Until(Func<Job, bool> condition)
    {
        for (var tick = 0; !condition(Job); tick++)
        {
            Assert.True(tick < 2_000, $"{Job}");
            Tick();
        }
    }

    public void Move(InstanceId to) =>
        Commit(new JobChange(UserMoveJob.Create(User, to, Keep, frozen: TimeSpan.FromSeconds(5)), []));

    public void Cancel() => Commit(new JobChange(JobRules.Cancel(Job, stopNow: false)!, []));

    public void Apply(CommandEnvelope envelope)
    {
        envelope.Version = 2;
        var reply = Records.Apply(envelope);
        Assert.True(reply.Code == ReplyCodes.Ok, reply.Message);
    }

    /// <summary>
    /// Asserts that the user has one home, can write there and has lost nothing, and that no data remains elsewhere.
    /// </summary>
    public void AssertAtHome(InstanceId home)
    {
        Assert.Equal(home, User.Instance);
        var before = _written;
        Tick();
        Assert.Equal(before + 1, _written);
        Assert.Equal(Enumerable.Range(1, _written), _sides[home].Data!);
        Assert.All(_sides.Where(side => side.Key != home), side =>
            Assert.Equal((null, false), (side.Value.Data, side.Value.IsFrozen))
        );
    }

    /// <summary>Restores the source from a backup that has only the first write. Writing continues from there.</summary>
    public void RestoreSource()
    {
        Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(Records, "stop", "core", 0)));
        Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(Records, "start", "core", 0)));
        Apply(ComponentCommandBuilder.Status("id2", Records.Assigned("core", 0), "healthy"));
        (_sides[Source].Data, _written) = ([1], 1);
    }

    /// <summary>Simulates a new leader, which does not know how long each job has been in its current step.</summary>
    public void ChangeLeader() => _waited.Clear();

    /// <summary>Simulated time since the start.</summary>
    public TimeSpan Elapsed { get; private set; }

    public bool IsFrozen(InstanceId instance) => _sides[instance].IsFrozen;

    /// <summary>Whether an instance has any data of the user.</summary>
    public bool HasData(InstanceId instance) => _sides[instance].Data is not null;

    private void Tick()
    {
        Elapsed += TimeSpan.FromMilliseconds(TickMs);
        if (Records.FindUser("core", "ana") is { } user && _sides[user.Instance] is { Data: { } data, IsFrozen: false })
        {
            data.Add(++_written);
        }

        foreach (var job in Records.State.Jobs.Values.Where(job => job.IsOpen).ToList())
        {
            Tick(job);
        }
    }

    private void Tick(Job job)
    {
        if (job.Work is { } work && !Unresponsive.Contains(work.Node) && !_results.ContainsKey(work.Id) && !IsCopying(job, work))
        {
            Do(job, work);
        }

        var waited = _waited.GetValueOrDefault(job.Id);
        _waited[job.Id] = waited = job.Changed == waited.Changed ? (waited.Changed, waited.Ms + TickMs) : (job.Changed, 0);
        var input = new StepInput
        {
            State = Records.State,
            Waited = TimeSpan.FromMilliseconds(waited.Ms),
            NowMs = (long)Elapsed.TotalMilliseconds,
            IsResponsive = node => !Unresponsive.Contains(node),
            StandbyOf = _ => Standby,
            HomeOf = (component, key) => Records.FindUser(component, key)?.Instance,
            ResultOf = requested => Unresponsive.Contains(requested.Node) ? null : _results.GetValueOrDefault(requested.Id),
        };
        if (JobRules.Next(job, input) is { } change)
        {
            // If the command is rejected, the next tick decides again, as a leader does.
            Records.Apply(Make.Envelope(envelope => (envelope.Version, envelope.PutJob) = (2, JobRecords.ToProto(change))));
        }
    }

    private void Do(Job job, JobWork work)
    {
        var move = UserMoveJob.Read(job)!;
        string[] hooks;
        if (work.Action == JobWork.UserHook)
        {
            hooks = [work.Arguments.Hook];
        }
        else
        {
            hooks = move.IsFinalPass
                ? [HookNames.Freeze, HookNames.Export, HookNames.Import, HookNames.Verify]
                : [HookNames.Export, HookNames.Import];
        }

        var side = work.Action == JobWork.UserHook ? _sides[work.Arguments.Instances[0]] : null;
        if (hooks.Contains(HangingHook) && !work.Stop)
        {
            return;
        }

        foreach (var hook in hooks)
        {
            var fault = Fault?.Hook == hook ? Fault : null;
            if (fault is not { HasDone: false } && !work.Stop)
            {
                Run(hook, side, move);
            }

            if (fault is not null || work.Stop)
            {
                Fault = fault is null ? Fault : null;
                _results[work.Id] = new WorkResult(work.Id, WorkState.Failed, $"hook {hook} failed");
                return;
            }
        }

        _results[work.Id] = new WorkResult(
            work.Id,
            WorkState.Done,
            work.Action == JobWork.UserCopy && HasCursors ? $"{_sides[move.To].Data!.Count}" : ""
        );
    }

    private bool IsCopying(Job job, JobWork work) =>
        work is { Action: JobWork.UserCopy, Stop: false }
        && (_waited.GetValueOrDefault(job.Id) is var waited && waited.Changed == job.Changed ? waited.Ms : 0)
            < CopyDuration.TotalMilliseconds;

    private void Run(string hook, Side? side, UserMove move)
    {
        switch (hook)
        {
            case HookNames.Freeze:
                _sides[move.From].IsFrozen = true;
                break;
            case HookNames.Thaw:
                side!.IsFrozen = false;
                break;
            case HookNames.Delete:
                (side!.Data, side.IsFrozen) = (null, false);
                break;
            case HookNames.Import:
                var have =
                    move.Cursor.Length == 0 ? 0 : int.Parse(move.Cursor, System.Globalization.CultureInfo.InvariantCulture);
                _sides[move.To].Data = [.. (_sides[move.To].Data ?? []).Take(have), .. _sides[move.From].Data!.Skip(have)];
                _sides[move.To].IsFrozen = true;
                break;
        }
    }

    private void Commit(JobChange change) => Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(change)));

    private sealed class Side
    {
        /// <summary>Null if this side has no data of the user.</summary>
        public List<int>? Data { get; set; }

        public bool IsFrozen { get; set; }
    }
}
