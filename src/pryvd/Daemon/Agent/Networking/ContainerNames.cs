using Microsoft.Extensions.Logging;
using Pryvd.Agent.Drivers;
using Pryvd.Guard;
using Pryvd.Guard.Containers;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Networking;
using Pryvd.Model.Projects;
using Pryvd.Network;
using Pryvd.Sessions;

namespace Pryvd.Agent.Networking;

/// <summary>
/// Tracks the addresses of this node's containers, and writes the private network's host names into their hosts files. Runs
/// separately from the nftables updates, so that a hung container engine does not delay a failover.
/// </summary>
/// <param name="changed">Called when the addresses of containers have changed.</param>
internal sealed class ContainerNames(ClusterSession session, Func<Engine> engine, Action changed)
{
    private const string ExtraHosts = "extra_hosts";

    /// <summary>A listing is expensive, and only a safeguard while <see cref="Observe"/> sees no change.</summary>
    private static readonly TimeSpan ListInterval = TimeSpan.FromMinutes(1);

    private readonly Lock _writeLock = new();
    private volatile List<RunningContainer> _running = [];
    private volatile Published _published = new(ClusterState.Empty, []);
    private Published? _written;
    private long _listedAt;
    private bool _isStale = true;

    /// <summary>The list is replaced whenever the containers change.</summary>
    public IReadOnlyList<RunningContainer> Running => _running;

    public IReadOnlyDictionary<InstanceId, Ipv4> Addresses =>
        WithAddress.DistinctBy(item => item.Instance).ToDictionary(item => item.Instance, item => item.Address!.Value);

    public IReadOnlyDictionary<Ipv4, int> Pids =>
        WithAddress.DistinctBy(item => item.Address).ToDictionary(item => item.Address!.Value, item => item.Pid);

    private IEnumerable<RunningContainer> WithAddress => _running.Where(container => container.Address is not null);

    private TimeProvider Clock => session.Clock;

    /// <summary>
    /// Sets the host names to write into the containers' hosts files. The nftables rules for their addresses must already be
    /// loaded.
    /// </summary>
    public void Publish(ClusterState state, IReadOnlyList<NetworkName> names) => _published = new Published(state, names);

    /// <summary>
    /// Adds the private network's host names to a container's start request, so that they resolve from the start. The names of
    /// other components' individual instances are added shortly afterwards, because they would make the request too large.
    /// </summary>
    public StartRequest AddNames(StartRequest request, ClusterState state)
    {
        if (request.Container is not { } container)
        {
            return request;
        }

        var instance = request.Instance;
        if (container.Network is { Mode.Length: > 0 })
        {
            return request;
        }

        var names = NetworkNames
            .In(state, NamespaceName.OfComponent(instance.Component))
            .Where(name => !name.IsInstance || name.Spec.Name == instance.Component)
            .Concat(NetworkNames.Aliases(state, instance.Component, instance.Part));
        var own = names.Where(name => IsOwn(name, state, instance)).Select(name => name.Name).ToList();
        if (container.Network is { } network)
        {
            var aliases = network.Names.ToDictionary(StringComparer.Ordinal);
            own.ForEach(name => aliases[name] = instance.Part);
            container = container with { Network = network with { Names = aliases } };
            names = names.Where(name => !own.Contains(name.Name));
        }

        var settings = container.Settings.ToDictionary(StringComparer.Ordinal);
        settings[ExtraHosts] = [.. settings.GetValueOrDefault(ExtraHosts, []), .. names.Select(n => $"{n.Name}:{n.Address}")];
        return request with { Container = container with { Settings = settings } };
    }

    /// <summary>Makes the next refresh list the containers if this one has started or ended since the last listing.</summary>
    public void Observe(DriverInstance run)
    {
        var isListed = _running.Exists(container => container.Pid == run.Pid);
        if (run is { IsContainer: true, Pid: > 0 } && isListed != (run.End is null))
        {
            Volatile.Write(ref _isStale, true);
        }
    }

    public async Task RefreshAsync()
    {
        var before = _running;
        if (Interlocked.Exchange(ref _isStale, false) || Clock.GetElapsedTime(_listedAt) > ListInterval)
        {
            await ListAsync();
        }

        lock (_writeLock)
        {
            var published = _published;
            if (published.State.Cluster?.Network is not { } network)
            {
                return;
            }

            foreach (var container in ReferenceEquals(published, _written) ? _running.Except(before) : _running)
            {
                var aliases = NetworkNames.Aliases(published.State, container.Instance.Component, container.Instance.Part);
                var space = NamespaceName.OfComponent(container.Instance.Component);
                var visible = space == NamespaceName.Default ? published.Names : NetworkNames.In(published.State, space);
                var names = visible.Select(name =>
                    container.Address is { } own && IsOwn(name, published.State, container.Instance)
                        ? name with
                        {
                            Address = own,
                        }
                        : name
                );
                Write(container, names.Concat(aliases), network);
            }

            _written = published;
        }
    }

    /// <summary>
    /// Removes the names of a network from all hosts files. The lines that the engine wrote are recognized only by their
    /// addresses, so they would otherwise hide the names of a later network with another range.
    /// </summary>
    public void RemoveNames(PrivateNetwork network)
    {
        lock (_writeLock)
        {
            Publish(ClusterState.Empty, []);
            _running.ForEach(container => Write(container, [], network));
        }
    }

    private async Task ListAsync()
    {
        var own = session.Store.Read().State.Running.Assignments.On(new NodeId(session.NodeId));
        var hasContainers = own.Any(assignment => assignment.Spec.ProcessSpecs.Any(process => process.Image is not null));
        _listedAt = Clock.GetTimestamp();
        try
        {
            var found = hasContainers ? await RunningContainers.ListAsync(engine(), _running) : [];
            if (!found.SequenceEqual(_running))
            {
                _running = found;
                changed();
            }
        }
        catch (GuardException failure)
        {
            // The container engine did not answer, so the containers keep their last known addresses. The failure is logged only
            // at debug level, because the agent already reports an unresponsive engine.
            session.Context.Logger.LogDebug("The containers of this node could not be listed: {Reason}", failure.Message);
            Volatile.Write(ref _isStale, true);
        }
    }

    /// <summary>
    /// Whether a name leads to the container's own part, which has other containers too. Within the container the name then means
    /// the container itself, so that a check cannot test another one.
    /// </summary>
    private static bool IsOwn(NetworkName name, ClusterState state, InstanceId container) =>
        name is { Part: { Network: "" } part }
        && InstanceForwarding.HasSeveralContainers(part)
        && name.Spec.Name == Project.NameOf(state.Running, container.Component)
        && name.Spec.PartProcesses.Any(process =>
            process.Name == StandIns.OwnerOf(container.Part) && process.Part.Name == part.Name
        );

    private void Write(RunningContainer container, IEnumerable<NetworkName> names, PrivateNetwork network)
    {
        if (container is { SharesNetwork: true } or { HostsPath.Length: 0 })
        {
            return;
        }

        try
        {
            HostsFile.Update(container.HostsPath, names, network);
        }
        catch (Exception missing) when (missing is FileNotFoundException or DirectoryNotFoundException)
        {
            // The container was removed since it was listed.
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            session.Context.Logger.LogWarning(
                "{Instance} cannot resolve new host names of the private network: {Reason}",
                container.Instance,
                failure.Message
            );
        }
    }

    private sealed record Published(ClusterState State, IReadOnlyList<NetworkName> Names);
}
