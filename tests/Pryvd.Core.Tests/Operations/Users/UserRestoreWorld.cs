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
    private string? _previous;
    private LogIndex _lastChanged;
    private int _waitedMs;

    /// <param name="isKnown">Whether the user exists in the cluster and has data.</param>
    /// <param name="isTest">Whether the backup is only verified, not restored.</param>
    public UserRestoreWorld(bool isKnown, bool isTest = false)
    {
        Records = ComponentCommandBuilder.Cluster(1).WithLatestVersion();
        var hooks = HookNames.All.ToDictionary(hook => hook.Name, hook => new HookSpec(["/bin/hook"], 60_000));
        Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core") with { Hooks = hooks }));
        Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(Records, "place", "core", 0, "n1")));
        Apply(ComponentCommandBuilder.Status("id1", Records.Assigned("core", 0), "healthy"));
        if (isKnown)
        {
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
            Data = "new";
        }

        var ana = UserName.Parse("ana", out _)!;
        Apply(
            Make.Envelope(envelope =>
                envelope.PutJob = JobRecords.ToProto(
                    new JobChange(UserRestoreJob.Create(ana, new("core", 0), "0123456789abcdef", !isKnown, isTest), [])
                )
            )
        );
    }

    public MemoryRecords Records { get; }

    public Job Job => Records.State.Jobs.Values.Last();

    /// <summary>Null if the instance has no data of the user.</summary>
    public string? Data { get; private set; }

    public bool IsFrozen { get; private set; }

    /// <summary>Work that fails once, and whether it takes effect before failing.</summary>
    public (string Action, bool HasDone)? Fault { get; set; }

    public void Until(Func<Job, bool> condition)
    {
        for (var tick = 0; !condition(Job); tick++)
        {
            Assert.True(tick < 2_000, $"{Job}");
            Tick();
        }
    }

    public void Cancel() =>
        Apply(
            Make.Envelope(envelope =>
                envelope.PutJob = JobRecords.ToProto(new JobChange(JobRules.Cancel(Job, stopNow: false)!, []))
            )
        );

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
            _results[work.Id] = new WorkResult(
                work.Id,
                fault is null && !work.Stop ? WorkState.Done : WorkState.Failed,
                fault is null ? "" : "it broke"
            );
        }

        _waitedMs = Job.Changed == _lastChanged ? _waitedMs + TickMs : 0;
        _lastChanged = Job.Changed;
        var input = new StepInput
        {
            State = Records.State,
            Waited = TimeSpan.FromMilliseconds(_waitedMs),
            IsResponsive = _ => true,
            HomeOf = (component, key) => Records.FindUser(component, key)?.Instance,
            ResultOf = requested => _results.GetValueOrDefault(requested.Id),
        };
        if (JobRules.Next(Job, input) is { } change)
        {
            Records.Apply(Make.Envelope(envelope => (envelope.Version, envelope.PutJob) = (2, JobRecords.ToProto(change))));
        }
    }

    private void Do(JobWork work)
    {
        switch (work.Action)
        {
            case JobWork.UserPut:
                _previous ??= Data;
                (Data, IsFrozen) = ("old", true);
                break;
            case JobWork.UserBack:
                (Data, IsFrozen) = (_previous ?? (UserRestoreJob.MayHaveNoData(Job) ? null : Data), false);
                break;
            case JobWork.UserHook:
                Assert.Equal("thaw core/0", WorkText.ToText(work).Command);
                IsFrozen = false;
                break;
        }
    }
}
