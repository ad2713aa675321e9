using System.ComponentModel;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.HostInfo;
using Pryvd.Agent.Runner;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>The waiting security updates of a machine.</summary>
/// <param name="NeedsDrain">Whether they restart the container engine, or the machine needs a reboot.</param>
/// <param name="Unmanaged">Why pryvd cannot update the machine, or null.</param>
internal sealed record PackageFindings(IReadOnlyList<string> Updates, bool NeedsDrain, string? Unmanaged = null);

/// <summary>Runs packages.sh and interprets its results.</summary>
internal static class PackageManager
{
    private const int NeedsReboot = 10;
    private const int NeedsDrain = 11;
    private const int IsUnmanaged = 12;
    private const int MaxOutput = 1 << 20;
    private const string UpdatePrefix = "update ";

    /// <summary>Longer than the script waits for a lock, and shorter than a job waits for an inspection.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(14);

    private static string Script => field ??= ReadScript();

    public static IReadOnlyList<string> CommandOf(string action) => ["/bin/sh", "-c", Script, "packages.sh", action];

    /// <param name="driver">The guard runs the script, because the daemon's unit may not change the system.</param>
    /// <param name="refreshes">Whether to download the package lists first.</param>
    /// <exception cref="WorkException">The package manager has failed.</exception>
    public static async Task<PackageFindings> FindAsync(IDriver driver, bool refreshes, CancellationToken cancel)
    {
        var command = new BoundedCommand(
            CommandOf(refreshes ? "refresh" : "list"),
            new Dictionary<string, string> { ["PATH"] = HostCommand.SearchPath, ["HOME"] = "/root" },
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
        var lines = outcome.Output.Split('\n');
        return outcome.ExitCode switch
        {
            0 => new PackageFindings(
                [
                    .. lines
                        .Where(line => line.StartsWith(UpdatePrefix, StringComparison.Ordinal))
                        .Select(line => line[UpdatePrefix.Length..]),
                ],
                lines.Contains("drain")
            ),
            IsUnmanaged => new PackageFindings([], NeedsDrain: false, outcome.LastLine),
            null => throw new WorkException($"the package manager did not finish within {Timeout.TotalMinutes:0} minutes"),
            _ => throw new WorkException(outcome.LastLine),
        };
    }

    /// <summary>Returns the result code of an installation, or null if it has failed.</summary>
    public static string? ReadInstallation(int? exitCode) =>
        exitCode switch
        {
            0 => "",
            NeedsReboot => PackageCodes.Reboot,
            NeedsDrain => PackageCodes.Drain,
            _ => null,
        };

    private static string ReadScript()
    {
        using var reader = new StreamReader(typeof(PackageManager).Assembly.GetManifestResourceStream("packages")!);
        return reader.ReadToEnd();
    }
}
