using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Upgrades;

/// <summary>
/// Finds out whether a project has spoken since its restore point, so that anything outside may know of later data. Anything that
/// cannot be ruled out counts as speech.
/// </summary>
/// <param name="proven">The spec of the last version that succeeded.</param>
internal sealed class TrialSpeech(TrialNetwork network, ComponentSpec proven, string home)
{
    public const string UserCommand = "a user has run a command or copied files since the restore point";

    /// <summary>The volumes of the services that ran while the point was taken.</summary>
    private readonly List<(string Service, string Folder)> _liveFolders = [];

    private string? _finding;

    public long SinceBootMs { get; } = BootClock.NowMs();

    /// <summary>Null until it is taken, and if the data cannot be copied.</summary>
    public RestorePoint? Point { get; set; }

    public string MissingPoint { get; set; } = "it has no restore point";

    public void Record(string? finding) => Interlocked.CompareExchange(ref _finding, finding, null);

    /// <summary>Notes a process that runs at the restore point.</summary>
    /// <param name="program">Null if the process is left from an earlier version.</param>
    public void RecordRunning(Assignment? program, DriverInstance run)
    {
        if (program is null)
        {
            Record("a removed service was still running at the restore point");
            return;
        }

        RecordStart(program, run.Run, isAtRisk: false);
        network.Observe(run);
        var folders = program.Spec.Folders.Values.Append($"{SpecRules.PrivateFolders}/{program.Owner.Part}");
        _liveFolders.AddRange(folders.Select(folder => (program.Service, $"{home}/{folder}")));
    }

    /// <summary>Must be called before a process starts.</summary>
    public void RecordStart(Assignment program, long run, bool isAtRisk)
    {
        Record(
            program switch
            {
                { IsOneOff: true } => UserCommand,
                { IsScheduledPart: true } => $"{program.Service} has had a scheduled run since the restore point",
                _ => Model.Components.Upgrades.FindReturnObstacle(proven, program.Parent?.Spec ?? program.Spec),
            }
        );
        if (PartNetworks.HasOwnAddress(program))
        {
            network.Add(run, program.Service, isAtRisk);
        }
    }

    /// <summary>Returns why a return to the restore point could lose a confirmed write, or null.</summary>
    /// <param name="areStopped">Whether no service runs or starts.</param>
    /// <exception cref="DriverException">The volumes could not be searched.</exception>
    public async Task<string?> FindAsync(MountScan scan, bool areStopped, CancellationToken cancel)
    {
        if ((_finding ?? await network.FindSpeakerAsync(areStopped, cancel)) is { } finding)
        {
            return finding;
        }

        // Redis writes its snapshot at the latest when it stops.
        foreach (var (service, folder) in _liveFolders.Where(item => Directory.Exists(item.Folder)))
        {
            switch (await scan.HasRedisWithoutLogAsync(folder))
            {
                case true:
                    return $"the restore point lacks what {service} had in memory, because it has no 'appendonly yes'";
                case null:
                    return $"the volumes of {service} could not be searched in time";
            }
        }

        return null;
    }
}
