using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Grpc.Health.V1;
using Grpc.Net.Client;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Logs;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Net;
using HealthService = Grpc.Health.V1.Health;

namespace Pryvd.Agent.Checks;

/// <summary>The inputs for the health checks of one instance process.</summary>
/// <param name="NodeAddress">Returns this machine's advertised address, which may change.</param>
/// <param name="Environment">The instance's environment, for command checks.</param>
internal sealed record ProbeTarget(
    Func<string> NodeAddress,
    IReadOnlyDictionary<string, int> Ports,
    IReadOnlyDictionary<string, string> Environment,
    string Folder,
    string Artifact,
    string? User
)
{
    /// <summary>Tells whether the instance's gate has delayed its replies since a time on CLOCK_BOOTTIME.</summary>
    public Func<long, CancellationToken, Task<bool>> WasHeldSinceAsync { get; init; } = (_, _) => Task.FromResult(false);

    /// <summary>Ports that a container engine publishes.</summary>
    public IReadOnlyList<PortSpec> Published { get; init; } = [];

    /// <summary>The part whose ports are checked at its container's own address instead of on the node.</summary>
    private (string Part, Func<string> Address)? Direct { get; init; }

    public ProbeTarget AtContainer(string part, Func<string> address)
    {
        var numbers = Ports.ToDictionary();
        foreach (var port in Published.Where(port => port.Part == part))
        {
            numbers[port.Name] = port.Inside!.Value;
        }

        return this with
        {
            Ports = numbers,
            Direct = (part, address),
        };
    }

    /// <summary>Returns the address at which the named port is reachable.</summary>
    public string AddressOf(string port)
    {
        var published = Published.FirstOrDefault(item => item.Name == port);
        return Direct is { } direct && published?.Part == direct.Part ? direct.Address() : AddressOf(NodeAddress(), published);
    }

    /// <summary>Returns the address of this node at which a port is reachable.</summary>
    /// <param name="published">Null for a port that no container engine publishes.</param>
    public static string AddressOf(string own, PortSpec? published)
    {
        if (published is null || IsLoopback(own))
        {
            return own;
        }

        if (published.IsLocal)
        {
            return $"{IPAddress.Loopback}";
        }

        var addresses = published.Address.Split(',');
        var includesOwn = addresses.Contains(own) || addresses.Contains(Core.PartNetworks.AnyAddress);
        return addresses[0].Length > 0 && !includesOwn ? addresses[0] : own;
    }

    /// <summary>Cluster variables that the check commands reference.</summary>
    public IReadOnlyDictionary<string, string> Variables { get; init; } = Core.Configuration.None.Values;

    /// <summary>Redacts variable values in messages that quote a command.</summary>
    public Core.Redactor Redactor { get; init; } = Core.Redactor.None;

    /// <summary>Runs command checks. If null, the daemon runs them itself.</summary>
    public IDriver? Driver { get; init; }

    /// <summary>
    /// Whether the output of a check command may be included in reports. True only if all secrets that the command could print
    /// are known and can be redacted.
    /// </summary>
    public bool CanQuoteOutput { get; init; }

    /// <inheritdoc cref="BoundedCommand.Withheld"/>
    public WithheldOutput? Withheld { get; init; }

    /// <summary>Identifies the container in which check commands execute. Null if they execute on the host.</summary>
    public (InstanceId Instance, long Run)? Container { get; init; }

    private static bool IsLoopback(string address) => IPAddress.TryParse(address, out var parsed) && IPAddress.IsLoopback(parsed);
}

/// <summary>
/// Runs one health check once. The result is null on success, and otherwise the error. For a command, the error is its last line
/// of output.
/// </summary>
internal static class Probes
{
    /// <summary>Marks the packets of checks, so that their answers do not count as speech. The value is for local use (RFC 2474).</summary>
    public const int Dscp = 3;

    /// <summary>Command output beyond this size is ignored.</summary>
    private const int MaxOutput = 1 << 16;

    private const int MaxErrorLength = 200;

