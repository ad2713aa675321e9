using System.ComponentModel;
using System.Globalization;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.HostInfo;
using Pryvd.Agent.Runner;

namespace Pryvd.Operations.Work;

/// <summary>Runs packages.sh and interprets its results.</summary>
internal static class PackageManager
{
    /// <summary>The exit code of an installation that has not begun, because it would restart the container engine.</summary>
    public const int NeedsDrain = 11;

    private const int IsUnmanaged = 12;
    private const int MaxOutput = 1 << 20;

    /// <summary>Longer than the script waits for a lock, and shorter than a job waits for an inspection.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(14);

    private static string Script => field ??= ReadScript();

    public static IReadOnlyList<string> CommandOf(string action) => ["/bin/sh", "-c", Script, "packages.sh", action];

    /// <summary>Returns the variables from which the script finds the programs of the daemon and of the container engine.</summary>
    /// <param name="runs">The processes that the guard has started.</param>
    public static Dictionary<string, string> VariablesFor(IEnumerable<DriverInstance> runs, string engineSocket) =>
        new(StringComparer.Ordinal)
        {
            ["DAEMON_PID"] = Environment.ProcessId.ToString(CultureInfo.InvariantCulture),
            ["CONTAINER_PIDS"] = string.Join(
                ' ',
                runs.Where(run => run is { IsContainer: true, End: null, Pid: > 0 }).Select(run => run.Pid)
            ),
            ["ENGINE_SOCKET"] = engineSocket,
        };

    /// <param name="driver">The guard runs the script, because the daemon's unit may not change the system.</param>
    /// <param name="variables">The result of <see cref="VariablesFor"/>.</param>
    /// <param name="refreshes">Whether to download the package lists first.</param>
    /// <exception cref="WorkException">The package manager has failed.</exception>
    public static async Task<PackageFindings> FindAsync(
        IDriver driver,
        IReadOnlyDictionary<string, string> variables,
        bool refreshes,
        CancellationToken cancel
    )
    {
        var command = new BoundedCommand(
            CommandOf(refreshes ? "refresh" : "list"),
            new Dictionary<string, string>(variables) { ["PATH"] = HostCommand.SearchPath, ["HOME"] = "/root" },
            "/"
        )
        {
            Driver = driver,
            Timeout = Timeout,
            MaxOutput = MaxOutput,
            IncludesStderr = true,
        };
        try
        {
            return ReadFindings(await command.RunAsync(cancel));
        }
        catch (Exception failure) when (failure is Win32Exception or DriverException)
        {
            throw new WorkException($"the package manager could not be run: {failure.Message}");
        }
    }

    /// <exception cref="WorkException">The script has failed.</exception>
    public static PackageFindings ReadFindings(CommandOutcome outcome)
    {
        var lines = outcome
            .Output.Split('\n')
            .Select(line => line.Split(' ', 2))
            .ToLookup(words => words[0], words => words.ElementAtOrDefault(1) ?? "");
        return outcome.ExitCode switch
        {
            0 => new PackageFindings
            {
                Updates = [.. lines["update"]],
                NeedsDrain = lines.Contains("drain"),
                Damage = lines["damaged"].FirstOrDefault(),
                Reboot = lines["reboot"].FirstOrDefault(),
                UnbootedKernel = lines["unbooted"].FirstOrDefault(),
                Omissions = [.. lines["omitted"]],
                OutdatedPids = [.. lines["replaced"].Select(pid => int.Parse(pid, CultureInfo.InvariantCulture))],
            },
            IsUnmanaged => new PackageFindings { Unmanaged = outcome.LastLine },
            null => throw new WorkException($"the package manager did not finish within {Timeout.TotalMinutes:0} minutes"),
            _ => throw new WorkException(outcome.LastLine),
        };
    }

    private static string ReadScript()
    {
        using var reader = new StreamReader(typeof(PackageManager).Assembly.GetManifestResourceStream("packages")!);
        return reader.ReadToEnd();
    }
}
