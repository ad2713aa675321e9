using Pryvd.Mirror.Changes;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Receiver;
using Pryvd.Mirror.Sender;
using Pryvd.Mirror.Wire;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Mirror;

/// <summary>Changes names in a real folder between any two steps of a catch-up, and plays the stream on a model of the standby.</summary>
public sealed class CatchUpNameTests
{
    [Theory]
    [Trait("Length", "Slow")]
    [InlineData(false)]
    [InlineData(true)]
    public void The_standby_gets_the_names_and_hard_links_that_change_during_a_catch_up(bool knowsChanges)
    {
        for (var seed = 1; seed <= 1_000; seed++)
        {
            using var folder = new TemporaryFolder();
            using var root = Descriptor.OpenPath(folder.Path, Posix.Folder);
            var random = new Random(seed);
            using (var earlier = new Sender(root, random))
            {
                earlier.Operate(150);
            }

            var listing = ListAll(root);
            using var sender = new Sender(root, random);
            sender.Operate(random.Next(3) * 5);
            StandbyModel? standby = null;
            while (standby is null)
            {
                standby = sender.TryCatchUp(listing, knowsChanges);
            }

            var expected = new StandbyModel(ListAll(root));
            var differences = expected
                .Describe()
                .Except(standby.Describe())
                .Concat(standby.Describe().Except(expected.Describe()));
            Assert.True(!differences.Any(), $"seed {seed}:\n{string.Join('\n', differences)}");
        }
    }

    private static List<ListedFile> ListAll(Descriptor root)
    {
        var listing = new TreeListing(root, changes: null);
        List<ListedFile> files = [listing.Root];
        for (var next = 0; next < files.Count; next++)
        {
            files.AddRange(files[next].Kind.IsFolder ? listing.EntriesOf(files[next].Path) : []);
        }

        return files;
    }

    private sealed class Sender : IDisposable
    {
        private const long Stream = 1;
        private const int MaxReferences = 20;

        private readonly Outbox _outbox = new(Stream);
        private readonly NodeTable _nodes;
        private readonly NameOperations _names;
        private readonly Random _random;

        /// <summary>The references that the kernel would have.</summary>
        private readonly List<Node> _references = [];

        public Sender(Descriptor root, Random random)
        {
            var log = new ChangeLog(root, _outbox, new ChangeLogOptions(Path: null, After: 0, ChangeLogOptions.DefaultPeriodMs));
            (_nodes, _random) = (new NodeTable(root) { Log = log }, random);
            _names = new NameOperations(_nodes, _outbox);
        }

        public void Operate(int count)
        {
            for (; count > 0; count--)
            {
                try
                {
                    Operate();
                }
                catch (PosixException failure) when (failure.Error is not (Errno.InputOutput or Errno.Stale)) { }

                while (_references.Count > MaxReferences)
                {
                    _names.Forget(_references[0], 1);
                    _references.RemoveAt(0);
                }
            }
        }

        /// <returns>Null if the catch-up must begin again.</returns>
        public StandbyModel? TryCatchUp(List<ListedFile> listing, bool knowsChanges)
        {
            using var plan = _nodes.Plan = new CatchUpPlan(_nodes, Stream, _outbox.Restart())
            {
                Filter = knowsChanges ? _nodes.Log.Watch(new StreamPlace(Stream, Position: 0, Intents: 0))! : null,
            };
            Assert.Equal(knowsChanges, plan.Filter is not null);
            plan.Add(new FileToCompare(_nodes.Root, listing[0]));
            _outbox.StartSending(plan.Start);
            var entries = listing.Skip(1).ToLookup(file => TreePath.Split(file.Path).Folder);
            var folders = new FolderComparison(_nodes, _outbox, plan, path => [.. entries[path]]);
            for (var steps = 0; Step(plan, folders); steps++)
            {
                Operate(steps < 100 ? _random.Next(4) : 0);
            }

            return _outbox.CanResume(plan.Start) ? Play(new StandbyModel(listing)) : null;
        }

        public void Dispose() => _references.ForEach(node => _names.Forget(node, 1));

        private bool Step(CatchUpPlan plan, FolderComparison folders)
        {
            if (plan.Removing.Count > 0)
            {
                folders.RemoveNext();
            }
            else if (plan is { Surplus.Count: > 0, HasComparisons: false, Current.Count: 0 })
            {
                folders.ReuseSurplus();
                plan.BeginRemoval();
            }
            else if (plan.Advance())
            {
                var next = plan.Current.Peek();
                using var file = _nodes.TryOpen(next.Node);
                if (next.Node.Kind.IsFolder && !folders.TrySkip(next))
                {
                    folders.Compare(next);
                }
                else if (
                    !next.Node.Kind.IsFolder
                    && file is not null
                    && (plan.Filter is null || plan.Filter.Narrow(next, file, plan.Start) is not null)
                )
                {
                    _names.AppendIfNamed(next.Node, ContentOf(file));
                }

                plan.FinishFile();
            }
            else
            {
                return false;
            }

            return true;
        }

