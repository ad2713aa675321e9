using System.Diagnostics;
using System.IO.Pipelines;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Operations.Work;
using Pryvd.Snapshots;
using Pryvd.Tests.House;

namespace Pryvd.Tests.Snapshots;

/// <summary>A home and its standby on two file systems, with the sender and the receiver in this process.</summary>
internal sealed class SnapshotLab : IDisposable
{
    private const string Script = "tests/Pryvd.Tests/Operations/Move/changing_tree.py";

    /// <summary>Neither side blocks when the other has failed.</summary>
    private static readonly PipeOptions Unbounded = new(pauseWriterThreshold: 0, useSynchronizationContext: false);

    private readonly PrivateDisk _source;
    private readonly PrivateDisk _target;

    public SnapshotLab(string source, string target)
    {
        (_source, _target) = (new PrivateDisk(source), new PrivateDisk(target));
        Subvolumes.CreateFolder(Home);
        File.WriteAllText($"{Home}/{HomeMarker.FileName}", "{}");
    }

    public PrivateDisk SourceDisk => _source;

    public PrivateDisk TargetDisk => _target;

    public string Home => $"{_source.Folder}/home";

    public SourceState State => new($"{_source.Folder}/manifest", $"{_source.Folder}/references/home");

    public StandbyFolder Standby => new($"{_target.Folder}/homes/db/0.standby");

    public string CompleteTree => Standby.TreeOf(Standby.Complete!.Tree);

    /// <summary>Stands for the guard. By default the work just runs.</summary>
    public Func<Action<CancellationToken>, int> Pause { get; set; } =
        work =>
        {
            work(CancellationToken.None);
            return 1;
        };

    /// <summary>The sender's rate limit, or 0 for none.</summary>
    public long BytesPerSecond { get; set; }

    /// <summary>The bytes that the last round sent in both directions.</summary>
    public long SentBytes { get; private set; }

    /// <summary>How often the last round paused.</summary>
    public int Pauses { get; private set; }

    public static Process StartScript(params string[] arguments) =>
        Process.Start(
            new ProcessStartInfo("/usr/bin/python3", [Path.Combine(Repository.Root, Script), .. arguments])
            {
                RedirectStandardOutput = true,
            }
        )!;

    /// <returns>How the standby differs from a folder, or an empty string.</returns>
    public string CompareWith(string folder)
    {
        using var process = StartScript("compare", folder, CompleteTree);
        var output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        Assert.Equal(output.Length > 0 ? 1 : 0, process.ExitCode);

        // XFS counts the blocks that it has set aside for future writes to a shared file.
        var isXfs = FileSystem.KindOf(CompleteTree) == FileSystemKind.Xfs;
        return string.Join(
            '\n',
            output.Split('\n').Where(line => line.Length > 0 && !(isXfs && line.Contains(" holes: ", StringComparison.Ordinal)))
        );
    }

    public static void Run(params string[] command)
    {
        using var process = Process.Start(command[0], command[1..]);
        process.WaitForExit();
        Assert.Equal(0, process.ExitCode);
    }

    /// <summary>Runs one round, and checks that nothing is sent during the pause.</summary>
    /// <param name="breakAfterBytes">The connection is lost when the sender has written this much.</param>
    /// <exception cref="IOException">The round failed.</exception>
    public async Task<ReceivedSnapshot> RoundAsync(long breakAfterBytes = long.MaxValue)
    {
        Standby.Create();
        var (up, down, tree) = (new Pipe(Unbounded), new Pipe(Unbounded), Standby.Next);
        var (fromSender, fromReceiver) = (new Link(down.Writer, breakAfterBytes), new Link(up.Writer, long.MaxValue));
        Pauses = 0;
        var sending = OnThread(fromSender, up.Reader, input =>
        {
            using var sender = new SnapshotSender(Home, State, "boot") { Pause = PauseSilently, BytesPerSecond = BytesPerSecond };
            sender.Run(input, fromSender);
            return 0;
        });
        var receiver = new StandbyReceiver(Standby.Path, tree, isForced: false);
        var receiving = OnThread(fromReceiver, down.Reader, input => receiver.Run(input, fromReceiver));
        await ((Task)Task.WhenAll(sending, receiving)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        SentBytes = fromSender.Position + fromReceiver.Position;
        if (sending.Exception?.InnerException is { } cause and not OperationCanceledException)
        {
            throw new IOException($"sender: {cause.Message}; receiver: {receiving.Exception?.InnerException}", cause);
        }

        var received = await receiving;
        if (received.IsNew)
        {
            Standby.MarkComplete(new CompleteCopy(tree, 1, 0));
        }

        return received;

        int PauseSilently(Action<CancellationToken> work)
        {
            Pauses++;
            var (thread, before) = (Environment.CurrentManagedThreadId, fromSender.WritesOf(Environment.CurrentManagedThreadId));
            var pausedMs = Pause(work);
            Assert.Equal(before, fromSender.WritesOf(thread));
            return pausedMs;
        }
    }

    public void Dispose()
    {
        _source.Dispose();
        _target.Dispose();
    }

    private static Task<T> OnThread<T>(Link output, PipeReader input, Func<Stream, T> run) =>
        Task.Factory.StartNew(
            () =>
            {
                using (output)
                {
                    return run(input.AsStream());
                }
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    /// <summary>One direction of the connection.</summary>
    private sealed class Link(PipeWriter pipe, long limit) : MemoryStream
    {
        private readonly Stream _stream = pipe.AsStream();
        private readonly Dictionary<int, int> _writes = [];

        public override long Position { get; set; }

        public int WritesOf(int thread)
        {
            lock (_writes)
            {
                return _writes.GetValueOrDefault(thread);
            }
        }

        public override void Write(ReadOnlySpan<byte> buffer) => Write(buffer.ToArray(), 0, buffer.Length);

        public override void Write(byte[] buffer, int offset, int count)
        {
            lock (_writes)
            {
                _writes[Environment.CurrentManagedThreadId] = _writes.GetValueOrDefault(Environment.CurrentManagedThreadId) + 1;
            }

            var allowed = (int)Math.Min(count, limit - Position);
            _stream.Write(buffer, offset, allowed);
            Position += allowed;
            if (allowed < count)
            {
                throw new IOException("The connection was lost.");
            }
        }

        protected override void Dispose(bool disposing)
        {
            _stream.Dispose();
            base.Dispose(disposing);
        }
    }
}
