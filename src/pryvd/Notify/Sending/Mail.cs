using System.Net;
using System.Net.Sockets;
using MailKit;
using MailKit.Net.Smtp;
using MailKit.Security;
using MimeKit;
using Pryvd.Hosting;
using Pryvd.Model.Receivers;

namespace Pryvd.Notify.Sending;

/// <summary>Sends a message by mail.</summary>
internal static class Mail
{
    private const int Usual = 25;

    /// <summary>The port on which TLS begins at once.</summary>
    private const int Encrypted = 465;

    /// <param name="setting">To whom, and over which server.</param>
    /// <param name="letter">The message.</param>
    /// <param name="node">Who sends it, where the setting does not say.</param>
    /// <param name="cancel">Gives up.</param>
    public static async Task<Answer> SendAsync(ReceiverSetting setting, Letter letter, string node, CancellationToken cancel)
    {
        var server = HostAndPort.Parse(setting.Server.Length > 0 ? setting.Server : "localhost", Usual);
        if (server is null)
        {
            return new Answer(false, $"'{setting.Server}' is no server; write HOST or HOST:PORT");
        }

        try
        {
            var security = SecurityOf(setting, server);
            using var client = new TolerantSmtpClient { CheckCertificateRevocation = false };
            if (IsHere(server.Host) || security == SecureSocketOptions.StartTlsWhenAvailable)
            {
                // Mail servers make their certificates themselves, and TLS that is not demanded keeps nobody out who could answer in their place.
                client.ServerCertificateValidationCallback = (_, _, _, _) => true;
            }

            await client.ConnectAsync(server.Host, server.Port, security, cancel).ConfigureAwait(false);
            if (setting.User.Length > 0)
            {
                await client.AuthenticateAsync(setting.User, setting.Password, cancel).ConfigureAwait(false);
            }

            var said = await client.SendAsync(Message(setting, letter, node), cancel).ConfigureAwait(false);
            await client.DisconnectAsync(true, cancel).ConfigureAwait(false);
            if (client.Rejections.Count > 0)
            {
                return new Answer(true, $"{server} rejected {string.Join("; ", client.Rejections)}. The other recipients got the mail");
            }

            return new Answer(true, $"{server} took the mail: {said}");
        }
        catch (Exception failure) when (failure is ProtocolException or CommandException or AuthenticationException or System.Security.Authentication.AuthenticationException or IOException or SocketException or SslHandshakeException or NotSupportedException or ParseException or ServiceNotConnectedException)
        {
            return new Answer(false, $"{server}: {Answer.Why(failure, server.Host)}");
        }
    }

    /// <summary>A password crosses no network in the clear. The mail server of this machine needs no TLS, and has no certificate for localhost.</summary>
    private static SecureSocketOptions SecurityOf(ReceiverSetting setting, HostAndPort server) => (setting.User.Length > 0, IsHere(server.Host)) switch
    {
        _ when server.Port == Encrypted => SecureSocketOptions.SslOnConnect,
        (true, false) => SecureSocketOptions.StartTls,
        (false, true) => SecureSocketOptions.None,
        _ => SecureSocketOptions.StartTlsWhenAvailable,
    };

    private static bool IsHere(string host) => host == "localhost" || (IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address));

    private static MimeMessage Message(ReceiverSetting setting, Letter letter, string node)
    {
        var message = new MimeMessage { Subject = letter.Title, Body = new TextPart("plain") { Text = letter.Text } };
        message.To.AddRange(InternetAddressList.Parse(setting.To));
        message.From.Add(MailboxAddress.Parse(setting.From.Length > 0 ? setting.From : setting.User.Contains('@', StringComparison.Ordinal) ? setting.User : $"pryvd@{node}"));

        // Nobody's absence is answered to a machine.
        message.Headers.Add(HeaderId.AutoSubmitted, "auto-generated");
        if (letter.IsUrgent)
        {
            message.Importance = MessageImportance.High;
        }

        return message;
    }

    /// <summary>Sends to the accepted recipients if the server rejects some addresses permanently. By default, one rejection cancels the mail.</summary>
    private sealed class TolerantSmtpClient : SmtpClient
    {
        private const int FirstPermanentError = 500;

        public List<string> Rejections { get; } = [];

        protected override void OnRecipientNotAccepted(MimeMessage message, MailboxAddress mailbox, SmtpResponse response)
        {
            if ((int)response.StatusCode < FirstPermanentError)
            {
                // A temporary error fails the whole mail, so that the retry reaches this recipient too.
                base.OnRecipientNotAccepted(message, mailbox, response);
            }

            Rejections.Add($"{mailbox.Address}: {response.Response}");
        }

        protected override void OnNoRecipientsAccepted(MimeMessage message) =>
            throw new SmtpCommandException(SmtpErrorCode.MessageNotAccepted, SmtpStatusCode.TransactionFailed, string.Join("; ", Rejections));
    }
}
