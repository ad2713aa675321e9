using Pryvd.Agent.Runner;

namespace Pryvd.Operations.Work;

/// <summary>Options for one rsync invocation that copies an instance's data folder from another node to this node.</summary>
/// <param name="Executable">Path of rsync.</param>
/// <param name="Folder">The folder that the data is copied into. The instance does not use it yet.</param>
internal sealed record HomeCopy(string Executable, string Folder)
{
    /// <summary>
    /// The name of both the RPC stream and the rsync module through which the instance's data folder is transferred.
    /// </summary>
    public const string Module = "home";

    /// <summary>Name of the stream that lists each file's change time.</summary>
    public const string Files = "home-files";

    /// <summary>Name of the stream that reports the size of the instance's data folder.</summary>
    public const string Size = "home-size";

    private static readonly TimeSpan MaxRunTime = TimeSpan.FromDays(20);

    /// <summary>Bandwidth limit in bytes per second, or 0 for no limit.</summary>
    public long Limit { get; init; }

    /// <summary>
    /// Idle time after which rsync on the source node is considered hung. A working rsync sends keep-alives at half this
    /// interval, even while scanning. Rsync can hang, for example, when a file is replaced by a named pipe.
    /// </summary>
    public TimeSpan IdleTimeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Paths that are copied by other means, relative to the folder and with a leading slash.</summary>
    public IReadOnlyList<string> Excludes { get; init; } = [];

    /// <summary>
    /// Path of a file with null-terminated rsync patterns. Only matching paths are copied. If null, everything is copied.
    /// </summary>
    public string? IncludeFile { get; init; }

    /// <summary>Whether sequences of zero bytes are written as holes in sparse files.</summary>
    public bool IsSparse { get; init; } = true;

    /// <summary>Whether modification times are preserved. If false, the next rsync pass reads the files again.</summary>
    public bool SetsTimes { get; init; } = true;

    /// <summary>
    /// Builds the rsync command for an exact copy. Links are copied and never followed. Files are updated in place, which is safe
    /// because they are not in use yet. This lets an interrupted copy resume, and makes a small change to a large file cheap.
    /// </summary>
    /// <param name="up">Path of the pipe from rsync to the source node.</param>
    /// <param name="down">Path of the pipe from the source node to rsync.</param>
    public BoundedCommand Command(string up, string down) =>
        new(
            [
                Executable,
                "--archive",
                "--hard-links",
                "--acls",
                "--xattrs",
                "--numeric-ids",
                "--delete",
                "--inplace",
                "--no-whole-file",
                "--modify-window=-1",
                "--no-inc-recursive",
                "--info=progress2",
                "--blocking-io",
                $"--timeout={IdleTimeout.TotalSeconds}",
                .. Limit > 0 ? [$"--bwlimit={Math.Max(1, Limit / 1024)}"] : Array.Empty<string>(),
                IsSparse ? "--sparse" : "--no-sparse",
                SetsTimes ? "--times" : "--no-times",
                .. Excludes.Select(path => $"--exclude={path}"),
                .. IncludeFile is null ? Array.Empty<string>() : ["--from0", $"--include-from={IncludeFile}", "--exclude=*"],
                $"--rsh=/bin/sh -c 'exec 3<&0 2>/dev/null; cat <&3 >{up} & exec cat <{down}'",
                $"node::{Module}/",
                $"{Folder}/",
            ],
            new Dictionary<string, string>
            {
                ["PATH"] = Rsync.SearchPath,
                ["LC_ALL"] = "C",
                ["HOME"] = "/root",
            },
            "/"
        )
        {
            Timeout = MaxRunTime,
        };
}
