using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Pryvd.Tests.Notify;

/// <summary>A minimal SMTP server that records the mail it receives.</summary>
internal sealed class MailServer : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly List<string> _mails = [];

    public MailServer()
    {
        _listener.Start();
        _ = ServeAsync();
    }

    public string Address => $"{_listener.LocalEndpoint}";

    /// <summary>Received mails with their headers, oldest first.</summary>
    public IReadOnlyList<string> Mails
    {
        get
        {
            lock (_mails)
            {
                return [.. _mails];
            }
        }
    }

    /// <summary>The reply to the RCPT command.</summary>
    public string RecipientReply { get; set; } = "250 ok";

    /// <summary>Whether the server offers STARTTLS with a self-signed certificate, as Debian's mail servers do.</summary>
    public bool OffersTls { get; set; }

    public void Dispose() => _listener.Dispose();

    private async Task ServeAsync()
    {
        while (true)
        {
            using var client = await _listener.AcceptTcpClientAsync();
            try
            {
                if (
                    await RunSessionAsync(
                        client.GetStream(),
                        "220 mail.test",
                        OffersTls ? "250-mail.test\r\n250 STARTTLS" : "250 mail.test"
                    )
                )
                {
                    await using var encrypted = new SslStream(client.GetStream());
                    await encrypted.AuthenticateAsServerAsync(Certificate());
                    await RunSessionAsync(encrypted, null, "250-mail.test\r\n250 AUTH PLAIN");
                }
            }
            catch (Exception failure) when (failure is IOException or System.Security.Authentication.AuthenticationException)
            {
                // The client disconnected, for example because it does not trust the certificate.
            }
        }
    }

    /// <returns>True if the client requested STARTTLS.</returns>
    private async Task<bool> RunSessionAsync(Stream stream, string? greeting, string capabilities)
    {
        using var reader = new StreamReader(stream, leaveOpen: true);
        await using var writer = new StreamWriter(stream, leaveOpen: true) { AutoFlush = true, NewLine = "\r\n" };
        if (greeting is not null)
        {
            await writer.WriteLineAsync(greeting);
        }

        while (await reader.ReadLineAsync() is { } line)
        {
            await writer.WriteLineAsync(
                line.StartsWith("EHLO", StringComparison.Ordinal) ? capabilities : await AnswerAsync(line, reader, writer)
            );
            if (line == "STARTTLS")
            {
                return true;
            }
        }

        return false;
    }

    private static X509Certificate2 Certificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return new CertificateRequest("CN=mail.test", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UtcNow.AddDays(-1),
            DateTimeOffset.UtcNow.AddDays(1)
        );
    }

    private async Task<string> AnswerAsync(string line, StreamReader reader, StreamWriter writer)
    {
        if (line.StartsWith("RCPT", StringComparison.OrdinalIgnoreCase))
        {
            return line.Contains("<unknown@", StringComparison.Ordinal) ? "550 5.1.1 User unknown" : RecipientReply;
        }

        if (line != "DATA")
        {
            return line switch
            {
                "QUIT" => "221 bye",
                "STARTTLS" => "220 go on",
                _ => line.StartsWith("AUTH", StringComparison.Ordinal) ? "235 welcome" : "250 ok",
            };
        }

        await writer.WriteLineAsync("354 go on");
        var mail = new List<string>();
        while (await reader.ReadLineAsync() is { } bodyLine && bodyLine != ".")
        {
            mail.Add(bodyLine);
        }

        lock (_mails)
        {
            _mails.Add(string.Join('\n', mail));
        }

        return "250 queued as 42";
    }
}
