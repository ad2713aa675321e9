using Pryvd.Guard;
using Pryvd.Hosting;
using Pryvd.Membership;

namespace Pryvd.Cli;

/// <summary>
/// Daemon-side entry points that the CLI calls without depending on their code. The composition root supplies them on platforms
/// that can run a daemon.
/// </summary>
/// <param name="Run">Runs the daemon until the token is cancelled, and returns the exit code. The function argument reloads the
/// configuration.</param>
/// <param name="Guard">Runs the guard until it is stopped, and returns the exit code.</param>
/// <param name="Snapshots">Operations on snapshots while the daemon is stopped.</param>
public sealed record DaemonEntryPoints(
    Func<DaemonOptions, Func<ConfigResult>, CancellationToken, Task<int>> Run,
    Func<GuardOptions, int> Guard,
    IOfflineSnapshots Snapshots
);
