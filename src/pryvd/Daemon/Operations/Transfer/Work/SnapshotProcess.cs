using System.Globalization;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.HostInfo;
using Pryvd.Agent.Runner;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>
/// The process that sends or receives a data snapshot over its standard streams. The guard process starts it, because the
/// sandboxed daemon cannot create device files or set setuid bits and some attributes. The last line of its standard error is the
/// result or the error.
/// </summary>
/// <param name="Executable">The command that starts the pryvd executable.</param>
internal sealed record SnapshotProcess(IReadOnlyList<string> Executable)
{
    /// <summary>The hidden CLI subcommand that sends or receives a snapshot.</summary>
    public const string Verb = "snapshot-work";

    /// <summary>
    /// Exit code used when the peer disconnected. In that case the peer's error message explains the failure better.
    /// </summary>
    public const int Disconnected = 3;

    /// <summary>
    /// A manifest with this suffix says what the receiving folder should contain at first. If the folder differs, the file is
    /// renamed to end in <see cref="DamagedSuffix"/>.
    /// </summary>
    public const string ExpectedSuffix = ".expected";

    public const string DamagedSuffix = ".damaged";

    private const string SendMode = "send";
    private const string MoveMode = "move";
    private const string ReceiveMode = "receive";
    private const string StandbyMode = "standby";
    private const string CopyMode = "copy";
    private const string VerifyMode = "verify";
    private const string ScrubStandbyMode = "scrub-standby";
    private const string ScrubHomeMode = "scrub-home";

    /// <summary>With the default capacity of 64 KiB, this process and the daemon would wake each other far more often.</summary>
    private const int PipeBytes = 1 << 20;

    private static readonly TimeSpan MaxRunTime = TimeSpan.FromDays(20);

    /// <summary>Syncs wait for a slice of a scrub, so it must end even if a failing disk makes it very slow.</summary>
    private static readonly TimeSpan MaxScrubTime = TimeSpan.FromMinutes(5);

    public static SnapshotProcess Own => new(OwnProgram.Command);

    /// <summary>Paths that <see cref="SendForMove"/> and <see cref="Receive(string, string)"/> leave alone, with a leading slash.</summary>
    public IReadOnlyList<string> Excluded { get; init; } = [];

    public TimeSpan SliceDuration { get; init; } = ScrubSlice.DefaultDuration;

    /// <summary>Returns the command that sends a snapshot of an instance's data folder.</summary>
    /// <param name="pauseLimit">Maximum time for which the instance may be paused while it runs.</param>
    public BoundedCommand Send(AgentPaths paths, InstanceId instance, TimeSpan pauseLimit) =>
        Command(SendMode, paths.Data, $"{instance}", Text((long)pauseLimit.TotalMilliseconds));

    /// <summary>
    /// Returns the command that sends an instance's data once while the instance is being moved to another node. The command does
    /// not pause the instance.
    /// </summary>
    /// <param name="isFinal">True for the last copy pass, after the instance has stopped.</param>
    /// <param name="bytesPerSecond">The rate limit, or 0 for none.</param>
    public BoundedCommand SendForMove(string home, SourceState state, bool isFinal, long bytesPerSecond) =>
        Command([MoveMode, home, state.ManifestFile, state.References, isFinal.ToString(), Text(bytesPerSecond), .. Excluded]);

    /// <summary>Returns the command that sends a copy that no longer changes; see <see cref="CopySender"/>.</summary>
    /// <param name="standby">The folder of the instance's standby on this node, which need not exist.</param>
    public BoundedCommand SendCopy(string folder, string digest, string standby) => Command(CopyMode, folder, digest, standby);

    /// <summary>Returns the command that runs <see cref="CopyChecksum.Verify"/>.</summary>
    public BoundedCommand Verify(string folder, long nowMs, long bytesPerSecond) =>
        InBackground(Command(VerifyMode, folder, Text(nowMs), Text(bytesPerSecond))) with
        {
            Timeout = MaxRunTime,
        };

    public BoundedCommand ScrubStandby(string folder, long from, long bytesPerSecond) =>
        InBackground(Command(ScrubStandbyMode, Text(from), Text(bytesPerSecond), Text(SliceDuration.Ticks), folder));

    public BoundedCommand ScrubHome(string home, SourceState state, long from, long bytesPerSecond) =>
        InBackground(
            Command(
                ScrubHomeMode,
                Text(from),
                Text(bytesPerSecond),
                Text(SliceDuration.Ticks),
                home,
                state.ManifestFile,
                state.References
            )
        );

    /// <summary>
    /// Returns the command that receives a snapshot into an existing folder. The command does not flush the folder to disk.
    /// </summary>
    public BoundedCommand Receive(string folder, string manifest) => Command([ReceiveMode, folder, manifest, .. Excluded]);

    /// <summary>Returns the command that receives a snapshot into a standby copy; see <see cref="StandbyReceiver"/>.</summary>
    public BoundedCommand ReceiveStandby(string folder, string tree, bool isForced) =>
        Command(StandbyMode, folder, tree, isForced.ToString());

