using System.Globalization;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Operations.Work;
using Pryvd.Tests.Agent.Core;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Data;

/// <summary>
/// Runs random operations, failures and interrupted steps on the real folders of three nodes. After each step every folder must
/// be in the catalogue, and the retention must not have deleted a copy while the home was lost, unreachable or failing.
/// </summary>
public sealed class CopyRetentionPropertyTests
{
    private const int Steps = 40;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 25)];

    [Theory]
    [Trait("Length", "Slow")]
    [MemberData(nameof(Seeds))]
    public void Every_folder_is_listed_the_last_good_copy_survives_and_all_others_expire(int seed)
    {
        using var world = new World(new Random(seed));
        for (var step = 0; step < Steps; step++)
        {
            world.RunRandomOperation();
            world.CheckAllFoldersAreListed();
            world.RunRetention();
        }

        world.Heal();
        Assert.All(world.Copies(), copy =>
            Assert.True(
                copy.Role == CopyRole.Orphaned || copy.Folder == "core/0" || world.IsCurrentStandby(copy),
                $"{copy} has no end"
            )
        );
    }

    private sealed class World : IDisposable
    {
        private const string Cluster = "cluster-1";

        private static readonly InstanceId Instance = Make.Core0;

        private readonly TemporaryFolder _folder = new();
        private readonly Random _random;
        private readonly NodeId[] _nodeIds;
        private readonly List<string> _trace = [];
        private ClusterState _cluster = ClusterState.Empty with
        {
            Settings = ClusterState.Empty.Settings with { OrphanedDataHours = 720 },
            Nodes = Commands.ComponentCommandBuilder.Cluster().State.Nodes,
        };
        private DateTimeOffset _now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
        private Assignment _assignment;
        private InstanceState _health = InstanceState.Healthy;
        private int _writes;

        /// <summary>The source of the last move while the instance has not been healthy since.</summary>
        private NodeId? _unprovenSource;

        public World(Random random)
        {
            _random = random;
            _nodeIds = [.. _cluster.Nodes.Active.Select(node => node.Id)];
            _assignment = Make.Assignment(Instance, 7) with { Node = _nodeIds[0] };
            Homes(_assignment.Node).Ensure(_assignment);
            _assignment = _assignment with { HomeMade = true };
            Write();
        }

        private string Home => Paths(_assignment.Node).Home(Instance);

        private bool HasHome => IsUp(_assignment.Node) && _health != InstanceState.DataLost;

        private ClusterState State
        {
            get
            {
                var status = new InstanceStatus(Instance, _assignment.Node, _assignment.Generation, 1, 0, _health, "", 0, new(1));
                var running = ComponentTables.Empty with
                {
                    Assignments = AssignmentTable.Empty.Put(_assignment),
                    Statuses = ComponentTables.Empty.Statuses.Add(Instance, status),
                };
                return _cluster with { Running = running };
            }
        }

        public void Dispose() => _folder.Dispose();

        public List<DataCopy> Copies() => [.. _nodeIds.SelectMany(node => Catalog(node).Scan())];

        public bool IsCurrentStandby(DataCopy copy) => copy.Role == CopyRole.Standby && copy.Node == _assignment.Standby;

        public void RunRandomOperation()
        {
            Action[] operations =
            [
                Write,
                Move,
                Move,
                InterruptMove,
                Restore,
                StandbyRound,
                LoseHome,
                LoseMarker,
                ToggleNode,
                ChangeHealth,
                InterruptDeletion,
                AddStrayFolder,
                Wait,
                Wait,
                Wait,
            ];
            var operation = operations[_random.Next(operations.Length)];
            _trace.Add(operation.Method.Name);
            operation();
        }

        public void CheckAllFoldersAreListed()
        {
            foreach (var node in _nodeIds.Where(node => Directory.Exists($"{Paths(node).Homes}/core")))
            {
                var folders = new DirectoryInfo($"{Paths(node).Homes}/core")
                    .GetDirectories()
                    .Where(folder => folder.LinkTarget is null)
                    .Select(folder => $"core/{folder.Name}");
                Assert.Equal(folders.Order(StringComparer.Ordinal), Catalog(node).Scan().Select(copy => copy.Folder));
            }
        }

        public void RunRetention()
        {
            var before = Contents();
            var sourceBefore = _unprovenSource is { } source ? Contents(source) : [];
            foreach (var node in _nodeIds.Where(IsUp))
            {
                new CopyRetention(Catalog(node)).Run(State, _now);
            }

            var trace = string.Join(' ', _trace);
            var after = Contents();
            if (!HasHome || _health == InstanceState.CrashLoop)
            {
                Assert.True(before.SetEquals(after), $"Data was deleted while the home did not work: {trace}");
            }

            if (_health == InstanceState.Healthy)
            {
                _unprovenSource = null;
            }

            if (_unprovenSource is { } unproven && sourceBefore.Contains(_writes))
            {
                Assert.True(Contents(unproven).Contains(_writes), $"The source of a move was deleted too early: {trace}");
            }

            Assert.True(!before.Contains(_writes) || after.Contains(_writes), $"The newest data was deleted: {trace}");
        }

        public void Heal()
        {
            Array.ForEach(_nodeIds, node => SetState(node, NodeState.Ready));
            Restore();
            _health = InstanceState.Healthy;
            for (var month = 0; month < 5; month++)
            {
                RunRetention();
                _now = _now.AddDays(31);
            }
        }

        private void Write()
        {
            if (HasHome && _health == InstanceState.Healthy)
            {
                File.WriteAllText($"{Home}/data", $"{++_writes}");
            }
        }

        private void Move()
        {
            if (!HasHome || OtherNode() is not { } target)
            {
                return;
            }

            var source = _assignment.Node;
            _health = Pick(InstanceState.Healthy, InstanceState.CrashLoop, InstanceState.Stopped, InstanceState.Starting);
            var move = MoveJob
                .Create(Instance, null)
                .With(Job.From, _cluster.Nodes.Find(source)!.Name)
                .With(Job.Keep, Pick<long?>(0, null));
            var job = AddJob(move, _health is InstanceState.Healthy or InstanceState.Stopped ? JobState.Done : JobState.Failed);
            CopyHome(CopiedHome.CreateStaging(Paths(target), Instance, job));
            _assignment = _assignment with
            {
                Node = target,
                HomeJob = job,
                Generation = _assignment.Generation + 1,
                Standby = null,
            };
            Homes(target).Ensure(_assignment);
            _unprovenSource = source;
        }

        private void InterruptMove()
        {
            if (OtherNode() is { } target)
            {
                Directory.CreateDirectory(
                    CopiedHome.CreateStaging(Paths(target), Instance, AddJob(MoveJob.Create(Instance, null), JobState.Failed))
                );
            }
        }

        private void Restore()
        {
            if (!IsUp(_assignment.Node))
            {
                return;
            }

            var job = AddJob(RestoreJob.Create([Instance], new BackupSource("0123456789"), isTest: false), JobState.Done);
            var fetched = Directory.CreateDirectory(Paths(_assignment.Node).Staging(Instance, job)).FullName;
            File.WriteAllText($"{fetched}/data", $"{++_writes}");
            new HomeSwapper(Paths(_assignment.Node), Cluster).Put(_assignment, job, _now);
            _health = Pick(InstanceState.Healthy, InstanceState.CrashLoop);
        }

        private void StandbyRound()
        {
            if (!HasHome || OtherNode() is not { } standbyNode)
            {
                return;
            }

            _assignment = _assignment with { Standby = standbyNode };
            var standby = new StandbyFolder(Paths(standbyNode).Standby(Instance));
            standby.Create();
            var tree = standby.Next;
            CopyHome(standby.TreeOf(tree));
            if (Pick(true, true, false))
            {
                standby.MarkComplete(new CompleteCopy(tree, _now.ToUnixTimeMilliseconds(), 0));
            }
        }

        private void LoseHome()
        {
            if (HasHome)
            {
                Directory.Delete(Home, recursive: true);
                _health = InstanceState.DataLost;
            }
        }

        private void LoseMarker()
        {
            if (HasHome)
            {
                File.Delete($"{Home}/{HomeMarker.FileName}");
                _health = InstanceState.DataLost;
            }
        }

        private void ToggleNode()
        {
            var node = Pick(_nodeIds);
            SetState(node, IsUp(node) ? NodeState.Dead : NodeState.Ready);
        }

        private void ChangeHealth()
        {
            if (HasHome)
            {
                _health = Pick(InstanceState.Healthy, InstanceState.Healthy, InstanceState.CrashLoop, InstanceState.Stopped);
            }
        }

        /// <summary>The daemon dies after the first step of each deletion that is due.</summary>
        private void InterruptDeletion()
        {
            Wait();
            var node = Pick(_nodeIds);
            var due = new CopyRetention(Catalog(node))
                .Plan(Catalog(node).Scan(), State, _now)
                .Where(decision => decision.Action == RetentionAction.Delete && IsUp(node));
            foreach (var decision in due)
            {
                CopyStore.Discard(Paths(node), decision.Copy);
            }
        }

        private void AddStrayFolder() =>
            Directory.CreateDirectory($"{Paths(Pick(_nodeIds)).Homes}/core/{Pick("0.bak", "old", "7")}");

        private void Wait() => _now = _now.AddHours(Pick(1, 13, 25, 800));

        /// <summary>The data in all usable copies on a node, or on all nodes. Each write or restore has its own number.</summary>
        private HashSet<int> Contents(NodeId? node = null) =>
            [
                .. Copies()
                    .Where(copy => copy.IsComplete && copy.Role != CopyRole.Staging && (node is null || copy.Node == node))
                    .Select(copy => $"{Paths(copy.Node).Homes}/{copy.DataFolder}/data")
                    .Where(File.Exists)
                    .Select(file => int.Parse(File.ReadAllText(file), CultureInfo.InvariantCulture)),
            ];

        private void CopyHome(string to)
        {
            Directory.CreateDirectory(to);
            Array.ForEach(Directory.GetFiles(Home), file => File.Copy(file, $"{to}/{Path.GetFileName(file)}", overwrite: true));
        }

        private long AddJob(Job job, JobState state)
        {
            var id = _cluster.Jobs.Count + 1;
            var added = job with { Id = id, State = state, ChangedMs = _now.ToUnixTimeMilliseconds() };
            _cluster = _cluster with { Jobs = _cluster.Jobs.Add(id, added) };
            return id;
        }

        private NodeId? OtherNode() => Pick(_nodeIds) is var node && node != _assignment.Node && IsUp(node) ? node : null;

        private bool IsUp(NodeId node) => _cluster.Nodes.Find(node)!.State != NodeState.Dead;

        private void SetState(NodeId node, NodeState state) =>
            _cluster = _cluster with { Nodes = _cluster.Nodes.Put(_cluster.Nodes.Find(node)! with { State = state }) };

        private T Pick<T>(params T[] choices) => choices[_random.Next(choices.Length)];

        private AgentPaths Paths(NodeId node) => new(_folder.In(node.Value));

        private CopyCatalog Catalog(NodeId node) => new(Paths(node), Cluster, node);

        private HomeFolders Homes(NodeId node) => new(Paths(node), Cluster, TimeProvider.System);
    }
}
