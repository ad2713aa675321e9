using Pryvd.Hosting;

namespace Pryvd.Dev;

/// <summary>An example component.</summary>
/// <param name="File">Path of the component file.</param>
/// <param name="Missing">Why the example cannot run on this machine and how to fix that, or empty if it can run.</param>
internal sealed record DevExample(string Name, string File, string Missing)
{
    /// <summary>The variable that holds the example's password, or null if it needs none.</summary>
    public string? Password { get; init; }
}

/// <summary>
/// Finds the example components next to the sources and applies them to a cluster through the normal command line.
/// </summary>
internal sealed class DevExamples(IReadOnlyList<DevExample> all)
{
    public const string NotesName = "notes";

    public const string WithoutFuse =
        "FUSE cannot be mounted here, so notes gets a standby with an interval instead of a mirror. A failover loses the last writes.";

    private const string Folder = "examples";

    /// <summary>Exit code of 'component apply' when the component already exists.</summary>
    private const int Conflict = 5;

    public static DevExamples None { get; } = new([]);

    public IReadOnlyList<DevExample> All { get; } = all;

    /// <summary>
    /// Finds the examples folder by searching upwards from this program's folder. Returns null if there is none.
    /// </summary>
    public static string? FindFolder()
    {
        for (var at = new DirectoryInfo(AppContext.BaseDirectory); at is not null; at = at.Parent)
        {
            var examples = Path.Combine(at.FullName, Folder);
            if (File.Exists(Path.Combine(examples, "core", "core.yaml")))
            {
                return examples;
            }
        }

        return null;
    }

    /// <summary>The service with protected data. A failover needs a majority without one node, and so three nodes.</summary>
    public static DevExample Notes(string folder, int nodes, bool canMirror)
    {
        var notes = Installed(folder, NotesName, "python3", "python3");
        return notes with
        {
            File = canMirror ? notes.File : Path.Combine(folder, NotesName, "interval.yaml"),
            Missing = nodes < 3 ? "it needs three nodes" : notes.Missing,
        };
    }

    /// <summary>Applies the examples that can run on this machine and reports the others.</summary>
    public async Task ApplyAsync(DevNode node, Action<string> progress, CancellationToken stop)
    {
        foreach (var example in All.Where(e => e.Missing.Length > 0))
        {
            progress($"{example.Name} is skipped: {example.Missing}");
        }

        foreach (var example in All.Where(e => e.Missing.Length == 0))
        {
            var (exitCode, error) = await ApplyAsync(node, example, stop);
            progress(
                exitCode switch
                {
                    0 => $"{example.Name} is applied",
                    Conflict => $"{example.Name} already exists and is left unchanged",
                    _ => $"{example.Name} could not be applied: {error}",
                }
            );
        }
    }

    public static DevExamples In(string folder, DevExample notes) =>
        new([
            notes,
            Built(folder, "core"),
            Built(folder, "registry"),
            Installed(folder, "redis", "redis-server", "redis-server") with
            {
                Password = "redis.password",
            },
            Installed(folder, "nginx", "nginx", "nginx-light"),
        ]);

    private static DevExample Built(string folder, string name) =>
        new(
            name,
            FileOf(folder, name),
            File.Exists(Path.Combine(folder, name, "bin", name + ".tar.gz")) ? "" : "it is not built; run: make build"
        );

    private static DevExample Installed(string folder, string name, string executable, string package) =>
        new(
            name,
            FileOf(folder, name),
            PathFolders.Any(f => File.Exists(Path.Combine(f, executable)))
                ? ""
                : $"{executable} is not installed; on Debian: apt-get install {package}"
        );

    private static string FileOf(string folder, string name) => Path.Combine(folder, name, name + ".yaml");

    private static string[] PathFolders =>
        [.. (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':'), "/usr/sbin", "/sbin"];

    /// <summary>Applies one example. A component that already exists is left unchanged.</summary>
    public static async Task<(int ExitCode, string Error)> ApplyAsync(DevNode node, DevExample example, CancellationToken stop)
    {
        var (exitCode, error) = example.Password is null
            ? (0, "")
            : await RunAsync(node, ["var", "generate", example.Password], stop);
        if (exitCode == 0)
        {
            string[] apply = ["component", "apply", example.File, "--if-version", "0", "--yes", "--detach"];
            (exitCode, error) = await RunAsync(node, apply, stop);
        }

        return (exitCode, error);
    }

    private static async Task<(int ExitCode, string Error)> RunAsync(DevNode node, string[] arguments, CancellationToken stop)
    {
        string[] command = [.. DevNode.SelfCommand, .. arguments, "--socket", node.Socket];
        var result = await new ChildProcess(command).RunAsync(stop);
        return (result.ExitCode, result.Errors);
    }
}