        private StandbyModel Play(StandbyModel standby)
        {
            for (var message = new ByteWriter(); _outbox.TakeChanges(message, isInline: false) != Outgoing.Nothing; )
            {
                var reader = new ByteReader(message.Written[(sizeof(int) + sizeof(MessageKind) + sizeof(long) + sizeof(bool))..]);
                for (var changes = new ByteReader(reader.ReadBytes()); !changes.Rest.IsEmpty; )
                {
                    standby.Apply(Change.Decode(ref changes));
                }
            }

            return standby;
        }

        private static Change ContentOf(Descriptor file) => new(ChangeKind.Resize) { Offset = file.Stat().Size };

        /// <summary>The size of a file stands for its content.</summary>
        private void Write(Node node)
        {
            using var file = _nodes.Open(node);
            using var intent = _nodes.Log.Begin();
            _nodes.Announce(intent, node, file, 0, long.MaxValue);
            file.Resize(_random.Next(1, 1_000_000));
            using var table = _names.EnterWithName(node, file);
            _names.AppendChange(node, ContentOf(file));
        }

        private void Operate()
        {
            var (parent, name, node) = Choose();
            var (newParent, newName, _) = Choose();
            var opened = _references.ElementAtOrDefault(_random.Next(MaxReferences));
            switch (_random.Next(15))
            {
                case < 2:
                    _references.Add(_names.Create(parent, name, new FileKind(FileType.Folder), 0b111_111_111, 0, out _));
                    break;
                case < 3:
                    _references.Add(
                        _names.Create(
                            parent,
                            _random.Next(4) == 0 ? null : name,
                            new FileKind(FileType.Regular),
                            0b110_110_110,
                            0,
                            out _
                        )
                    );
                    Write(_references[^1]);
                    break;
                case 12 when opened is { Kind.IsFolder: false }:
                    _names.Link(opened, newParent, newName);
                    _references.Add(opened);
                    break;
                case > 12 when opened is { Kind.IsFolder: false }:
                    Write(opened);
                    break;
                case < 6 when node is { Kind.IsFolder: false }:
                    _names.Link(node, newParent, newName);
                    _references.Add(node);
                    break;
                case 6:
                    _names.Remove(parent, name, node?.Kind.IsFolder == true);
                    break;
                case > 6 and < 12:
                    _names.Rename(parent, name, newParent, newName, flags: (uint)_random.Next(3));
                    break;
            }
        }

        private (Node Parent, string Name, Node? Node) Choose()
        {
            for (var parent = _nodes.Root; ; )
            {
                var name = $"{(char)('a' + _random.Next(4))}";
                var node = _nodes.Lookup(parent, name, references: 1, out _);
                _references.AddRange(node is null ? [] : [node]);
                if (node is not { Kind.IsFolder: true } || _random.Next(5) == 0)
                {
                    return (parent, name, node);
                }

                parent = node;
            }
        }
    }

    private sealed class StandbyModel
    {
        private readonly Item _root = new(isFolder: true);

        public StandbyModel(List<ListedFile> listing)
        {
            var items = new Dictionary<ulong, Item>();
            foreach (var file in listing.Skip(1))
            {
                items.TryAdd(file.Inode, new Item(file.Kind.IsFolder) { Content = file.Kind.IsFolder ? 0 : file.Size });
                Replace(file.Path, items[file.Inode]);
            }
        }

        public void Apply(Change change)
        {
            switch (change.Kind)
            {
                case ChangeKind.Create:
                    Assert.Null(Replace(change.Path, new Item(new ByteReader(change.Data).ReadKind().IsFolder)));
                    break;
                case ChangeKind.Link:
                    Assert.Null(Replace(change.NewPath, Find(change.Path)));
                    break;
                case ChangeKind.Remove:
                    Assert.Empty(Replace(change.Path, null)!.Entries);
                    break;
                case ChangeKind.Rename:
                    Assert.Empty(Replace(change.NewPath, Replace(change.Path, null)!)?.Entries ?? []);
                    break;
                case ChangeKind.Exchange:
                    Replace(change.Path, Replace(change.NewPath, Replace(change.Path, null)!)!);
                    break;
                case ChangeKind.Resize:
                    Find(change.Path).Content = change.Offset;
                    break;
            }
        }

        /// <summary>One line for each file, with all its names.</summary>
        public IEnumerable<string> Describe() =>
            Walk("", _root)
                .GroupBy(entry => entry.Item, entry => entry.Path)
                .Select(names => $"{string.Join(' ', names)}: {(names.Key.IsFolder ? "folder" : names.Key.Content)}");

        private static IEnumerable<(string Path, Item Item)> Walk(string path, Item item) =>
            item
                .Entries.Where(entry => !TreePath.IsUnnamed(entry.Key))
                .SelectMany(entry => Walk(TreePath.Join(path, entry.Key), entry.Value))
                .Prepend((path, item));

        private Item Find(string path) => TreePath.Names(path).Aggregate(_root, (item, name) => item.Entries[name]);

        private Item? Replace(string path, Item? item)
        {
            var (folder, name) = TreePath.Split(path);
            Find(folder).Entries.Remove(name, out var previous);
            if (item is not null)
            {
                Find(folder).Entries[name] = item;
            }

            return previous;
        }

        private sealed class Item(bool isFolder)
        {
            public bool IsFolder => isFolder;

            public SortedDictionary<string, Item> Entries { get; } = new(StringComparer.Ordinal);

            public long Content { get; set; }
        }
    }
}
