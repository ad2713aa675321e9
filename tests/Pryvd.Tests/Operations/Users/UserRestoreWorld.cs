using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Users;
using Pryvd.Operations;
using Pryvd.Tests.Commands;
using JobWork = Pryvd.Model.Jobs.JobWork;

namespace Pryvd.Tests.Operations;

/// <summary>
/// Restores a user's data with the real job rules and commands. The node's work is simulated, and a test can make it fail.
/// </summary>
internal sealed class UserRestoreWorld
{
    private const int TickMs = 100;

    private readonly Dictionary<string, WorkResult> _results = [];
    private string? _former;
    private LogIndex _seen;
    private int _waitedMs;

    /// <param name="isKnown">Whether the user exists in the cluster and has data.</param>
    /// <param name="isTest">Whether the backup is only verified, not restored.</param>
    public UserRestoreWorld(bool isKnown, bool isTest = false)
    {
        Records = MakeRunning.Cluster(1).Raised();
        var hooks = HookNames.All.ToDictionary(hook => hook.Name, hook => new HookSpec(["/bin/hook"], 60_000));
        Apply(MakeRunning.Put(MakeRunning.Spec("core") with { Hooks = hooks }));
        Apply(MakeRunning.Decide(MakeRunning.Decision(Records, "place", "core", 0, "n1")));
        Apply(MakeRunning.Status("id1", Records.Assigned("core", 0), "healthy"));
        if (isKnown)
        {
            Apply(Make.Envelope(envelope => envelope.AddUsers = new AddUsers { Component = "core", Users = { new UserRecord { Name = "ana", Home = 0 } } }));
            Data = "new";
        }

        var ana = UserName.Parse("ana", out _)!;
        Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.Of(new JobChange(UserRestoreJob.Of(ana, new("core", 0), "0123456789abcdef", !isKnown, isTest), []))));
    }

    public MemoryRecords Records { get; }

    public Job Job => Records.State.Jobs.Values.Last();

    /// <summary>Null if the instance has no data of the user.</summary>
    public string? Data { get; private set; }

    public bool IsFrozen { get; private set; }

    /// <summary>Work that fails once, and whether it takes effect before failing.</summary>
    public (string Action, bool HasDone)? Fault { get; set; }

    public void Until(Func<Job, bool> isSo)
    {
        for (var tick = 0; !isSo(Job); tick++)
        {
            Assert.True(tick < 2_000, $"{Job}");
            Tick();
        }
    }

    public void Cancel() => Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.Of(new JobChange(JobRules.Cancel(Job, isNow: false)!, []))));

    public void Apply(CommandEnvelope envelope)
    {
        envelope.Version = 2;
        var reply = Records.Apply(envelope);
        Assert.True(reply.Code == ReplyCodes.Ok, reply.Message);
    }

    private void Tick()
    {
        if (Job is { IsOpen: true, Work: { } work } && !_results.ContainsKey(work.Id))
        {
            var fault = Fault?.Action == work.Action ? Fault : null;
            if (fault is not { HasDone: false } && !work.Stop)
            {
                Do(work);
            }

            Fault = fault is null ? Fault : null;
            _results[work.Id] = new WorkResult(work.Id, fault is null && !work.Stop ? WorkState.Done : WorkState.Failed, fault is null ? "" : "it broke");
        }

        _waitedMs = Job.Changed == _seen ? _waitedMs + TickMs : 0;
        _seen = Job.Changed;
        var input = new StepInput
        {
            State = Records.State,
            Waited = TimeSpan.FromMilliseconds(_waitedMs),
            Hears = _ => true,
            HomeOf = (component, key) => Records.FindUser(component, key)?.Instance,
            ResultOf = given => _results.GetValueOrDefault(given.Id),
        };
        if (JobRules.Next(Job, input) is { } change)
        {
            Records.Apply(Make.Envelope(envelope => (envelope.Version, envelope.PutJob) = (2, JobRecords.Of(change))));
        }
    }

    private void Do(JobWork work)
    {
        switch (work.Action)
        {
            case JobWork.UserPut:
                _former ??= Data;
                (Data, IsFrozen) = ("old", true);
                break;
            case JobWork.UserBack:
                (Data, IsFrozen) = (_former ?? (UserRestoreJob.MayLack(Job) ? null : Data), false);
                break;
            case JobWork.UserHook:
                Assert.Equal("thaw core/0", work.Command);
                IsFrozen = false;
                break;
        }
    }
}
