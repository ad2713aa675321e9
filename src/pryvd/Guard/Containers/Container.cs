using Pryv.Internal.V1;
using Pryvd.Guard.Containers.Shells;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Networking;

namespace Pryvd.Guard.Containers;

/// <summary>
/// The container of an instance. The container name is the same for every start, so the container engine prevents the instance
/// from running twice.
/// </summary>
/// <param name="guard">The id of the guard process that owns the container.</param>
/// <param name="network">Name of the instance's network, or empty if it has none.</param>
internal sealed class Container(Engine engine, string name, string guard = "", string network = "")
{
    private const int MaxAttempts = 10;
    private const int RetryDelayMs = 100;

    /// <summary>Reasons for a failed start that would also stop a new container.</summary>
    private static readonly string[] _nodeErrors =
    [
        "address already in use",
        "port is already allocated",
        "cannot assign requested address",
        "no space left on device",
        "mounting volume",
        "source path does not exist",
        "non running container",
    ];

    private ContainerVolumes? _volumes;
    private ShellPool? _shells;

    // The container id, set once the container is created or found. The name is not unique, because later containers reuse it.
    private string? _id;

    public string Name => name;

    public Engine Engine => engine;

    /// <summary>The latest state that <see cref="Read"/> has found.</summary>
    public ContainerState? LastState { get; private set; }

    /// <summary>Null unless the container's streams belong to a session.</summary>
    public ContainerAttachment? Attachment { get; init; }

    /// <summary>The address with which the container was last started, or an empty string.</summary>
    public string Address { get; private set; } = "";

    /// <summary>
    /// Whether this is the container of an earlier run. After a failed start it stays true only if that container certainly does
    /// not run.
    /// </summary>
    public bool IsReused { get; set; }

    public ShellPool Shells => LazyInitializer.EnsureInitialized(ref _shells, () => new ShellPool(this));

    private ContainerVolumes Volumes => _volumes ??= new ContainerVolumes(engine, name);

    /// <summary>The path prefix of API requests for this container.</summary>
    public string Path => $"/containers/{_id ?? name}";

    /// <summary>Starts the kept container if it fits the request. Otherwise replaces any container with the same name.</summary>
    /// <param name="marker">The environment variable (NAME=VALUE) that marks all processes of this container.</param>
    /// <param name="isWanted">
    /// Returns whether the container may still start. The instance's lease may expire while the container engine creates the
    /// container.
    /// </param>
    /// <returns>The pid of the main process, or 0 if it has already exited.</returns>
    /// <exception cref="EngineException">The container was not started.</exception>
    /// <exception cref="EngineUnresponsiveException">The container may be running, or may still start.</exception>
    public int Start(GuardContainerOrder request, string marker, Func<bool> isWanted)
    {
        var isIsolated = request.Order.Isolation is not null;
        var bridge = NamespaceBridge.NameOf(
            InstanceId.FromNumber(request.Order.Component, request.Order.Ordinal),
            request.Network?.HasInternal == true
        );
        var shared =
            network.Length > 0 ? new InstanceNetwork(engine, network, guard) { IsIsolated = isIsolated, Bridge = bridge } : null;
        shared?.BeginJoin();
        try
        {
            var kept = FindKept(ContainerRequests.InstanceOf(request));
            var body = ContainerRequests.Json(WithProcessLimit(request), guard, marker, shared, network, name);
            Address = NetworkSettings.AddressIn(body);
            var fingerprint = ContainerFingerprint.Create(body, request);
            if (kept is not null)
            {
                var wanted = ContainerFingerprint.Create(body, request, kept.Generation);
                var fits = request.NeedsCurrentHosts ? kept.Fingerprint == wanted : kept.Fingerprint?.Settings == wanted.Settings;
                if (fits && TryStartAgain(kept, isWanted) is { } pid)
                {
                    return pid;
                }

                RemovePrevious();
            }

            Volumes.Create(request.Volumes);
            _id = engine
                .Post($"/containers/create?name={name}", request.Keep.Length > 0 ? fingerprint.AddTo(body) : body)
                .GetProperty("Id")
                .GetString();
            Attachment?.AwaitCommand(isWanted);
            RequireWanted(isWanted);
            return StartCreated(previousStart: null);
        }
        finally
        {
            shared?.EndJoin();
        }
    }

    /// <summary>Returns null if the container does not exist.</summary>
    /// <exception cref="GuardException">The engine rejected the request or did not answer.</exception>
    public ContainerState? Read(int timeoutMs = Engine.TimeoutMs)
    {
        if (engine.Find($"{Path}/json", timeoutMs) is not { } found)
        {
            return null;
        }

        var state = ContainerState.Parse(found);
        _id ??= state.Guard == guard ? state.Id : null;
        LastState = state;
        return state;
    }

