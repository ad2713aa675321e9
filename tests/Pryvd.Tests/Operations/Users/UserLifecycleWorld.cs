using System.Globalization;
using Microsoft.Extensions.Logging.Abstractions;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Files;
using Pryvd.Agent.Runner;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Operations.Work;
using Pryvd.Store;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Identity;
using InstanceId = Pryvd.Model.Components.InstanceId;
using Job = Pryvd.Model.Jobs.Job;
using JobWork = Pryvd.Model.Jobs.JobWork;

namespace Pryvd.Tests.Operations;

/// <summary>
/// A component with one file per user, running on the real log, jobs, homes, markers and hooks of one node. The reference model
/// is a simple list of the lines that each person wrote. Each line carries its person's number, which distinguishes successive
/// owners of the same name.
/// </summary>
internal sealed class UserLifecycleWorld : IDisposable
{
    public const int Instances = 2;

    private const string Component = "diary";

    private readonly TemporaryFolder _folder = new();
    private readonly StateStore _store;
    private readonly AgentSelf _self;
    private readonly HookRunner _hooks;
    private readonly RemovedUserCleaner _removedUsers;

    /// <summary>The active users, by name.</summary>
    private readonly Dictionary<string, Person> _users = new(StringComparer.Ordinal);

    private readonly List<(int Instance, string Folder, IReadOnlySet<int> Late)> _backups = [];

    /// <summary>
    /// For each instance, the persons added since its node last polled. A backup made now may not know them if their names had
    /// previous owners there.
    /// </summary>
    private readonly HashSet<int>[] _late = [.. Enumerable.Range(0, Instances).Select(_ => new HashSet<int>())];

    private readonly bool[] _runs = new bool[Instances];
    private long _index;
    private long _nowMs = Make.StartMs;
    private int _lines;
    private int _restores;

