using Pryvd.Agent.Runner;

namespace Pryvd.Operations.Work;

/// <summary>One run of rsync that makes a folder of this node equal to the home of an instance on another one.</summary>
/// <param name="Program">Path of rsync.</param>
/// <param name="Folder">What is made equal; it is no home yet.</param>
internal sealed record HomeCopy(string Program, string Folder)
{
    /// <summary>The name under which the other node has the data.</summary>
    public const string Module = "home";

    /// <summary>The name under which it says when each file was changed.</summary>
    public const string Files = "home-files";

    /// <summary>The name under which it says how much there is.</summary>
    public const string Size = "home-size";

    private static readonly TimeSpan Longest = TimeSpan.FromDays(20);

    /// <summary>Bytes a second; 0 for no limit.</summary>
    public long Limit { get; init; }

    /// <summary>
    /// How long the source may be silent. With a timeout rsync says something at least every half of it, however long it looks for changes. One that is
    /// silent hangs: it may have opened a file in whose place there is a named pipe by now, and waits for somebody to write.
    /// </summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Paths below the folder that something else brings, from / on.</summary>
    public IReadOnlyList<string> Without { get; init; } = [];

    /// <summary>A file with all paths that are looked at, as patterns of rsync that end with a zero; null for everything.</summary>
    public string? Only { get; init; }

    /// <summary>Whether runs of zeros become holes.</summary>
    public bool IsSparse { get; init; } = true;

    /// <summary>Whether copied files get the modification times of the source. Without them, the next run reads them again.</summary>
    public bool SetsTimes { get; init; } = true;

    /// <summary>
    /// What is copied: everything as it is. Links are copied and never followed. Files are changed in place, since nobody uses them yet; so an
    /// interrupted copy goes on where it was, and a large file that has changed a little costs little.
    /// </summary>
    /// <param name="up">Path of a pipe for what rsync says to the other node.</param>
    /// <param name="down">Path of a pipe with what it hears from there.</param>
    public BoundedCommand Command(string up, string down) => new(
        [
            Program, "--archive", "--hard-links", "--acls", "--xattrs", "--numeric-ids", "--delete", "--inplace", "--no-whole-file", "--modify-window=-1",
            "--no-inc-recursive", "--info=progress2", "--blocking-io", $"--timeout={Patience.TotalSeconds}", .. Limit > 0 ? [$"--bwlimit={Math.Max(1, Limit / 1024)}"] : Array.Empty<string>(),
            IsSparse ? "--sparse" : "--no-sparse", SetsTimes ? "--times" : "--no-times",
            .. Without.Select(path => $"--exclude={path}"),
            .. Only is null ? Array.Empty<string>() : ["--from0", $"--include-from={Only}", "--exclude=*"],
            $"--rsh=/bin/sh -c 'exec 3<&0 2>/dev/null; cat <&3 >{up} & exec cat <{down}'", $"node::{Module}/", $"{Folder}/",
        ],
        new Dictionary<string, string> { ["PATH"] = Rsync.SearchPath, ["LC_ALL"] = "C", ["HOME"] = "/root" }, "/") { Timeout = Longest };
}
