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
/// Monitors the certificates that this node's proxies serve, regardless of who issues them. Each proxy is probed periodically for
/// the host names of routes, so that operators are alerted to a certificate that is not being renewed.
/// </summary>
internal sealed class ServedCertificates
{
    /// <summary>
    /// Warn only when less than a fifth of the certificate's lifetime remains. Automatic renewal happens before that.
    /// </summary>
    private const int LastPart = 5;
    private static readonly TimeSpan Soon = TimeSpan.FromDays(21);

    private const string Port = "https";
    private const int UsualPort = 443;
    private const int MostHosts = 1_000;

    private static readonly TimeSpan Pace = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private volatile IReadOnlyList<NodeWarning> _ending = [];

    /// <summary>Certificates that expire soon or have expired.</summary>
    public IReadOnlyList<NodeWarning> Ending => _ending;

    public PeriodicTask Periodic(AgentParts parts, Task ended) => new("the check of HTTPS certificates", Pace, _ => CheckProxiesAsync(parts, ended));

    private async Task CheckProxiesAsync(AgentParts parts, Task ended)
    {
        var state = parts.Session.Store.Read().State;
        var found = new List<NodeWarning>();
        foreach (var proxy in state.Running.Assignments.On(new NodeId(parts.Session.NodeId)).Where(held => held.Spec.Traffic.Length > 0 && state.Running.IsServing(held)))
        {
            if (proxy.Ports.FirstOrDefault(port => port.Key == Port || port.Value == UsualPort) is { Key: { } name } port)
            {
                var target = new ProbeTarget(() => parts.Self.Bind, proxy.Ports, new Dictionary<string, string>(), "/", "", null) { Published = [.. proxy.Spec.Ports.Where(item => item.Inside is not null)] };
                found.AddRange(await LookAsync(target.AddressOf(name), port.Value, RouteTable.Of(state).Select(route => route.Host).Take(MostHosts), parts.Session.Time.Now, ended));
            }
        }

        _ending = [.. found.Distinct()];
    }

    /// <summary>
    /// Probes a proxy once per distinct certificate. A certificate that does not match the host name is ignored, because the name
    /// may not point here yet.
    /// </summary>
    internal static async Task<IReadOnlyList<NodeWarning>> LookAsync(string address, int port, IEnumerable<string> hosts, DateTimeOffset now, Task ended)
    {
        var (found, seen, judged) = (new List<NodeWarning>(), new List<X509Certificate2>(), new HashSet<X509Certificate2>());
        foreach (var host in hosts.TakeWhile(_ => !ended.IsCompleted))
        {
            var name = HostPattern.Example(host);
            if (!seen.Exists(known => IsFor(known, name)) && await ShownAsync(address, port, name) is { } shown)
            {
                seen.Add(shown);
            }

            if (seen.Find(known => IsFor(known, name)) is { } own && judged.Add(own) && IsLate(own, now))
            {
                found.Add(new NodeWarning(NodeWarningKind.HttpsCertificateExpiring, HostPattern.Served(host), new DateTimeOffset(own.NotAfter).ToUnixTimeMilliseconds()));
            }
        }

        seen.ForEach(known => known.Dispose());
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

    private static bool IsLate(X509Certificate2 certificate, DateTimeOffset now) =>
        certificate.NotAfter - now is var left && left < Soon && left < (certificate.NotAfter - certificate.NotBefore) / LastPart;

    /// <summary>Returns null if the TLS handshake fails or yields no certificate.</summary>
    private static async Task<X509Certificate2?> ShownAsync(string address, int port, string name)
    {
        using var patience = new CancellationTokenSource(Patience);
        using var client = new TcpClient();
        try
        {
            await client.ConnectAsync(address, port, patience.Token);
            await using var secure = new SslStream(client.GetStream());

            // The certificate is not validated, because only its expiry matters here.
            await secure.AuthenticateAsClientAsync(new SslClientAuthenticationOptions { TargetHost = name, RemoteCertificateValidationCallback = (_, _, _, _) => true }, patience.Token);
            return secure.RemoteCertificate is { } shown ? X509CertificateLoader.LoadCertificate(shown.GetRawCertData()) : null;
        }
        catch (Exception failure) when (failure is SocketException or IOException or AuthenticationException or CryptographicException or ArgumentException or InvalidOperationException or OperationCanceledException)
        {
            return null;
        }
    }
}