    public UserLifecycleWorld()
    {
        _store = StateStore.Open(_folder.In("state"));
        _self = new AgentSelf(
            new NodeId("id1"),
            "run",
            "n1",
            "dc1",
            "10.0.0.1",
            "/run/pryvd.sock",
            new AgentPaths(_folder.In("data"))
        );
        _hooks = new HookRunner(
            () => State,
            () => _self,
            new SecretCache((_, _) => Task.FromResult<IReadOnlyList<string>>([])),
            driver: null
        );
        _removedUsers = new RemovedUserCleaner(_store, _self.Paths, new UserLocks(), _hooks, NullLogger.Instance);
        Apply(Make.Bootstrap());
        Apply(
            Make.Envelope(envelope =>
                envelope.ReportNode = new ReportNode
                {
                    NodeId = "id1",
                    Address = "10.0.0.1:7411",
                    CommandVersion = CommandVersions.Known,
                }
            )
        );
        Apply(
            Make.Envelope(envelope => envelope.RaiseClusterVersion = new RaiseClusterVersion { Version = CommandVersions.Known })
        );
        var hooks = UserMoveJob.Hooks.ToDictionary(
            hook => hook,
            hook => new HookSpec(hook == HookNames.Delete ? ["/bin/rm", "-f", "user-${PRYVD_USER}"] : ["/bin/true"], 60_000)
        );
        Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec(Component, count: Instances) with { Hooks = hooks }));
        for (var instance = 0; instance < Instances; instance++)
        {
            Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(State, "place", Component, instance, "n1")));
            new HomeFolders(_self.Paths, State.Cluster!.Id, TimeProvider.System).Ensure(AssignmentOf(instance));
            Report(instance, "healthy");
        }
    }

    public static IReadOnlyList<string> Names { get; } = ["ana", "ben", "cleo"];

    private ClusterState State => _store.Read().State;

    private DateTimeOffset Now => DateTimeOffset.FromUnixTimeMilliseconds(_nowMs);

    public void Dispose()
    {
        _store.Dispose();
        _folder.Dispose();
    }

    public bool IsKnown(string name) => _users.ContainsKey(name);

    /// <summary>Adds a user, who must not find any existing data.</summary>
    public Task<string> AddAsync(string name, int instance)
    {
        Apply(
            Make.Envelope(envelope =>
                envelope.AddUsers = new AddUsers
                {
                    Component = Component,
                    Users =
                    {
                        new UserRecord { Name = name, Home = instance },
                    },
                }
            )
        );
        Assert.False(_runs[instance] && File.Exists(FileOf(name, instance)), $"{name} finds somebody else's data");
        _users[name] = new Person(++_lines);
        _late[instance].Add(_lines);
        return Done($"{name} is person {_users[name].Number}, in {instance}");
    }

    public Task<string> WriteAsync(string name)
    {
        if (!_users.TryGetValue(name, out var person) || !_runs[HomeOf(name)])
        {
            return Done($"{name} cannot write");
        }

        var line = string.Create(CultureInfo.InvariantCulture, $"{person.Number} {++_lines}");
        File.AppendAllLines(FileOf(name, HomeOf(name)), [line]);
        person.Written.Add(line);
        return Done($"{name} writes {line}");
    }

    public async Task<string> EraseAsync(string name)
    {
        await RunAsync(
            UserEraseRequest.CreateJob(State, _store.Users, new EraseUserRequest { Name = name, Component = Component })
        );
        Assert.Null(_store.Users.Get(Component, name));
        _users.Remove(name);
        return $"{name} is erased";
    }

    public async Task<string> MoveAsync(string name, int to)
    {
        if (!_users.ContainsKey(name) || HomeOf(name) == to || _runs.Contains(false))
        {
            return $"{name} does not move";
        }

        await RunAsync(
            UserMoveJob.Create(
                _store.Users.Get(Component, name)!,
                new InstanceId(Component, to),
                keep: TimeSpan.Zero,
                frozen: TimeSpan.FromMinutes(1)
            )
        );
        Assert.Equal(to, HomeOf(name));
        _late[to].Add(_users[name].Number);
        return $"{name} moves to {to}";
    }

    public Task<string> SaveAsync(int instance)
    {
        var folder = _folder.In(string.Create(CultureInfo.InvariantCulture, $"backup-{_backups.Count}"));
        Copy(_self.Paths.Home(new InstanceId(Component, instance)), folder);
        _backups.Add((instance, folder, _late[instance].ToHashSet()));
        return Done($"backup {_backups.Count - 1} of {instance}");
    }

    /// <summary>
    /// Restores a backup, after which users have the data in it. The restore may be rolled back, which brings back everything
    /// written since the backup.
    /// </summary>
    public async Task<string> RestoreAsync(int number, bool isRolledBack)
    {
        if (_backups.Count == 0)
        {
            return "no backup";
        }

        var (instance, backup, late) = _backups[number %= _backups.Count];
        await StopAsync(instance);
        var (assignment, job) = (AssignmentOf(instance), ++_restores);
        Copy(backup, _self.Paths.Staging(assignment.Instance, job));
        Assert.Equal("", _removedUsers.Check(assignment, HomeMarker.Read(_self.Paths.Staging(assignment.Instance, job))).Problem);
        var homes = new HomeSwapper(_self.Paths, State.Cluster!.Id);
        _removedUsers.TryMarkClean(assignment.Instance);
        homes.Put(assignment, job, Now);
        if (isRolledBack)
        {
            await StartAsync(instance);
            await StopAsync(instance);
            homes.RollBack(assignment, job, Now);
        }

        foreach (var name in _users.Keys.Where(name => !isRolledBack && HomeOf(name) == instance))
        {
            _users[name].ResetTo(Read(Path.Combine(backup, $"user-{name}")));
        }

        await StartAsync(instance);
        foreach (
            var (_, person) in _users.Where(item =>
                !isRolledBack
                && late.Contains(item.Value.Number)
                && HomeOf(item.Key) == instance
                && !File.Exists(FileOf(item.Key, instance))
            )
        )
        {
            person.Written.Clear();
        }

        return $"{instance} comes back with backup {number}{(isRolledBack ? ", which is taken back" : "")}";
    }

    /// <summary>Restarts the machine with its disk as it was at the last backup. The newer data is lost.</summary>
    public async Task RebootWithOldDiskAsync()
    {
        var (instance, disk, _) = _backups[^1];
        await StopAsync(instance);
        Directory.Delete(_self.Paths.Home(new InstanceId(Component, instance)), recursive: true);
        Copy(disk, _self.Paths.Home(new InstanceId(Component, instance)));
        Apply(
            Make.Envelope(envelope =>
                envelope.RejoinNode = new RejoinNode
                {
                    NodeId = "id1",
                    OldMember = State.Nodes.Find("n1")!.MemberText,
                    NewMember = "99",
                    Address = "10.0.0.1:7411",
                    DiskMs = _nowMs,
                }
            )
        );
        await StartAsync(instance);
    }

    public Task<string> StopAsync(int instance)
    {
        Report(instance, "crash_loop");
        return Done($"{instance} stops");
    }

    /// <summary>Starts the instance as the agent does: the data of removed users is deleted before any user is served.</summary>
    public async Task<string> StartAsync(int instance)
    {
        if (!_runs[instance])
        {
            Assert.True(
                !_removedUsers.MustDeleteBeforeServing(AssignmentOf(instance))
                    || await _removedUsers.DeleteAsync(AssignmentOf(instance), CancellationToken.None) is null
            );
            Assert.False(_removedUsers.MustDeleteBeforeServing(AssignmentOf(instance)));
            Report(instance, "healthy");
            _late[instance].Clear();
        }

        return $"{instance} runs";
    }

    public async Task<string> PollAsync(int instance, TimeSpan later)
    {
        _nowMs += (long)later.TotalMilliseconds;
        Apply(Make.Set("cluster", "tick", $"{_nowMs}"));
        if (_runs[instance])
        {
            Assert.True(
                await _removedUsers.ReconcileAsync(
                    AssignmentOf(instance),
                    mayHaveNewUsers: true,
                    assignment => throw new InvalidOperationException($"{assignment} serves somebody else's data"),
                    CancellationToken.None
                )
                    is null
                        or ""
            );
            _late[instance].Clear();
        }

        return $"a look at {instance} after {later}";
    }

    /// <summary>Asserts that running instances contain exactly the data that their active users have written.</summary>
    public void Check()
    {
        for (var instance = 0; instance < Instances; instance++)
        {
            foreach (var name in Names.Where(_ => _runs[instance]))
            {
                var (expected, found) = (
                    _users.TryGetValue(name, out var person) && HomeOf(name) == instance ? person.Written : [],
                    Read(FileOf(name, instance))
                );
                Assert.True(
                    expected.SequenceEqual(found),
                    $"{name} has written '{string.Join(", ", expected)}', and {instance} has '{string.Join(", ", found)}'"
                );
            }
        }
    }

    /// <summary>Runs a job to completion, playing both the leader and the node.</summary>
    private async Task RunAsync(Job job)
    {
        Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(new JobChange(job, []))));
        var (id, results, waited) = (State.Jobs.Values.Last().Id, new Dictionary<string, WorkResult>(), 0);
        for (var tick = 0; State.Jobs[id] is { IsOpen: true } now; tick++)
        {
            Assert.True(tick < 1_000, $"{now}");
            if (now.Work is { } work && !results.ContainsKey(work.Id))
            {
                results[work.Id] = new WorkResult(work.Id, WorkState.Done, await DoAsync(now, work));
            }

            var input = new StepInput
            {
                State = State,
                NowMs = _nowMs,
                Leader = _self.Node,
                Waited = TimeSpan.FromSeconds(waited++),
                IsResponsive = _ => true,
                HomeOf = (component, key) => _store.Users.Get(component, key)?.Instance,
                ResultOf = requested => results.GetValueOrDefault(requested.Id),
            };
            if (JobRules.Next(now, input) is { } change)
            {
                Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(change)));
                waited = 0;
            }
        }

        Assert.True(State.Jobs[id].State == JobState.Done, State.Jobs[id].Message);
    }

    private async Task<string> DoAsync(Job job, JobWork work)
    {
        switch (work.Action)
        {
            case JobWork.UserCopy when UserMoveJob.Read(job) is { } move && FileOf(move.User, move.From.Ordinal) is var file:
                File.Delete(FileOf(move.User, move.To.Ordinal));
                if (File.Exists(file))
                {
                    File.Copy(file, FileOf(move.User, move.To.Ordinal));
                }

                break;
            case JobWork.UserHook
                when WorkText.ToText(work).Command.Split(' ') is [var hook, var side]
                    && InstanceId.TryParse(side, out var instance):
                var about = new Dictionary<string, string>
                {
                    [InstanceVariables.User] = (UserMoveJob.Read(job) ?? UserEraseJob.Read(job))!.User,
                };
                Assert.Null(
                    (
                        await _hooks.RunAsync(
                            AssignmentOf(instance.Ordinal),
                            hook,
                            about,
                            readsOutput: false,
                            CancellationToken.None
                        )
                    ).Error
                );
                break;
        }

        return "";
    }

    private static Task<string> Done(string what) => Task.FromResult(what);

    private static IReadOnlyList<string> Read(string file) => File.Exists(file) ? File.ReadAllLines(file) : [];

    private static void Copy(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (var file in Directory.GetFiles(from))
        {
            File.Copy(file, Path.Combine(to, Path.GetFileName(file)));
        }
    }

    private string FileOf(string name, int instance) =>
        Path.Combine(_self.Paths.Home(new InstanceId(Component, instance)), $"user-{name}");

    private int HomeOf(string name) => _store.Users.Get(Component, name)!.Home;

    private Assignment AssignmentOf(int instance) => State.Running.Assignments.Find(new InstanceId(Component, instance))!;

    private void Report(int instance, string state)
    {
        Apply(ComponentCommandBuilder.Status("id1", AssignmentOf(instance), state, homeMade: true));
        _runs[instance] = state == "healthy";
    }

    private void Apply(CommandEnvelope envelope)
    {
        (envelope.Version, envelope.TimeMs) = (CommandVersions.Known, _nowMs);
        var reply = _store.ApplyBatch([Make.Entry(++_index, envelope)]).Replies[0]!;
        Assert.True(reply.Code == ReplyCodes.Ok, reply.Message);
    }

    private sealed record Person(int Number)
    {
        public List<string> Written { get; } = [];

        /// <summary>Replaces the expected lines with those from a backup, ignoring lines of another owner of the name.</summary>
        public void ResetTo(IReadOnlyList<string> copied)
        {
            Written.Clear();
            Written.AddRange(
                copied.Where(line =>
                    line.StartsWith(string.Create(CultureInfo.InvariantCulture, $"{Number} "), StringComparison.Ordinal)
                )
            );
        }
    }
}
