using System.Globalization;
using System.Text;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>The home of an instance, for another node that copies it: what this node runs for that.</summary>
/// <param name="Folder">The home.</param>
/// <param name="Settings">Path of a file for what rsync has to know.</param>
internal sealed record OfferedHome(string Folder, string Settings)
{
    private const string Variable = HotSource.Variable;
    private const string ClockVariable = "PRYVD_HOME_CLOCK";

    // The folder comes by the environment, so that no name can be read as a setting.
    private const string ServerSettings = $"""
        use chroot = yes
        reverse lookup = no
        log file = /dev/null
        [{HomeCopy.Module}]
        path = %{Variable}%
        uid = 0
        gid = 0
        numeric ids = yes
        read only = yes
        munge symlinks = no

        """;

    // Files in memory show no time for what is written through a mapping, so each of them counts as changed. The list ends when the clock that marks
    // files has moved on: a file that changes later has another time than any in the list.
    private const string ListFiles = $$"""
        cd "${{Variable}}"
        case "$(stat -f -c %T .)" in tmpfs|ramfs) changed=$(date +%s%N) ;; *) changed=%C@ ;; esac
        find . -ignore_readdir_race -type f -printf "%i $changed %p\0"
        code=$?
        now() { touch -a -c -h "${{ClockVariable}}"; stat -c %.9Z "${{ClockVariable}}"; }
        listed=$(now)
        for wait in $(seq 300); do [ "$(now)" = "$listed" ] || break; sleep 0.01; done
        exit $code
        """;

    // The marker shows the time, so it changes with each look. Nothing is held for longer than somebody waits for it.
    private const string ListEntries = $$"""
        cd "${{Variable}}"
        case "$(stat -f -c %T .)" in tmpfs|ramfs) changed=$(date +%s%N) ;; *) changed=%C@ ;; esac
        { find . -ignore_readdir_race -mindepth 1 ! -path ./{{HomeMarker.FileName}} -printf "%i $changed %p\0"; printf '{{EndOfEntries}} %s\0' $?; } | sort -z
        if [ "$1" = held ]; then exec cat >/dev/null; fi
        now() { touch -a -c -h "${{ClockVariable}}"; stat -c %.9Z "${{ClockVariable}}"; }
        listed=$(now)
        for wait in $(seq 300); do [ "$(now)" = "$listed" ] || break; sleep 0.01; done
        """;

    /// <summary>The name under which the other node says of each file and folder when it was changed.</summary>
    public const string Entries = "standby-entries";

    /// <summary>The same while the instance stands still, for as long as the stream is open.</summary>
    public const string Held = "standby-held";

    /// <summary>Begins the last record of such a list; it ends with the exit code.</summary>
    public const string EndOfEntries = "end";

    private static readonly TimeSpan Longest = TimeSpan.FromDays(20);

    /// <summary>Several homes may leave at the same time, and share the file.</summary>
    private static readonly Lock _settings = new();

    /// <summary>A file that nobody else changes, on the same disk: it shows the time that changed files get.</summary>
    public string Clock { get; init; } = $"{Folder}/{HomeMarker.FileName}";

    /// <summary>How much room it takes on the disk.</summary>
    /// <exception cref="IOException">It cannot be read.</exception>
    public BoundedCommand Size() => CommandOf("/bin/echo", WholeFolder.Size(Folder).ToString(CultureInfo.InvariantCulture));

    /// <summary>Inode, time of change and name of each file. No program can set that time, whatever it does with the others.</summary>
    public BoundedCommand Files() => CommandOf("/bin/sh", "-c", ListFiles);

    /// <summary>The same of everything in the home, sorted.</summary>
    /// <param name="isHeld">Whether the instance stands still. The program then lasts as long as its input.</param>
    public BoundedCommand AllEntries(bool isHeld) => CommandOf("/bin/sh", "-c", ListEntries, "sh", isHeld ? "held" : "");

    /// <summary>Says which blocks of large files have changed.</summary>
    /// <param name="program">That of this daemon, as a command.</param>
    public BoundedCommand Blocks(IReadOnlyList<string> program) => OwnCommand([.. program, HotSource.Verb]);

    /// <summary>Serves <see cref="FileDigests"/>.</summary>
    /// <param name="program">The command that starts this daemon's program.</param>
    public BoundedCommand Digests(IReadOnlyList<string> program) => OwnCommand([.. program, HotSource.Verb, FileDigests.Option]);

    private BoundedCommand OwnCommand(string[] command)
    {
        var plain = CommandOf(command);
        return plain with { Environment = plain.Environment.Concat(GuardLauncher.OwnEnvironment).ToDictionary(StringComparer.Ordinal) };
    }

    /// <summary>Rsync as a server that has one folder to read, and is locked into it. Its client is told nothing else of this machine.</summary>
    /// <param name="rsync">Path of the program.</param>
    /// <param name="isLive">Whether files may change while they are copied.</param>
    /// <exception cref="IOException">The disk refused.</exception>
    public BoundedCommand Data(string rsync, bool isLive)
    {
        if (isLive)
        {
            // A program that writes to a mapped file changes its time only once until the page has been flushed.
            DurableFile.FlushAll(Folder);
        }

        lock (_settings)
        {
            DurableFile.Write(Settings, Encoding.UTF8.GetBytes(ServerSettings), UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }

        return CommandOf(rsync, "--server", "--daemon", $"--config={Settings}", ".");
    }

    private BoundedCommand CommandOf(params string[] command) =>
        new(command, new Dictionary<string, string> { ["PATH"] = Rsync.SearchPath, ["LC_ALL"] = "C", [Variable] = Folder, [ClockVariable] = Clock }, "/") { Timeout = Longest };
}
