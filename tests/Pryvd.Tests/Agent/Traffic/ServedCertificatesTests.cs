using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Pryvd.Agent.Traffic;
using Pryvd.Model;

namespace Pryvd.Tests.Agent.Traffic;

/// <summary>V7: a certificate that is not being renewed is detected on the port that serves it to visitors.</summary>
public sealed class ServedCertificatesTests
{
    private static readonly DateTimeOffset Now = new(2026, 12, 22, 0, 0, 0, TimeSpan.Zero);

    /// <param name="lifetimeDays">Lifetime of the certificate, in days.</param>
    /// <param name="remainingDays">Remaining lifetime, in days.</param>
    /// <param name="isReported">Whether the certificate is reported.</param>
    [Theory]
    [InlineData(90, 29, false)]
    [InlineData(90, 17, true)]
    [InlineData(6, 2, false)]
    [InlineData(6, 1, true)]
    [InlineData(365, 30, false)]
    [InlineData(365, 20, true)]
    [InlineData(90, -1, true)]
    public async Task A_certificate_with_an_overdue_renewal_is_reported_once(int lifetimeDays, int remainingDays, bool isReported)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var serving = ServeAsync(
            listener,
            Certificate(
                Now.AddDays(remainingDays - lifetimeDays),
                Now.AddDays(remainingDays),
                Names("www.example.com", "*.shop.example.com")
            )
        );

        var found = await ServedCertificates.CheckAsync(
            "127.0.0.1",
            ((IPEndPoint)listener.LocalEndpoint).Port,
            ["elsewhere.example.com", "under_score.example.com", "www.example.com", "{user}.shop.example.com"],
            Now,
            Task.Delay(Timeout.Infinite)
        );

        Assert.Equal(
            isReported
                ?
                [
                    new NodeWarning(
                        NodeWarningKind.HttpsCertificateExpiring,
                        "www.example.com",
                        Now.AddDays(remainingDays).ToUnixTimeSeconds() * 1_000
                    ),
                ]
                : [],
            found
        );
        listener.Stop();
        await Assert.ThrowsAnyAsync<Exception>(() => serving);
    }

    /// <summary>The owner of a proxy can serve any certificate, so it is untrusted input.</summary>
    [Fact]
    public async Task A_malformed_certificate_does_no_harm()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var serving = ServeAsync(
            listener,
            Certificate(Now.AddDays(-80), Now.AddDays(1), new X509Extension("2.5.29.17", [0x30, 0x7f, 0x01], critical: false))
        );

        Assert.Empty(
            await ServedCertificates.CheckAsync(
                "127.0.0.1",
                ((IPEndPoint)listener.LocalEndpoint).Port,
                ["www.example.com"],
                Now,
                Task.Delay(Timeout.Infinite)
            )
        );
        listener.Stop();
        await Assert.ThrowsAnyAsync<Exception>(() => serving);
    }

    private static async Task ServeAsync(TcpListener listener, X509Certificate2 certificate)
    {
        using (certificate)
        {
            while (true)
            {
                using var client = await listener.AcceptTcpClientAsync();
                await using var secure = new SslStream(client.GetStream());

                // The client only inspects the certificate and then disconnects.
                await Record.ExceptionAsync(async () =>
                {
                    await secure.AuthenticateAsServerAsync(certificate);
                    await secure.ReadExactlyAsync(new byte[1]);
                });
            }
        }
    }

    private static X509Certificate2 Certificate(DateTimeOffset from, DateTimeOffset until, X509Extension names)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=test", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(names);
        return request.CreateSelfSigned(from, until);
    }

    private static X509Extension Names(params string[] hosts)
    {
        var names = new SubjectAlternativeNameBuilder();
        Array.ForEach(hosts, names.AddDnsName);
        return names.Build();
    }
}
