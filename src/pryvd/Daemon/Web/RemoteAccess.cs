using System.Net.Http.Headers;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.AspNetCore.Http;
using Pryvd.Api;
using Pryvd.Hosting;
using Pryvd.Rpc;

namespace Pryvd.Web;

/// <summary>
/// TLS and token authentication for callers on other machines. Any token can read what the dashboard shows, and an 'operate'
/// token can also make changes.
/// </summary>
internal sealed class RemoteAccess
{
    private const UnixFileMode OpenToAll = UnixFileMode.OtherRead | UnixFileMode.OtherWrite;

    private const int MaxCertificateBytes = 1 << 20;

    /// <summary>Delay after a wrong token, which limits the guessing rate per connection.</summary>
    private static readonly TimeSpan FailureDelay = TimeSpan.FromSeconds(1);

    private readonly IReadOnlyList<HttpToken> _tokens;
    private readonly Serilog.ILogger _log;

    private RemoteAccess(SslStreamCertificateContext certificate, IReadOnlyList<HttpToken> tokens, Serilog.ILogger log)
    {
        (_tokens, _log) = (tokens, log);
        Tls = new SslServerAuthenticationOptions { ServerCertificateContext = certificate };
    }

    public SslServerAuthenticationOptions Tls { get; }

    /// <summary>When the certificate expires.</summary>
    public DateTimeOffset ExpiresAt => Tls.ServerCertificateContext!.TargetCertificate.NotAfter;

    /// <summary>Returns null if no certificate and token file are configured.</summary>
    /// <exception cref="StartupException">A file cannot be used; the message says why.</exception>
    public static RemoteAccess? Create(DaemonOptions options, Serilog.ILogger log) =>
        options is { HttpCertificate: { } certificate, HttpTokenFile: { } tokens }
            ? new RemoteAccess(ReadCertificate(certificate), ReadTokens(tokens), log)
            : null;

    /// <summary>Returns the errors in the certificate and token files that would prevent the daemon from starting.</summary>
    public static IReadOnlyList<ConfigError> Validate(DaemonOptions options) =>
        options is { HttpCertificate: { } certificate, HttpTokenFile: { } tokens }
            ?
            [
                .. ValidateFile("http_certificate", () => ReadCertificate(certificate)),
                .. ValidateFile("http_token_file", () => ReadTokens(tokens)),
            ]
            : [];

    /// <summary>
    /// Accepts a bearer token, or a token given as the Basic password by a browser. On success, the caller's identity is attached
    /// to the request.
    /// </summary>
    public async ValueTask<bool> AuthenticateAsync(HttpContext http, Logins logins, AuditLog audit)
    {
        if (TokenOf(http.Request.Headers.Authorization.ToString()) is not { } token)
        {
            return false;
        }

        var hash = HttpToken.HashOf(token);
        if (_tokens.FirstOrDefault(known => known.Matches(hash)) is { } found)
        {
            http.Features.Set(new RemoteCaller(found.Name, $"{http.Connection.RemoteIpAddress}", found.MayOperate));
            return true;
        }

        if (
            Credential.Parse(token) is { } credential
            && await logins.FindAsync(credential.KeyHash(), http.RequestAborted) is { } grant
        )
        {
            http.Features.Set(RemoteCaller.From(grant, $"{http.Connection.RemoteIpAddress}"));
            return true;
        }

        _log.Security("A caller at {Address} was refused: unknown token", $"{http.Connection.RemoteIpAddress}");
        audit.Refused("Login", new RemoteCaller("", $"{http.Connection.RemoteIpAddress}", MayOperate: false), "unknown token");
        await Task.Delay(FailureDelay, TimeProvider.System, http.RequestAborted);
        return false;
    }

    private static string? TokenOf(string header)
    {
        if (
            !AuthenticationHeaderValue.TryParse(header, out var authorization)
            || authorization.Parameter is not { Length: > 0 } text
        )
        {
            return null;
        }

        var decoded = new byte[text.Length];
        return authorization.Scheme.ToUpperInvariant() switch
        {
            "BEARER" => text,
            "BASIC"
                when Convert.TryFromBase64String(text, decoded, out var length)
                    && Encoding.UTF8.GetString(decoded, 0, length).Split(':', 2) is [_, var password] => password,
            _ => null,
        };
    }

    private static SslStreamCertificateContext ReadCertificate(string path) => WrapErrors(path, () =>
        {
            RequirePrivate(path);
            var text = BoundedFile.ReadText(path, MaxCertificateBytes)
                ?? throw new StartupException(
                    $"{path} exceeds the limit of {MaxCertificateBytes} bytes. It must contain a certificate, its key "
                        + "and any intermediate certificates, as PEM."
                );
            var chain = new X509Certificate2Collection();
            chain.ImportFromPem(text);
            return SslStreamCertificateContext.Create(X509Certificate2.CreateFromPem(text, text), chain, offline: true);
        });

    private static IReadOnlyList<HttpToken> ReadTokens(string path) => WrapErrors(path, () =>
        {
            RequirePrivate(path);
            return HttpToken.ReadAll(path);
        });

    private static IEnumerable<ConfigError> ValidateFile(string setting, Func<object> read)
    {
        try
        {
            _ = read();
            return [];
        }
        catch (StartupException fault)
        {
            return [new ConfigError(setting, fault.Message)];
        }
    }

    private static void RequirePrivate(string path)
    {
        if ((File.GetUnixFileMode(path) & OpenToAll) != 0)
        {
            throw new StartupException(
                $"{path} can be read or changed by all users of this machine. Fix this with 'chmod 600 {path}'."
            );
        }
    }

    private static T WrapErrors<T>(string path, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception failure)
            when (failure is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw new StartupException($"{path} cannot be used for HTTP: {failure.Message}", failure);
        }
    }
}
