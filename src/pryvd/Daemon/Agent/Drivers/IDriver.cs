using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Drivers;

/// <summary>
/// Starts, watches and stops instances on this node. Instances outlive the daemon and are found again after its restart. Calls
/// are idempotent, so they can be retried after a failure. Failures are thrown as <see cref="DriverException"/>.
/// </summary>
public interface IDriver
{
    /// <summary>Lists all live processes, and all exited processes whose records have not been discarded yet.</summary>
    Task<IReadOnlyList<DriverInstance>> ListAsync(CancellationToken ct);

    /// <summary>
    /// Starts a process unless it already exists. Fails while another process of the same instance is alive. A container starts
    /// asynchronously, and a failed container start is reported as an exit with a reason.
    /// </summary>
    Task<DriverInstance> StartAsync(StartRequest request, CancellationToken ct);

    /// <summary>
    /// Sends the stop signal to a process, and kills its process group after the grace period. Returns immediately; the exit is
    /// reported as an event.
    /// </summary>
    Task StopAsync(InstanceId instance, long run, StopPolicy stop, CancellationToken ct);

    /// <summary>
    /// Extends a lease to the given time on CLOCK_BOOTTIME. The process is killed when the lease expires, even if the daemon is
    /// not running. This call never shortens a lease.
    /// </summary>
    Task SetLeaseAsync(InstanceId instance, long run, long leaseEndBootMs, CancellationToken ct);

    /// <summary>
    /// Shortens a process's lease. An older guard process may not support this, so check the result with <see cref="ListAsync"/>.
    /// </summary>
    Task ShortenLeaseAsync(InstanceId instance, long run, long leaseEndBootMs, CancellationToken ct);

    /// <summary>
    /// Sets which nodes get promises from this node, and which nodes are asked to extend its leases. Returns null if the guard
    /// process is too old for promises.
    /// </summary>
    Task<PromiserState?> SetPromisesAsync(PromiseSettings settings, CancellationToken ct);

    /// <summary>
    /// Describes another process that was already listening on the instance's TCP port when the instance started, such as "nginx
    /// (pid 17)". Null if no such process is known.
    /// </summary>
    Task<string?> FindPortConflictAsync(InstanceId instance, long run, int port, CancellationToken ct);

    /// <summary>
    /// Updates the stop policy of a running process. The driver uses this policy when it stops the process on its own, without a
    /// request from the agent.
    /// </summary>
    Task SetStopAsync(InstanceId instance, long run, StopPolicy stop, CancellationToken ct);

    /// <summary>
    /// Runs a short command and waits for it to exit. The command is started in the same way as an instance. Cancellation kills
    /// the command. Returns null if the driver has not been started yet.
    /// </summary>
    Task<CommandExit?> RunAsync(CommandRequest request, CancellationToken ct);

    /// <summary>
    /// Freezes all processes of an instance. The processes resume when the caller thaws them, when the calling process exits, or
    /// when the timeout expires.
    /// </summary>
    /// <param name="instance">The id of the whole instance, not of one of its programs (parts).</param>
    /// <param name="maxDuration">Maximum duration, counted from when the first process is frozen.</param>
    /// <param name="ct">Cancels the freeze and resumes the processes.</param>
    Task<FrozenInstance> FreezeAsync(InstanceId instance, TimeSpan maxDuration, CancellationToken ct);

    /// <summary>Removes a kept container as soon as the run has ended. Does nothing for any other run.</summary>
    Task DiscardAsync(DriverInstance run, CancellationToken ct);

    /// <summary>Lets the driver drop its record of an exited process, and a container that no later run uses.</summary>
    Task ForgetAsync(InstanceId instance, long run, CancellationToken ct);

    /// <summary>
    /// Streams the stored process exits, followed by new exits and container changes. An exit may be delivered twice. The stream
    /// completes when the connection to the driver is lost; the caller should then watch and list again.
    /// </summary>
    IAsyncEnumerable<DriverInstance> WatchAsync(CancellationToken ct);
}

/// <summary>An instance whose processes are paused.</summary>
public sealed class FrozenInstance(Func<Task<FreezeResult>> thaw)
{
    /// <summary>Resumes the processes and returns once they are running.</summary>
    public Task<FreezeResult> ThawAsync() => thaw();
}

/// <summary>The outcome of freezing an instance.</summary>
/// <param name="Time">How long the instance was frozen.</param>
/// <param name="Error">
/// The reason why the processes resumed early, or null if they stayed frozen the whole time. If null, the files that were read
/// during the freeze form a consistent snapshot.
/// </param>
public sealed record FreezeResult(TimeSpan Time, string? Error);
