using Pryvd.Guard;
using Pryvd.Hosting;
using Pryvd.Membership;

namespace Pryvd.Cli;

/// <summary>
/// Delegates that let the CLI start daemon code without referencing it. They are supplied at startup on platforms that can run a
/// daemon.
/// </summary>
/// <param name="Run">
/// Runs the daemon until the token is cancelled, and returns the exit code. Its second argument is a function that reloads the
/// configuration.
/// </param>
/// <param name="Guard">
/// Runs the guard process, which supervises the instances, until it is stopped. Returns the exit code.
/// </param>
/// <param name="Snapshots">Operations on snapshots while the daemon is stopped.</param>
public sealed record DaemonEntryPoints(
    Func<DaemonOptions, Func<ConfigResult>, CancellationToken, Task<int>> Run,
    Func<GuardOptions, int> Guard,
    IOfflineSnapshots Snapshots
);
