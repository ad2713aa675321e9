using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Checks;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Networking;
using Pryvd.Agent.Runner;
using Pryvd.Guard;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Rpc;

namespace Pryvd.Agent.Exec;

/// <summary>
/// Connects operators to the instances on this node. Any port of a container's own address can be reached. On the node's
/// addresses only the declared ports can, because the others belong to other programs.
/// </summary>
internal sealed class PortConnections
{
    public const string StreamName = "port";

    private const int MaxConnections = 256;
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);

    private volatile List<RunningContainer> _containers = [];
    private int _count;

    /// <param name="confirm">Tells the caller that the target was accepted.</param>
    public async Task ServeAsync(
        AgentContext context,
        PortTarget target,
        Duplex client,
        Func<Task> confirm,
        CancellationToken cancel
    )
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(ConnectTimeout);
        var name = $"port {target.Port} of {target.Instance}";
        try
        {
            if (Interlocked.Increment(ref _count) > MaxConnections)
            {
                throw Errors.Conflict($"Node {context.Self.Name} already forwards {MaxConnections} connections; close some.");
            }

            var (address, port) = await LocateAsync(context, target, timeout.Token);
            if (target.CheckOnly)
            {
                await confirm();
                return;
            }

            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            await ConnectAsync(socket, new DnsEndPoint(address, port), name, timeout.Token);
            await confirm();
            await client.JoinAsync(Duplex.Over(socket), cancel);
        }
        catch (Exception failure) when (failure is DriverException or GuardException)
        {
            throw Errors.Conflict($"Cannot find {name}: {failure.Message}");
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw Errors.Conflict($"There was no answer from {name} within {ConnectTimeout.TotalSeconds:0} s.");
        }
        catch (SocketException failure)
        {
            throw new RpcException(new Status(StatusCode.Aborted, $"The connection to {name} was lost: {failure.Message}."));
        }
        finally
        {
            Interlocked.Decrement(ref _count);
        }
    }

    private static async Task ConnectAsync(Socket socket, DnsEndPoint endpoint, string name, CancellationToken cancel)
    {
        try
        {
            await socket.ConnectAsync(endpoint.Host, endpoint.Port, cancel);
        }
        catch (SocketException failure)
        {
            throw Errors.Conflict($"Cannot connect to {name}: {failure.Message}. The program must listen on {endpoint.Host}.");
        }
    }

    private async Task<(string Address, int Port)> LocateAsync(AgentContext context, PortTarget target, CancellationToken cancel)
    {
        _ = InstanceId.TryParseWithPart(target.Instance, out var instance);
        var assignment = ExecCommandBuilder.FindAssignment(context, instance);
        DataAnonymizer.RequireDone(context.Session.Store.Read().State, instance, context.Self.Paths.Home(instance.Parent));
        var hasOwnNetwork = PartNetworks.IsIsolated(assignment) && assignment.Spec.Cloned is not { IsIsolated: true };
        var owner =
            hasOwnNetwork && assignment.Spec.Network.Length > 0 ? instance with { Part = assignment.Spec.Network } : instance;
        var run = (await context.Driver.ListAsync(cancel))
            .Where(run => run.Instance == owner && run is { End: null, IsStarting: false, HasProcessExited: false })
            .MinBy(run => run.Run)
            ?? throw Errors.Conflict($"{instance} is not running; '{Suggestion.Explain.For(instance.Parent)}' shows why.");
        if (hasOwnNetwork)
        {
            var containers = _containers = await RunningContainers
                .ListAsync(context.Images.Engine, _containers)
                .WaitAsync(cancel);
            if (containers.Find(container => container.Pid == run.Pid)?.Address is { } address)
            {
                return ($"{address}", target.Port);
            }
        }

        return LocateOnNode(context.Self, assignment, target.Port);
    }

    private static (string Address, int Port) LocateOnNode(AgentSelf self, Assignment assignment, int number)
    {
        var ports = assignment
            .Spec.Ports.Where(port => port.Part == assignment.Instance.Part && port.Protocol != PortProtocol.Udp)
            .ToList();
        var found = ports.Find(port => port.NamedNumber == number) ?? ports.Find(port => assignment.Ports[port.Name] == number);
        if (found is null)
        {
            var numbers = ports.Select(port => port.NamedNumber ?? assignment.Ports[port.Name]);
            var advice = ports.Count > 0 ? $"its ports are {string.Join(", ", numbers)}" : "add it to 'ports' in its file";
            throw Errors.Invalid($"{assignment.Instance} does not declare the TCP port {number}; {advice}.");
        }

        var bind = self.For(assignment.Spec).Bind;
        return (ProbeTarget.AddressOf(bind, found.Inside is null ? null : found), assignment.Ports[found.Name]);
    }
}
