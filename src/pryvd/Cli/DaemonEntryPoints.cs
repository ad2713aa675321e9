using Pryvd.Guard;
using Pryvd.Hosting;
using Pryvd.Membership;

namespace Pryvd.Cli;

/// <summary>
/// The functions through which the CLI starts daemon code without depending on that code. The program's startup code supplies
/// them on platforms that can run a daemon.
/// </summary>
/// <param name="Run">Runs the daemon until the token is cancelled, and returns the exit code. The function argument reloads the
/// configuration.</param>
/// <param name="Guard">
/// Runs the guard process, which supervises the instances, until it is stopped. Returns the exit code.
/// </param>
/// <param name="Snapshots">Operations on snapshots while the daemon is stopped.</param>
public sealed record DaemonEntryPoints(
    Func<DaemonOptions, Func<ConfigResult>, CancellationToken, Task<int>> Run,
    Func<GuardOptions, int> Guard,
    IOfflineSnapshots Snapshots
);
