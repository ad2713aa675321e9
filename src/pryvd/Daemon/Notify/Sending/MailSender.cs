using System.Net;
using System.Net.Sockets;
using MailKit;
using MailKit.Net.Smtp;
using MailKit.Security;
using MimeKit;
using Pryvd.Hosting;
using Pryvd.Model.Receivers;

namespace Pryvd.Notify.Sending;

internal static class MailSender
{
    private const int DefaultPort = 25;

    /// <summary>The port on which TLS starts immediately, without STARTTLS.</summary>
    private const int ImplicitTlsPort = 465;

    /// <summary>Sends one mail.</summary>
    /// <param name="setting">The recipients and the mail server.</param>
    /// <param name="notification">The message.</param>
    /// <param name="node">The node name, used in the sender address if the setting gives none.</param>
    /// <param name="cancel">Cancels the delivery.</param>
    public static async Task<DeliveryResult> SendAsync(
        ReceiverSetting setting,
        Notification notification,
        string node,
        CancellationToken cancel
    )
    {
        var server = HostAndPort.Parse(setting.Server.Length > 0 ? setting.Server : "localhost", DefaultPort);
        if (server is null)
        {
            return new DeliveryResult(false, $"'{setting.Server}' is not a valid server; use HOST or HOST:PORT");
        }

        try
        {
            var security = SecurityOf(setting, server);
            using var client = new TolerantSmtpClient { CheckCertificateRevocation = false };
            if (IsLoopback(server.Host) || security == SecureSocketOptions.StartTlsWhenAvailable)
            {
                // Accept any certificate. Mail servers often have self-signed certificates, and opportunistic TLS does not
                // protect against an impersonated server anyway.
                client.ServerCertificateValidationCallback = (_, _, _, _) => true;
            }

            await client.ConnectAsync(server.Host, server.Port, security, cancel);
            if (setting.User.Length > 0)
            {
                await client.AuthenticateAsync(setting.User, setting.Password, cancel);
            }

            var response = await client.SendAsync(CreateMessage(setting, notification, node), cancel);
            await client.DisconnectAsync(true, cancel);
            if (client.Rejections.Count > 0)
            {
                return new DeliveryResult(
                    true,
                    $"{server} rejected {string.Join("; ", client.Rejections)}. The other recipients got the mail"
                )
                {
                    IsPartial = true,
                };
            }

            return new DeliveryResult(true, $"{server} accepted the mail: {response}");
        }
        catch (Exception failure)
            when (failure
                    is ProtocolException
                        or CommandException
                        or AuthenticationException
                        or System.Security.Authentication.AuthenticationException
                        or IOException
                        or SocketException
                        or SslHandshakeException
                        or NotSupportedException
                        or ParseException
                        or ServiceNotConnectedException
            )
        {
            return new DeliveryResult(false, $"{server}: {DeliveryResult.DescribeFailure(failure, server.Host)}");
        }
    }

    /// <summary>
    /// Chooses the TLS mode. A password is never sent over the network unencrypted. TLS is not used for a mail server on this
    /// machine, which would have no valid certificate for localhost.
    /// </summary>
    private static SecureSocketOptions SecurityOf(ReceiverSetting setting, HostAndPort server) =>
        (setting.User.Length > 0, IsLoopback(server.Host)) switch
        {
            _ when server.Port == ImplicitTlsPort => SecureSocketOptions.SslOnConnect,
            (true, false) => SecureSocketOptions.StartTls,
            (false, true) => SecureSocketOptions.None,
            _ => SecureSocketOptions.StartTlsWhenAvailable,
        };

    private static bool IsLoopback(string host) =>
        host == "localhost" || (IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address));

    private static MimeMessage CreateMessage(ReceiverSetting setting, Notification notification, string node)
    {
        var message = new MimeMessage
        {
            Subject = notification.Title,
            Body = new TextPart("plain") { Text = notification.Text },
        };
        message.To.AddRange(InternetAddressList.Parse(setting.To));
        var from = setting.From;
        if (from.Length == 0)
        {
            from = setting.User.Contains('@', StringComparison.Ordinal) ? setting.User : $"pryvd@{node}";
        }

        message.From.Add(MailboxAddress.Parse(from));

        // This header suppresses out-of-office replies.
        message.Headers.Add(HeaderId.AutoSubmitted, "auto-generated");
        if (notification.IsUrgent)
        {
            message.Importance = MessageImportance.High;
        }

        return message;
    }

    /// <summary>
    /// An SMTP client that still sends to the accepted recipients if the server rejects some addresses permanently. The base
    /// class would cancel the whole mail.
    /// </summary>
    private sealed class TolerantSmtpClient : SmtpClient
    {
        private const int FirstPermanentError = 500;

        public List<string> Rejections { get; } = [];

        protected override void OnRecipientNotAccepted(MimeMessage message, MailboxAddress mailbox, SmtpResponse response)
        {
            if ((int)response.StatusCode < FirstPermanentError)
            {
                // On a temporary error, fail the whole mail, so that the retry also reaches this recipient.
                base.OnRecipientNotAccepted(message, mailbox, response);
            }

            Rejections.Add($"{mailbox.Address}: {response.Response}");
        }

        protected override void OnNoRecipientsAccepted(MimeMessage message) =>
            throw new SmtpCommandException(
                SmtpErrorCode.MessageNotAccepted,
                SmtpStatusCode.TransactionFailed,
                string.Join("; ", Rejections)
            );
    }
}
