using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;
using Pryvd.Rpc;

namespace Pryvd.Agent.Exec;

/// <summary>
/// A temporary container for an exec session in a stopped instance. The container uses the instance's image, data and variables,
/// but runs only an idle shell and publishes no ports. The daemon keeps renewing a lease for the container. If the daemon exits,
/// the lease expires and the guard process removes the container.
/// </summary>
/// <param name="assignment">
/// Selects the program whose image and data are used. If the instance has only one program, pass the instance's own assignment.
/// </param>
internal sealed class ShellContainer(AgentContext context, Assignment assignment) : IAsyncDisposable
{
    private const string Name = "pryvd-shell";
    private const int LeaseMs = 15_000;

    public static readonly string[] Idle = ["sh", "-c", "while sleep 3600; do :; done"];
    public static readonly StopPolicy Kill = new("SIGKILL", 1_000);
    private static readonly TimeSpan RenewInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly CancellationTokenSource _close = new();
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly long _run = context.Session.Clock.GetUtcNow().ToUnixTimeMilliseconds();
    private Task _renewing = Task.CompletedTask;

    public (InstanceId Instance, long Run) Id => (assignment.Instance with { Part = Name }, _run);

    /// <summary>Signals that the instance is about to start, so the exec session must end.</summary>
    public CancellationToken Closing => _close.Token;

    public static bool Is(InstanceId instance) => instance.Part == Name;

    /// <exception cref="Grpc.Core.RpcException">The instance has not stopped, or the container did not start.</exception>
    public async Task StartAsync(CancellationToken cancel)
    {
        var instance = assignment.Instance.Parent;
        var runs = (await context.Driver.ListAsync(cancel)).Where(run => run.Instance.Parent == instance).ToList();
        if (runs.Exists(run => run.End is null))
        {
            throw Errors.Conflict($"{instance} is still stopping; try again in a moment.");
        }

        if (!Directory.Exists(context.Self.Paths.RootOf(assignment)))
        {
            throw Errors.Conflict($"{instance} has no folder on node {context.Self.Name}.");
        }

        foreach (var earlier in runs.Where(run => Is(run.Instance)))
        {
            await context.Driver.ForgetAsync(earlier.Instance, earlier.Run, cancel);
        }

        var request = await context.Network.PrepareAsync(await CreateRequestAsync(cancel), cancel);
        await context.Driver.StartAsync(request, cancel);
        _renewing = RenewAsync();
        while (await FindAsync(cancel) is var run && run is not { End: null, IsStarting: false })
        {
            if (run is not { End: null })
            {
                throw Errors.Conflict(
                    $"No container could be started for {assignment.Instance}; its image needs 'sh' and 'sleep'. {run?.End?.Reason}"
                );
            }

            await Task.Delay(PollInterval, context.Session.Clock, cancel);
        }
    }

    /// <summary>Ends the exec session. Completes when the container no longer uses the instance's data.</summary>
    public async Task CloseAsync()
    {
        await _close.CancelAsync();
        await _closed.Task;
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            await _close.CancelAsync();
            await _renewing;
            await RemoveAsync();
        }
        finally
        {
            _closed.TrySetResult();
        }
    }

    private async Task<StartRequest> CreateRequestAsync(CancellationToken cancel)
    {
        var configuration = await ExecCommandBuilder.LoadConfigurationAsync(context, assignment, cancel);
        try
        {
            await context.Versions.InstallAsync(VersionKey.For(assignment), assignment.Spec, configuration, _ => { }, cancel);
        }
        catch (ArtifactException failure)
        {
            throw Errors.Conflict($"The image of {assignment.Instance} is not available: {failure.Message}");
        }

        var leaseEndMs = BootClock.NowMs() + LeaseMs;
        var own = StartRequestBuilder.Create(assignment, context.Self, context.Session.Epoch, configuration, _run, leaseEndMs);
        var container = own.Container!;
        var settings = container.Settings.ToDictionary();
        settings[ContainerSettings.Entrypoint] = Idle;
        return context.Images.Complete(
            own with
            {
                Instance = Id.Instance,
                Command = [],
                Stop = Kill,
                LogFolder = context.Self.Paths.LogsOf(Id.Instance),
                Container = container with { Keep = "", Settings = settings, Network = NetworkOf(container.Network) },
            },
            context.Session.Store.Read().State
        );
    }

    /// <summary>
    /// Returns the network settings for the temporary container. If the original shares another container's network, this one
    /// gets its own address, because the other container is stopped.
    /// </summary>
    private static ContainerNetwork? NetworkOf(ContainerNetwork? network) =>
        network is null or { Mode: PartNetwork.None }
            ? network
            : network with
            {
                Mode = "",
                Ports = [],
                Containers = [.. network.Containers, Name],
            };

    private async Task<DriverInstance?> FindAsync(CancellationToken cancel) =>
        (await context.Driver.ListAsync(cancel)).FirstOrDefault(run => (run.Instance, run.Run) == Id);

    private async Task RenewAsync()
    {
        try
        {
            while (true)
            {
                await Task.Delay(RenewInterval, context.Session.Clock, _close.Token);
                await context.Driver.SetLeaseAsync(Id.Instance, _run, BootClock.NowMs() + LeaseMs, _close.Token);
            }
        }
        catch (Exception failure) when (failure is OperationCanceledException or DriverException)
        {
            // The error can be ignored. Either the exec session has already ended, or it will end when its container's lease
            // expires.
        }
    }

    private async Task RemoveAsync()
    {
        using var leaseEnd = new CancellationTokenSource(LeaseMs);
        try
        {
            while (await FindAsync(leaseEnd.Token) is { End: null })
            {
                await context.Driver.StopAsync(Id.Instance, _run, Kill, leaseEnd.Token);
                await Task.Delay(PollInterval, context.Session.Clock, leaseEnd.Token);
            }

            await context.Driver.ForgetAsync(Id.Instance, _run, leaseEnd.Token);
        }
        catch (Exception failure) when (failure is OperationCanceledException or DriverException)
        {
            // The error can be ignored. The temporary container's lease is no longer renewed, so the guard process will kill the
            // container.
        }
    }
}
