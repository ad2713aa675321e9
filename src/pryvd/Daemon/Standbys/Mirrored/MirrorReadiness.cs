using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Mirror.Files;

namespace Pryvd.Agent.Mirroring;

/// <summary>Checks whether this node could run the two ends of a mirror, so that a plan promises no more than that.</summary>
/// <param name="guard">Set if the daemon's sandbox hides the machine's devices.</param>
internal sealed class MirrorReadiness(AgentPaths paths, IDriver? guard)
{
    private const uint FuseDevice = (10 << 8) | 229;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan GuardInterval = TimeSpan.FromMinutes(10);

    private Deadline _nextGuardCheck = Deadline.In(TimeSpan.Zero);
    private bool _lacksFuse;
    private bool _lacksSpace;

    public PeriodicTask Periodic => new("checking the requirements of mirrors", Interval, CheckAsync);

    public void AddTo(AgentReport report) => (report.LacksFuse, report.LacksStandbySpace) = (_lacksFuse, _lacksSpace);

    private async Task CheckAsync(CancellationToken cancel)
    {
        try
        {
            using var disk = Descriptor.OpenPath(Directory.Exists(paths.Homes) ? paths.Homes : paths.Data, Posix.Folder);
            _lacksSpace = Mirror.Receiver.DiskSpace.IsShort(disk, reserves: 1);
            if (guard is null)
            {
                using var devices = Descriptor.OpenPath("/dev", Posix.Folder);
                _lacksFuse = devices.Find("fuse")?.Device != FuseDevice;
            }
            else if (_lacksFuse || _nextGuardCheck.IsExpired)
            {
                _nextGuardCheck = Deadline.In(GuardInterval);
                var test = new BoundedCommand(["/bin/sh", "-c", "test -c /dev/fuse"], new Dictionary<string, string>(), "/")
                {
                    Driver = guard,
                    Timeout = Interval,
                };
                _lacksFuse = (await test.RunAsync(cancel)).ExitCode == 1;
            }
        }
        catch (Exception failure) when (failure is IOException or DriverException)
        {
            // A failed disk or guard has its own alert, and the last result stays.
        }
    }
}
