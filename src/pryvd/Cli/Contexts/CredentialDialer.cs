using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Pryvd.Hosting;
using Pryvd.Net;
using Pryvd.Rpc;

namespace Pryvd.Cli.Contexts;

/// <summary>Opens connections to a node's peer port with a credential. Each one then behaves like the node's local socket.</summary>
internal sealed class CredentialDialer : IDisposable
{
    private static readonly TimeSpan LoginTimeout = TimeSpan.FromSeconds(10);

    private readonly HostAndPort _node;
    private readonly Credential _credential;
    private readonly TimeProvider _clock;
    private readonly X509Certificate2 _certificate;
    private Stream? _first;

    private CredentialDialer(ContextAddress address, Credential credential, TimeProvider clock)
    {
        _node = new HostAndPort(address.Host!, address.Port ?? DaemonOptions.DefaultPeerPort);
        (_credential, _clock, _certificate) = (credential, clock, credential.CreateCertificate());
    }

    /// <summary>Whether a login has failed after the first one, so that another node should be tried.</summary>
    public bool HasFailed { get; private set; }

    /// <exception cref="CliException">The node cannot be reached, or does not know the credential.</exception>
    public static CredentialDialer Open(
        ContextAddress address,
        Credential credential,
        TimeProvider clock,
        TimeSpan? timeout,
        CancellationToken stop
    )
    {
        var dialer = new CredentialDialer(address, credential, clock);
        try
        {
            dialer._first = Task.Run(() => dialer.LogInAsync(timeout ?? LoginTimeout, stop), stop).GetAwaiter().GetResult();
            return dialer;
        }
        catch
        {
            dialer.Dispose();
            throw;
        }
    }

    public async ValueTask<Stream> OpenAsync(CancellationToken cancel)
    {
        try
        {
            return Interlocked.Exchange(ref _first, null) ?? await LogInAsync(LoginTimeout, cancel);
        }
        catch (CliException failure)
        {
            HasFailed = true;
            throw new IOException(failure.Message, failure);
        }
    }

    public void Dispose()
    {
        _first?.Dispose();
        _certificate.Dispose();
    }

    private async Task<Stream> LogInAsync(TimeSpan timeout, CancellationToken cancel)
    {
        using var deadline = new CancellationTokenSource(timeout, _clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancel, deadline.Token);
        IDisposable? unfinished = null;
        try
        {
            var socket = await TcpDialer.ConnectAsync(_node.Host, _node.Port, either.Token);
            var tls = new SslStream(new NetworkStream(socket, ownsSocket: true));
            unfinished = tls;
            await AuthenticateAsync(tls, either.Token);
            unfinished = null;
            return tls;
        }
        catch (Exception failure)
            when (failure is SocketException or IOException or AuthenticationException or OperationCanceledException
                && !cancel.IsCancellationRequested
            )
        {
            var reason = failure is OperationCanceledException ? "timed out" : failure.GetBaseException().Message.TrimEnd('.');
            throw CliException
                .Failed(
                    $"Cannot connect to {_node}: {reason}.",
                    $"check that the node runs pryvd, and that its TCP port {_node.Port} is open to this machine"
                )
                .WithCode(ErrorCodes.DaemonUnreachable);
        }
        finally
        {
            unfinished?.Dispose();
        }
    }

    /// <summary>The node's certificate is checked after the handshake, by its proof. Nothing is sent before that.</summary>
    private async Task AuthenticateAsync(SslStream tls, CancellationToken cancel)
    {
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = "pryvd",
            EnabledSslProtocols = SslProtocols.Tls13,
            ApplicationProtocols = [Credential.Protocol],
            AllowTlsResume = false,
            ClientCertificateContext = SslStreamCertificateContext.Create(_certificate, null, offline: true),
            CertificateChainPolicy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
                DisableCertificateDownloads = true,
            },
            RemoteCertificateValidationCallback = (_, certificate, _, _) => certificate is not null,
        };
        await tls.AuthenticateAsClientAsync(options, cancel);
        var proof = new byte[Credential.ProofBytes];
        await tls.ReadExactlyAsync(proof, cancel);
        if (!CryptographicOperations.FixedTimeEquals(proof, Credential.Proof(_credential.ProofKey, tls.RemoteCertificate!)))
        {
            throw CliException
                .Failed(
                    $"{_node} does not know this credential. It was replaced, is for another cluster, or the connection is intercepted.",
                    "check the address; an administrator can issue a new credential with 'pryvd access grant'"
                )
                .WithCode(ErrorCodes.PermissionDenied);
        }
    }
}
