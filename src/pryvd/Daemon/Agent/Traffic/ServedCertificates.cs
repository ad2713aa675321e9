using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Pryvd.Agent.Checks;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Traffic;

/// <summary>
/// Monitors the TLS certificates that this node's proxies serve, regardless of the issuer. Periodically probes each proxy for
/// every routed host name, so that operators are alerted if a certificate is not renewed.
/// </summary>
internal sealed class ServedCertificates
{
    /// <summary>
    /// A warning is raised when less than one fifth of a certificate's lifetime remains. Automatic renewal should have replaced
    /// the certificate before then.
    /// </summary>
    private const int LifetimeDivisor = 5;
    private static readonly TimeSpan WarningPeriod = TimeSpan.FromDays(21);

    private const string Port = "https";
    private const int DefaultHttpsPort = 443;
    private const int MaxHosts = 1_000;

    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private volatile IReadOnlyList<NodeWarning> _expiring = [];

    /// <summary>Certificates that expire soon or have expired.</summary>
    public IReadOnlyList<NodeWarning> Expiring => _expiring;

    public PeriodicTask Periodic(AgentContext context, Task ended) =>
        new("checking HTTPS certificates", Interval, _ => CheckProxiesAsync(context, ended));

    private async Task CheckProxiesAsync(AgentContext context, Task ended)
    {
        var state = context.Session.Store.Read().State;
        var found = new List<NodeWarning>();
        foreach (
            var proxy in state
                .Running.Assignments.On(new NodeId(context.Session.NodeId))
                .Where(assignment => assignment.Spec.Traffic.Length > 0 && state.Running.IsServing(assignment))
        )
        {
            if (proxy.Ports.FirstOrDefault(port => port.Key == Port || port.Value == DefaultHttpsPort) is { Key: { } name } port)
            {
                var target = new ProbeTarget(
                    () => context.Self.Bind,
                    proxy.Ports,
                    new Dictionary<string, string>(),
                    "/",
                    "",
                    null
                )
                {
                    Published = [.. proxy.Spec.Ports.Where(item => item.Inside is not null)],
                };
                found.AddRange(
                    await CheckAsync(
                        target.AddressOf(name),
                        port.Value,
                        RouteTable.Build(state).Select(route => route.Host).Take(MaxHosts),
                        context.Session.Time.Now,
                        ended
                    )
                );
            }
        }

        _expiring = [.. found.Distinct()];
    }

    /// <summary>
    /// Returns warnings for a proxy's expiring certificates, fetching each certificate once. A certificate that does not match
    /// the host name is ignored, because DNS may not point to this proxy yet.
    /// </summary>
    internal static async Task<IReadOnlyList<NodeWarning>> CheckAsync(
        string address,
        int port,
        IEnumerable<string> hosts,
        DateTimeOffset now,
        Task ended
    )
    {
        var (found, certificates, evaluated) = (
            new List<NodeWarning>(),
            new List<X509Certificate2>(),
            new HashSet<X509Certificate2>()
        );
        foreach (var host in hosts.TakeWhile(_ => !ended.IsCompleted))
        {
            var name = HostPattern.Example(host);
            if (
                !certificates.Exists(known => IsFor(known, name))
                && await FetchCertificateAsync(address, port, name) is { } served
            )
            {
                certificates.Add(served);
            }

            if (certificates.Find(known => IsFor(known, name)) is { } own && evaluated.Add(own) && IsExpiring(own, now))
            {
                found.Add(
                    new NodeWarning(
                        NodeWarningKind.HttpsCertificateExpiring,
                        HostPattern.ToWildcard(host),
                        new DateTimeOffset(own.NotAfter).ToUnixTimeMilliseconds()
                    )
                );
            }
        }

        certificates.ForEach(known => known.Dispose());
        return found;
    }

    /// <summary>Returns false if the certificate is malformed or the name is not a valid host name.</summary>
    private static bool IsFor(X509Certificate2 certificate, string name)
    {
        try
        {
            return certificate.MatchesHostname(name);
        }
        catch (Exception failure) when (failure is CryptographicException or ArgumentException)
        {
            return false;
        }
    }

    private static bool IsExpiring(X509Certificate2 certificate, DateTimeOffset now) =>
        certificate.NotAfter - now is var remaining
        && remaining < WarningPeriod
        && remaining < (certificate.NotAfter - certificate.NotBefore) / LifetimeDivisor;

    /// <summary>Returns null if the TLS handshake fails or yields no certificate.</summary>
    private static async Task<X509Certificate2?> FetchCertificateAsync(string address, int port, string name)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        using var client = new TcpClient();
        try
        {
            await client.ConnectAsync(address, port, timeout.Token);
            await using var secure = new SslStream(client.GetStream());

            // The certificate is not validated, because only its expiry matters here.
            await secure.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions
                {
                    TargetHost = name,
                    RemoteCertificateValidationCallback = (_, _, _, _) => true,
                },
                timeout.Token
            );
            return secure.RemoteCertificate is { } served ? X509CertificateLoader.LoadCertificate(served.GetRawCertData()) : null;
        }
        catch (Exception failure)
            when (failure
                    is SocketException
                        or IOException
                        or AuthenticationException
                        or CryptographicException
                        or ArgumentException
                        or InvalidOperationException
                        or OperationCanceledException
            )
        {
            return null;
        }
    }
}
