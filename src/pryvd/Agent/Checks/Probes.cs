using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Grpc.Health.V1;
using Grpc.Net.Client;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Components;
using HealthService = Grpc.Health.V1.Health;

namespace Pryvd.Agent.Checks;

/// <summary>The inputs for the checks of one run.</summary>
/// <param name="Where">Returns this machine's advertised address, which may change.</param>
/// <param name="Environment">The instance's environment, for command checks.</param>
internal sealed record ProbeTarget(
    Func<string> Where, IReadOnlyDictionary<string, int> Ports, IReadOnlyDictionary<string, string> Environment, string Folder, string Artifact, string? User)
{
    /// <summary>Ports that a container engine publishes.</summary>
    public IReadOnlyList<PortSpec> Published { get; init; } = [];

    /// <summary>Returns the address at which the named port is reachable.</summary>
    public string AddressOf(string port)
    {
        var (own, published) = (Where(), Published.FirstOrDefault(item => item.Name == port));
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
    public Core.Wording Wording { get; init; } = Core.Wording.Plain;

    /// <summary>Runs command checks. If null, the daemon runs them itself.</summary>
    public IDriver? Driver { get; init; }

    /// <summary>
    /// Whether command output may be reported. True only if all secrets that a command could print are known and can be redacted.
    /// </summary>
    public bool MayQuote { get; init; }

    /// <summary>The run in whose container the commands execute, or null to execute them on the host.</summary>
    public (InstanceId Instance, long Run)? Inside { get; init; }

    private static bool IsLoopback(string address) => IPAddress.TryParse(address, out var parsed) && IPAddress.IsLoopback(parsed);
}

/// <summary>
/// Runs one health check once. The result is null on success, and otherwise the error. For a command, the error is its last line
/// of output.
/// </summary>
internal static class Probes
{
    /// <summary>Command output beyond this size is ignored.</summary>
    private const int MaxOutput = 1 << 16;

    private const int MostSaid = 200;

    private static readonly HttpClient Http = new(new SocketsHttpHandler
    {
        AllowAutoRedirect = false, UseCookies = false, UseProxy = false, PooledConnectionLifetime = TimeSpan.FromSeconds(1), MaxResponseHeadersLength = 64,

        // Certificates are not validated: the instance is contacted by address, and only its health matters.
        SslOptions = { RemoteCertificateValidationCallback = (_, _, _, _) => true },
    })
    {
        Timeout = Timeout.InfiniteTimeSpan,
    };

    /// <exception cref="DriverException">The container engine is unresponsive, so the instance's health is unknown.</exception>
    public static async Task<string?> LookAsync(CheckSpec check, ProbeTarget target, CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(check.TimeoutMs);
        try
        {
            return check.Kind switch
            {
                CheckKind.Tcp => await TcpAsync(check, target, limit.Token),
                CheckKind.Http or CheckKind.Https => await HttpAsync(check, target, limit.Token),
                CheckKind.Grpc => await GrpcAsync(check, target, limit.Token),
                CheckKind.Command => await CommandAsync(check, target, cancel),
                _ => null,
            };
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return $"no answer within {check.TimeoutMs} ms";
        }
        catch (Exception failure) when (failure is SocketException or HttpRequestException or IOException or RpcException or Win32Exception or DriverException { IsEngineSilent: false })
        {
            return failure switch
            {
                HttpRequestException { InnerException: SocketException inner } => Refused(inner, check, target),
                SocketException socket => Refused(socket, check, target),
                RpcException rpc => rpc.StatusCode == StatusCode.DeadlineExceeded ? $"no answer within {check.TimeoutMs} ms" : $"the call failed: {rpc.StatusCode}",
                HttpRequestException => $"the request failed: no {(check.Kind == CheckKind.Https ? "HTTPS" : "HTTP")} answer",
                _ => target.Wording.Of(failure.Message),
            };
        }
    }

    private static async Task<string?> TcpAsync(CheckSpec check, ProbeTarget target, CancellationToken cancel)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(target.AddressOf(check.Port), Port(check, target), cancel);
        return null;
    }

    private static async Task<string?> HttpAsync(CheckSpec check, ProbeTarget target, CancellationToken cancel)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, Base(check, target) + (check.Path.StartsWith('/') ? check.Path : "/" + check.Path));
        request.Headers.Host = check.Host;
        using var reply = await Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancel);
        return (int)reply.StatusCode is >= 200 and < 400 ? null : $"HTTP status {(int)reply.StatusCode}";
    }

    private static async Task<string?> GrpcAsync(CheckSpec check, ProbeTarget target, CancellationToken cancel)
    {
        using var channel = GrpcChannel.ForAddress(Base(check, target));
        var reply = await new HealthService.HealthClient(channel).CheckAsync(new HealthCheckRequest { Service = check.Path }, cancellationToken: cancel).ResponseAsync;
        return reply.Status == HealthCheckResponse.Types.ServingStatus.Serving ? null : $"gRPC health is {reply.Status}";
    }

    private static async Task<string?> CommandAsync(CheckSpec check, ProbeTarget target, CancellationToken cancel)
    {
        List<string> command = [.. check.Command.Select(word => Core.StartOrders.Replace(word, target.Environment, target.Variables))];
        if (target.Inside is null)
        {
            command[0] = ProgramPath.Find(command[0], target.Artifact, target.Environment["PATH"], target.Wording);
        }

        var outcome = await new BoundedCommand(command, target.Environment, target.Folder)
        {
            Driver = target.Driver, Inside = target.Inside, User = target.User, Timeout = TimeSpan.FromMilliseconds(check.TimeoutMs),
            MaxOutput = target.MayQuote ? MaxOutput : 0, KeepsErrors = true,
        }.RunAsync(cancel);
        var said = outcome.ExitCode == 0 ? "" : Clip.To((outcome with { Output = target.Wording.Of(outcome.Output) }).LastLine, MostSaid);
        return outcome.ExitCode switch
        {
            0 => null,
            null => $"the command did not finish within {check.TimeoutMs} ms{(said.Length > 0 ? $": {said}" : "")}",
            _ when said.Length > 0 => said,
            var code => $"the command exited with code {code}",
        };
    }

    private static int Port(CheckSpec check, ProbeTarget target) => target.Ports.TryGetValue(check.Port, out var port) ? port : throw new IOException($"there is no port '{check.Port}'");

    private static string Base(CheckSpec check, ProbeTarget target)
    {
        var address = target.AddressOf(check.Port);
        return $"{(check.Kind == CheckKind.Https ? "https" : "http")}://{(address.Contains(':', StringComparison.Ordinal) ? $"[{address}]" : address)}:{Port(check, target)}";
    }

    private static string Refused(SocketException failure, CheckSpec check, ProbeTarget target) => failure.SocketErrorCode == SocketError.ConnectionRefused
        ? $"nothing listens on port {Port(check, target)} of {target.AddressOf(check.Port)}"
        : $"port {Port(check, target)} of {target.AddressOf(check.Port)} cannot be reached: {failure.SocketErrorCode}";
}
