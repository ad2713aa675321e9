using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Rpc;

namespace Pryvd.Agent.Exec;

/// <summary>
/// A temporary container for an exec session in a stopped instance. The container uses the instance's image, data and variables,
/// but runs only an idle shell and publishes no ports.
/// </summary>
/// <param name="assignment">
/// Selects the program whose image and data are used. If the instance has only one program, pass the instance's own assignment.
/// </param>
internal sealed class ShellContainer(AgentContext context, Assignment assignment) : IAsyncDisposable
{
    private const string Name = LeasedContainer.Shell;

    public static readonly string[] Idle = ["sh", "-c", "while sleep 3600; do :; done"];
    public static readonly StopPolicy Kill = new("SIGKILL", 1_000);

    private readonly CancellationTokenSource _close = new();
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly LeasedContainer _container = new(context, assignment.Instance with { Part = Name });

    public (InstanceId Instance, long Run) Id => _container.Id;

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

        var request = await context.Network.PrepareAsync(await CreateRequestAsync(cancel), cancel);
        await _container.StartAsync(request, cancel);
        while (await _container.FindAsync(cancel) is var run && run is not { End: null, IsStarting: false })
        {
            if (run is not { End: null })
            {
                throw Errors.Conflict(
                    $"No container could be started for {assignment.Instance}; its image needs 'sh' and 'sleep'. {run?.End?.Reason}"
                );
            }

            await Task.Delay(LeasedContainer.PollInterval, context.Session.Clock, cancel);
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
            await _container.DisposeAsync();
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

        var own = StartRequestBuilder.Create(
            assignment,
            context.Self,
            context.Session.Epoch,
            configuration,
            Id.Run,
            leaseEndBootMs: null
        );
        var container = own.Container!;
        var settings = container.Settings.ToDictionary();
        settings[ContainerSettings.Entrypoint] = Idle;
        return context.Images.Complete(
            own with
            {
                Instance = Id.Instance,
                Command = [],
                Stop = Kill,
                Container = container with { Settings = settings, Network = NetworkOf(container.Network) },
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
}