    /// <summary>Unpauses the container if it is paused.</summary>
    /// <exception cref="GuardException">The engine rejected the request or did not answer.</exception>
    public void Resume()
    {
        if (Read() is { IsPaused: true } state && state.Guard == guard)
        {
            engine.Post($"{Path}/unpause");
        }
    }

    /// <summary>
    /// Removes the container, even if it is running. A container that this guard process does not own is left alone.
    /// </summary>
    /// <exception cref="GuardException">The engine rejected the request or did not answer.</exception>
    public void Remove()
    {
        var state = Read();
        if (state is not null && state.Guard != guard)
        {
            return;
        }

        if (state is not null)
        {
            Delete();
        }

        Volumes.Remove(state?.Volumes ?? []);
    }

    private void Delete()
    {
        for (var tries = 1; ; tries++)
        {
            try
            {
                engine.Delete($"{Path}?force=1&v=1");
                return;
            }
            catch (EngineException) when (Read() is null)
            {
                // The container was removed concurrently.
                return;
            }
            catch (EngineException refusal)
                when (tries == 1 && refusal.Message.Contains("dependent containers", StringComparison.Ordinal))
            {
                RemoveWithDependents();
            }
            catch (EngineException) when (tries < MaxAttempts)
            {
                // podman rejects the removal while the container is exiting on its own.
                _ = Sys.Poll([], 0, RetryDelayMs);
            }
        }
    }

    /// <summary>podman keeps a container until the stopped ones that share its network are removed too.</summary>
    private void RemoveWithDependents()
    {
        // A failure, as for a dependent that still runs, shows in the next ordinary removal.
        engine.Send("DELETE", $"/v4.0.0/libpod{Path}?depend=true&v=true").Dispose();
    }

    /// <inheritdoc cref="InstanceNetwork.Remove"/>
    public void LeaveNetwork() => new InstanceNetwork(engine, network, guard).Remove();

    private static void RequireWanted(Func<bool> isWanted)
    {
        if (!isWanted())
        {
            throw new EngineException(
                "The instance was stopped, or its lease expired, before the container engine could start it."
            );
        }
    }

    /// <summary>Returns null if the container is unusable, for example after a power failure or without its network.</summary>
    private int? TryStartAgain(ContainerState kept, Func<bool> isWanted)
    {
        RequireWanted(isWanted);
        IsReused = false;
        try
        {
            var pid = StartCreated(kept.StartedAt);
            IsReused = true;
            return pid;
        }
        catch (EngineException rejection) when (rejection is not EngineMissingException)
        {
            IsReused = _nodeErrors.Any(error => rejection.Message.Contains(error, StringComparison.Ordinal));
            if (IsReused)
            {
                throw;
            }

            return null;
        }
    }

    /// <param name="previousStart">When the container was last started, or null if it is new.</param>
    private int StartCreated(string? previousStart)
    {
        try
        {
            engine.Post($"{Path}/start");
        }
        catch (EngineException) when (Read() is { HasExited: true } state && state.StartedAt != previousStart)
        {
            // podman reports an error if the program exits while podman is still starting it.
        }

        return Read()?.Pid ?? 0;
    }

    /// <summary>Returns the stopped container of the previous run if it may be reused, and removes any other.</summary>
    private ContainerState? FindKept(string instance)
    {
        var previous = Read();
        if (previous is not null && (previous.Guard != guard || (previous.Instance is { } other && other != instance)))
        {
            var owner = previous.Guard == guard ? $"for {previous.Instance}" : "that was not started by this guard";
            throw new EngineException($"A container named {name} already exists {owner}. Rename or remove it.");
        }

        if (IsReused && previous is { HasExited: true } or { IsNew: true })
        {
            return previous;
        }

        RemovePrevious();
        return null;
    }

    private void RemovePrevious()
    {
        IsReused = false;
        Remove();
        _id = null;
    }

    /// <summary>
    /// Docker has no default limit, so a namespace could use up the processes of production. podman applies its own default,
    /// and fails on an explicit limit if the kernel cannot enforce it.
    /// </summary>
    private GuardContainerOrder WithProcessLimit(GuardContainerOrder request)
    {
        const int PodmanDefault = 2_048;
        return request.Tasks == 0 && NamespaceName.IsQualified(request.Order.Component) && !engine.IsPodman()
            ? new GuardContainerOrder(request) { Tasks = PodmanDefault }
            : request;
    }
}
