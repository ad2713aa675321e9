using System.Globalization;
using System.Text;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>The commands that this node runs to send an instance's data folder to another node.</summary>
/// <param name="Folder">Path of the instance's data folder.</param>
/// <param name="ConfigPath">Path of the configuration file for rsync.</param>
internal sealed record HomeSourceCommands(string Folder, string ConfigPath)
{
    private const string Variable = HotSource.Variable;
    private const string ClockVariable = "PRYVD_HOME_CLOCK";

    // The rsync server configuration. The folder path is passed in an environment variable, so that it cannot be parsed as a
    // setting.
    private const string ServerConfig = $"""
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

    // A script that lists each file's inode, ctime and path. It then waits for the file system clock to advance, so that later
    // changes get a newer ctime. On in-memory file systems, memory-mapped writes do not update ctime, so all files count as
    // changed.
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

    // A script that lists all files and folders. It skips pryvd's own metadata file, which every scan touches to read the file
    // system clock. If the instance is paused, the script keeps running until the caller closes the stream. Closing the stream
    // resumes the instance.
    private const string ListEntries = $$"""
        cd "${{Variable}}"
        case "$(stat -f -c %T .)" in tmpfs|ramfs) changed=$(date +%s%N) ;; *) changed=%C@ ;; esac
        { find . -ignore_readdir_race -mindepth 1 ! -path ./{{HomeMarker.FileName}} -printf "%i $changed %p\0"; printf '{{EndOfEntries}} %s\0' $?; } | sort -z
        if [ "$1" = held ]; then exec cat >/dev/null; fi
        now() { touch -a -c -h "${{ClockVariable}}"; stat -c %.9Z "${{ClockVariable}}"; }
        listed=$(now)
        for wait in $(seq 300); do [ "$(now)" = "$listed" ] || break; sleep 0.01; done
        """;

    /// <summary>Name of the RPC stream that lists the change time (ctime) of each file and folder.</summary>
    public const string Entries = "standby-entries";

    /// <summary>Like <see cref="Entries"/>, but keeps the instance paused while the stream is open.</summary>
    public const string PausedEntries = "standby-held";

    /// <summary>A file list ends with a record that consists of this prefix and the exit code of the listing command.</summary>
    public const string EndOfEntries = "end";

    private static readonly TimeSpan MaxRunTime = TimeSpan.FromDays(20);

    /// <summary>Protects the rsync configuration file, which concurrent transfers share.</summary>
    private static readonly Lock _configLock = new();

    /// <summary>
    /// A file that is touched to read the file system's clock. It must be on the same disk as the data, and no other code may
    /// modify it.
    /// </summary>
    public string ClockFile { get; init; } = $"{Folder}/{HomeMarker.FileName}";

    /// <summary>Returns the command that reports the disk usage of the instance's data folder.</summary>
    /// <exception cref="IOException">The data folder cannot be read.</exception>
    public BoundedCommand Size() => CommandOf("/bin/echo", DirectoryTree.Size(Folder).ToString(CultureInfo.InvariantCulture));

    /// <summary>
    /// Lists the inode, change time (ctime) and name of each file. Unlike the other timestamps, the ctime cannot be set by a
    /// program.
    /// </summary>
    public BoundedCommand Files() => CommandOf("/bin/sh", "-c", ListFiles);

    /// <summary>Like <see cref="Files"/>, but also lists folders, links and all other file types, in sorted order.</summary>
    /// <param name="isPaused">Whether the instance is paused. The command then runs until its input is closed.</param>
    public BoundedCommand AllEntries(bool isPaused) => CommandOf("/bin/sh", "-c", ListEntries, "sh", isPaused ? "held" : "");

    /// <summary>Returns the command that reports which blocks of large files have changed.</summary>
    /// <param name="daemonCommand">The command that runs this daemon's executable.</param>
    public BoundedCommand Blocks(IReadOnlyList<string> daemonCommand) => OwnCommand([.. daemonCommand, HotSource.Verb]);

    /// <summary>Returns the command that computes file digests for the target node (<see cref="FileDigests"/>).</summary>
    /// <param name="daemonCommand">The command that starts this daemon's program.</param>
    public BoundedCommand Digests(IReadOnlyList<string> daemonCommand) =>
        OwnCommand([.. daemonCommand, HotSource.Verb, FileDigests.Option]);

    private BoundedCommand OwnCommand(string[] command)
    {
        var plain = CommandOf(command);
        return plain with { Environment = plain.Environment.Concat(OwnProgram.Variables).ToDictionary(StringComparer.Ordinal) };
    }

    /// <summary>
    /// Returns the command that runs rsync as a read-only server, chrooted to the instance's data folder. The client can see
    /// nothing else on this machine.
    /// </summary>
    /// <param name="rsync">Path of the executable.</param>
    /// <param name="isLive">Whether files may change while they are copied.</param>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public BoundedCommand Data(string rsync, bool isLive)
    {
        if (isLive)
        {
            // Flush first: further writes to a memory-mapped page do not update the file's timestamp until the page has been
            // flushed.
            DurableFile.FlushAll(Folder);
        }

        lock (_configLock)
        {
            DurableFile.Write(ConfigPath, Encoding.UTF8.GetBytes(ServerConfig), UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }

        return CommandOf(rsync, "--server", "--daemon", $"--config={ConfigPath}", ".");
    }

    private BoundedCommand CommandOf(params string[] command) =>
        new(
            command,
            new Dictionary<string, string>
            {
                ["PATH"] = Rsync.SearchPath,
                ["LC_ALL"] = "C",
                [Variable] = Folder,
                [ClockVariable] = ClockFile,
            },
            "/"
        )
        {
            Timeout = MaxRunTime,
        };
}