    private static readonly HttpClient Http = new(
        new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            UseCookies = false,
            UseProxy = false,
            PooledConnectionLifetime = TimeSpan.FromSeconds(1),
            MaxResponseHeadersLength = 64,
            ConnectCallback = async (context, cancel) =>
                new NetworkStream(
                    await ConnectAsync(context.DnsEndPoint.Host, context.DnsEndPoint.Port, cancel),
                    ownsSocket: true
                ),

            // Certificates are not validated: the instance is contacted by address, and only its health matters.
            SslOptions = { RemoteCertificateValidationCallback = (_, _, _, _) => true },
        }
    )
    {
        Timeout = Timeout.InfiniteTimeSpan,
    };

    /// <exception cref="DriverException">The container engine is unresponsive, so the instance's health is unknown.</exception>
    public static async Task<string?> ProbeAsync(CheckSpec check, ProbeTarget target, CancellationToken cancel)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(check.TimeoutMs);
        try
        {
            return check.Kind switch
            {
                CheckKind.Tcp => await TcpAsync(check, target, timeout.Token),
                CheckKind.Http or CheckKind.Https => await HttpAsync(check, target, timeout.Token),
                CheckKind.Grpc => await GrpcAsync(check, target, timeout.Token),
                CheckKind.Command => await CommandAsync(check, target, cancel),
                _ => null,
            };
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return $"no answer within {check.TimeoutMs} ms";
        }
        catch (Exception failure)
            when (failure
                    is SocketException
                        or HttpRequestException
                        or IOException
                        or RpcException
                        or Win32Exception
                        or DriverException { IsEngineUnresponsive: false }
            )
        {
            return failure switch
            {
                HttpRequestException { InnerException: SocketException inner } => DescribeSocketError(inner, check, target),
                SocketException socket => DescribeSocketError(socket, check, target),
                RpcException rpc => rpc.StatusCode == StatusCode.DeadlineExceeded
                    ? $"no answer within {check.TimeoutMs} ms"
                    : $"the call failed: {rpc.StatusCode}",
                HttpRequestException => $"the request failed: no {(check.Kind == CheckKind.Https ? "HTTPS" : "HTTP")} answer",
                _ => target.Redactor.Redact(failure.Message),
            };
        }
    }

    private static async Task<string?> TcpAsync(CheckSpec check, ProbeTarget target, CancellationToken cancel)
    {
        using var socket = await ConnectAsync(target.AddressOf(check.Port), Port(check, target), cancel);
        return null;
    }

    private static Task<Socket> ConnectAsync(string host, int port, CancellationToken cancel) =>
        TcpDialer.ConnectAsync(
            host,
            port,
            socket => socket.SetSocketOption(SocketOptionLevel.IP, SocketOptionName.TypeOfService, Dscp << 2),
            cancel
        );

    private static async Task<string?> HttpAsync(CheckSpec check, ProbeTarget target, CancellationToken cancel)
    {
        using var request = new HttpRequestMessage(
            HttpMethod.Get,
            BaseUrl(check, target) + (check.Path.StartsWith('/') ? check.Path : "/" + check.Path)
        );
        request.Headers.Host = check.Host;

        // Closes the connection after the check. An idle connection would be mistaken for an unfinished request when the instance
        // is replaced.
        request.Headers.ConnectionClose = true;
        using var reply = await Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancel);
        return (int)reply.StatusCode is >= 200 and < 400 ? null : $"HTTP status {(int)reply.StatusCode}";
    }

    private static async Task<string?> GrpcAsync(CheckSpec check, ProbeTarget target, CancellationToken cancel)
    {
        using var channel = GrpcChannel.ForAddress(BaseUrl(check, target));
        var reply = await new HealthService.HealthClient(channel)
            .CheckAsync(new HealthCheckRequest { Service = check.Path }, cancellationToken: cancel)
            .ResponseAsync;
        return reply.Status == HealthCheckResponse.Types.ServingStatus.Serving ? null : $"gRPC health is {reply.Status}";
    }

    private static async Task<string?> CommandAsync(CheckSpec check, ProbeTarget target, CancellationToken cancel)
    {
        List<string> command =
        [
            .. check.Command.Select(argument =>
                Core.StartRequestBuilder.Interpolate(argument, target.Environment, target.Variables)
            ),
        ];
        if (target.Container is null)
        {
            command[0] = ExecutablePath.Find(command[0], target.Artifact, target.Environment["PATH"], target.Redactor);
        }

        var outcome = await new BoundedCommand(command, target.Environment, target.Folder)
        {
            Driver = target.Driver,
            Inside = target.Container,
            PrefersShell = true,
            User = target.User,
            Timeout = TimeSpan.FromMilliseconds(check.TimeoutMs),
            MaxOutput = target.CanQuoteOutput ? MaxOutput : 0,
            IncludesStderr = true,
        }.RunAsync(cancel);
        var lastLine =
            outcome.ExitCode == 0
                ? ""
                : Clip.To((outcome with { Output = target.Redactor.Redact(outcome.Output) }).LastLine, MaxErrorLength);
        if (lastLine.Length > 0 && target.Withheld is { } withheld)
        {
            var ended = outcome.ExitCode is { } exitCode
                ? $"exited with code {exitCode}"
                : $"did not finish within {check.TimeoutMs} ms";
            return $"the command {ended}: {withheld.Store(lastLine)}";
        }

        return outcome.ExitCode switch
        {
            0 => null,
            null => $"the command did not finish within {check.TimeoutMs} ms{(lastLine.Length > 0 ? $": {lastLine}" : "")}",
            _ when lastLine.Length > 0 => lastLine,
            var code => $"the command exited with code {code}",
        };
    }

    private static int Port(CheckSpec check, ProbeTarget target) =>
        target.Ports.TryGetValue(check.Port, out var port) ? port : throw new IOException($"there is no port '{check.Port}'");

    private static string BaseUrl(CheckSpec check, ProbeTarget target)
    {
        var address = target.AddressOf(check.Port);
        var scheme = check.Kind == CheckKind.Https ? "https" : "http";
        var host = address.Contains(':', StringComparison.Ordinal) ? $"[{address}]" : address;
        return $"{scheme}://{host}:{Port(check, target)}";
    }

    private static string DescribeSocketError(SocketException failure, CheckSpec check, ProbeTarget target) =>
        failure.SocketErrorCode == SocketError.ConnectionRefused
            ? $"nothing listens on port {Port(check, target)} of {target.AddressOf(check.Port)}"
            : $"port {Port(check, target)} of {target.AddressOf(check.Port)} cannot be reached: {failure.SocketErrorCode}";
}
