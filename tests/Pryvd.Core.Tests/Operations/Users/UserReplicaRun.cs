using System.Globalization;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Rows;
using Pryvd.Model.Users;
using Pryvd.Operations;
using Pryvd.Tests.Commands;
using JobWork = Pryvd.Model.Jobs.JobWork;

namespace Pryvd.Tests.Operations;

/// <summary>
/// Three instances with the real commands, jobs and rules for replicas. The application keeps a list of writes for each user, and
/// its cursor is the length of that list, so a cursor that outlives its data leaves wrong writes in the replica.
/// </summary>
internal sealed class UserReplicaRun
{
    private const string Component = "core";
    private const int Instances = 3;
    private const int MaxJobSteps = 100;

    private static readonly string[] Names = ["ana", "ben"];

    private readonly Random _random;
    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster(Instances).WithLatestVersion();
    private readonly Dictionary<(int Ordinal, string User), UserData> _data = [];
    private readonly Dictionary<string, (UserReplicaOrigin Origin, int Cursor)> _passes = [];
    private int _writes;

    public UserReplicaRun(int seed)
    {
        _random = new Random(seed);
        var hooks = UserMoveJob.Hooks.ToDictionary(hook => hook, hook => new HookSpec([hook], 1_000));
        Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec(Component, Instances) with { Hooks = hooks }));
        for (var ordinal = 0; ordinal < Instances; ordinal++)
        {
            Apply(
                ComponentCommandBuilder.Decide(
                    ComponentCommandBuilder.Decision(_records, "place", Component, ordinal, $"n{ordinal + 1}")
                )
            );
            Report(ordinal, "healthy");
        }
    }

    public List<string> Log { get; } = [];

    private ClusterState State => _records.State;

    public void Step()
    {
        var (name, ordinal) = (Names[_random.Next(Names.Length)], _random.Next(Instances));
        if (_records.FindUser(Component, name) is not { } user)
        {
            Add(name, ordinal);
            return;
        }

        var isOther = ordinal != user.Home;
        switch (_random.Next(20))
        {
            case < 6 when IsUp(user.Home):
                Write(user);
                break;
            case >= 6 and < 10:
                State.UserReplicas.All.ToList().ForEach(Pass);
                break;
            case 10 or 11 when isOther:
                var replica = new ReplicateUser
                {
                    Component = Component,
                    Key = name,
                    To = ordinal,
                };
                Apply(Make.Envelope(envelope => envelope.ReplicateUser = replica));
                break;
            case 12 when isOther && IsUp(ordinal) && IsUp(user.Home):
                Move(user, ordinal);
                break;
            case 13:
                Restore(ordinal);
                break;
            case 14 when IsUp(user.Home):
                Run(
                    UserRestoreJob.Create(
                        UserName.Parse(name, out _)!,
                        user.Instance,
                        "0123456789abcdef",
                        isNew: false,
                        isTest: false
                    )
                );
                Log.Add($"returned {name} to a backup");
                break;
            case 15 or 16:
                Report(ordinal, IsUp(ordinal) && _random.Next(2) == 0 ? "unhealthy" : "healthy");
                break;
            case 17 or 18:
                Promote(user);
                break;
            case 19 when _random.Next(3) == 0:
                Remove(user);
                break;
        }
    }

    public void Heal()
    {
        Enumerable.Range(0, Instances).ToList().ForEach(ordinal => Report(ordinal, "healthy"));
        State.UserReplicas.All.ToList().ForEach(Pass);
        Names.Select(name => _records.FindUser(Component, name)).OfType<User>().ToList().ForEach(Write);
    }

    private void Add(string name, int ordinal)
    {
        var command = new AddUsers
        {
            Component = Component,
            Users =
            {
                new UserRecord { Name = name, Home = ordinal },
            },
        };
        Apply(Make.Envelope(envelope => envelope.AddUsers = command));
        _data[(ordinal, name)] = new UserData([], IsFrozen: false);
    }

    private void Write(User user)
    {
        var own = _data[(user.Home, user.Name)];
        Assert.False(own.IsFrozen, $"{user.Name} cannot write");
        _data[(user.Home, user.Name)] = own with { Events = [.. own.Events, ++_writes] };
    }

    private void Pass(UserReplica replica)
    {
        var user = _records.FindUser(Component, replica.Key)!;
        if (!IsUp(user.Home) || !IsUp(replica.To))
        {
            return;
        }

        var cursor =
            _passes.TryGetValue(replica.Id, out var last) && last.Origin.IsContinuedBy(State, user, replica) ? last.Cursor : 0;
        _passes[replica.Id] = (UserReplicaOrigin.From(State, user, replica), Copy(user.Name, user.Home, replica.To, cursor));
        Log.Add($"{(cursor > 0 ? "continued" : "copied")} {replica.Id}");
        Assert.Equal(_data[(user.Home, user.Name)].Events, _data[(replica.To, user.Name)].Events);
    }

    private int Copy(string name, int source, int target, int cursor)
    {
        var (all, there) = (_data[(source, name)].Events, _data.GetValueOrDefault((target, name))?.Events ?? []);
        _data[(target, name)] = new UserData([.. there.Take(cursor), .. all.Skip(cursor)], IsFrozen: true);
        return all.Count;
    }

    private void Move(User user, int target)
    {
        var (before, replicas) = (_data[(user.Home, user.Name)].Events, State.UserReplicas.ForUser(Component, user.Key).Count);
        var job = UserMoveJob.Create(user, new InstanceId(Component, target), TimeSpan.Zero, TimeSpan.FromSeconds(5));
        Log.Add($"{(Run(job, failsFinalPass: _random.Next(3) == 0) ? "moved" : "kept")} {user.Name}, target {target}");
        Assert.Equal(before, _data[(_records.FindUser(Component, user.Key)!.Home, user.Name)].Events);
        Assert.Equal(replicas, State.UserReplicas.ForUser(Component, user.Key).Count);
    }

    private void Restore(int ordinal)
    {
        Apply(ComponentCommandBuilder.Decide(DataHistories.Replacement(State, _records.Assigned(Component, ordinal), "restore")));
        _data.Keys.Where(key => key.Ordinal == ordinal).ToList().ForEach(Truncate);
        Log.Add($"restored {ordinal}");
    }

    private void Truncate((int Ordinal, string User) key) =>
        _data[key] = _data[key] with { Events = [.. _data[key].Events.Take(_data[key].Events.Count / 2)] };

    private void Promote(User user)
    {
        var complete = State
            .UserReplicas.ForUser(Component, user.Key)
            .Where(replica =>
                _passes.GetValueOrDefault(replica.Id).Origin?.Target == UserReplicaOrigin.From(State, user, replica).Target
            )
            .ToDictionary(replica => replica.Id, replica => (long)_passes[replica.Id].Cursor);
        if (UserPromotion.Choose(State, user, to: null, complete) is not { } promotion)
        {
            return;
        }

        Log.Add($"promoted {user.Name} in {promotion.To}");
        var replicated = _data[(promotion.To.Ordinal, user.Name)].Events;
        Assert.True(replicated.Count >= promotion.DataMs, "the replica lacks writes of its last pass");
        Assert.True(Run(UserTakeoverJob.Create(State, [promotion], isMachineOff: false).Single()));
        Assert.Equal(promotion.To, _records.FindUser(Component, user.Key)!.Instance);
        Assert.Equal(replicated, _data[(promotion.To.Ordinal, user.Name)].Events);
    }

    /// <summary>A node deletes a replica when its record has gone, and the tombstone covers the older copies of its instance.</summary>
    private void Remove(User user)
    {
        var holders = State.UserReplicas.ForUser(Component, user.Key).Select(replica => replica.Instance).ToList();
        Apply(Make.Envelope(envelope => envelope.RemoveUsers = new RemoveUsers { Component = Component, Keys = { user.Key } }));
        Log.Add($"removed {user.Name}");
        Assert.Empty(State.UserReplicas.ForUser(Component, user.Key));
        var tombstones = _records.Rows[Tables.UserTombstones].Keys.Select(UserTombstoneRow.ParseKey);
        var now = UserTombstoneRow.Position(State.Cluster!.Epoch, _records.Applied);
        Assert.All(holders, holder => Assert.Contains(tombstones, tombstone => tombstone == (holder, now)));
    }

    /// <summary>Runs a job to its end, and returns whether it has succeeded.</summary>
    private bool Run(Job first, bool failsFinalPass = false)
    {
        Commit(new JobChange(first, []));
        var results = new Dictionary<string, WorkResult>();
        for (var step = 0; State.Jobs.Values.Last() is { IsOpen: true } job; step++)
        {
            Assert.True(step < MaxJobSteps, $"{job}");
            if (job.Work is { } work && !results.ContainsKey(work.Id))
            {
                var detail = Do(job, work);
                var fails = failsFinalPass && work.Arguments.Mode == WorkMode.FinalPass;
                results[work.Id] = new WorkResult(work.Id, fails ? WorkState.Failed : WorkState.Done, detail);
            }

            if (UserTakeoverJob.Read(job) is [var takeover, ..])
            {
                // The source's node confirms the restart.
                Report(takeover.From.Ordinal, "unhealthy");
            }

            var input = new StepInput
            {
                State = State,
                Waited = TimeSpan.Zero,
                NowMs = State.TimeMs,
                IsResponsive = _ => true,
                StandbyOf = _ => null,
                HomeOf = (component, key) => _records.FindUser(component, key)?.Instance,
                ResultOf = requested => results.GetValueOrDefault(requested.Id),
            };
            if (JobRules.Next(job, input) is { } change)
            {
                Commit(change);
            }
        }

        return State.Jobs.Values.Last().State == JobState.Done;
    }

    private string Do(Job job, JobWork work)
    {
        var move = UserMoveJob.Read(job) ?? UserRestoreJob.Read(job) ?? UserTakeoverJob.Read(job)![0];
        if (work.Action == JobWork.UserCopy)
        {
            var cursor = move.Cursor.Length == 0 ? 0 : int.Parse(move.Cursor, CultureInfo.InvariantCulture);
            return $"{Copy(move.User, move.From.Ordinal, move.To.Ordinal, cursor)}";
        }

        if (work.Action == JobWork.UserPut)
        {
            Truncate((move.To.Ordinal, move.User));
        }
        else if (
            work.Action == JobWork.UserHook
            && WorkText.ToText(work).Command.Split(' ') is [var hook, var side]
            && InstanceId.TryParse(side, out var instance)
        )
        {
            var key = (instance.Ordinal, move.User);
            if (_data.Remove(key, out var data) && hook == HookNames.Thaw)
            {
                _data[key] = data with { IsFrozen = false };
            }
        }

        return "";
    }

    private bool IsUp(int ordinal) => UserReplicaRules.IsServing(State, new InstanceId(Component, ordinal));

    private void Report(int ordinal, string state) =>
        Apply(ComponentCommandBuilder.Status($"id{ordinal + 1}", _records.Assigned(Component, ordinal), state));

    private void Commit(JobChange change) => Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(change)));

    private void Apply(CommandEnvelope envelope)
    {
        var reply = _records.Apply(envelope);
        Assert.True(reply.Code == ReplyCodes.Ok, reply.Message);
    }

    private sealed record UserData(List<int> Events, bool IsFrozen);
}