    /// <param name="arguments">The command-line arguments after the subcommand name.</param>
    public static async Task<int> RunAsync(string[] arguments)
    {
        await using var input = new FileStream(new SafeFileHandle(0, ownsHandle: false), FileAccess.Read, bufferSize: 0);
        await using var output = new FileStream(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, bufferSize: 0);

        // Enlarge the pipe that carries the data. If the kernel refuses, the pipe keeps its size.
        _ = Libc.Control(arguments is [SendMode or MoveMode or CopyMode, ..] ? 1 : 0, Libc.SetPipeSize, PipeBytes);
        try
        {
            switch (arguments)
            {
                case [SendMode, var data, var name, var limit] when InstanceId.TryParse(name, out var instance):
                    var pauseLimit = TimeSpan.FromMilliseconds(Number(limit));
                    await SendAsync(new AgentPaths(data), instance, pauseLimit, input, output);
                    return 0;
                case [MoveMode, var home, var manifest, var references, var isFinal, var rate, .. var excluded]:
                    using (
                        var sender = new SnapshotSender(home, new SourceState(manifest, references), ProcessTable.BootId)
                        {
                            IsFinal = bool.Parse(isFinal),
                            BytesPerSecond = Number(rate),
                            Excluded = ToDiskNames(excluded),
                        }
                    )
                    {
                        sender.Run(input, output);
                    }

                    return 0;
                case [CopyMode, var folder, var digest, var standby]:
                    new CopySender(folder, digest, standby, ProcessTable.BootId).Run(input, output);
                    return 0;
                case [ReceiveMode, var folder, var manifest, .. var excluded]:
                    Receive(folder, manifest, ToDiskNames(excluded), input, output);
                    return 0;
                case [VerifyMode, var folder, var now, var rate]:
                    CopyChecksum.Verify(folder, Number(now), Number(rate));
                    return 0;
                case [ScrubStandbyMode, var from, var rate, var ticks, var folder]:
                    await Console.Error.WriteLineAsync(SliceOf(from, rate, ticks).ScrubStandby(folder).Format());
                    return 0;
                case [ScrubHomeMode, var from, var rate, var ticks, var home, var manifest, var references]:
                    var result = SliceOf(from, rate, ticks).ScrubHome(home, new SourceState(manifest, references));
                    await Console.Error.WriteLineAsync(result.Format());
                    return 0;
                case [StandbyMode, var folder, var tree, var isForced]:
                    var receiver = new StandbyReceiver(folder, tree, bool.Parse(isForced));
                    await Console.Error.WriteLineAsync(receiver.Run(input, output).Format());
                    return 0;
                case [
                    LostFileStreams.List
                    or LostFileStreams.Compare
                    or LostFileStreams.Send
                    or LostFileStreams.Receive,
                    var folder,
                    var since,
                ]:
                    LostFileStreams.Run(arguments[0], folder, Number(since), input, output);
                    return 0;
                default:
                    await Console.Error.WriteLineAsync($"The daemon starts 'pryvd {Verb}'; it is not meant to be run by hand.");
                    return 2;
            }
        }
        catch (Exception failure) when (failure is EndOfStreamException or OperationCanceledException)
        {
            await Console.Error.WriteLineAsync("the connection was lost");
            return Disconnected;
        }
        catch (OutOfMemoryException)
        {
            await Console.Error.WriteLineAsync(
                "the project has too many files and blocks: their list needs more than half of the node's memory"
            );
            return 1;
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            // Leave file names out of the message. They may contain user names, and the message is stored on all nodes.
            await Console.Error.WriteLineAsync(failure is DiskException disk ? disk.AnonymousMessage : failure.Message);
            const int brokenPipe = 32;
            return failure.HResult == brokenPipe ? Disconnected : 1;
        }
    }

    private static async Task SendAsync(AgentPaths paths, InstanceId instance, TimeSpan pauseLimit, Stream input, Stream output)
    {
        await using var driver = new GuardDriver(paths.Data);
        var pause = new InstancePause(driver, instance, pauseLimit, paths.Home(instance));
        var state = SourceStates.Create(paths, instance);
        using var sender = new SnapshotSender(paths.Home(instance), state, ProcessTable.BootId) { Pause = pause.Run };
        sender.Run(input, output);
    }

    private static void Receive(string folder, string manifest, string[] excluded, Stream input, Stream output)
    {
        using var folderLock = LockFile.TryAcquire($"{manifest}.lock", out _)
            ?? throw new SnapshotException("the previous copy is still running");
        MountTable.RequireNoMount(folder);
        using var replica = new TreeReplica(folder, manifest, ProcessTable.BootId, excluded);
        if (
            ManifestFile.Load(manifest + ExpectedSuffix, ProcessTable.BootId) is { } expected
            && CopyContent.From(expected.Root) != CopyContent.From(replica.Manifest)
        )
        {
            File.Move(manifest + ExpectedSuffix, manifest + DamagedSuffix, overwrite: true);
        }

        File.Delete(manifest + ExpectedSuffix);
        _ = new SnapshotReceiver(replica, () => replica).Run(input, output);
    }

    private static ScrubSlice SliceOf(string from, string rate, string ticks) =>
        new(Number(from), Number(rate), ProcessTable.BootId) { Duration = TimeSpan.FromTicks(Number(ticks)) };

    /// <summary>Lowers the priority. The kernel derives the priority for the disk from the one for the processor.</summary>
    private static BoundedCommand InBackground(BoundedCommand command) =>
        command with
        {
            Command = ["/usr/bin/nice", .. command.Command],
            Timeout = MaxScrubTime,
        };

    private static string[] ToDiskNames(string[] paths) =>
        Array.ConvertAll(paths, path => Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(path)));

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    public BoundedCommand Command(params string[] arguments)
    {
        var environment = new Dictionary<string, string>(OwnProgram.Variables, StringComparer.Ordinal)
        {
            ["PATH"] = HostCommand.SearchPath,
            ["LC_ALL"] = "C",
            ["DOTNET_EnableDiagnostics"] = "0",

            // Limit the process to half of the machine's memory, leaving the rest for the instances. The limit is written in
            // hexadecimal.
            ["DOTNET_GCHeapHardLimitPercent"] = "32",
        };
        return new BoundedCommand([.. Executable, Verb, .. arguments], environment, "/") { Timeout = MaxRunTime };
    }
}
